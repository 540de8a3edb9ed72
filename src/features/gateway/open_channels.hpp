// OpenChannels: the channels that pass through this node or end here. Each is recorded in the audit log before anything
// is started for it and again when it closes. It is closed when its caller's access is revoked, or when the node at its
// other side is removed or gone.
//
// Threads: the main loop. Lifetime: destroying it closes them all.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "channel/channel_host.hpp"
#include "feature/feature.hpp"

namespace p2p {

/// Carries a user's channel from the node that the client is connected to, to the node where it ends.
inline constexpr PeerRoute channel_route{.verb = "POST",
                                         .pattern = "/peer/channels",
                                         .scope = "admin:broadcast",
                                         .timeout = std::chrono::seconds(25),
                                         .keeps_connection = true};

class OpenChannels {
 public:
  /// Each costs a thread, three descriptors and up to 1.5 MiB.
  static constexpr std::size_t max_open = 512;

  struct Opening {
    std::string kind;
    ChannelRequest request;
    AuditEvent event;       ///< without action and object
    std::string from_node;  ///< that has passed it on; empty: the client is connected to this node
    bool is_websocket = false;
    std::string first_frames{};  ///< that came with the request
  };
  /// Gets an error, or the function that takes the client's connection. Destroying that function closes the channel.
  using Reply = std::move_only_function<void(Result<RawConnectionHandler>)>;

  explicit OpenChannels(NodeContext& node) : node_(node) {}

  void open(Opening opening, Reply reply);
  /// The rows of GET /channels.
  /// A user who is not an admin sees only her own.
  [[nodiscard]] Value list(const Caller& caller) const;
  void close_to_lost_nodes(const ClusterView& view);
  /// Call it once a second.
  void close_after_logins();
  void close_all();

 private:
  struct Entry {
    Opening opening;
    std::string opened_at;
    Reply reply{};  ///< null once it has been called
    Revocations::Watch revocation{}, removal{};
    ChannelHost::Relay relay{};
  };
  using Number = std::uint64_t;

  [[nodiscard]] Result<void> check(const Opening& opening) const;
  [[nodiscard]] Result<void> admit(Opening& opening) const;
  void reach(Number number);
  void pass_on(Number number, const Opening& opening);
  void on_reached(Number number, SpliceEnd far_end);
  void close(Number number, const Error& why);
  void end(Number number, std::string outcome, const SpliceTotals* totals = nullptr);

  NodeContext& node_;
  std::map<Number, Entry> entries_;
  Number last_ = 0;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
