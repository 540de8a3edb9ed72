// ServiceHarness: runs a service in a test, without a node (docs/guide/test-a-service.md). It works with any
// test framework, or none. Link the test with the service's sources, libp2ptesting.so and libp2psdk.so.
//
//   p2p::ServiceHarness shop({.config = p2p::Value{{"tax", 20}}});
//   shop.replace("prices.get", 100);
//   shop.start();
//   assert(shop.call("total", {{"item", "tea"}}) == 120);
//   shop.advance(60_min);                    // runs the timers of an hour at once
//   shop.stop();
//
// Errors: a failed call throws Error. What a node would only log throws ServiceFailure from the step in which
// it happens: an exception in a timer, a task or cleanup(). So does a call to a method that the test has not
// replaced.
// Threads: one. The service runs only inside these functions, on their thread; `run_blocking` uses others.
// Limits: the simulated clock applies to sleep, every, timestamp and timeouts, not to <chrono>. Roles, the
// result cache and the limits of a node do not apply.
#pragma once

#include <functional>
#include <memory>
#include <stdexcept>

#include <p2p/service.hpp>

/// Defined by EXPORT_SERVICE.
extern "C" P2P_API const p2p::PluginEntry p2p_plugin_v1;

// There is no namespace p2p::testing: after `using namespace p2p` it would make GoogleTest's ambiguous.
namespace p2p {

namespace detail {
class SimulatedNode;
struct SimulatedCall;
}  // namespace detail

/// Something failed that no caller would see, such as a timer.
class P2P_API ServiceFailure : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

struct HarnessOptions {
  std::string folder = ".";       ///< of the service, with its service.toml
  std::optional<Value> config{};  ///< default: `[config]` of service.toml
  Value state{};                  ///< for take_over()
  std::string data_dir{};         ///< default: a temporary folder
  std::string node_id = "test-node";
  Duration job_wait = 5_s;  ///< real time after which a background job in `run_blocking` is no longer awaited
};

/// Names a service without EXPORT_SERVICE: `ServiceHarness shop({}, service_class<Shop>);`
template <class Service>
inline constexpr const PluginEntry& service_class = detail::plugin_entry<Service>;

class P2P_API ServiceHarness {
 public:
  struct RecordedCall {
    std::string method;  ///< "prices.get"
    Value arguments;     ///< an object; an array for an item of `map` that is not an object
    std::string target;  ///< the node or selector, if the service gave one
  };
  struct Line {
    LogSeverity level = LogSeverity::info;
    std::string message;
    Value fields;
  };
  using Replacement = std::function<Value(const Value& arguments)>;

  /// A call that `begin` or `stream` has started. If it fails and the test never asks for its result, `stop`
  /// throws. Lifetime: it must not outlive its harness.
  class P2P_API RunningCall {
   public:
    [[nodiscard]] bool done() const;
    /// Waits like `call`. Of a stream, it returns the unread items.
    Value result();
    /// Waits for the next item of a stream; nothing at its end.
    std::optional<Value> next();
    void cancel();

   private:
    friend class ServiceHarness;
    RunningCall(detail::SimulatedNode& node, detail::SimulatedCall& call) : node_(&node), call_(&call) {}
    detail::SimulatedNode* node_;
    detail::SimulatedCall* call_;
  };

  explicit ServiceHarness(HarnessOptions options = {}, const PluginEntry& entry = p2p_plugin_v1);
  ServiceHarness(const ServiceHarness&) = delete;
  ServiceHarness& operator=(const ServiceHarness&) = delete;
  /// Stops the service. If that fails, it prints why and aborts; call `stop` to get an exception instead.
  ~ServiceHarness();

  /// Answers the service's calls to `method` ("prices.get") with a result, an error or a function; for a
  /// stream, the result is an array. A broadcast gets one answer for each `node`.
  void replace(std::string_view method, Value result, std::string_view node = {});
  void replace(std::string_view method, Error error, std::string_view node = {});
  template <std::invocable<const Value&> F>
  void replace(std::string_view method, F answer, std::string_view node = {}) {
    add_replacement(method, std::move(answer), node);
  }

  /// Runs initialize() and the first run of the timers. Throws what initialize() throws.
  void start();
  /// Ends calls, timers and tasks, and runs cleanup(). Returns the result of hand_over().
  Value stop();

  /// Returns the result; of a stream, the array of its items. If the method sleeps, the clock moves until it
  /// returns or its timeout has passed.
  Value call(std::string_view method, Value arguments = {});
  /// Runs a call until it waits, without moving the clock: for calls that overlap or are cancelled.
  [[nodiscard]] RunningCall begin(std::string_view method, Value arguments = {});
  /// Like `begin`, for a stream: `while (auto item = lines.next()) ...`
  [[nodiscard]] RunningCall stream(std::string_view method, Value arguments = {});

  /// Runs health_check, and returns what a node makes of it: "healthy", "warning" or "unhealthy".
  [[nodiscard]] std::string health();

  /// Moves the clock, and runs all timers and sleeps that become due, in order.
  void advance(Duration time);
  /// Replaces `config` and runs config_changed(). If that throws, so does this, and the old settings stay.
  void configure(Value config);
  /// Sets the caller that `this_call()` shows in later calls; at first "test" with the role admin.
  void call_as(std::string user, Role role);

  [[nodiscard]] std::vector<RecordedCall> calls() const;  ///< those that the service has made
  [[nodiscard]] std::vector<Line> logs() const;
  [[nodiscard]] std::map<std::string, std::int64_t> metrics() const;  ///< counters and gauges
  [[nodiscard]] std::vector<std::pair<double, std::string>> progress() const;
  [[nodiscard]] Array invalidations() const;  ///< of cached results
  [[nodiscard]] Duration elapsed() const;     ///< simulated time since the start
  [[nodiscard]] BaseService& service() const;

 private:
  void add_replacement(std::string_view method, Replacement answer, std::string_view node);

  std::unique_ptr<detail::SimulatedNode> node_;
};

}  // namespace p2p
