// HostedService: the node's proxy object for a service in a separate process. It declares the methods from
// `hello`, and implements each as a coroutine that sends a request to the process and waits for the response.
// States, policies, deadlines, streams and reloads therefore work as for any other service.
//
// Threads:  the home loop's.
// Lifetime: its instance's; the ServiceHost must outlive it.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include <p2p/service.hpp>

#include "host/declared_service.hpp"
#include "registry/method_override.hpp"

namespace p2p {

class ServiceHost;

class HostedService : public BaseService {
 public:
  HostedService(const DeclaredService& declared, ServiceHost& host);

  Task<> initialize() override;
  Task<> cleanup() override;
  Task<> config_changed() override;
  /// The state from the process's response to `shutdown`, so only available after cleanup(). Throws if the process has
  /// declared a state, and has not sent it.
  Value hand_over() override;
  void take_over(Value state) override { state_ = std::move(state); }

  std::chrono::milliseconds stop_timeout{0};  ///< the time limit of cleanup()
  MethodOverrides initial_overrides;          ///< of service.toml, when the service starts

 protected:
  [[nodiscard]] virtual Task<> initialize_process();
  /// Responds to `hello`, with the members of `more` too. Returns the parameters of `ready`.
  [[nodiscard]] Task<Value> greet(Value more);
  [[nodiscard]] Task<Value> request(const char* method, Value params);
  [[nodiscard]] ServiceHost& host() const noexcept { return host_; }

 private:
  static detail::Frame start_call(BaseService& service, const MethodInfo& method, Value& arguments);
  [[nodiscard]] Task<Value> call(const MethodInfo* method, Value arguments);
  [[nodiscard]] Stream<Value> items(const MethodInfo* method, Value arguments);

  ServiceHost& host_;
  Value state_;
  bool has_hand_over_ = false, has_handed_over_ = false;
  std::string state_error_ = "its process ended, or did not respond within timeouts.stop";
};

}  // namespace p2p
