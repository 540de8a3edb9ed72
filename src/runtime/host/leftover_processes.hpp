// LeftoverProcesses: reports processes that have outlived the process of their service, because they left its
// process group. It never signals them. A service under its own account leaves none, since systemd ends its cgroup.
//
// Each start of a service gets a mark (ChildSpec::mark), which all its descendants inherit. /proc is searched when
// the node starts and when a mark is released. Only while there are leftovers does a timer run.
//
// Threads:  the main loop's; /proc is read on the pool.
// Lifetime: marks may outlive it.
// Limits:   it misses a process that resets its resource limits, and what p2p_as_root has started.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <sys/types.h>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "model/problems/problem.hpp"

namespace p2p {

class LeftoverProcesses {
 public:
  using Mark = std::shared_ptr<const std::uint64_t>;
  struct Process {
    pid_t pid = 0, parent = 0;
    std::uint64_t mark = 0;
    std::string name;
  };

  /// `node`: any text that differs between the nodes of a machine, and stays across restarts. `seed`: random.
  LeftoverProcesses(Executor& loop, Log& log, std::string_view node, std::uint64_t seed);
  LeftoverProcesses(const LeftoverProcesses&) = delete;
  LeftoverProcesses& operator=(const LeftoverProcesses&) = delete;
  ~LeftoverProcesses();

  /// Hold the result for as long as the service's process runs.
  [[nodiscard]] Mark mark(const std::string& service);
  /// Call this when the marked process starts its service. Until then, `find_predecessors` ignores it.
  void note_work(const Mark& mark) { waiting_.erase(*mark); }
  /// `done` gets the live processes of the service's other starts, as in "redis-server (pid 812)"; empty if there are none.
  void find_predecessors(const Mark& mark, std::function<void(const std::string& names)> done);
  /// One warning per service.
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  enum class Search { none, running, again };

  void release(std::uint64_t mark);
  void search();
  void on_found(const std::vector<Process>& marked);
  void watch();
  [[nodiscard]] std::string service_of(const Process& process) const;

  Executor& loop_;
  Log& log_;
  const std::uint64_t node_;
  std::uint64_t starts_;
  std::map<std::uint64_t, std::string> services_;  // by their part of a mark
  std::multiset<std::uint64_t> held_;
  std::set<std::uint64_t> waiting_;  // held, and without `note_work`
  std::map<pid_t, Process> left_;
  Search search_ = Search::none;
  Executor::TimerId timer_ = 0;
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
