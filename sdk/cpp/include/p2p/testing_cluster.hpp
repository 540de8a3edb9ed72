// ClusterHarness: a ServiceHarness for a service that uses <p2p/cluster.hpp> or subscribes to events
// (docs/guide/test-a-service.md).
//
//   p2p::ClusterHarness shop;
//   shop.set_store({{"sold", 4}});
//   shop.subscribe("billing", "sold");
//   shop.start();
//   shop.deliver("web.ordered", {{"item", "tea"}});
//   assert(shop.store()["sold"] == 5 && shop.events().size() == 1);
//
// Limits: keys, values, the store and events have the limits of a node. Writes take no time.
#pragma once

#include <p2p/cluster.hpp>
#include <p2p/testing.hpp>
#include <p2p/testing_fleet.hpp>

namespace p2p {

namespace detail {
struct SimulatedCluster;
}

class P2P_API ClusterHarness : public ServiceHarness {
 public:
  struct EmittedEvent {
    std::string name;  ///< without the service's name
    Value data;
  };
  using Subscriber = std::function<void(const std::string& name, const Value& data)>;

  explicit ClusterHarness(const HarnessOptions& options = {}, const PluginEntry& entry = p2p_plugin_v1);

  /// The values by key, as an object.
  [[nodiscard]] Value store() const;
  /// Replaces all entries, and gives them new versions.
  void set_store(const Value& values);
  /// Fails the next `times` requests with "no_writer" or "not_placed", or the next writes with "outcome_unknown".
  /// `applied` says whether such a write takes effect.
  void fail_store(std::string_view reason, int times = 1, bool applied = true);
  void set_epoch(std::int64_t epoch);

  /// Makes `subscriber` receive the service's `event` ("sold"). It succeeds unless `answer` is or throws an Error.
  void subscribe(const std::string& subscriber, const std::string& event, Subscriber answer = {});
  void subscribe(const std::string& subscriber, const std::string& event, const Error& answer);
  /// Makes it miss all events, like a subscriber that is down, until it subscribes again.
  void stop_subscriber(const std::string& subscriber);
  [[nodiscard]] std::vector<EmittedEvent> events() const;  ///< those that the service has emitted
  /// Calls the method that `events` in service.toml gives for `name`. "reset" calls all handlers of the node's events.
  void deliver(const std::string& name, const Value& data = Value::object());

  [[nodiscard]] TestFleet& fleet() const;  ///< machines and runbooks
  /// The texts of the problems that are raised, by name.
  [[nodiscard]] std::map<std::string, std::string> problems() const;

 private:
  std::shared_ptr<detail::SimulatedCluster> cluster_;  // shared, because cleanup() may run in ~ServiceHarness
};

}  // namespace p2p
