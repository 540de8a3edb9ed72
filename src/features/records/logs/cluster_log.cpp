// A Source reads one node, with one call after another:
//
//   start -> past lines -> "live" -> new lines -> the call ends -> (a moment later) start
//
// While past lines are gathered, `past_` takes them as they arrive and keeps the newest. A node that needs longer than
// the others wait sends its own later. Then `next` takes the oldest line of those that have arrived.
#include "records/logs/cluster_log.hpp"

#include <algorithm>
#include <set>

#include "base/time/backoff.hpp"
#include "records/paging/cluster_page.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds look_interval{1};  // for new nodes, and until an ended call is made again
constexpr std::chrono::seconds max_pause{60};     // between calls that fail: each doubles the pause
constexpr std::chrono::seconds max_since{24 * 3600};
constexpr std::size_t max_tail = 10'000;  // as in the methods

std::string text_of(const Value& value) { return value.is_string() ? value.as_string() : std::string(); }

}  // namespace

class ClusterLog::Source final : public RpcCall {
 public:
  /// `has_joined`: after the start of the log, which the reader is told.
  Source(ClusterLog& log, std::string node_id, bool has_joined)
      : node(std::move(node_id)), log_(log), reported_(has_joined ? "" : "ok") {
    wants_items = true;
  }

  /// Whether there is a next row. Past lines are followed by new ones only when all nodes have sent theirs.
  [[nodiscard]] bool fetch() {
    Value row;
    while (!row_ && is_running && !(is_live && log_.is_gathering_) &&
           log_.api_.node.peers().take_item(*this, row))
      read(std::exchange(row, {}));
    return row_.has_value();
  }
  [[nodiscard]] Row take() { return *std::exchange(row_, std::nullopt); }
  [[nodiscard]] const std::string& time() const noexcept { return time_; }

  void report(std::string_view outcome, std::string_view reason = {}) {
    if (reported_ == outcome) return;
    reported_ = outcome;
    Value row{{"node", node}, {"outcome", outcome}};
    if (!reason.empty() && log_.reads_journal()) row.set("reason", reason);
    log_.reports_.push_back({Row::Kind::node, json::dump(row)});
  }

  /// The node takes no calls, as the cluster knows. It is called again as soon as it does.
  void skip(std::string_view outcome) {
    report(outcome);
    pause_ = look_interval;
    start_at = {};
  }

  void items_ready() override { log_.wake(); }
  void on_result(Result<Value> result) override {
    is_running = false;
    if (is_closed) return;
    const std::string_view outcome = result ? "ok" : outcome_of(result.error());
    pause_ = is_live ? look_interval : Backoff{look_interval, max_pause}.after(pause_);
    start_at = log_.api_.clock.now() + pause_;
    const bool is_time_over = is_live && outcome == "timeout";  // of the method: the next call goes on there
    if (!is_time_over && !result) report(outcome, result.error().message());
    log_.wake();
  }
  [[nodiscard]] std::string peer() const override { return log_.query_.peer; }

  const std::string node;
  bool is_running = false;
  bool is_live = false;    ///< all past lines have been read
  bool is_closed = false;  ///< nobody reads on
  Instant start_at{};      ///< when the next call may start
  std::string position;    ///< of the last row; empty: none has come

 private:
  void read(const Value& row) {
    if (row["position"].is_string()) position = row["position"].as_string();
    if (reported_.empty()) report("ok");
    if (row.find("message") != nullptr) {  // a line, which may have any other member
      time_ = text_of(row["timestamp"]);
      row_ = Row{Row::Kind::line, json::dump(row)};
    } else if (row["live"] == Value(true)) {
      is_live = true;
      report("ok");
    } else if (row["notice"].is_string()) {
      time_.clear();
      Row notice{Row::Kind::notice, json::dump(Value(row).set("node", node))};
      if (log_.is_gathering_)
        log_.reports_.push_back(std::move(notice));  // `past_` would drop it
      else
        row_ = std::move(notice);
    } else if (const Value& dropped = row["dropped"]; !dropped.is_null()) {
      time_.clear();
      row_ = Row{Row::Kind::dropped, json::dump(Value{{"dropped", dropped}, {"node", node}})};
    }
  }

  ClusterLog& log_;
  std::optional<Row> row_;
  std::chrono::seconds pause_ = look_interval;
  std::string time_;      // of row_
  std::string reported_;  // the last outcome that the reader was told; empty: none
};

ClusterLog::ClusterLog(ApiContext& api, Query query, std::function<void()> on_rows)
    : api_(api),
      query_(std::move(query)),
      on_rows_(std::move(on_rows)),
      started_(api.clock.now()),
      self_(std::make_shared<ClusterLog*>(this)) {
  look_for_nodes();
}

ClusterLog::~ClusterLog() {
  *self_ = nullptr;
  api_.runner.executor().cancel(timer_);
  for (const auto& [node, source] : sources_) {
    source->is_closed = true;
    while (source->is_running)
      api_.node.peers().cancel(*source);  // the second time it does not wait for the audit record either
  }
}

/// Starts the calls that are due, and looks again a moment later.
void ClusterLog::look_for_nodes() {
  const NodeRows rows = api_.node.known_nodes();
  std::set<std::string_view> off;
  for (const NodeRow& row : rows)
    if (row.is_off()) off.insert(row.id);
  for (const std::string& node : query_.nodes.choose(rows)) {
    std::unique_ptr<Source>& source = sources_[node];
    if (source == nullptr) source = std::make_unique<Source>(*this, node, timer_ != 0);
    if (source->is_running) continue;
    if (off.contains(node))
      source->skip("dead");
    else if (source->start_at <= api_.clock.now())
      start(*source);
  }
  timer_ = api_.runner.executor().post_at(api_.clock.now() + look_interval, [this] { look_for_nodes(); });
  wake();
}

/// A node that was not there in the beginning is asked for all lines since then, by its own clock.
void ClusterLog::start(Source& source) {
  const auto age = std::chrono::ceil<std::chrono::seconds>(api_.clock.now() - started_);
  const bool is_late = timer_ != 0;
  Value params = query_.filters;
  params.set("follow", true);
  params.set("tail", is_late ? max_tail : query_.tail);
  if (!source.position.empty())
    params.set("after", source.position);
  else if (is_late && params.find("since") == nullptr)
    params.set("since", std::to_string(std::min(age + look_interval, max_since).count()) + "s");
  CallRequest request;
  request.path = {"system", query_.method};
  request.target = source.node;
  request.params = std::move(params);
  request.caller = query_.caller;
  request.options = query_.options;
  source.is_live = false;
  source.is_running = true;
  api_.node.peers().call(std::move(request), source);
}

/// Takes the past lines of all nodes, until the last node has sent them or the time for it is over.
void ClusterLog::gather() {
  bool is_complete = true;
  for (const auto& [node, source] : sources_) {
    while (source->fetch()) {
      std::string time = source->time();
      past_.emplace(std::move(time), source->take());
      if (past_.size() <= query_.tail) continue;
      past_.erase(past_.begin());
      has_cut_past_ = true;
    }
    is_complete = is_complete && (source->is_live || !source->is_running);
  }
  if (!is_complete && api_.clock.now() < started_ + cluster_read_timeout) return;
  is_gathering_ = false;
  if (has_cut_past_ && reads_journal() && query_.filters.find("since") != nullptr) {
    const std::string reason = "older entries are not shown, only the last " + std::to_string(query_.tail);
    reports_.push_back(
        {Row::Kind::notice, json::dump(Value{{"notice", "cut"}, {"reason", reason}, {"node", nullptr}})});
  }
  for (const auto& [node, source] : sources_)
    if (source->is_running && !source->is_live)
      source->report("timeout", "it is slow to respond; its entries follow when they arrive");
}

/// The one whose next row is the oldest of those that have arrived.
ClusterLog::Source* ClusterLog::oldest() const {
  Source* oldest = nullptr;
  for (const auto& [node, source] : sources_)
    if (source->fetch() && (oldest == nullptr || source->time() < oldest->time())) oldest = source.get();
  return oldest;
}

std::optional<ClusterLog::Row> ClusterLog::next() {
  if (is_gathering_) gather();
  if (is_gathering_) return std::nullopt;
  if (!past_.empty()) return std::move(past_.extract(past_.begin()).mapped());
  Source* const source = oldest();  // may report that a node has joined, before its lines
  if (reports_.empty()) return source == nullptr ? std::nullopt : std::optional(source->take());
  Row report = std::move(reports_.front());
  reports_.pop_front();
  return report;
}

void ClusterLog::wake() {
  if (std::exchange(is_waking_, true)) return;
  api_.runner.executor().post([self = self_] {
    if (*self == nullptr) return;
    (*self)->is_waking_ = false;
    (*self)->on_rows_();
  });
}

}  // namespace p2p
