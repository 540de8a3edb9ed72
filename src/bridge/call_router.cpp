#include "bridge/call_router.hpp"

#include <algorithm>

#include "bridge/routed_remote_call.hpp"

namespace p2p {
namespace {

/// Tells a service which node would get a call (`proxy["x"]["m"].explain()`).
class RoutedExplain final : public RoutedCall {
 public:
  RoutedExplain(Executor& home, Placement& placement, CallRunner& caller, CallRecord& record,
                const RemoteCallRequest& request, const CatalogueView& view)
      : RoutedCall(home, caller, record),
        placement_(placement),
        service_(request.call.path.service),
        method_(request.call.path.method),
        target_(request.call.target),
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
      Value document = as_value(placement_.explain(*target, path, runs_here_), path, target_);
      document.set("idempotent", is_idempotent_);
      finish(std::move(document));
    });
  }
  void stop(Stop) override { finish(Value()); }

  Placement& placement_;
  const std::string service_, method_, target_;
  const bool runs_here_;  // whether the caller's own node runs the method
  bool is_idempotent_ = false;
};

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
  return view->is_offered_by_others(method) || !view->nodes_without_catalogue().empty() ||
         !view->awaited.reason(method, parts_.home.clock().coarse_now()).empty();
}

std::string_view CallRouter::target_node_id(std::string_view text) const {
  const Result<Target> target = Target::parse(text);
  return target && target->kind == Target::Kind::node ? target->name : std::string_view();
}

Error CallRouter::correct_missing_name(Error error, const MethodPath& path) const {
  return p2p::correct_missing_name(std::move(error), *parts_.catalogue(), path);
}

std::int64_t CallRouter::timeout_ns(const MethodPath& path) const {
  const CatalogueViewPtr view = parts_.catalogue();
  const OfferedMethod* method = view->describe(path.text());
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
  if (request.broadcast_options["explain"] == Value(true))
    return std::make_shared<RoutedExplain>(parts_.home, parts_.placement, caller, record, request,
                                           *parts_.catalogue());
  if (!request.broadcast_options.is_null()) return parts_.make_broadcast(caller, record, std::move(request));
  return std::make_shared<RoutedRemoteCall>(*this, caller, record, std::move(request));
}

}  // namespace p2p
