#include "bridge/call_router.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "bridge/deployed_services.hpp"
#include "bridge/routed_remote_call.hpp"
#include "model/error_table.hpp"
#include "model/rights.hpp"
#include "model/service_health.hpp"
#include "registry/node_call.hpp"

namespace p2p {
namespace {

Result<MappingReport> read_mapping_report(const Value& params) {
  constexpr std::size_t max_ended = 1000;
  const Value& ended = params["ended"];
  if (!ended.is_array() || ended.size() > max_ended)
    return fail(Errc::invalid_params, "ended: expected a list of at most 1000 calls");
  MappingReport report{.has_more = params["more"] == Value(true)};
  for (const Value& call : ended.as_array()) {
    if (!call["node_id"].is_string() || !call["outcome"].is_string())
      return fail(Errc::invalid_params, "ended: expected node_id and outcome for each call");
    const std::string& outcome = call["outcome"].as_string();
    const std::optional<Errc> error = errc_of_name(outcome);
    report.ended.push_back(
        {call["node_id"].as_string(), outcome == "ok", error && counts_against_copy(*error)});
  }
  return report;
}

/// Tells a service which node would get a call (`proxy["x"]["m"].explain()`).
class RoutedExplain final : public RoutedCall {
 public:
  RoutedExplain(Executor& home, CallRouter& router, CallRunner& caller, CallRecord& record,
                const RemoteCallRequest& request, const CatalogueView& view)
      : RoutedCall(home, caller, record),
        router_(router),
        service_(request.call.path.service),
        method_(request.call.path.method),
        target_(request.call.target),
        params_(json::dump(request.call.params)),
        runs_here_(caller.has_method(request.call.path)) {
    const OfferedMethod* method = view.describe(path());
    is_idempotent_ = method != nullptr && method->policy.idempotent;
  }

  [[nodiscard]] bool is_readable() const noexcept override { return false; }
  [[nodiscard]] bool take_item(Value&, std::optional<Error>&) override { return false; }
  void request_items() override {}
  [[nodiscard]] std::string path() const override { return service_ + '/' + method_; }

 private:
  void begin() override {
    home_.post([this, self = shared_from_this()] {
      if (self_ == nullptr) return;
      const MethodPath path{service_, method_};
      const Result<Target> target = Target::parse(target_);
      if (!target) return finish(fail(target.error()));
      const Value report = json::parse(params_).value_or(Value());
      Result<Value> document =
          report["ended"].is_null()
              ? Result<Value>(as_value(router_.explain(*target, path, runs_here_), path, target_))
              : router_.advise_mapping(*target, path, runs_here_, report);
      if (document) document->set("idempotent", is_idempotent_);
      finish(std::move(document));
    });
  }
  void stop(Stop) override { finish(Value()); }

  CallRouter& router_;
  const std::string service_, method_, target_, params_;
  const bool runs_here_;  // whether the caller's own node runs the method
  bool is_idempotent_ = false;
};

/// A call of a service to `_node`.
class RoutedNodeCall final : public RoutedCall {
 public:
  RoutedNodeCall(Executor& home, const NodeMethods& methods, CallRunner& caller, CallRecord& record,
                 RemoteCallRequest request)
      : RoutedCall(home, caller, record),
        methods_(methods),
        method_(request.call.path.method),
        request_(std::move(request)) {}

  [[nodiscard]] bool is_readable() const noexcept override { return false; }
  [[nodiscard]] bool take_item(Value&, std::optional<Error>&) override { return false; }
  void request_items() override {}
  [[nodiscard]] std::string path() const override { return "_node/" + method_; }

 private:
  void begin() override {
    call_method();
    has_begun_ = true;
  }
  void call_method() {
    const auto reply = [this, self = self_](Result<Value> outcome) {
      if (has_begun_) return self_ != nullptr ? finish(std::move(outcome)) : void();
      home_.post([this, self, result = std::move(outcome)]() mutable {
        if (self_ != nullptr) finish(std::move(result));
      });
    };
    const NodeMethods::Method* const method = methods_.find(method_);
    if (method == nullptr) return reply(fail(Errc::method_not_found, "no method " + path().substr(0, 70)));
    CallRequest& call = request_.call;
    Result<Value> params =
        call.params.is_null() ? Value::object() : json::with_top_built(std::move(call.params));
    if (!params) return reply(std::move(params));
    if (!params->is_object()) return reply(fail(Errc::invalid_params, path() + ": pass parameters by name"));
    call.options.timeout_ns = request_.deadline_ns - home_.clock().coarse_now().time_since_epoch().count();
    if (call.options.timeout_ns <= 0)
      return reply(fail(Errc::timeout, "the deadline of the call has passed"));
    const std::string_view subject = call.caller->subject;  // "service:NAME@NODE"
    const std::string_view service = subject.substr(0, subject.find('@')).substr(subject.find(':') + 1);
    (*method)({std::string(service), call.caller, *std::move(params), std::move(call.options)}, reply);
  }
  void stop(Stop) override { finish(Value()); }

  const NodeMethods& methods_;
  const std::string method_;
  RemoteCallRequest request_;
  bool has_begun_ = false;
};

bool leaves_a_choice(std::string_view text) {
  const Result<Target> target = Target::parse(text);
  return target && target->kind != Target::Kind::local && target->kind != Target::Kind::node;
}

}  // namespace

Result<bool> CallRouter::is_remote(std::string_view text, const MethodPath& path, bool is_local) const {
  const Result<Target> target = Target::parse(text);
  if (!target) return fail(target.error());
  switch (target->kind) {
    case Target::Kind::local: return false;
    case Target::Kind::node: return target->name != parts_.self.node_id;
    case Target::Kind::role:
    case Target::Kind::tag:
      if (!runs_here(*target, parts_.self)) return true;
      break;
    case Target::Kind::any: break;
  }
  if (is_local) return false;
  const CatalogueViewPtr view = parts_.catalogue();
  const std::string method = path.text();
  if (view->is_offered_by_others(method) || !view->nodes_without_catalogue().empty() ||
      !view->awaited.reason(method, parts_.home.clock().coarse_now()).empty())
    return true;
  // Other loops may not know of a move yet, so they leave the decision to the home loop.
  return moving_.is_exclusive(path.service) && (!parts_.update_moving() || moving_.is_moving(path.service));
}

bool CallRouter::is_moving(std::string_view target, std::string_view service) const {
  if (!moving_.is_exclusive(service) || !leaves_a_choice(target)) return false;
  parts_.update_moving();
  return moving_.is_moving(service);
}

bool CallRouter::can_balance(std::string_view target, const MethodEntry& method, const Caller& caller) const {
  const bool needs_trust = method.role == Role::admin || !covers(caller.role, method.role);
  return leaves_a_choice(target) && (parts_.is_fully_trusted || !needs_trust) &&
         parts_.catalogue()->is_offered_by_others(method.path);
}

/// The methods of `system` act on their machine, so the caller has to name another one.
bool CallRouter::is_allowed_only_elsewhere(const CallRequest& request, const MethodEntry& method,
                                           const Rights& rights) const {
  if (!parts_.is_fully_trusted || request.path.service == "system" || !leaves_a_choice(request.target) ||
      rights.rules_of(*request.caller).empty())
    return false;
  const auto is_allowed = [&](const std::string& node) {
    return rights.admit_call(request.caller, request.path, request.params, method.role, {node}).has_value();
  };
  const CatalogueViewPtr view = parts_.catalogue();
  return !is_allowed(parts_.self.node_id) &&
         std::ranges::any_of(view->nodes_offering(method.path), is_allowed, &CatalogueView::Node::id);
}

Explanation CallRouter::explain(const Target& target, const MethodPath& path, bool is_local) {
  if (!is_local) return parts_.placement.explain(target, path, OwnCopy::none);
  const MethodEntry* const own = parts_.rpc.find_public(path);
  const bool is_balanced = own != nullptr && own->is_interchangeable() &&
                           (parts_.is_fully_trusted || own->role != Role::admin) &&
                           own->generation->has_failed_recently(parts_.home.clock().coarse_now());
  return parts_.placement.explain(target, path, is_balanced ? OwnCopy::preferred : OwnCopy::always);
}

Result<Value> CallRouter::advise_mapping(const Target& target, const MethodPath& path, bool is_local,
                                         const Value& report) {
  const Result<MappingReport> read = read_mapping_report(report);
  if (!read) return fail(read.error());
  const MappingAdvice advice = parts_.advise_mapping(target, path, is_local, *read);
  Value document = as_value(advice.nodes, path, {});
  document.set("trials", Array(advice.trials.begin(), advice.trials.end()));
  if (!advice.nodes.candidates.empty()) return document;
  const CatalogueViewPtr view = parts_.catalogue();
  const auto has_copy = [](const Explanation::Excluded& node) {
    return node.reason != "kind" && node.reason != "dead" && node.reason != "no_such_method";
  };
  document.set("expected", std::ranges::any_of(advice.nodes.excluded, has_copy) ||
                               (target.kind == Target::Kind::any && view->describe(path.text()) != nullptr) ||
                               (!view->services().contains(path.service) && is_deployed(path.service)) ||
                               !view->awaited.reason(path.text(), parts_.home.clock().now()).empty());
  return document;
}

std::string_view CallRouter::target_node_id(std::string_view text) const {
  const Result<Target> target = Target::parse(text);
  return target && target->kind == Target::Kind::node ? target->name : std::string_view();
}

Error CallRouter::correct_missing_name(Error error, const MethodPath& path) const {
  return p2p::correct_missing_name(for_missing_copy(std::move(error), path), *parts_.catalogue(), path);
}

Error CallRouter::for_missing_copy(Error error, const MethodPath& path) const {
  if (error.code() != Errc::method_not_found && is_moving({}, path.service)) error.with("moving", true);
  if (error.code() != Errc::service_not_found) return error;
  const CatalogueViewPtr view = parts_.catalogue();
  // This node's own catalogue lags behind its registry.
  const auto is_of_others = [](const auto& offer) {
    return !std::ranges::all_of(*offer.nodes, &CatalogueView::Node::self);
  };
  const auto offers = view->services().find(path.service);
  if (offers == view->services().end() || std::ranges::none_of(offers->second, is_of_others))
    return is_deployed(path.service) ? no_copy_error(path.service, error) : error;
  if (view->is_offered_by_others(path.text())) error.with("sent", false);
  return error;
}

CatalogueViewPtr CallRouter::catalogue_for(std::string_view service) const {
  const CatalogueViewPtr earlier = is_moving({}, service) ? moving_.last_offer(service) : nullptr;
  return earlier != nullptr ? earlier : parts_.catalogue();
}

std::int64_t CallRouter::timeout_ns(const MethodPath& path) const {
  const CatalogueViewPtr view = parts_.catalogue();
  const OfferedMethod* method = view->describe(path.text());
  const CatalogueViewPtr earlier = method == nullptr ? catalogue_for(path.service) : nullptr;
  if (earlier != nullptr) method = earlier->describe(path.text());
  return method == nullptr ? 0 : method->policy.timeout_ms * 1'000'000;
}

/// Methods that no node offers share one entry: clients may send any name.
CallStats::MethodId CallRouter::stats_of(const std::string& path, const MethodPath& names) {
  if (const auto known = stats_ids_.find(path); known != stats_ids_.end()) return known->second;
  if (parts_.catalogue()->describe(path) == nullptr) return parts_.stats.unknown();
  return stats_ids_[path] = parts_.stats.id_of(names.service, names.method);
}

std::shared_ptr<OutstandingCall> CallRouter::make_call(CallRunner& caller, CallRecord& record,
                                                       RemoteCallRequest request) {
  if (record.pending != nullptr && is_node_call(*record.pending))
    return std::make_shared<RoutedNodeCall>(parts_.home, node_methods_, caller, record, std::move(request));
  if (request.broadcast_options["explain"] == Value(true))
    return std::make_shared<RoutedExplain>(parts_.home, *this, caller, record, request, *parts_.catalogue());
  if (!request.broadcast_options.is_null()) return parts_.make_broadcast(caller, record, std::move(request));
  return std::make_shared<RoutedRemoteCall>(*this, caller, record, std::move(request));
}

}  // namespace p2p
