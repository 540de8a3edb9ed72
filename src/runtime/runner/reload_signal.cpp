#include "runner/reload_signal.hpp"

#include <algorithm>
#include <charconv>
#include <csignal>

#include <fmt/format.h>

#include "base/files/read_text.hpp"
#include "host/group_usage.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds reload_poll_interval{25}, pause_between_signals{200};
constexpr std::chrono::seconds wait_while_blocked{2}, longest_reload{10};

std::string process_file(pid_t pid, std::string_view name) {
  return read_text(fmt::format("/proc/{}/{}", pid, name));
}

/// `status` is /proc/PID/status.
bool is_in_signal_set(std::string_view status, std::string_view label, int number) {
  std::uint64_t set = 0;
  if (const std::size_t at = status.find(label); at != status.npos)
    (void)std::from_chars(status.data() + at + label.size(), status.data() + status.size(), set, 16);
  return (set >> (number - 1) & 1U) != 0;
}

/// A signal that stays blocked is taken by another thread or a signalfd. sigwait() shows in neither set.
bool can_handle_signal(pid_t pid, int number, std::chrono::nanoseconds waited) {
  const std::string status = process_file(pid, "status");
  if (status.empty() || is_in_signal_set(status, "\nSigBlk:\t", number)) return waited >= wait_while_blocked;
  return is_in_signal_set(status, "\nSigCgt:\t", number) ||
         process_file(pid, "wchan").contains("sigtimedwait");
}

/// Those that accept connections. The title of the others continues with "is shutting down".
std::set<pid_t> accepting_nginx_workers(pid_t master) {
  std::set<pid_t> workers;
  for (const std::int64_t child : children_of(master)) {
    const std::string title = process_file(static_cast<pid_t>(child), "cmdline");
    if (title.starts_with("nginx: worker process") && !title.starts_with("nginx: worker process is"))
      workers.insert(static_cast<pid_t>(child));
  }
  return workers;
}

bool has_replaced_workers(pid_t master, const std::set<pid_t>& before) {
  const std::set<pid_t> workers = accepting_nginx_workers(master);
  return !workers.empty() && std::ranges::none_of(workers, [&](pid_t each) { return before.contains(each); });
}

}  // namespace

void ReloadSignal::set_target(pid_t pid, int number) {
  pid_ = pid;
  number_ = number;
  advance();
}

void ReloadSignal::request(std::int64_t change) {
  latest_change_ = change;
  is_wanted_ = true;
  if (sent_ && sent_->change > change) sent_->change = 0;  // the number is from an earlier node
  advance();
}

void ReloadSignal::advance() {
  if (is_pausing_ || pid_ == 0 || number_ == 0 || (!sent_ && !is_wanted_)) return;
  if (sent_)
    check_effect(*sent_);
  else if (loop_.clock().now() >= next_signal_)
    try_to_send();
  is_pausing_ = true;
  loop_.post_at(loop_.clock().now() + reload_poll_interval, [this] {
    is_pausing_ = false;
    advance();
  });
}

void ReloadSignal::try_to_send() {
  const Instant now = loop_.clock().now();
  if (!first_attempt_) first_attempt_ = now;
  const auto waited = now - *first_attempt_;
  next_signal_ = now + pause_between_signals;
  if (!can_handle_signal(pid_, number_, waited)) {
    if (waited < longest_reload) return;
    first_attempt_.reset();
    return report_failure(
        "not sent yet, because the program does not handle it; a script must start the program with exec");
  }
  Sent sent{.change = latest_change_, .at = now};
  if (process_file(pid_, "cmdline").starts_with("nginx: master process"))
    sent.nginx_workers = accepting_nginx_workers(pid_);
  ::kill(pid_, number_);
  sent_ = std::move(sent);
  first_attempt_.reset();
  is_wanted_ = false;
}

void ReloadSignal::check_effect(const Sent& sent) {
  std::string problem;
  if (is_in_signal_set(process_file(pid_, "status"), "\nShdPnd:\t", number_))
    problem = "the program has not taken the signal, because it blocks it or hangs; restart the program";
  else if (sent.nginx_workers && !has_replaced_workers(pid_, *sent.nginx_workers))
    problem = fmt::format("nginx has started no new workers, so it keeps its old list; {}",
                          number_ == SIGHUP ? "see its error log" : "use SIGHUP");
  if (!problem.empty() && loop_.clock().now() - sent.at < longest_reload) return;
  const std::int64_t change = sent.change;
  sent_.reset();
  if (!problem.empty()) {
    is_wanted_ = true;
    return report_failure(problem);
  }
  logged_problem_.clear();
  if (change != 0) report_(change);
}

void ReloadSignal::report_failure(const std::string& problem) {
  const std::string text = "program.endpoints_signal: " + problem;
  if (std::exchange(logged_problem_, problem) != problem) output_.warn(text);
  if (latest_change_ != 0) report_(fail(Errc::unavailable, text));
}

}  // namespace p2p
