// HandlerCalls: the running calls of event handlers. They are calls between services, not requests from outside, so
// they also leave a node that is drained or stopping.
//
// Threads: the main loop.
#pragma once

#include <list>

#include "registry/call_runner.hpp"

namespace p2p {

struct EventHandler {
  std::string service, method;
  std::string target;  ///< "local", the id of another node, or empty for any copy
};

class HandlerCalls {
 public:
  /// Never runs inside `start`. `node` is empty if no copy could be chosen.
  using Done =
      std::move_only_function<void(const EventHandler&, std::string_view node, const std::optional<Error>&)>;

  explicit HandlerCalls(CallRunner& home);
  ~HandlerCalls();

  void start(EventHandler handler, std::string_view name, Value data, CallerPtr sender,
             const CallOptions& options, Done done);
  /// Their `done` does not run.
  void cancel_all();
  [[nodiscard]] const std::string& node_id() const noexcept { return home_.node_id(); }

 private:
  struct Running;
  Task<> run(std::list<Running>::iterator call);

  CallRunner& home_;
  std::list<Running> running_, ended_;
};

}  // namespace p2p
