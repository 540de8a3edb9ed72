#include "endpoints/nginx_unit.hpp"

#include <charconv>

#include <unistd.h>

#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"

namespace p2p {
namespace {

constexpr const char *request_file = ".reload-nginx", *reloading_file = ".nginx-reloading",
                     *failure_file = ".nginx-failed";
constexpr std::chrono::seconds reload_retry_pause{5};

bool is_present(const std::filesystem::path& path) { return ::access(path.c_str(), F_OK) == 0; }

}  // namespace

std::filesystem::path NginxUnit::enabling_link(const std::filesystem::path& folder) {
  if ((folder / "").lexically_normal() != "/var/lib/p2p_admin-endpoints/") return {};
  return "/etc/systemd/system/multi-user.target.wants/p2p-admin-nginx.path";
}

/// A request holds its time, so that steady changes cannot keep an earlier one unconfirmed:
///   1. The list changes at 1 s, and the script takes that request.
///   2. The list changes at 2 s and at 3 s. The new request keeps the time 2 s.
///   3. The script finishes. No open request is older than 2 s, so the change of 1 s is confirmed.
Result<void> NginxUnit::request_reload(const std::filesystem::path& folder, Instant now) {
  const Result<void> written =
      write_atomically(folder / request_file, std::to_string(now.time_since_epoch().count()),
                       {.may_replace = false, .is_durable = false});
  if (written || written.error().code() == Errc::conflict) return {};
  return fail(written.error());
}

Instant NginxUnit::request_time(const char* file) const {
  constexpr std::size_t most_digits = 20;
  if (!is_present(folder_ / file)) return Instant::max();
  const std::string text = read_text(folder_ / file, most_digits);
  if (text.empty() && !is_present(folder_ / file)) return Instant::max();  // the script has just moved it
  Instant::rep ticks = 0;
  (void)std::from_chars(text.data(), text.data() + text.size(), ticks);
  const Instant time{Instant::duration(ticks)};
  const bool is_from_this_run = time >= started_ && time <= clock_.now();
  return is_from_this_run ? time : started_;
}

/// The files are read in the order in which the script renames them, so that no request is missed.
Instant NginxUnit::oldest_open_request(bool counts_waiting) const {
  const Instant waiting = counts_waiting && is_present(link_) ? request_time(request_file) : Instant::max();
  return std::min(waiting, request_time(reloading_file));
}

bool NginxUnit::has_finished(Instant requested, bool is_node_stopping) const {
  return oldest_open_request(!is_node_stopping) > requested;
}

std::string NginxUnit::problem() const {
  if (is_present(folder_ / failure_file))
    return "nginx could not be reloaded; see `journalctl -u p2p-admin-nginx`";
  if (oldest_open_request(true) > clock_.now() - longest_reload) return {};
  return "nginx has not been reloaded within " + std::to_string(longest_reload.count()) +
         " s; see `systemctl status p2p-admin-nginx.path p2p-admin-nginx`";
}

void NginxUnit::retry() {
  const Instant now = clock_.now();
  if (now < next_retry_ || problem().empty()) return;
  next_retry_ = now + reload_retry_pause;
  (void)request_reload(folder_, now);  // the problem stays until a reload has worked
}

}  // namespace p2p
