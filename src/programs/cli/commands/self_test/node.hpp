// SelfTestNode: a node of `p2p_admin test`: this program as a child process on a free port, logging to a
// file.
//
// Lifetime: the environment must outlive it. The process is killed when this object is destroyed or this
// program ends.
#pragma once

#include "cli/commands/self_test/environment.hpp"
#include "client/method_call.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {

class SelfTestNode {
 public:
  /// `name`: of its log file. `words`: its role and options. Returns when the node is ready; unavailable with
  /// the last line of its log when it exits first.
  [[nodiscard]] static Result<std::unique_ptr<SelfTestNode>> start(SelfTestEnvironment& environment,
                                                                   const std::string& name,
                                                                   const std::vector<std::string>& words);
  SelfTestNode(const SelfTestNode&) = delete;
  SelfTestNode& operator=(const SelfTestNode&) = delete;
  ~SelfTestNode();

  [[nodiscard]] const std::string& id() const noexcept { return id_; }
  [[nodiscard]] std::uint16_t port() const noexcept { return port_; }
  [[nodiscard]] std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

  /// Each call restarts the client's timeout.
  [[nodiscard]] P2PClient& client();
  [[nodiscard]] Result<CallOutcome> call(const std::string& method, const std::string& target = {},
                                         Value params = Value::object());
  /// The rows of /cluster/nodes; an empty list when the node does not respond.
  [[nodiscard]] Value nodes();
  /// The state that this node reports for another: "alive", "draining"; empty when it does not know it.
  [[nodiscard]] std::string state_of(const std::string& other);

  void signal(int number);
  /// Waits until the process exits: its exit code, or the negative number of the signal that killed it.
  [[nodiscard]] Result<int> wait_for_exit();

 private:
  explicit SelfTestNode(SelfTestEnvironment& environment) : environment_(environment) {}
  [[nodiscard]] Result<void> wait_ready(const std::string& output);

  SelfTestEnvironment& environment_;
  std::string id_, log_;
  std::uint16_t port_ = 0;
  std::optional<ChildResult> ended_;
  std::unique_ptr<ChildProcess> process_;
  std::unique_ptr<P2PClient> client_;
};

/// How to start this program as a child process, with a clean environment.
[[nodiscard]] ChildSpec self_test_command(const SelfTestEnvironment& environment,
                                          std::vector<std::string> words);

}  // namespace p2p
