#include "fleet/broadcast.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <random>

#include "model/absent_machines.hpp"
#include "model/admin_methods.hpp"
#include "model/failure_rule.hpp"

namespace p2p {
namespace {

/// Whether a node counts although the selector does not ask for it by its id or its status.
bool is_expected(const NodeRow& row, const BroadcastOptions& options) {
  if (!options.include_left) return row.status != "left";
  return !row.is_off() || row.in_inventory;
}

FanOutRow off_row(const NodeRow& node, std::size_t index) {
  const std::string& id = node.id;
  std::string text = off_machine_text(id, node.status);
  if (!node.last_seen.empty()) text += "; last seen " + node.last_seen;
  Error why(Errc::node_unreachable, std::move(text),
            Value{{"reason", "dead"}, {"sent", false}, {"node_id", id}});
  return {.node = id, .outcome = "dead", .result = {}, .error = std::move(why), .index = index};
}

}  // namespace

bool is_off(const Value& row) { return row["status"] == Value("dead") || row["status"] == Value("left"); }

/// The call to one node.
class Broadcast::Call final : public RpcCall {
 public:
  Call(Broadcast& all, std::size_t at) : all_(all), at_(at), began_(all.loop().clock().now()) {}
  void on_result(Result<Value> result) override {
    all_.on_result(at_, std::move(result), all_.loop().clock().now() - began_);
  }
  [[nodiscard]] std::string peer() const override { return all_.caller_.peer; }

 private:
  Broadcast& all_;
  const std::size_t at_;
  const Instant began_;
};

Broadcast::Broadcast(BroadcastOptions options, std::vector<std::string> nodes, BroadcastOrigin caller,
                     RPCMethods& rpc, Executor& loop, BroadcastListener& listener)
    : FanOut(options, std::move(nodes), loop),
      options_(std::move(options)),
      caller_(std::move(caller)),
      rpc_(rpc),
      listener_(&listener),
      calls_(this->nodes().size()) {
  const auto mark = options_.method.find_first_of("/.");
  service_ = options_.method.substr(0, mark);
  method_ = mark == std::string::npos ? "" : options_.method.substr(mark + 1);
}

Broadcast::~Broadcast() = default;

void Broadcast::start(std::vector<FanOutRow> off) {
  self_ = shared_from_this();
  revocation_ = rpc_.revocations().watch(caller_.caller->credential, [this] { stop("revoked"); });
  loop().post([this, self = self_, off = std::move(off)]() mutable { begin(std::move(off)); });
}

/// 0: that of the method. A node also learns how long the broadcast may take, since system.execute_command lets a command
/// run as long; with a margin, so that it is the broadcast that ends, and each row says so.
std::chrono::nanoseconds Broadcast::time_of_call() const {
  constexpr std::chrono::seconds margin{3};
  if (options_.node_timeout.count() > 0 || options_.total_timeout.count() == 0) return options_.node_timeout;
  return started_at() + options_.total_timeout + margin - loop().clock().now();
}

void Broadcast::start_node(std::size_t at) {
  calls_[at] = std::make_unique<Call>(*this, at);
  CallRequest request;
  request.path = {service_, method_};
  request.target = nodes()[at];
  request.params = options_.params;
  request.caller = caller_.caller;
  request.options = caller_.options;
  request.options.timeout_ns = time_of_call().count();
  rpc_.call(std::move(request), *calls_[at]);
}

void Broadcast::cancel_node(std::size_t at) {
  if (calls_[at] != nullptr) rpc_.cancel(*calls_[at]);
}

void Broadcast::on_result(std::size_t at, Result<Value> result, std::chrono::nanoseconds duration) {
  FanOutRow row = FanOutRow::of(nodes()[at], std::move(result));
  row.duration_ms = std::round(milliseconds(duration) * 1e3) / 1e3;
  if (row.ok()) {
    row.age_ns = calls_[at]->age_ns;
    if (calls_[at]->reported_failure) row.outcome = failed_outcome;
  } else if (row.outcome == "cancelled") {
    if (!stopped_by().empty())
      row.error.emplace(Errc::cancelled,
                        "the broadcast ended before this node responded (" + std::string(stopped_by()) + ")");
    row.error->with("started", true);
  }
  loop().post([spent = std::move(calls_[at])] {});  // it is the caller of this function
  finish_node(at, std::move(row));
}

std::string_view Broadcast::on_row(FanOutRow row) {
  return listener_ == nullptr ? row.outcome : listener_->on_row(std::move(row));
}

void Broadcast::on_end() {
  const auto last = std::move(self_);
  options_.params = Value();  // this object is kept for minutes, and they may be large
  if (listener_ != nullptr) listener_->on_broadcast_ended();
}

// ---------------------------------------------------------------- choice of nodes, permission

ChosenNodes choose_nodes(const BroadcastOptions& options, const NodeRows& rows, const TraceId& chance) {
  const NodeSelector select = options.select.resolved(rows);
  ChosenNodes chosen;
  std::map<std::string_view, const NodeRow*> off;
  std::vector<std::string> exact = select.exact_ids();
  for (const NodeRow& row : rows) {
    const std::string& id = row.id;
    const bool is_exact = std::erase(exact, id) > 0;
    const bool self = row.is_self;
    const bool matches = select.matches(row);
    bool in = matches && (is_exact || !select.status.empty() || is_expected(row, options));
    if (matches && !in && row.in_inventory) chosen.left.push_back(id);
    if (in && row.is_off()) off.emplace(id, &row);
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

std::vector<FanOutRow> plan_broadcast(const std::vector<std::string>& ids, const NodeRows& rows,
                                      const CatalogueView& offers, const MethodPath& path) {
  std::vector<FanOutRow> plan;
  const CatalogueView::Nodes with = offers.nodes_offering(path.text());
  for (const std::string& id : ids) {
    const auto row = std::ranges::find(rows, id, &NodeRow::id);
    const bool known = row != rows.end();
    const bool offered = std::ranges::any_of(with, [&](const auto* node) { return node->id == id; });
    const bool dead = known && row->is_off();
    plan.push_back({.node = id,
                    .outcome = !known                     ? "unreachable"
                               : dead                     ? "dead"
                               : row->state == "draining" ? "draining"
                               : !offered                 ? "no_such_method"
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
                                     ", this token has " + std::string(role_name(caller.role)) +
                                     advice_after_refusal(caller.subject, method->path));
  return check_broadcastable(method);
}

Result<void> check_broadcastable(const OfferedMethod* method) {
  if (method != nullptr && !method->policy.broadcastable)
    return fail(
        Errc::forbidden, method->path + " cannot be broadcast: the service does not allow it",
        Value{{"hint", "call it on one node at a time: p2p_admin call SERVICE.METHOD --target NODE"}});
  return {};
}

}  // namespace p2p
