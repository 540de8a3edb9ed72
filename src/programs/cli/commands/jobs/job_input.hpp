// JobInput: sends the standard input of `run --stdin` to each node of a job as soon as its command accepts it, over a
// channel of the kind `input`. Whether a command got all of it shows in its result: without the end of the input, its node
// kills it.
//
// Threads: the client's; each node that is being fed has a thread of its own. Lifetime: destroying it closes all channels.
#pragma once

#include <future>
#include <list>
#include <set>

#include "cli/cli_context.hpp"
#include "cli/commands/jobs/input_source.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

class JobInput {
 public:
  /// `source` is open, and `job` is the document of a job that has just started.
  JobInput(CliContext& cli, P2PClient& client, InputSource& source, const Value& job);
  JobInput(const JobInput&) = delete;
  JobInput& operator=(const JobInput&) = delete;
  ~JobInput() { source_.stop(); }

  /// Takes the state of a node from the job's output. Rows may repeat.
  void take(const Value& node);
  /// Whether a node is waiting until `refresh` has been called, which is not possible while the client reads a stream.
  [[nodiscard]] bool needs_refresh() const { return !waiting_.empty(); }
  /// Gets a valid token.
  void refresh();

 private:
  void feed_waiting();
  void feed(const ChannelAccess& access, const std::string& node);
  [[nodiscard]] Result<void> send_input(const ChannelAccess& access, const std::string& node);
  void report(const std::string& node, const Error& error);

  CliContext& cli_;
  P2PClient& client_;
  InputSource& source_;
  const std::string job_, only_node_;
  std::optional<ChannelAccess> access_;
  Instant refreshed_at_{};
  std::set<std::string> seen_;
  std::vector<std::string> waiting_;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
  std::list<std::future<void>> feeders_;
};

}  // namespace p2p
