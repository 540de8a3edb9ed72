#include "root_helper/background_jobs.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <string>

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

namespace p2p::root_helper {
namespace {

/// A job that is no filter may be about to become one, or to call nohup or setsid.
constexpr int filter_ms = 30'000, other_job_ms = 2000, longest_pause_ms = 100;

/// The line has a hexadecimal mask, whose lowest bit is SIGHUP.
bool ignores_hangup(const std::filesystem::path& process) {
  std::ifstream status(process / "status");
  for (std::string line; std::getline(status, line);)
    if (line.starts_with("SigIgn:")) return std::string_view("13579bdf").contains(line.back());
  return false;
}

/// The longest time that one of the group's processes is waited for.
int time_allowed_ms(pid_t group) {
  int allowed = 0;
  std::error_code error, ignored;
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    pid_t pid = 0;
    (void)std::from_chars(name.data(), name.data() + name.size(), pid);
    if (pid <= 0 || ::getpgid(pid) != group || ignores_hangup(entry->path())) continue;
    const bool reads_pipe = std::filesystem::is_fifo(entry->path() / "fd/0", ignored);
    allowed = std::max(allowed, reads_pipe ? filter_ms : other_job_ms);
  }
  return allowed;
}

}  // namespace

bool wait_for_background_jobs(pid_t group) {
  for (int waited = 0, limit = 0;;) {
    while (::waitpid(-1, nullptr, WNOHANG) > 0) continue;
    const int allowed = ::killpg(group, 0) == 0 ? time_allowed_ms(group) : 0;
    if (allowed == 0) return true;
    limit = std::max(limit, allowed);  // a filter that is exiting has closed its pipe
    if (waited >= limit) return false;
    const int pause = std::clamp(waited, 1, longest_pause_ms);
    (void)::poll(nullptr, 0, pause);
    waited += pause;
  }
}

}  // namespace p2p::root_helper
