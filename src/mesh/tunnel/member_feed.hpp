// MemberFeed: the members and events that a hub announces. Each version is encoded once, as a change and as a snapshot,
// however many nodes get it.
//
//   feed.set(member);
//   feed.advance();
//   tunnel.send_encoded(feed.since(version_of_that_node));
//
// Threads: one at a time. No I/O.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/result.hpp"
#include "cluster/cluster_view.hpp"

namespace p2p {

/// As a gossip event: it arrives once or not at all.
struct TunnelEvent {
  std::string name, payload;

  [[nodiscard]] Value document() const { return {{"name", name}, {"payload", payload}}; }
  [[nodiscard]] static Result<TunnelEvent> read(const Value& document);
};

/// The id, address, tags and status of a member.
[[nodiscard]] Value member_row(const ClusterMember& member);
/// invalid_params when it is damaged or over a limit.
[[nodiscard]] Result<ClusterMember> read_member_row(const Value& row);

class MemberFeed {
 public:
  static constexpr std::size_t max_events = 256;  ///< in one version

  void set(const ClusterMember& member);
  void erase(const std::string& id);
  [[nodiscard]] const std::map<std::string, Value>& rows() const noexcept { return rows_; }
  /// Of all rows, as JSON.
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
  /// `is_from_gossip`: every hub passes it on. False when there is no room for it.
  [[nodiscard]] bool add_event(const TunnelEvent& event, bool is_from_gossip);

  /// Makes the next version if anything has changed.
  void advance();
  [[nodiscard]] std::uint64_t version() const noexcept { return version_; }
  /// The message for a node that has `version`, which is 0 at first; empty if that is the current one.
  [[nodiscard]] std::string_view since(std::uint64_t version);

 private:
  std::map<std::string, Value> rows_;
  std::set<std::string> changed_;
  Array events_;
  std::size_t bytes_ = 0;
  std::uint64_t version_ = 1;
  std::string change_, snapshot_;  // of the current version; the snapshot is made when it is needed
};

}  // namespace p2p
