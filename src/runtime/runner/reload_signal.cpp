#include "runner/reload_signal.hpp"

#include <charconv>
#include <csignal>

#include <fmt/format.h>

#include "base/files/read_text.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds reload_pause{200};
constexpr int attempts_while_blocked = 10, attempts_before_warning = 50;

/// `status` is /proc/PID/status.
bool is_in_signal_set(std::string_view status, std::string_view label, int number) {
  std::uint64_t set = 0;
  if (const std::size_t at = status.find(label); at != status.npos)
    (void)std::from_chars(status.data() + at + label.size(), status.data() + status.size(), set, 16);
  return (set >> (number - 1) & 1U) != 0;
}

/// A signal that stays blocked is taken by another thread or a signalfd. sigwait() shows in neither set.
bool can_handle_signal(pid_t pid, int number, int attempts) {
  const std::string status = read_text(fmt::format("/proc/{}/status", pid));
  if (status.empty() || is_in_signal_set(status, "\nSigBlk:\t", number))
    return attempts >= attempts_while_blocked;
  return is_in_signal_set(status, "\nSigCgt:\t", number) ||
         read_text(fmt::format("/proc/{}/wchan", pid)).contains("sigtimedwait");
}

}  // namespace

void ReloadSignal::set_target(pid_t pid, int number) {
  pid_ = pid;
  number_ = number;
  attempt();
}

void ReloadSignal::request() {
  is_wanted_ = true;
  attempt();
}

void ReloadSignal::attempt() {
  if (!is_wanted_ || is_pausing_ || pid_ == 0 || number_ == 0) return;
  if (can_handle_signal(pid_, number_, attempts_)) {
    ::kill(pid_, number_);
    is_wanted_ = false;
    attempts_ = 0;
  } else if (++attempts_ == attempts_before_warning) {
    output_.warn(
        "program.endpoints_signal: not sent yet, because the program does not handle it; a script "
        "must start the program with exec");
  }
  is_pausing_ = true;
  loop_.post_at(loop_.clock().now() + reload_pause, [this] {
    is_pausing_ = false;
    attempt();
  });
}

}  // namespace p2p
