#include "store/etcd_process.hpp"

#include <algorithm>
#include <csignal>
#include <ranges>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "base/json.hpp"
#include "base/trimmed.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds etcd_start_pause{1};
/// etcd allocates its log in files of 64 MB, and keeps the next one ready.
constexpr std::uintmax_t room_for_restart = 80'000'000, room_for_new_member = 160'000'000;
constexpr std::size_t max_exit_reason = 300;

/// Debian's packages for other processors work, but etcd 3.4 asks for this confirmation.
std::vector<std::string> etcd_environment() {
#if defined(__aarch64__)
  return {"ETCD_UNSUPPORTED_ARCH=arm64"};
#else
  return {};
#endif
}

/// From the last record of its log, or else the last line of its output.
std::string exit_reason(const ChildResult& result) {
  if (result.not_started) return result.not_started->message();
  std::string reason = result.signal != 0 ? fmt::format("signal {}", result.signal)
                                          : fmt::format("status {}", result.exit_code);
  if (result.signal == SIGKILL || result.output_cut) return reason;
  std::string last;
  bool has_record = false;
  for (const auto part : std::views::split(std::string_view(result.output), '\n')) {
    const std::string_view line = trimmed(std::string_view(part), " \t\r");
    const Value record = json::parse(line).value_or(Value());
    if (record["msg"].is_string()) {
      has_record = true;
      last =
          record["msg"].as_string() + (record["error"].is_string() ? ": " + record["error"].as_string() : "");
    } else if (!line.empty() && (!has_record || line.starts_with("panic: "))) {
      has_record = line.starts_with("panic: ");  // a stack trace follows
      last = line;
    }
  }
  return last.empty() ? reason : reason + ", " + last.substr(0, max_exit_reason);
}

}  // namespace

std::string find_etcd(std::string_view search_path) {
  for (const auto folder : std::views::split(search_path, ':'))
    if (std::string path = std::string(std::string_view(folder)) + "/etcd";
        !folder.empty() && path.starts_with('/') && ::access(path.c_str(), X_OK) == 0)
      return path;
  return {};
}

std::string EtcdProcess::obstacle() const {
  if (find_etcd(search_path_).empty())
    return fmt::format("etcd is not installed, and three or more coordinators need it; run: {}",
                       install_etcd);
  std::error_code error;
  const std::uintmax_t room = std::filesystem::space(folder_.run(), error).available;
  const std::uintmax_t needed = folder_.has_data() ? room_for_restart : room_for_new_member;
  if (error || room >= needed) return {};
  return fmt::format("etcd cannot start, because the disk of {} is full; free at least {} MB",
                     folder_.run().parent_path().parent_path().native(), needed / 1'000'000);
}

bool EtcdProcess::may_start() {
  const Instant now = loop_.clock().now();
  if (is_running() || is_stopping_ || now < start_at_) return false;
  start_at_ = now + etcd_start_pause;
  std::string problem = obstacle();
  if (problem.empty()) return true;
  failures_ = 0;  // its files are not the cause
  report(std::move(problem));
  return false;
}

void EtcdProcess::start(const std::vector<std::string>& members, bool is_new_group) {
  if (is_running() || is_stopping_) return;
  std::vector<std::string> cluster;
  cluster.reserve(members.size());
  for (const std::string& member : members)
    cluster.push_back(member + '=' + EtcdFolder::url_of(EtcdFolder::member_socket(member)));
  // After a kill, etcd 3.4 does not start while the files of its sockets exist.
  for (const std::string_view socket : {EtcdFolder::client_socket, EtcdFolder::peer_socket})
    (void)::unlink(folder_.path_of(socket).c_str());
  const std::string client_url = EtcdFolder::url_of(EtcdFolder::client_socket);
  const ChildSpec spec{
      .argv = {find_etcd(search_path_), "--name=" + node_, "--data-dir=" + folder_.data().native(),
               "--listen-client-urls=" + client_url, "--advertise-client-urls=" + client_url,
               "--listen-peer-urls=" + EtcdFolder::url_of(EtcdFolder::peer_socket),
               "--initial-advertise-peer-urls=" + EtcdFolder::url_of(EtcdFolder::member_socket(node_)),
               fmt::format("--initial-cluster={}", fmt::join(cluster, ",")),
               std::string("--initial-cluster-state=") + (is_new_group ? "new" : "existing"),
               "--initial-cluster-token=" + folder_.data().parent_path().filename().native(),
               "--pre-vote=true",                // a member that returns does not depose the leader
               "--strict-reconfig-check=false",  // it would refuse to replace a member while that is off
               "--max-request-bytes=67108864",
               "--max-txn-ops=100000",  // the first transaction has all documents
               "--snapshot-count=500", "--max-snapshots=2", "--max-wals=2", "--logger=zap",
               "--log-level=error"},
      .environment = etcd_environment(),
      .directory = folder_.run().native(),
      .output_file = {},
      .time_limit = {}};
  auto started = ChildProcess::start(loop_, spec, [this](const ChildResult& result) { on_exit(result); });
  if (!started) return report("etcd cannot be started: " + started.error().message());
  child_ = *std::move(started);
}

void EtcdProcess::stop() {
  is_stopping_ = true;
  if (child_ != nullptr) child_->signal(SIGTERM);
}

void EtcdProcess::on_exit(const ChildResult& result) {
  if (!is_stopping_)
    report(fmt::format("etcd has exited ({}); this node starts it again", exit_reason(result)));
  failures_ = std::min(failures_ + 1, max_failures);
  start_at_ = loop_.clock().now() + (failures_ - 1) * etcd_start_pause;
  child_.reset();
}

void EtcdProcess::mark_working() {
  failures_ = 0;
  if (!std::exchange(problem_, {}).empty()) log_.info("Store", "etcd works again");
}

void EtcdProcess::erase_data() {
  child_.reset();
  failures_ = 0;
  std::error_code ignored;  // if some remains, etcd fails again
  std::filesystem::remove_all(folder_.data(), ignored);
}

void EtcdProcess::report(std::string problem) {
  if (problem != problem_) log_.error("Store", "{}", problem);
  problem_ = std::move(problem);
}

}  // namespace p2p
