// Reachability: whether this node's port and those of the others can be reached over TCP and UDP, in both
// directions, and how far the clocks differ. `p2p_admin doctor` shows the result; gossip alone would hide most
// problems, since it finds other ways.
//
// A node probes the others itself, and asks each to probe it back (GET /peer/reachability). Nodes are probed
// at the addresses that gossip knows, and a coordinator that is silent there also at this node's seed addresses.
// A node that dials out is not probed, and only asks the coordinators for their time.
//
// Threads: the main loop.
// Limits:  64 nodes a run; callers meanwhile get the result of the same run.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/gossip_probe.hpp"
#include "fleet/peers.hpp"

namespace p2p {

class Reachability {
 public:
  static constexpr std::size_t max_nodes = 64;      ///< in a run
  static constexpr std::size_t max_for_peers = 16;  ///< probes at once that other nodes have asked for

  using Done = std::move_only_function<void(Result<Value>)>;
  using GossipKeys = std::function<Result<std::vector<Secret>>()>;
  using Seeds = std::function<std::vector<std::string>()>;  ///< HOST:PORT
  /// The other node probes for up to four seconds before it responds.
  static constexpr PeerRoute route{
      .verb = "GET", .pattern = "/peer/reachability", .timeout = std::chrono::seconds(6)};

  Reachability(Loop& loop, Random& random, Peers& peers, GossipKeys gossip_keys, Seeds seeds = {})
      : loop_(loop),
        random_(random),
        peers_(peers),
        gossip_keys_(std::move(gossip_keys)),
        seeds_(std::move(seeds)) {}
  Reachability(const Reachability&) = delete;
  Reachability& operator=(const Reachability&) = delete;

  /// {"node_id", "address", "nodes", "omitted"}. Each row has `tcp` and `udp`: whether this node reaches that one;
  /// `back` with the same for the other direction, or `error` when that node could not be asked; and
  /// `clock_ahead_ms`. Either direction has `responds_at` if a coordinator responds only at that seed address.
  void check_all(Done done);
  /// {"address", "tcp", "udp", "time"}: whether this node reaches `id`. node_not_found, or overloaded.
  void check_one(std::string_view id, Done done);

 private:
  struct Probed {
    GossipProbe::Member member;
    std::optional<Endpoint> responds_at{};

    void add_to(Value& document) const;
  };
  using ProbesDone = std::move_only_function<void(std::vector<Probed>)>;
  struct Row {
    std::string id, status;
    Probed probed;
    Result<Value> response;  ///< of that node, which has probed this one
    std::chrono::milliseconds clock_ahead{0};
  };
  void probe(std::vector<GossipProbe::Member> members, GossipProbe::Done done);
  void probe_with_seeds(std::vector<GossipProbe::Member> members, ProbesDone done);
  void probe_seeds(std::vector<Probed> found, const std::vector<Endpoint>& seeds, ProbesDone done);
  [[nodiscard]] bool is_silent_coordinator(const Probed& probed) const;
  [[nodiscard]] std::vector<Row> choose_nodes(const ClusterView& view);
  void on_response(std::size_t index, Result<Value> document);
  [[nodiscard]] bool dials_out() const;
  void finish_one();
  [[nodiscard]] Value result() const;

  Loop& loop_;
  Random& random_;
  Peers& peers_;
  const GossipKeys gossip_keys_;
  const Seeds seeds_;
  const std::shared_ptr<const void> alive_ = std::make_shared<char>();
  std::list<std::unique_ptr<GossipProbe>> probes_;
  // the run for check_all
  std::vector<Done> waiting_;
  std::vector<Row> rows_;
  std::size_t omitted_ = 0, pending_ = 0;
};

/// The commands that open a port in the usual firewalls: "ufw allow 8001/udp   (firewalld: ...; nft: ...)".
[[nodiscard]] std::string firewall_commands(std::uint16_t port, bool tcp, bool udp);

/// The alternative to an open port. `hub`: the address of one; empty if none is known.
[[nodiscard]] std::string dial_out_advice(const std::string& hub);

}  // namespace p2p
