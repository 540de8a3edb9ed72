#include "fleet/fan_out.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "bridge/deployed_services.hpp"
#include "model/error_table.hpp"
#include "model/failure_rule.hpp"
#include "model/may_have_run.hpp"

namespace p2p {
namespace {

Value error_row(const Error& of_call) {
  const Error error = with_may_have_run(of_call, may_have_run(of_call).value_or(true));
  const ErrorEntry& entry = error_entry(error.code());
  Value data{{"code", entry.name}};
  if (error.detail().is_object())
    for (const Member& member : error.detail().as_object())
      if (data.find(member.first) == nullptr) data.set(member.first, member.second);
  return Value{{"code", entry.rpc_code},
               {"message", error.message().empty() ? std::string(entry.title) : error.message()},
               {"data", std::move(data)}};
}

Error not_begun(std::string_view why) {
  std::string text = why == "max_failures"
                         ? "not called: more nodes have already failed than max_failures allows"
                         : "the broadcast ended before this node was called (" + std::string(why) + ")";
  return {Errc::cancelled, std::move(text), Value{{"started", false}}};
}

class CollectingFanOut final : public FanOut {
 public:
  CollectingFanOut(Executor& loop, std::vector<std::string> ids, const FanOutRules& rules, StartNode start,
                   RowsDone done)
      : FanOut(rules, std::move(ids), loop),
        start_(std::move(start)),
        done_(std::move(done)),
        rows_(nodes().size()) {}
  using FanOut::begin;

 private:
  void start_node(std::size_t at) override {
    start_(at, nodes()[at], [this, self = shared_from_this(), at](Result<Value> result) {
      finish_node(at, FanOutRow::of(nodes()[at], std::move(result)));
    });
  }
  std::string_view on_row(FanOutRow row) override {
    FanOutRow& kept = rows_[row.index];
    kept = std::move(row);
    return kept.outcome;
  }
  void on_end() override { done_(std::move(rows_)); }

  const StartNode start_;
  RowsDone done_;
  std::vector<FanOutRow> rows_;
};

}  // namespace

void fan_out(Executor& loop, std::vector<std::string> nodes, const FanOutRules& rules, StartNode start,
             RowsDone done) {
  std::make_shared<CollectingFanOut>(loop, std::move(nodes), rules, std::move(start), std::move(done))
      ->begin();
}

std::string_view outcome_of(const Error& error) {
  switch (error.code()) {
    case Errc::timeout: return "timeout";
    case Errc::node_not_found: return "unreachable";
    case Errc::node_unreachable: return error.detail()["reason"] == Value("dead") ? "dead" : "unreachable";
    case Errc::draining: return "draining";
    case Errc::forbidden:
    case Errc::unauthenticated: return "denied";
    case Errc::method_not_found:
    case Errc::service_not_found: return "no_such_method";
    case Errc::cancelled: return "cancelled";
    default: return is_no_copy_error(error) ? "no_such_method" : "method_failed";
  }
}

Value FanOutRow::take_value() {
  Value row{
      {"node_id", node}, {"success", outcome == "planned" ? Value() : Value(ok())}, {"outcome", outcome}};
  if (ok() || outcome == failed_outcome) row.set("result", std::move(result));
  if (error) row.set("error", error_row(*error));
  if (outcome != "planned") row.set("duration_ms", duration_ms);
  if (age_ns >= 0) row.set("age_ms", age_ns / 1'000'000);
  return row;
}

FanOutRow FanOutRow::of(std::string node, Result<Value> result) {
  if (result) return {.node = std::move(node), .outcome = "ok", .result = *std::move(result), .error = {}};
  const std::string_view outcome = outcome_of(result.error());
  return {.node = std::move(node), .outcome = outcome, .result = {}, .error = std::move(result.error())};
}

FanOut::FanOut(const FanOutRules& rules, std::vector<std::string> nodes, Executor& loop)
    : rules_(rules),
      nodes_(std::move(nodes)),
      loop_(loop),
      states_(nodes_.size()),
      started_at_(loop.clock().now()) {}

void FanOut::begin(std::vector<FanOutRow> off) {
  if (ended_at_) return;  // it was stopped before
  if (rules_.total_timeout.count() > 0)
    total_timer_ = loop_.post_at(started_at_ + rules_.total_timeout, [this] {
      total_timer_ = 0;
      stop("total_timeout");
    });
  if (!rules_.skip_off) off.clear();
  for (const FanOutRow& row : off) states_[row.index] = State::done;  // `on_row` may call `stop`
  for (FanOutRow& row : off) {
    ++skipped_;
    const std::size_t at = row.index;
    record(at, std::move(row));
  }
  check_stop_rules();  // a quorum may be impossible from the start
  is_over() ? proceed() : start_due();
}

/// A result may arrive inside `start_node`; it must not start a second loop here.
void FanOut::start_due() {
  if (std::exchange(is_starting_, true)) return;
  const auto self = shared_from_this();
  const std::size_t at_once = rules_.batch_size(nodes_.size() - skipped_);
  while (!is_paused_ && stopped_by_.empty() && next_ < nodes_.size() && running_ < at_once) {
    const std::size_t at = next_++;
    if (states_[at] != State::waiting) continue;
    states_[at] = State::running;
    ++running_;
    start_node(at);
  }
  is_starting_ = false;
}

void FanOut::set_paused(bool paused) {
  is_paused_ = paused;
  if (!paused && batch_timer_ == 0) start_due();  // else the batch timer calls it
}

void FanOut::record(std::size_t at, FanOutRow row) {
  states_[at] = State::done;
  ++done_;
  row.index = at;
  const std::string_view outcome = on_row(std::move(row));
  (outcome == "ok" ? succeeded_ : failed_) += 1;
  const auto known = std::ranges::find(outcomes_, outcome, &std::pair<std::string_view, std::size_t>::first);
  if (known == outcomes_.end())
    outcomes_.emplace_back(outcome, 1);
  else
    ++known->second;
}

void FanOut::finish_node(std::size_t at, FanOutRow row) {
  const auto self = shared_from_this();
  if (states_[at] == State::running) --running_;
  record(at, std::move(row));
  if (stopped_by_.empty()) check_stop_rules();
  proceed();
}

/// Starts the next nodes, or ends after the last row.
void FanOut::proceed() {
  if (ended_at_) return;  // by a row that arrived during this one
  if (is_over()) {
    ended_at_ = loop_.clock().now();
    cancel_timers();
    on_end();
  } else if (rules_.batch_wait.count() == 0) {
    start_due();
  } else if (batch_timer_ == 0) {
    batch_timer_ = loop_.post_at(loop_.clock().now() + rules_.batch_wait, [this, self = shared_from_this()] {
      batch_timer_ = 0;
      start_due();
    });
  }
}

void FanOut::check_stop_rules() {
  if (rules_.first && succeeded_ >= *rules_.first) return stop("first");
  if (rules_.quorum) {
    const std::size_t needed = rules_.quorum->resolve(nodes_.size(), 1);
    if (succeeded_ >= needed || nodes_.size() - failed_ < needed) {
      quorum_reached_ = succeeded_ >= needed;
      return stop("quorum");
    }
  }
  if (failed_ - skipped_ > rules_.allowed_failures(nodes_.size() - skipped_)) {
    stopped_by_ = "max_failures";  // running calls may finish
    cancel_unstarted();
  }
}

void FanOut::stop(std::string_view why) {
  if (is_over()) return;
  const auto self = shared_from_this();
  if (stopped_by_.empty()) stopped_by_ = why;
  for (std::size_t at = 0; at < nodes_.size(); ++at)
    if (states_[at] == State::running) cancel_node(at);
  cancel_unstarted();
}

void FanOut::cancel_unstarted() {
  for (; next_ < nodes_.size(); ++next_) {
    if (states_[next_] != State::waiting) continue;
    const std::string_view why =
        quorum_reached_ == false ? "too many nodes have failed for the quorum to be reached" : stopped_by_;
    finish_node(next_, FanOutRow::of(nodes_[next_], fail(not_begun(why))));
  }
}

void FanOut::cancel_timers() {
  for (Executor::TimerId* timer : {&total_timer_, &batch_timer_})
    if (*timer != 0) loop_.cancel(std::exchange(*timer, 0));
}

std::vector<std::string> FanOut::unfinished_nodes() const {
  std::vector<std::string> ids;
  for (std::size_t at = 0; at < nodes_.size(); ++at)
    if (states_[at] != State::done) ids.push_back(nodes_[at]);
  return ids;
}

Value FanOut::summary() const {
  Value outcomes = Value::object();
  for (const auto& [outcome, count] : outcomes_) outcomes.set(outcome, count);
  const Instant until = ended_at_.value_or(loop_.clock().now());
  return Value{{"success_count", succeeded_},
               {"total_count", nodes_.size()},
               {"outcomes", std::move(outcomes)},
               {"stopped_by", stopped_by_.empty() ? Value() : Value(stopped_by_)},
               {"quorum_reached", quorum_reached_ ? Value(*quorum_reached_) : Value()},
               {"duration_ms", std::round(milliseconds(until - started_at_) * 1e3) / 1e3}};
}

}  // namespace p2p
