#include "service_store/service_store_feature.hpp"

#include "bridge/node_methods.hpp"
#include "framework/service_registry.hpp"
#include "model/error_table.hpp"
#include "service_store/store_link.hpp"

namespace p2p {
namespace {

class ServiceStoreFeature final : public Feature {
 public:
  ServiceStoreFeature(ServiceStoreContext& node, NodeMethods& methods)
      : node_(node), files_(node), writer_(node, files_), link_(node, writer_) {
    node.add_routes(store_routes(writer_));
    for (const std::string_view method : StoreRequest::methods)
      methods.add(std::string(method), std::bind_front(&ServiceStoreFeature::serve, this, method));
    methods.add("epoch", [this](const NodeMethods::Call& call, NodeMethods::Reply reply) {
      const Result<StoreRequest> own = from_service(call.service, {});
      reply(own ? Result<Value>(own->epoch) : fail(own.error()));
    });
  }

  Result<void> load() { return files_.load(); }
  void tick() override {
    files_.tick();
    writer_.tick();
    link_.tick();
  }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override { return writer_.problems(); }
  void add_metrics(MetricsText& text) const override {
    writer_.add_metrics(text);
    for (const auto& [outcome, count] : outcomes_)
      text.counter("p2p_store_requests_total", "Requests of this node's services to their stores.", count,
                   {{"outcome", std::string(outcome)}});
  }

 private:
  [[nodiscard]] Result<StoreRequest> from_service(const std::string& service, StoreRequest request) const {
    const ServiceSlot* const slot = node_.services.find(service);
    request.store = slot == nullptr ? service : slot->folder;
    request.node = node_.facts.node_id;
    const auto epoch = slot == nullptr ? std::nullopt : writer_.epoch(request.store, request.node);
    request.epoch = epoch.value_or(0);
    if (auto placed = check_store_epoch(request, epoch); !placed) return fail(placed.error());
    return request;
  }

  void serve(std::string_view method, const NodeMethods::Call& call, NodeMethods::Reply reply) {
    NodeDone done = [this, reply = std::move(reply)](Result<Value> result) mutable {
      ++outcomes_[result                               ? "ok"
                  : is_outcome_unknown(result.error()) ? "outcome_unknown"
                                                       : error_entry(result.error().code()).name];
      // The service's next request must not arrive in the middle of a round.
      node_.loop.post(
          [to = std::move(reply), outcome = std::move(result)]() mutable { to(std::move(outcome)); });
    };
    Result<StoreRequest> request = StoreRequest::read(method, call.params);
    if (request) request = from_service(call.service, *std::move(request));
    if (!request) return done(fail(request.error()));
    std::chrono::nanoseconds limit = StoreLink::time_to_find_writer;
    if (call.options.timeout_ns > 0)
      limit = std::min(limit, std::chrono::nanoseconds(call.options.timeout_ns));
    link_.submit({*std::move(request), std::move(done), node_.clock.now() + limit});
  }

  ServiceStoreContext& node_;
  StoreFiles files_;
  StoreWriter writer_;
  StoreLink link_;
  std::map<std::string_view, double> outcomes_;
};

}  // namespace

Installed install_service_store(ServiceStoreContext& node, NodeMethods& methods) {
  auto feature = std::make_unique<ServiceStoreFeature>(node, methods);
  if (auto loaded = feature->load(); !loaded) return fail(loaded.error());
  return feature;
}

}  // namespace p2p
