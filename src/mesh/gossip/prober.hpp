// Prober: SWIM's failure detection (docs/protocol/gossip.md, section 7). It pings one member after the other,
// and pings members on behalf of others that cannot reach them. One probe runs at a time. A member that
// responds neither to it, nor to indirect pings, nor over TCP is reported to the listener, which makes it
// suspected.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "gossip/awareness.hpp"
#include "gossip/config.hpp"
#include "gossip/node_table.hpp"

namespace p2p::gossip {

class ProbeListener {
 public:
  /// Sends a packet, to which queued broadcasts may be added.
  virtual void send(const Endpoint& to, std::vector<Message> parts) = 0;
  /// Pings over TCP; report an Ack to on_stream_ack.
  virtual void ping_over_tcp(const Endpoint& to, Ping ping, TimePoint deadline) = 0;
  virtual void on_probe_failed(TimePoint now, const std::string& node, std::uint32_t incarnation) = 0;
  /// All members have been probed once: old records can be removed. Then the Prober shuffles the rest.
  virtual void on_round_end(TimePoint now) = 0;

 protected:
  ~ProbeListener() = default;
};

/// The last probe whose target responded directly over UDP.
struct ProbeResult {
  std::uint64_t number = 0;  ///< counts these probes; 0: none yet
  NodeInfoPtr node;
  TimePoint round_trip = 0;
};

class Prober {
 public:
  /// The references must outlive it. `me` refers to the pointer in the table, which may change.
  Prober(const SwimConfig& config, const NodeInfoPtr& me, NodeTable& table, Awareness& awareness,
         Prng& random, ProbeListener& listener, TimePoint now);

  void on_ack(TimePoint now, std::uint32_t seq);
  void on_nack(std::uint32_t seq);
  void on_stream_ack(std::uint32_t seq);
  /// Handles an indirect ping; `requester` gets the result.
  void relay(TimePoint now, const IndirectPing& request, const Endpoint& requester);
  /// Pings a suspected member outside of the rounds, together with the suspicion, so that it can refute it.
  void ping_suspect(const Record& suspect);
  /// Probes `node` at once, or after the running probe: it may be dead.
  void probe_soon(TimePoint now, const std::string& node);

  void on_timer(TimePoint now);
  [[nodiscard]] TimePoint next_deadline() const noexcept;

  /// How many of the last ten probes failed.
  [[nodiscard]] std::uint32_t failed_of_last_ten() const noexcept;
  [[nodiscard]] const ProbeResult& last_result() const noexcept { return last_result_; }

 private:
  struct Probe {
    NodeInfoPtr target;
    std::uint32_t incarnation = 0, seq = 0;
    TimePoint begun = 0, indirect_at = 0, end = 0;
    bool indirect_sent = false, tcp_acked = false;
    std::int32_t nacks_expected = 0, nacks = 0;
  };
  struct Relay {
    std::uint32_t seq = 0, requester_seq = 0;
    Endpoint requester;
    bool nack = false;
    TimePoint end = 0;
  };

  void on_tick(TimePoint now);
  void start_next_probe(TimePoint now);
  [[nodiscard]] NodeTable::Position next_target(TimePoint now);
  void start_probe(TimePoint now, NodeTable::Position target);
  void send_indirect_pings(Probe& probe);
  void on_probe_timeout(TimePoint now, const Probe& probe);
  void finish_probe(TimePoint now, bool has_response);
  void expire_relays(TimePoint now);
  [[nodiscard]] bool can_probe(const std::string& node) const;
  [[nodiscard]] bool start_hinted_probe(TimePoint now);
  void send_ping(std::uint32_t seq, const Record& target);
  [[nodiscard]] Ping ping(std::uint32_t seq, const std::string& node) const;

  const SwimConfig& config_;
  const NodeInfoPtr& me_;
  NodeTable& table_;
  Awareness& awareness_;
  Prng& random_;
  ProbeListener& listener_;

  std::uint32_t last_seq_ = 0;
  std::uint32_t cursor_ = 0;
  TimePoint next_tick_;
  bool missed_tick_ = false;
  std::optional<Probe> probe_;
  std::vector<Relay> relays_;  // by time
  std::vector<std::string> hints_;
  TimePoint hints_since_ = 0;  // start of the second for which hints_taken_ counts
  std::uint32_t hints_taken_ = 0;
  ProbeResult last_result_;
  std::uint32_t history_ = 0;  // a bit for each of the last ten probes, 1 = failed
};

}  // namespace p2p::gossip
