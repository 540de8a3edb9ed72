// LibraryHost: runs a C++ service in a separate process. It loads the same library as a node would, with the
// same classes (LiveService, CallRunner); calls to other services go to the node over the host protocol.
//
//   p2p_service_host LIBRARY FOLDER SOCKET
//
// Threads:  the main thread's.
// Lifetime: the process.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include "bridge/service_bridge.hpp"
#include "framework/live_service.hpp"
#include "host/host_channel.hpp"
#include "library_host/forwarding_log.hpp"
#include "library_host/incoming_call.hpp"
#include "library_host/node_results.hpp"
#include "net/loop/blocking_pool.hpp"
#include "telemetry/call_stats.hpp"

namespace p2p {

class LibraryHost final : private HostListener {
 public:
  LibraryHost();
  ~LibraryHost();

  /// Runs until the node sends `shutdown` or disconnects. Returns the exit code.
  [[nodiscard]] int run(const std::string& library, const std::string& folder, const std::string& socket,
                        const std::string& token);

 private:
  /// The objects that need the node's response to `hello`.
  struct Parts;

  void on_request(std::int64_t id, std::string_view method, Value params) override;
  void on_notification(std::string_view method, Value params, std::size_t size) override;
  void on_response(std::int64_t id, Result<Value> result) override;
  void on_closed(const std::string& why, bool by_us) override;

  [[nodiscard]] Value hello_params(const std::string& token);
  void start_service(const Value& hello_response);
  void fail_start(const std::string& message);
  void invoke(std::int64_t id, Value params);
  void apply_config(std::int64_t id, const Value& params);
  [[nodiscard]] bool has_service() const;
  void respond_after_timers(std::int64_t id);
  void shut_down(std::int64_t id);
  void stop_when_sent();
  void schedule_metrics();
  [[nodiscard]] std::int64_t find_parent(const CallRecord& call) const;
  [[nodiscard]] std::int64_t find_call(const LogTrace& trace) const;

  SystemClock clock_;
  Loop loop_;
  ForwardingLog log_;
  std::unique_ptr<HostChannel> channel_;
  std::unique_ptr<ServiceInstance> instance_;
  std::unique_ptr<Parts> parts_;
  std::unordered_map<std::int64_t, std::unique_ptr<IncomingCall>> calls_;
  std::int64_t hello_id_ = 0;
  int exit_code_ = 0;
  BlockingPool pool_;  // destroyed first, because its jobs post to the loop
};

}  // namespace p2p
