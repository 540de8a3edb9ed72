#include "bridge/broadcast.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <random>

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

double rounded_ms(std::chrono::nanoseconds time) { return std::round(milliseconds(time) * 1e3) / 1e3; }

Error not_begun(std::string_view why) {
  std::string text = why == "max_failures"
                         ? "not called: more nodes have failed before than max_failures allows"
                         : "the broadcast ended before this node was called (" + std::string(why) + ")";
  return {Errc::cancelled, std::move(text), Value{{"started", false}}};
}

/// Whether a node counts although the selector does not ask for it by its id or its status.
bool is_expected(const Value& row, const BroadcastOptions& options) {
  if (!options.include_left) return row["status"] != Value("left");
  return !is_off(row) || row["in_inventory"] != Value(false);
}

BroadcastRow off_row(const Value& node, std::size_t index) {
  const std::string& id = node["node_id"].as_string();
  std::string text = id + (node["status"] == Value("left") ? " has left" : " is dead");
  if (const Value& seen = node["last_seen"]; seen.is_string()) text += "; last seen " + seen.as_string();
  Error why(Errc::node_unreachable, std::move(text),
            Value{{"reason", "dead"}, {"sent", false}, {"node_id", id}});
  return {.node = id, .outcome = "dead", .result = {}, .error = std::move(why), .index = index};
}

}  // namespace

bool is_off(const Value& row) { return row["status"] == Value("dead") || row["status"] == Value("left"); }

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
    default: return "method_failed";
  }
}

Value BroadcastRow::take_value() {
  Value row{
      {"node_id", node}, {"success", outcome == "planned" ? Value() : Value(ok())}, {"outcome", outcome}};
  if (ok() || outcome == failed_outcome) row.set("result", std::move(result));
  if (error) row.set("error", error_row(*error));
  if (outcome != "planned") row.set("duration_ms", duration_ms);
  if (age_ns >= 0) row.set("age_ms", age_ns / 1'000'000);
  return row;
}

/// The call to one node.
class Broadcast::Call final : public RpcCall {
 public:
  Call(Broadcast& all, std::size_t at) : all_(all), at_(at), began_(all.loop_.clock().now()) {}
  void on_result(Result<Value> result) override {
    all_.on_result(at_, std::move(result), all_.loop_.clock().now() - began_);
  }
  [[nodiscard]] std::string peer() const override { return all_.caller_.peer; }

 private:
  Broadcast& all_;
  const std::size_t at_;
  const Instant began_;
};

Broadcast::Broadcast(BroadcastOptions options, std::vector<std::string> nodes, BroadcastOrigin caller,
                     RPCMethods& rpc, Executor& loop, BroadcastListener& listener)
    : options_(std::move(options)),
      nodes_(std::move(nodes)),
      caller_(std::move(caller)),
      rpc_(rpc),
      loop_(loop),
      listener_(&listener),
      states_(nodes_.size()),
      calls_(nodes_.size()) {
  const auto mark = options_.method.find_first_of("/.");
  service_ = options_.method.substr(0, mark);
  method_ = mark == std::string::npos ? "" : options_.method.substr(mark + 1);
}

Broadcast::~Broadcast() {
  loop_.cancel(total_timer_);
  loop_.cancel(batch_timer_);
}

void Broadcast::start(std::vector<BroadcastRow> off) {
  off_ = std::move(off);
  self_ = shared_from_this();
  started_at_ = loop_.clock().now();
  revocation_ = rpc_.revocations().watch(caller_.caller->credential, [this] { stop("revoked"); });
  loop_.post([self = shared_from_this()] {
    if (self->self_ == nullptr) return;  // it was stopped in between
    if (self->options_.skip_off) self->skip_off_nodes();
    self->check_stop_rules();  // a quorum may be impossible from the start
    if (!self->is_over()) return self->start_calls();
    const auto keep = std::move(self->self_);
    if (keep == nullptr) return;  // the last row has ended it already
    self->ended_at_ = self->started_at_;
    self->loop_.cancel(std::exchange(self->total_timer_, 0));
    if (self->listener_ != nullptr) self->listener_->on_broadcast_ended();
  });
  if (options_.total_timeout.count() > 0)
    total_timer_ = loop_.post_at(started_at_ + options_.total_timeout, [this] {
      total_timer_ = 0;
      stop("total_timeout");
    });
}

void Broadcast::skip_off_nodes() {
  std::vector<BroadcastRow> rows = std::exchange(off_, {});
  for (const BroadcastRow& row : rows) states_[row.index] = State::done;  // the listener may call stop()
  for (BroadcastRow& row : rows) {
    ++skipped_;
    const std::size_t at = row.index;
    record(at, std::move(row));
  }
}

/// A result may arrive inside `call`; it must not start a second loop here.
void Broadcast::start_calls() {
  if (std::exchange(starting_calls_, true)) return;
  const auto self = shared_from_this();
  const std::size_t at_once = options_.batch.resolve(nodes_.size() - skipped_, 1);
  while (!paused_ && stopped_by_.empty() && next_ < nodes_.size() && running_ < at_once)
    if (const std::size_t at = next_++; states_[at] == State::waiting) call(at);
  starting_calls_ = false;
}

void Broadcast::schedule_calls() {
  if (options_.batch_wait.count() == 0) return start_calls();
  if (batch_timer_ != 0) return;
  batch_timer_ = loop_.post_at(loop_.clock().now() + options_.batch_wait, [this] {
    batch_timer_ = 0;
    start_calls();
  });
}

void Broadcast::set_paused(bool paused) {
  paused_ = paused;
  if (!paused && self_ != nullptr && batch_timer_ == 0) start_calls();  // else the batch timer calls it
}

/// 0: that of the method. A node also learns how long the broadcast may take, since system.execute_command lets a command
/// run as long; with a margin, so that it is the broadcast that ends, and each row says so.
std::chrono::nanoseconds Broadcast::time_of_call() const {
  constexpr std::chrono::seconds margin{3};
  if (options_.node_timeout.count() > 0 || options_.total_timeout.count() == 0) return options_.node_timeout;
  return started_at_ + options_.total_timeout + margin - loop_.clock().now();
}

void Broadcast::call(std::size_t at) {
  states_[at] = State::running;
  ++running_;
  calls_[at] = std::make_unique<Call>(*this, at);
  CallRequest request;
  request.path = {service_, method_};
  request.target = nodes_[at];
  request.params = options_.params;
  request.caller = caller_.caller;
  request.options = caller_.options;
  request.options.timeout_ns = time_of_call().count();
  rpc_.call(std::move(request), *calls_[at]);
}

void Broadcast::on_result(std::size_t at, Result<Value> result, std::chrono::nanoseconds duration) {
  BroadcastRow row{.node = nodes_[at], .outcome = "ok", .result = {}, .error = {}};
  row.duration_ms = rounded_ms(duration);
  if (result) {
    row.age_ns = calls_[at]->age_ns;
    if (calls_[at]->reported_failure) row.outcome = failed_outcome;
    row.result = *std::move(result);
  } else {
    row.outcome = outcome_of(result.error());
    row.error = std::move(result.error());
    if (row.outcome == "cancelled" && !stopped_by_.empty())
      row.error.emplace(Errc::cancelled,
                        "the broadcast ended before this node responded (" + std::string(stopped_by_) + ")");
    if (row.outcome == "cancelled") row.error->with("started", true);
  }
  --running_;
  loop_.post([spent = std::move(calls_[at])] {});  // it is the caller of this function
  finish(at, std::move(row));
}

void Broadcast::record(std::size_t at, BroadcastRow row) {
  states_[at] = State::done;
  ++done_;
  row.index = at;
  std::string_view outcome = row.outcome;
  if (listener_ != nullptr) outcome = listener_->on_row(std::move(row));
  (outcome == "ok" ? succeeded_ : failed_) += 1;
  const auto known = std::ranges::find(outcomes_, outcome, &std::pair<std::string_view, std::size_t>::first);
  if (known == outcomes_.end())
    outcomes_.emplace_back(outcome, 1);
  else
    ++known->second;
}

void Broadcast::finish(std::size_t at, BroadcastRow row) {
  const auto self = shared_from_this();
  record(at, std::move(row));
  if (stopped_by_.empty()) check_stop_rules();
  if (!is_over()) return schedule_calls();
  if (self_ == nullptr) return;  // ended already, by a row that arrived during this one
  const auto last = std::move(self_);
  options_.params = Value();  // this object is kept for minutes, and they may be large
  ended_at_ = loop_.clock().now();
  loop_.cancel(std::exchange(total_timer_, 0));
  loop_.cancel(std::exchange(batch_timer_, 0));
  if (listener_ != nullptr) listener_->on_broadcast_ended();
}

/// Stops the broadcast when its options say so.
void Broadcast::check_stop_rules() {
  if (options_.first && succeeded_ >= *options_.first) return stop("first");
  if (options_.quorum) {
    const std::size_t needed = options_.quorum->resolve(nodes_.size(), 1);
    if (succeeded_ >= needed || nodes_.size() - failed_ < needed) {
      quorum_reached_ = succeeded_ >= needed;
      return stop("quorum");
    }
  }
  if (options_.max_failures && failed_ - skipped_ > options_.max_failures->limit(nodes_.size() - skipped_)) {
    stopped_by_ = "max_failures";  // running calls may finish
    cancel_unstarted();
  }
}

void Broadcast::stop(std::string_view why) {
  if (is_over()) return;
  const auto self = shared_from_this();
  if (stopped_by_.empty()) stopped_by_ = why;
  for (std::size_t at = 0; at < nodes_.size(); ++at)
    if (states_[at] == State::running && calls_[at] != nullptr) rpc_.cancel(*calls_[at]);
  cancel_unstarted();
}

void Broadcast::cancel_unstarted() {
  for (; next_ < nodes_.size(); ++next_) {
    if (states_[next_] != State::waiting) continue;
    BroadcastRow row{.node = nodes_[next_], .outcome = "cancelled", .result = {}, .error = {}};
    row.error = not_begun(quorum_reached_ == false ? "its quorum can no longer be reached" : stopped_by_);
    const std::size_t at = next_;
    finish(at, std::move(row));
  }
}

std::vector<std::string> Broadcast::unfinished_nodes() const {
  std::vector<std::string> ids;
  for (std::size_t at = 0; at < nodes_.size(); ++at)
    if (states_[at] != State::done) ids.push_back(nodes_[at]);
  return ids;
}

Value Broadcast::summary() const {
  Value outcomes = Value::object();
  for (const auto& [outcome, count] : outcomes_) outcomes.set(outcome, count);
  const Instant until = is_over() ? ended_at_ : loop_.clock().now();
  return Value{{"success_count", succeeded_},
               {"total_count", nodes_.size()},
               {"outcomes", std::move(outcomes)},
               {"stopped_by", stopped_by_.empty() ? Value() : Value(stopped_by_)},
               {"quorum_reached", quorum_reached_ ? Value(*quorum_reached_) : Value()},
               {"duration_ms", rounded_ms(until - started_at_)}};
}

// ---------------------------------------------------------------- choice of nodes, permission

ChosenNodes choose_nodes(const BroadcastOptions& options, const Value& rows, const TraceId& chance) {
  const NodeSelector select = options.select.resolved(rows);
  ChosenNodes chosen;
  std::map<std::string_view, const Value*> off;
  std::vector<std::string> exact = select.exact_ids();
  for (const Value& row : rows.as_array()) {
    const std::string& id = row["node_id"].as_string();
    const bool is_exact = std::erase(exact, id) > 0;
    const bool self = row["self"] == Value(true);
    const bool matches = select.matches(row);
    bool in = matches && (is_exact || !select.status.empty() || is_expected(row, options));
    if (matches && !in && row["in_inventory"] != Value(false)) chosen.left.push_back(id);
    if (in && is_off(row)) off.emplace(id, &row);
    if (self && options.include_self) in = *options.include_self;
    if (self && !options.include_self && select.empty()) {
      in = false;
      chosen.self_excluded = true;
    }
    if (in) chosen.ids.push_back(id);
  }
  chosen.ids.insert(chosen.ids.end(), exact.begin(),
                    exact.end());  // unknown ids: each gets a row with an error
  if (options.random_order) std::ranges::shuffle(chosen.ids, std::minstd_rand(chance[1] % 0x7fffffff));
  for (std::size_t at = 0; at < chosen.ids.size(); ++at)
    if (const auto row = off.find(chosen.ids[at]); row != off.end())
      chosen.off.push_back(off_row(*row->second, at));
  return chosen;
}

std::vector<BroadcastRow> plan_broadcast(const std::vector<std::string>& ids, const Value& rows,
                                         const CatalogueView& offers, const MethodPath& path) {
  std::vector<BroadcastRow> plan;
  const CatalogueView::Nodes with = offers.nodes_offering(path.text());
  for (const std::string& id : ids) {
    const auto row = std::ranges::find_if(
        rows.as_array(), [&](const Value& candidate) { return candidate["node_id"] == Value(id); });
    const bool known = row != rows.as_array().end();
    const bool offered = std::ranges::any_of(with, [&](const auto* node) { return node->id == id; });
    const bool dead = known && is_off(*row);
    plan.push_back({.node = id,
                    .outcome = !known                                 ? "unreachable"
                               : dead                                 ? "dead"
                               : (*row)["state"] == Value("draining") ? "draining"
                               : !offered                             ? "no_such_method"
                                                                      : "planned",
                    .result = {},
                    .error = {},
                    .index = plan.size()});
  }
  return plan;
}

Result<void> may_broadcast(const Caller& caller, const OfferedMethod* method) {
  if (method == nullptr) return {};  // unknown here: each node will respond with an error
  if (!covers(caller.role, method->policy.role))
    return fail(Errc::forbidden, method->path + " needs role " + std::string(role_name(method->policy.role)) +
                                     ", this token has " + std::string(role_name(caller.role)));
  if (!method->policy.broadcastable)
    return fail(
        Errc::forbidden, method->path + " cannot be broadcast: the service does not allow it",
        Value{{"hint", "call it on one node at a time: p2p_admin call SERVICE.METHOD --target NODE"}});
  return {};
}

}  // namespace p2p
