#include "host/leftover_processes.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <optional>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/files/read_text.hpp"
#include "base/threads/pool_job.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

using MarkedProcess = LeftoverProcesses::Process;

// A mark names its node and its service, so that a restarted node still recognizes it.
constexpr std::uint64_t mark_node_bits = 0x7fff'ffc0'0000'0000, mark_service_bits = 0x3f'ffff'0000,
                        mark_start_bits = 0xffff, mark_flag = 0x4000'0000'0000'0000;
/// The time in which the killed group ends, and a daemon that its service has told to stop.
constexpr std::chrono::seconds leftover_grace{2};
constexpr std::chrono::seconds leftover_watch_interval{2};
constexpr std::size_t max_named_leftovers = 5;

template <class Number>
Number leading_number(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  Number number = 0;
  (void)std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

/// Empty unless the process is alive and has a mark of `node`.
std::optional<MarkedProcess> read_marked_process(pid_t pid, std::uint64_t node) {
  constexpr std::string_view label = "Max file locks";
  const std::string limits = read_text(fmt::format("/proc/{}/limits", pid));
  const std::size_t row = limits.find(label);
  if (row == limits.npos) return {};
  const auto mark = leading_number<std::uint64_t>(std::string_view(limits).substr(row + label.size()));
  if ((mark & mark_node_bits) != node) return {};
  const std::string stat = read_text(fmt::format("/proc/{}/stat", pid));  // PID (NAME) STATE PARENT ...
  const std::size_t begin = stat.find('('), end = stat.rfind(')');
  if (end == stat.npos || end + 4 > stat.size() || stat[end + 2] == 'Z') return {};
  std::string name = stat.substr(begin + 1, end - begin - 1);
  std::ranges::replace_if(name, [](char byte) { return byte < ' ' || byte > '~'; }, '?');
  return MarkedProcess{pid, leading_number<pid_t>(std::string_view(stat).substr(end + 3)), mark, name};
}

/// Leaves out the children of marked processes: a daemon's workers come and go, and end with it.
std::vector<MarkedProcess> find_marked_processes(std::uint64_t node) {
  std::vector<MarkedProcess> found;
  std::set<pid_t> pids;
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc", error), end; !error && it != end;
       it.increment(error)) {
    const auto pid = leading_number<pid_t>(it->path().filename().string());
    if (pid == 0) continue;
    if (auto process = read_marked_process(pid, node)) {
      pids.insert(pid);
      found.push_back(*std::move(process));
    }
  }
  std::erase_if(found, [&](const MarkedProcess& process) { return pids.contains(process.parent); });
  return found;
}

std::string leftover_text(const MarkedProcess& process) {
  return fmt::format("{} (pid {})", process.name, process.pid);
}

}  // namespace

LeftoverProcesses::LeftoverProcesses(Executor& loop, Log& log, std::string_view node, std::uint64_t seed)
    : loop_(loop),
      log_(log),
      node_(mark_flag | (std::hash<std::string_view>()(node) & mark_node_bits)),
      starts_(seed),
      timer_(loop.post_at(loop.clock().now() + leftover_grace, [this] {
        timer_ = 0;
        search();
      })) {}

LeftoverProcesses::~LeftoverProcesses() { loop_.cancel(timer_); }

LeftoverProcesses::Mark LeftoverProcesses::mark(const std::string& service) {
  const std::uint64_t digest = std::hash<std::string>()(service) & mark_service_bits;
  services_[digest] = service;
  const std::uint64_t value = node_ | digest | (++starts_ & mark_start_bits);
  held_.insert(value);
  waiting_.insert(value);
  return {new std::uint64_t(value), [this, alive = std::weak_ptr(alive_)](const std::uint64_t* held) {
            if (!alive.expired()) release(*held);
            delete held;
          }};
}

void LeftoverProcesses::release(std::uint64_t mark) {
  loop_.post_at(loop_.clock().now() + leftover_grace, [this, alive = std::weak_ptr(alive_), mark] {
    if (alive.expired()) return;
    held_.extract(mark);
    waiting_.erase(mark);
    search();
  });
}

void LeftoverProcesses::find_predecessors(const Mark& mark, std::function<void(const std::string&)> done) {
  run_on_pool(
      loop_, alive_, [node = node_] { return find_marked_processes(node); },
      [this, own = *mark, done = std::move(done)](const std::vector<Process>& marked) {
        std::vector<std::string> names;
        for (const Process& process : marked)
          if ((process.mark & mark_service_bits) == (own & mark_service_bits) &&
              !waiting_.contains(process.mark))
            names.push_back(leftover_text(process));
        done(names.empty() ? "" : names_text(names, max_named_leftovers));
      });
}

void LeftoverProcesses::search() {
  if (std::exchange(search_, Search::again) != Search::none) return;
  search_ = Search::running;
  run_on_pool(
      loop_, alive_, [node = node_] { return find_marked_processes(node); },
      [this, held = held_](std::vector<Process> marked) {
        // A mark that was released during the search is left to the next one.
        std::erase_if(
            marked, [&](const Process& one) { return held.contains(one.mark) || held_.contains(one.mark); });
        on_found(marked);
        if (std::exchange(search_, Search::none) == Search::again) search();
      });
}

void LeftoverProcesses::on_found(const std::vector<Process>& marked) {
  std::map<pid_t, Process> before = std::exchange(left_, {});
  for (const Process& process : marked) {
    left_.emplace(process.pid, process);
    if (before.erase(process.pid) == 0)
      log_.warn("Hosting", "{}",
                make_problem(ProblemCode::process_left_behind, {service_of(process), leftover_text(process)})
                    .reason);
  }
  for (const auto& [pid, process] : before)
    log_.info("Hosting", "{}: the leftover process {} has ended", service_of(process),
              leftover_text(process));
  watch();
}

/// When a leftover ends, its children may remain, so that takes a new search.
void LeftoverProcesses::watch() {
  loop_.cancel(std::exchange(timer_, 0));
  if (left_.empty()) return;
  timer_ = loop_.post_at(loop_.clock().now() + leftover_watch_interval, [this] {
    timer_ = 0;
    auto all_remain = [left = left_, node = node_] {
      return std::ranges::all_of(
          left, [node](const auto& one) { return read_marked_process(one.first, node).has_value(); });
    };
    run_on_pool(loop_, alive_, std::move(all_remain), [this](bool unchanged) {
      if (unchanged) return watch();
      search();
    });
  });
}

std::string LeftoverProcesses::service_of(const Process& process) const {
  const auto found = services_.find(process.mark & mark_service_bits);
  return found == services_.end() ? "an earlier service" : found->second;
}

std::vector<FeatureProblem> LeftoverProcesses::problems() const {
  std::map<std::string, std::vector<std::string>> by_service;
  for (const auto& [pid, process] : left_) by_service[service_of(process)].push_back(leftover_text(process));
  std::vector<FeatureProblem> all;
  for (auto& [service, names] : by_service) {
    if (const std::size_t count = names.size(); count > max_named_leftovers) {
      names.resize(max_named_leftovers);
      names.push_back(fmt::format("and {} more, which the log names", count - max_named_leftovers));
    }
    all.push_back(
        make_problem(ProblemCode::process_left_behind, {service, fmt::to_string(fmt::join(names, ", "))}));
  }
  return all;
}

}  // namespace p2p
