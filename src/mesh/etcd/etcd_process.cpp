#include "etcd/etcd_process.hpp"

#include <algorithm>
#include <csignal>
#include <ranges>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "base/json/json.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds etcd_start_pause{1}, etcd_trial_limit{20}, etcd_trial_interval{30};
constexpr std::string_view trial_folder = "trial";
/// etcd allocates its log in files of 64 MB, and keeps the next one ready.
constexpr std::uintmax_t room_for_restart = 80'000'000, room_for_new_member = 160'000'000;
constexpr std::size_t max_exit_reason = 300;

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
    if (line.starts_with("flag provided but not defined"))  // its usage follows
      return reason.append(", ").append(line.substr(0, max_exit_reason));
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

std::string EtcdProcess::obstacle() {
  const std::string program = find_etcd(search_path_);
  if (program.empty())
    return fmt::format("etcd is not installed, and three or more coordinators need it; run: {}",
                       install_etcd);
  std::error_code error;
  if (const auto date = std::filesystem::last_write_time(program, error);
      std::exchange(version_of_, date) != date)
    version_ = etcd_version(program);
  if (std::string problem = etcd_version_problem(version_); !version_.empty() && !problem.empty())
    return problem;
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
  if (blame_ == Blame::trial_due) {
    continue_trial();
    return false;
  }
  end_trial(blame_);  // a crash may have left its files
  std::string problem = obstacle();
  if (problem.empty()) return true;
  failures_ = 0;  // its files are not the cause
  blame_ = Blame::unknown;
  report(std::move(problem));
  return false;
}

void EtcdProcess::continue_trial() {
  if (trial_ != nullptr)
    return trial_->client.request("maintenance/status", Value::object(), EtcdClient::read_timeout,
                                  [this](const Result<Value>& status) {
                                    if (status) end_trial(Blame::trial_passed);
                                  });
  trial_at_ = loop_.clock().now() + etcd_trial_interval;
  const std::filesystem::path folder = folder_.run() / trial_folder;
  std::error_code ignored;  // the start fails without it
  std::filesystem::create_directory(folder, ignored);
  ChildSpec spec = spec_for(folder, folder / "data", {node_}, true);
  spec.time_limit = etcd_trial_limit;
  auto started = ChildProcess::start(loop_, spec, [this](const ChildResult& result) {
    log_.warn("Store", "etcd also fails in an empty folder ({}), so its data is kept", exit_reason(result));
    end_trial(Blame::unknown);
  });
  if (!started) return end_trial(Blame::unknown);
  const std::string socket = folder_.path_of(fmt::format("{}/{}", trial_folder, EtcdFolder::client_socket));
  trial_ = std::make_unique<Trial>(Trial{{loop_, socket}, *std::move(started)});
}

void EtcdProcess::end_trial(Blame blame) {
  blame_ = blame;
  trial_.reset();
  std::error_code ignored;  // tried again before each start
  std::filesystem::remove_all(folder_.run() / trial_folder, ignored);
}

/// etcd exits on a flag that it does not know, so each of these must exist in all versions from 3.4 to 3.8.
ChildSpec EtcdProcess::spec_for(const std::filesystem::path& run, const std::filesystem::path& data,
                                const std::vector<std::string>& members, bool is_new_group) const {
  std::vector<std::string> cluster;
  cluster.reserve(members.size());
  for (const std::string& member : members)
    cluster.push_back(member + '=' + EtcdFolder::url_of(EtcdFolder::member_socket(member)));
  const std::string client_url = EtcdFolder::url_of(EtcdFolder::client_socket);
  return {.argv = {find_etcd(search_path_), "--name=" + node_, "--data-dir=" + data.native(),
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
                   "--snapshot-count=500", "--max-wals=2", "--logger=zap", "--log-level=error"},
          .environment = etcd_environment(),
          .directory = run.native(),
          .output_file = {},
          .time_limit = {}};
}

void EtcdProcess::start(const std::vector<std::string>& members, bool is_new_group) {
  if (is_running() || is_stopping_) return;
  // After a kill, etcd 3.4 does not start while the files of its sockets exist.
  for (const std::string_view socket : {EtcdFolder::client_socket, EtcdFolder::peer_socket})
    (void)::unlink(folder_.path_of(socket).c_str());
  const ChildSpec spec = spec_for(folder_.run(), folder_.data(), members, is_new_group);
  auto started = ChildProcess::start(loop_, spec, [this](const ChildResult& result) { on_exit(result); });
  if (!started) {
    blame_ = Blame::unknown;
    return report("etcd cannot be started: " + started.error().message());
  }
  child_ = *std::move(started);
}

void EtcdProcess::stop() {
  is_stopping_ = true;
  end_trial(Blame::unknown);
  if (child_ != nullptr) child_->signal(SIGTERM);
}

void EtcdProcess::on_exit(const ChildResult& result) {
  const std::string reason = exit_reason(result);
  if (!is_stopping_) report(fmt::format("etcd has exited ({}); this node starts it again", reason));
  failures_ = std::min(failures_ + 1, max_failures);
  const bool is_same = std::exchange(last_exit_, reason) == reason;
  const bool may_be_files = folder_.has_data() && !result.not_started && result.signal != SIGKILL;
  if (may_be_files && (blame_ == Blame::trial_passed || (blame_ == Blame::files && is_same)))
    blame_ = Blame::files;
  else if (may_be_files && failures_ == max_failures && loop_.clock().now() >= trial_at_)
    blame_ = Blame::trial_due;
  else
    blame_ = Blame::unknown;
  start_at_ = loop_.clock().now() + (blame_ == Blame::unknown ? failures_ - 1 : 1) * etcd_start_pause;
  child_.reset();
}

void EtcdProcess::mark_working() {
  if (blame_ != Blame::unknown) end_trial(Blame::unknown);
  failures_ = 0;
  if (!std::exchange(problem_, {}).empty()) log_.info("Store", "etcd works again");
}

void EtcdProcess::erase_data() {
  blame_ = Blame::unknown;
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
