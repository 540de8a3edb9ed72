// GossipCounters: what gossip has sent, received and rejected, and how long probes took.
//
// Threads: any.
#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "base/threads/tally.hpp"
#include "gossip/message.hpp"
#include "telemetry/histogram.hpp"

namespace p2p {

/// The round-trip time of each member's last probe, and a histogram of all. One number per member: call
/// forget() when a member is forgotten.
class RoundTrips {
 public:
  void record(const std::string& node, std::chrono::microseconds time) {
    const std::lock_guard lock(mutex_);
    last_.insert_or_assign(node, time);
    all_.add(std::chrono::duration<double>(time).count());
  }
  void forget(std::string_view node) {
    const std::lock_guard lock(mutex_);
    if (const auto found = last_.find(node); found != last_.end()) last_.erase(found);
  }

  /// nullopt for a member that has not responded yet.
  [[nodiscard]] std::optional<std::chrono::microseconds> last(std::string_view node) const {
    const std::lock_guard lock(mutex_);
    const auto found = last_.find(node);
    return found == last_.end() ? std::nullopt : std::optional(found->second);
  }
  /// In seconds.
  [[nodiscard]] Histogram all() const {
    const std::lock_guard lock(mutex_);
    return all_;
  }

 private:
  mutable std::mutex mutex_;
  std::map<std::string, std::chrono::microseconds, std::less<>> last_;
  Histogram all_{{0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5}};
};

struct GossipCounters {
  Tally packets_in, packets_out, bytes_in, bytes_out;  ///< encrypted datagrams, without UDP headers
  using ByType = std::array<Tally, gossip::message_names.size()>;
  ByType messages_in, messages_out;  ///< by index in gossip::Message; from datagrams and streams
  Tally streams_in, streams_out;
  Tally not_sent;  ///< datagrams not accepted by the kernel

  // Rejected input, by reason.
  Tally decrypt_failed;      ///< not encrypted with a key of this cluster
  Tally replayed;            ///< received before
  Tally malformed;           ///< decrypted, but not a valid message
  Tally rejected_addresses;  ///< members at addresses that this node does not accept
  Tally rejected_streams;    ///< streams above the limit

  Tally suspicions;  ///< members that became suspected, as seen by this node
  RoundTrips round_trips;
};

}  // namespace p2p
