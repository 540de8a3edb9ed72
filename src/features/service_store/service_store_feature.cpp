#include "service_store/service_store_feature.hpp"

#include "bridge/node_methods.hpp"
#include "model/error_table.hpp"
#include "service_store/cluster_stores.hpp"
#include "service_store/local_stores.hpp"
#include "service_store/request_keys/key_client.hpp"
#include "service_store/request_keys/key_register.hpp"
#include "service_store/standby/standby_receiver.hpp"
#include "service_store/store_follower.hpp"
#include "service_store/store_link.hpp"
#include "service_store/store_marks.hpp"
#include "service_store/store_snapshots.hpp"
#include "service_store/store_survey.hpp"

namespace p2p {
namespace {

class ServiceStoreFeature final : public Feature {
 public:
  ServiceStoreFeature(ServiceStoreContext& node, NodeMethods& methods,
                      std::unique_ptr<WorkQueue> database_work, RequestKeyHooks key_hooks)
      : node_(node),
        files_(node),
        databases_(node.loop, node.state, std::move(database_work)),
        marks_(node, databases_),
        etcd_(node, files_, pauses_, databases_,
              [this](const std::string& id) { return follower_.is_current(id); }),
        transfers_(node, files_),
        follower_(node, files_, pauses_, databases_, transfers_,
                  [this](const std::string& name) { return etcd_.is_current(name); }),
        receiver_(node, files_, follower_),
        standby_(node, files_, databases_, pauses_, transfers_),
        backend_(make_backend()),
        snapshots_(node, databases_, *backend_),
        writer_(node, *backend_, pauses_),
        key_register_(node, writer_, files_, std::move(key_hooks.authenticate)),
        link_(node, writer_, key_register_),
        key_client_(node, link_) {
    if (key_hooks.use_claims && node.leadership.is_networked()) key_hooks.use_claims(key_client_);
    node.add_routes(store_routes(writer_, follower_));
    for (const std::string_view method : StoreRequest::methods)
      methods.add(std::string(method), std::bind_front(&ServiceStoreFeature::serve, this, method));
    methods.add("epoch", [this](const NodeMethods::Call& call, NodeMethods::Reply reply) {
      const Result<StoreRequest> own = from_service(call.service, {});
      reply(own ? Result<Value>(own->epoch) : fail(own.error()));
    });
  }

  Result<void> load() {
    const bool is_networked = node_.leadership.is_networked();
    if (is_networked && !node_.leadership.signer().may_sign()) return {};
    if (auto loaded = databases_.load(); !loaded || !is_networked) return loaded;
    return files_.load(databases_.states());
  }
  [[nodiscard]] std::vector<FeatureProblem> sizes() const {
    return store_size_warnings(backend_->summaries());
  }
  [[nodiscard]] StoreRecovery& recovery() { return receiver_; }
  void tick() override {
    files_.tick();
    etcd_.tick();
    follower_.tick();
    receiver_.tick();
    standby_.tick();
    backend_->tick();
    writer_.tick();
    link_.tick();
    snapshots_.tick();
    marks_.tick();
    key_register_.tick();
    key_client_.tick();
  }
  void cluster_changed(const ClusterViewPtr& /*view*/,
                       std::span<const std::string_view> /*events*/) override {
    receiver_.tick();
    standby_.tick();
  }
  void finish(Job done) override {
    key_client_.flush([this, done = std::move(done)]() mutable { standby_.hand_over(std::move(done)); });
  }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    std::vector<FeatureProblem> all = writer_.problems();
    std::ranges::move(etcd_.problems(), std::back_inserter(all));
    std::ranges::move(follower_.problems(), std::back_inserter(all));
    std::ranges::move(standby_.problems(), std::back_inserter(all));
    std::ranges::move(snapshots_.problems(), std::back_inserter(all));
    std::ranges::move(marks_.problems(), std::back_inserter(all));
    return all;
  }
  void add_metrics(MetricsText& text) const override {
    writer_.add_metrics(text);
    for (const auto& [outcome, count] : outcomes_)
      text.counter("p2p_store_requests_total", "Requests of this node's services to their stores.", count,
                   {{"outcome", std::string(outcome)}});
  }

 private:
  [[nodiscard]] std::unique_ptr<StoreBackend> make_backend() {
    if (!node_.leadership.is_networked()) return std::make_unique<LocalStores>(node_, databases_);
    return std::make_unique<ClusterStores>(node_, files_, databases_, pauses_, etcd_, standby_);
  }

  [[nodiscard]] Result<StoreRequest> from_service(const std::string& service, StoreRequest request) const {
    const std::optional<std::string> folder = node_.folder_of(service);
    request.store = folder.value_or(service);
    request.node = node_.facts.node_id;
    const auto epoch = folder ? writer_.epoch(request.store, request.node) : std::nullopt;
    request.epoch = epoch.value_or(0);
    if (auto placed = check_store_epoch(request, epoch); !placed) return fail(placed.error());
    node_.store_problems->note_epoch_use(request.store);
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
  StorePauses pauses_;
  StoreDatabases databases_;
  StoreMarks marks_;
  EtcdEntries etcd_;
  StoreTransfers transfers_;
  StoreFollower follower_;
  StandbyReceiver receiver_;
  StandbyLink standby_;
  const std::unique_ptr<StoreBackend> backend_;
  StoreSnapshots snapshots_;
  StoreWriter writer_;
  KeyRegister key_register_;
  StoreLink link_;
  KeyClient key_client_;
  std::map<std::string_view, double> outcomes_;
};

}  // namespace

Result<Providing<StoreRecovery>> install_service_store(
    ServiceStoreContext& node, NodeMethods& methods, std::unique_ptr<WorkQueue> database_work,
    RequestKeyHooks key_hooks, const std::function<void(StoreSizeReader)>& use_sizes) {
  auto feature =
      std::make_unique<ServiceStoreFeature>(node, methods, std::move(database_work), std::move(key_hooks));
  if (auto loaded = feature->load(); !loaded) return fail(loaded.error());
  if (use_sizes) use_sizes(std::bind_front(&ServiceStoreFeature::sizes, feature.get()));
  StoreRecovery& recovery = feature->recovery();
  return Providing<StoreRecovery>{recovery, std::move(feature)};
}

}  // namespace p2p
