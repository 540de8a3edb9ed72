#include "node/reachability_feature.hpp"

#include <fmt/format.h>

#include "node/reachability.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {
namespace {

class ReachabilityFeature final : public Feature {
 public:
  ReachabilityFeature(NodeContext& node, Loop& loop, const AccessFeature& access,
                      std::function<void(const std::string&)> warn, std::function<void()> withdraw)
      : node_(node),
        access_(access),
        warn_(std::move(warn)),
        withdraw_(std::move(withdraw)),
        checks_(
            loop, node.random, node.peers, [this] { return gossip_keys(); },
            [this] { return node_.config.coordinators; }) {
    node.peers.handle(Reachability::route, [this](const PeerCall& call, NodeDone reply) {
      checks_.check_one(call.from.subject, std::move(reply));
    });
    // clang-format off
    node.add_routes({
      {.verb = "GET", .pattern = "/cluster/reachability", .handler = bound(&check_all, *this),
       .policy = policies::read_cluster,
       .doc = {.id = "checkReachability", .tag = "Cluster",
               .summary = "Check whether this node and the others can reach each other",
               .description = "Takes a few seconds.",
               .response = "Reachability"}},
    });
    // clang-format on
  }

  /// A worker reaches its coordinator, or it had not joined. The other direction may be closed, which would show much
  /// later, so it asks the coordinator once to connect back.
  void cluster_changed(const ClusterViewPtr& view, std::span<const std::string_view>) override {
    constexpr int tries = 5;  // the coordinator may not know this node yet
    const bool is_worker =
        node_.leadership.is_networked() && !node_.leadership.is_leader() && !node_.config.dials_out();
    if (view->joined && is_worker && !std::exchange(is_address_checked_, true))
      request_connection_back(tries);
  }

  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    if (!node_.peers.members()->is_withdrawn) return {};
    return {make_problem(ProblemCode::node_unreachable, {problem_})};
  }

 private:
  static void check_all(ReachabilityFeature& self, ApiContext& api, const Request& request,
                        HttpExchange& exchange) {
    self.checks_.check_all([&self, respond = responder(api, request, exchange)](Result<Value> found) {
      if (Value ends = self.access_.certificates(); found && !ends.is_null())
        found->set("certificates", std::move(ends));
      respond(found);
    });
  }

  /// In network mode the file is out of date while the disk is full.
  [[nodiscard]] Result<std::vector<Secret>> gossip_keys() const {
    const AccessTablePtr table = access_.table();
    if (table == nullptr) return read_gossip_keys(node_.state);
    return std::vector<Secret>(table->gossip_keys.begin(), table->gossip_keys.end());
  }

  void request_connection_back(int tries) {
    constexpr std::chrono::seconds pause{2};
    const ClusterViewPtr view = node_.peers.members();
    const ClusterMember* const coordinator = node_.leadership.coordinator_in(*view);
    node_.leadership.forward_to_leader(
        Reachability::route, {},
        [this, tries, pause, id = coordinator == nullptr ? "" : coordinator->id](const Result<Value>& found) {
          const bool is_checked = found && (*found)["address"].is_string();
          if (is_checked && (*found)["address"] == Value(node_.advertised().text()))
            return report(id, *found);
          // An earlier address stays registered for a while. A node that withdrew now would never replace it.
          if (const int left = is_checked ? tries : tries - 1; left > 0)
            node_.loop.post_at(node_.clock.now() + pause, [this, left] { request_connection_back(left); });
        });
  }

  void report(const std::string& coordinator, const Value& found) {
    const std::string& address = found["address"].as_string();
    const bool tcp = found["tcp"] == Value(true), udp = found["udp"] == Value(true);
    if (tcp && udp)
      return node_.log.info("Cluster", "{} reaches this node at {} over TCP and UDP", coordinator, address);
    const std::string_view transport = tcp ? "over UDP" : udp ? "over TCP" : "over TCP or UDP";
    problem_ =
        fmt::format("{} cannot reach this node at {} {}: open the port on this machine: {}", coordinator,
                    address, transport, firewall_commands(node_.advertised().port, !tcp, !udp));
    if (tcp || udp) return warn_(problem_);
    problem_ += "; if the address is wrong, start this node with --advertise ADDRESS";
    if (node_.facts.role != "worker") return warn_(problem_);
    const std::vector<AccessTable::Hub> hubs = access_.table()->hubs();
    const std::string advice = dial_out_advice(hubs.empty() ? "" : hubs.front().address) +
                               "; until then the other nodes list this one as dead";
    warn_(problem_);
    warn_(advice);
    problem_ += "; " + advice;
    withdraw_();
  }

  NodeContext& node_;
  const AccessFeature& access_;
  const std::function<void(const std::string&)> warn_;
  const std::function<void()> withdraw_;
  std::string problem_;  // while this node is withdrawn
  Reachability checks_;
  bool is_address_checked_ = false;
};

}  // namespace

Installed install_reachability(NodeContext& node, Loop& loop, const AccessFeature& access,
                               std::function<void(const std::string&)> warn, std::function<void()> withdraw) {
  return std::make_unique<ReachabilityFeature>(node, loop, access, std::move(warn), std::move(withdraw));
}

}  // namespace p2p
