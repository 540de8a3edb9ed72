// RoutedRemoteCall: waiting for the next copy of an exclusive service. Only calls that have certainly not run are held.
#include "base/json/json.hpp"
#include "bridge/deployed_services.hpp"
#include "bridge/routed_remote_call.hpp"

namespace p2p {

/// Whether the next copy could accept a call that has failed for this reason.
bool RoutedRemoteCall::lacks_copy(const Error& why, const CatalogueView& view) const {
  switch (why.code()) {
    case Errc::draining:
    case Errc::unavailable:
    case Errc::node_unreachable:
    case Errc::service_not_found: return true;
    case Errc::method_not_found:
    case Errc::node_not_found:
      if (!view.services().contains(request_.call.path.service)) return true;
      if (view.describe(path_) == nullptr) return false;
      return target_.kind == Target::Kind::any ||
             (runs_here(target_, router_.parts_.self) && !view.is_offered_by_others(path_));
    default: return false;
  }
}

bool RoutedRemoteCall::hold(Error& why, bool may_precede_news) {
  const std::string_view service = request_.call.path.service;
  if (target_.kind == Target::Kind::node || is_own_call_ || first_may_have_run_ || items_came_) return false;
  const CatalogueViewPtr view = router_.parts_.catalogue();
  if (!router_.moving_.is_exclusive(service) || !lacks_copy(why, *view)) return false;
  held_.is_move_known =
      held_.is_move_known || why.detail()["moving"] == Value(true) || router_.is_moving({}, service);
  if (!held_.is_move_known && !(may_precede_news && view->is_offered_by_others(path_))) return false;
  const Instant now = home_.clock().now();
  if (!held_.enter(router_.held_, params_.size(), now,
                   Instant(std::chrono::nanoseconds(request_.deadline_ns)))) {
    if (held_.is_move_known) why = no_copy_error(service, why).with("moving", true);
    return false;
  }
  retry_timer_ = home_.post_at(now + HeldCall::pause, [this] { look_for_copy(); });
  return true;
}

void RoutedRemoteCall::look_for_copy() {
  retry_timer_ = 0;
  failed_node_.clear();
  node_.clear();
  own_copy_.reset();
  if (!runs_here(target_, router_.parts_.self) ||
      router_.parts_.rpc.find_public(request_.call.path) == nullptr)
    return begin();
  // The client's address is for the audit log.
  run_on_caller_loop([this] {
    if (record_ == nullptr) return;
    run_on_home_loop([this, client = called_by_service_ ? std::string() : record_->receiver->peer()] {
      if (self_ != nullptr) send_to_own_copy(client);
    });
  });
}

void RoutedRemoteCall::send_to_own_copy(const std::string& client) {
  constexpr json::Limits limits{.values = 1'000'000, .string = HeldCall::max_bytes};
  Result<Value> params = params_.empty() ? Value::object() : json::parse(params_, limits);
  if (!params) return finish_failed(std::move(params.error()));
  own_copy_ = std::make_shared<OwnCopyCaller>(home_, router_.parts_.rpc, *std::move(params), client,
                                              called_by_service_);
  node_ = router_.parts_.self.node_id;
  send_to_node(home_.clock().now());
}

}  // namespace p2p
