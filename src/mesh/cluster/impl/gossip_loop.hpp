// GossipLoop: the part of GossipDriver that runs on the gossip thread. It passes input to SerfCore, executes
// the actions that SerfCore returns, and publishes the members.
//
// Threads: the gossip thread's, except the constructor.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/gossip_driver.hpp"
#include "cluster/impl/gossip_log.hpp"
#include "cluster/joiner.hpp"
#include "cluster/partition_detector.hpp"
#include "cluster/persistent_keyring.hpp"
#include "cluster/publish_pace.hpp"
#include "cluster/slowdown.hpp"
#include "cluster/stream_transport.hpp"
#include "gossip/keyring.hpp"
#include "gossip/serf_core.hpp"
#include "net/sockets/udp_socket.hpp"

namespace p2p {

struct GossipDependencies {
  Executor& main;
  GossipListener& listener;
  const Clock& clock;
  Random& random;
  Log& log;
  Published<ClusterView>& view;
  GossipCounters& counters;
  std::atomic<bool>& left;  ///< readable without waiting for the main loop
};

/// The tag `inst` in encoded tags: which start of a node it is; empty when there is none.
[[nodiscard]] std::string instance_of(std::string_view meta);

class GossipLoop final : private StreamListener {
 public:
  GossipLoop(GossipDependencies dependencies, Loop& loop, GossipSettings settings, gossip::Keyring keys,
             std::unique_ptr<UdpSocket> udp);
  GossipLoop(const GossipLoop&) = delete;
  GossipLoop& operator=(const GossipLoop&) = delete;

  void start();
  void accept_stream(UniqueFd socket, const Endpoint& from, std::string read);
  void set_tags(gossip::Tags tags);
  void set_draining(bool draining);
  void set_advertised(const Endpoint& at);
  void set_keys(const std::vector<Secret>& keys);
  void set_degraded_reasons(std::string reasons);
  void set_withdrawn(bool is_withdrawn);
  void join(const Endpoint& at);
  void probe_soon(const std::string& node);
  void forget(const std::string& node, std::move_only_function<void(Result<void>)> done);
  void user_event(std::string name, std::string payload);
  void leave();

 private:
  [[nodiscard]] gossip::TimePoint now() const;
  [[nodiscard]] Instant instant(gossip::TimePoint at) const { return Instant(std::chrono::microseconds(at)); }

  // input
  void on_datagram(const Endpoint& from, std::string_view sealed);
  void on_frame(gossip::StreamId id, std::string frame) override;
  void on_stream_failed(gossip::StreamId id, const Error& why) override;
  void log_rejected_streams();
  void log_rejected_members(const Endpoint& from, std::uint64_t out_of_place_before);
  void log_rejected(const Endpoint& from, std::string_view what, Tally& counter);

  // actions
  void act();
  void act(const gossip::SendPacket& packet);
  void send(const gossip::SendPacket& packet);
  void act(const gossip::OpenStream& stream);
  void act(const gossip::StreamReply& reply);
  void act(const gossip::CloseStream& close) { streams_.close(close.id); }
  void act(const gossip::Notify& notify);
  void act(const gossip::JoinResult& result);
  void act(const gossip::LeaveDone& done);
  void arm();
  void on_timer();
  void adapt_speed(gossip::TimePoint timer_due);

  // joining and name conflicts: gossip_joining.cpp
  void try_seeds_when_due();
  void join_seed(const std::string& seed);
  void on_seed_resolved(const std::string& seed, Result<std::vector<Endpoint>> at);
  [[nodiscard]] bool is_own_endpoint(const Endpoint& at) const;
  [[nodiscard]] bool is_living_member(const std::string& seed);
  void on_name_conflict(const gossip::MemberEvent& conflict);
  void ping_conflicting_node();
  [[nodiscard]] bool is_conflict_ack(const Endpoint& from, const std::vector<gossip::Message>& parts);
  [[nodiscard]] std::string name_conflict_status() const;
  void clear_stale_endpoint_if_pinged(const std::vector<gossip::Message>& parts);
  void save_members_when_due();
  void keys_changed(std::string_view what);
  void save_keys();

  // published state: gossip_publishing.cpp
  void each_second();
  void update_detached();
  void warn_of_forged_incarnations();
  void record_round_trip();
  void broadcast_degraded_when_due();
  void broadcast_tags();
  void note_suspicion(const gossip::MemberEvent& event);
  [[nodiscard]] gossip::TimePoint last_seen(const gossip::Member& member) const;
  [[nodiscard]] std::vector<ClusterMember> view_members();
  void publish_soon();
  [[nodiscard]] bool is_joining(std::size_t members) const;  ///< `members`: known ones, with this node
  void publish();

  GossipDependencies dependencies_;
  Loop& loop_;
  GossipSettings settings_;
  gossip::Keyring keys_;
  PersistentKeyring key_control_{keys_, settings_.save_keys != nullptr,
                                 [this](std::string_view what) { keys_changed(what); }};
  /// Keys to be saved. Shared with jobs of the pool: whichever runs last saves the newest.
  struct UnsavedKeys {
    std::mutex write_mutex, keys_mutex;  // `keys_mutex` is never held while writing to disk
    std::vector<Secret> keys;
    bool job_queued = false;
    bool has_failed = false;  // the last time
  };
  const std::shared_ptr<UnsavedKeys> unsaved_keys_ = std::make_shared<UnsavedKeys>();
  bool save_keys_due_ = false;
  std::unique_ptr<UdpSocket> udp_;
  StreamTransport streams_;
  gossip::SerfCore core_;
  Joiner joiner_;

  Executor::TimerId timer_ = 0;
  gossip::TimePoint armed_for_ = 0;
  bool acting_ = false;
  Slowdown slowdown_;
  bool has_logged_slowdown_ = false;

  /// The addresses of a seed, as last resolved, and how many of them have not responded yet.
  struct SeedEndpoints {
    std::vector<Endpoint> endpoints;
    std::size_t pending_responses = 0;
  };
  std::map<std::string, SeedEndpoints> seed_endpoints_;
  std::set<std::string> resolving_;          ///< seeds whose names are being resolved
  std::string stream_error_;                 ///< text of the stream error being handled
  std::vector<gossip::MemberEvent> events_;  ///< since the last view
  /// When each was first suspected, unless it is alive again.
  std::map<std::string, gossip::TimePoint> suspected_;
  ClusterViewPtr published_ = std::make_shared<const ClusterView>();
  PublishPace pace_;
  bool publish_planned_ = false;
  gossip::TimePoint published_at_ = 0, remembered_at_ = 0;
  std::vector<std::string> remembered_;  // the members that were saved last, sorted

  GossipLog log_;
  CountedWarning rejected_streams_warning_, forged_incarnations_warning_;
  std::uint64_t rejected_streams_counted_ = 0;
  PartitionDetector partition_detector_;
  std::uint64_t last_recorded_probe_ = 0;

  std::string degraded_reasons_;  ///< the value of the tag `deg`
  std::string newest_degraded_reasons_;
  gossip::TimePoint degraded_not_before_ = 0;
  enum class Phase { not_started, joining, joined, leaving } phase_ = Phase::not_started;
  bool is_withdrawn_ = false;
  bool draining_ = false;
  gossip::TimePoint tags_sent_at_ = 0;
  bool tags_planned_ = false;
  gossip::TimePoint started_at_ = 0;

  struct ConflictingNode {
    Endpoint endpoint;
    std::uint32_t seq = 0;
    int pings_sent = 0;
  };
  std::optional<ConflictingNode> conflicting_node_;
  /// The address at which other members still expect this node, and where nothing responds. They do not see
  /// this node until they have found that one dead. Reset when a member pings this node by name.
  std::optional<Endpoint> stale_endpoint_;
};

}  // namespace p2p
