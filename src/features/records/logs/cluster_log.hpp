// ClusterLog: the log of all chosen nodes as one sequence that goes on with new lines.
//
//   ClusterLog log(api, {.caller = ..., .filters = ..., .tail = 10, .nodes = ...}, [] { /* read on */ });
//   while (auto row = log.next()) ...
//
// First come the last `tail` lines of the cluster by time, then new ones as they arrive. Each node is read with
// system.read_log or system.read_journal. It is asked to continue after the last line that came from it when its
// connection breaks or it starts again, so no line that it still has is lost or doubled. Nodes that join are read from
// the start of this object on.
//
// Lines are taken from the nodes only by `next`: a slow reader costs a few dozen lines for each node.
//
// Threads: the main loop.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "service_layer/api_context.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {

class ClusterLog {
 public:
  struct Query {
    std::string_view method = "read_log";  ///< of the service `system`
    CallerPtr caller{};                    ///< whose rights hold on each node
    std::string peer{};                    ///< for the audit log
    Value filters;                         ///< parameters of the method, without tail, follow and after
    std::size_t tail = 0;
    NodeFilter nodes;
    CallOptions options{};  ///< of the calls: the trace
  };
  /// `on_rows` is called, never inside another function of this class, when `next` has something again.
  ClusterLog(ApiContext& api, Query query, std::function<void()> on_rows);
  ClusterLog(const ClusterLog&) = delete;
  ClusterLog& operator=(const ClusterLog&) = delete;
  ~ClusterLog();

  struct Row {
    /// A line is a row of GET /cluster/logs. {"dropped": N, "node"}: as many lines of that node are missing here.
    /// {"node", "outcome"}: it does not respond, perhaps with a `reason`, or does again ("ok").
    /// {"node", "notice", "reason"}: entries of a journal are missing.
    enum class Kind { line, dropped, node, notice } kind;
    std::string json;
  };
  /// None: there is nothing at the moment.
  [[nodiscard]] std::optional<Row> next();

 private:
  class Source;

  void start(Source& source);
  void look_for_nodes();
  void gather();
  void wake();
  [[nodiscard]] Source* oldest() const;
  [[nodiscard]] bool reads_journal() const noexcept { return query_.method == "read_journal"; }

  ApiContext& api_;
  const Query query_;
  const std::function<void()> on_rows_;
  const Instant started_;
  std::map<std::string, std::unique_ptr<Source>> sources_;  // by node
  std::multimap<std::string, Row> past_;                    // lines by time, until all nodes have sent theirs
  std::deque<Row> reports_;                                 // of nodes that do not respond, or do again
  bool has_cut_past_ = false;
  bool is_gathering_ = true, is_waking_ = false;
  Executor::TimerId timer_ = 0;
  const std::shared_ptr<ClusterLog*> self_;  // null after destruction: for jobs that run later
};

}  // namespace p2p
