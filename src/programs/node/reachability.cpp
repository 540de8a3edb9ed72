#include "node/reachability.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/threads/pool_job.hpp"
#include "net/addresses/host_port.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds probe_time{2};

/// Blocks. Loopback addresses are left out, because no node should advertise them to other machines.
std::vector<Endpoint> resolve_seeds(const std::vector<std::string>& seeds) {
  constexpr std::uint16_t coordinator_port = 8001;
  std::vector<Endpoint> all;
  for (const std::string& seed : seeds) {
    const Result<HostPort> place = split_host_port(seed, coordinator_port);
    if (!place) continue;
    for (const Endpoint& at : resolve_all(*place).value_or(std::vector<Endpoint>()))
      if (!at.is_loopback()) all.push_back(at);
  }
  return all;
}

/// Milliseconds since 1970, for comparing clocks.
std::int64_t unix_ms(WallTime time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

}  // namespace

void Reachability::Probed::add_to(Value& document) const {
  document.set("address", member.at.text());
  document.set("tcp", member.tcp_ok);
  document.set("udp", member.udp_ok);
  if (!member.tcp_ok && !member.tcp_error.empty()) document.set("tcp_error", member.tcp_error);
  if (responds_at) document.set("responds_at", responds_at->text());
}

void Reachability::probe(std::vector<GossipProbe::Member> members, GossipProbe::Done done) {
  Result<std::vector<Secret>> keys = gossip_keys_();
  auto made = keys ? GossipProbe::make(loop_, *std::move(keys), random_) : fail(keys.error());
  if (!made) {
    for (GossipProbe::Member& member : members) member.tcp_error = made.error().message();
    return done(std::move(members));
  }
  probes_.push_front(*std::move(made));
  const auto own = probes_.begin();
  (*own)->start(std::move(members), probe_time,
                [this, own, done = std::move(done)](std::vector<GossipProbe::Member> probed) mutable {
                  const std::unique_ptr<GossipProbe> ended = std::move(*own);
                  probes_.erase(own);
                  done(std::move(probed));
                });
}

bool Reachability::is_silent_coordinator(const Probed& probed) const {
  const ClusterViewPtr view = peers_.members();
  const ClusterMember* const member = view->find(probed.member.id);
  return !probed.member.tcp_ok && !probed.member.udp_ok && member != nullptr &&
         member->role() == "coordinator";
}

void Reachability::probe_with_seeds(std::vector<GossipProbe::Member> members, ProbesDone done) {
  probe(std::move(members), [this, done = std::move(done)](std::vector<GossipProbe::Member> probed) mutable {
    std::vector<Probed> found;
    found.reserve(probed.size());
    for (GossipProbe::Member& member : probed) found.push_back({std::move(member)});
    std::vector<std::string> seeds = seeds_ ? seeds_() : std::vector<std::string>();
    if (seeds.empty() ||
        std::ranges::none_of(found, [this](const Probed& each) { return is_silent_coordinator(each); }))
      return done(std::move(found));
    run_on_pool(
        loop_, alive_, [seeds = std::move(seeds)] { return resolve_seeds(seeds); },
        [this, found = std::move(found),
         done = std::move(done)](const std::vector<Endpoint>& resolved) mutable {
          probe_seeds(std::move(found), resolved, std::move(done));
        });
  });
}

/// A ping names its member, so no other node at a seed address responds to it.
void Reachability::probe_seeds(std::vector<Probed> found, const std::vector<Endpoint>& seeds,
                               ProbesDone done) {
  std::vector<GossipProbe::Member> tries;
  for (const Probed& each : found)
    for (const Endpoint& at : seeds)
      if (is_silent_coordinator(each) && at != each.member.at && tries.size() < max_nodes)
        tries.push_back({.id = each.member.id, .at = at});
  probe(std::move(tries), [found = std::move(found),
                           done = std::move(done)](const std::vector<GossipProbe::Member>& tried) mutable {
    for (Probed& each : found)
      for (const GossipProbe::Member& one : tried)
        if (one.id == each.member.id && one.tcp_ok && !each.responds_at) each.responds_at = one.at;
    done(std::move(found));
  });
}

void Reachability::check_one(std::string_view id, Done done) {
  const ClusterViewPtr view = peers_.members();
  const ClusterMember* const member = view->find(id);
  if (member == nullptr) return done(fail(Errc::node_not_found, "no node " + std::string(id.substr(0, 64))));
  if (member->dials_out()) return done(Value{{"time_ms", unix_ms(loop_.clock().wall())}});
  if (probes_.size() >= max_for_peers)
    return done(
        fail(Errc::overloaded,
             "this node is already checking the reachability of too many nodes; try again in a few seconds"));
  probe_with_seeds({{.id = member->id, .at = member->endpoint}},
                   [this, done = std::move(done)](const std::vector<Probed>& probed) mutable {
                     Value document{{"time_ms", unix_ms(loop_.clock().wall())}};
                     probed.front().add_to(document);
                     done(std::move(document));
                   });
}

bool Reachability::dials_out() const {
  const ClusterViewPtr view = peers_.members();
  const ClusterMember* const self = view->find(peers_.self());
  return self != nullptr && self->dials_out();
}

void Reachability::check_all(Done done) {
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  rows_ = choose_nodes(*peers_.members());
  pending_ = 2;  // this node's probes, and those of the others
  std::vector<GossipProbe::Member> members;
  std::vector<std::string> ids;
  for (const Row& row : rows_) {
    members.push_back(row.probed.member);
    ids.push_back(row.id);
  }
  if (dials_out())
    --pending_;
  else
    probe_with_seeds(std::move(members), [this](std::vector<Probed> probed) {
      for (std::size_t i = 0; i < probed.size(); ++i) rows_[i].probed = std::move(probed[i]);
      finish_one();
    });
  const auto ask = [this](std::size_t index, const std::string& id, NodeDone asked) {
    peers_.request(route, {.node = id},
                   [this, index, asked = std::move(asked)](Result<Value> response) mutable {
                     on_response(index, std::move(response));
                     asked(Value());
                   });
  };
  fan_out(loop_, std::move(ids), Peers::request_rules, ask,
          [this](const std::vector<FanOutRow>&) { finish_one(); });
}

/// When there are too many, those that are not alive and a random part of the others.
std::vector<Reachability::Row> Reachability::choose_nodes(const ClusterView& view) {
  std::vector<Row> rows;
  std::size_t unwell = 0;
  for (const ClusterMember& member : view.members()) {
    if (member.is_self || member.status == MemberStatus::left || member.tag("inst").empty() ||
        member.dials_out())
      continue;
    const bool is_alive = member.status == MemberStatus::alive;
    if (dials_out() && (!is_alive || member.role() != "coordinator")) continue;
    rows.insert(is_alive ? rows.end() : rows.begin(), Row{member.id,
                                                          std::string(status_name(member.status)),
                                                          {{.id = member.id, .at = member.endpoint}},
                                                          fail(Errc::unavailable, "")});
    if (!is_alive) ++unwell;
  }
  omitted_ = rows.size() - std::min(rows.size(), max_nodes);
  if (omitted_ == 0) return rows;
  const auto others = rows.begin() + static_cast<std::ptrdiff_t>(unwell);
  if (others != rows.end())
    std::rotate(others, others + static_cast<std::ptrdiff_t>(random_.next() % (rows.size() - unwell)),
                rows.end());
  rows.erase(rows.begin() + max_nodes, rows.end());
  return rows;
}

void Reachability::on_response(std::size_t index, Result<Value> document) {
  Row& row = rows_[index];
  if (document && (*document)["time_ms"].kind() != Value::Kind::integer)
    document = fail(Errc::unavailable, row.id + " sent an invalid response");
  // The other node has read its clock at the end of its work, so this is wrong by half a round trip only.
  if (document)
    row.clock_ahead =
        std::chrono::milliseconds((*document)["time_ms"].as_int() - unix_ms(loop_.clock().wall()));
  row.response = std::move(document);
}

void Reachability::finish_one() {
  if (--pending_ > 0) return;
  const Value document = result();
  for (Done& done : std::exchange(waiting_, {})) done(document);
}

Value Reachability::result() const {
  const ClusterViewPtr view = peers_.members();
  const ClusterMember* const self = view->find(peers_.self());
  Value nodes = Value::array();
  for (const Row& row : rows_) {
    Value shown{{"node_id", row.id}, {"status", row.status}};
    if (!dials_out()) row.probed.add_to(shown);
    if (row.response) {
      shown.set("clock_ahead_ms", row.clock_ahead.count());
      Value back = Value::object();
      for (const char* key : {"address", "tcp", "udp", "tcp_error", "responds_at"})
        if (const Value* found = row.response->find(key)) back.set(key, *found);
      shown.set("back", std::move(back));
    } else {
      shown.set("error", row.response.error().message());
      if (row.response.error().detail()["certificate"] == Value(true)) shown.set("certificate_refused", true);
    }
    nodes.push_back(std::move(shown));
  }
  return Value{{"node_id", peers_.self()},
               {"address", self == nullptr ? Value() : Value(self->endpoint.text())},
               {"nodes", std::move(nodes)},
               {"omitted", omitted_},
               {"dial_out", dials_out()}};
}

std::string firewall_commands(std::uint16_t port, bool tcp, bool udp) {
  std::string ufw, firewalld = "firewall-cmd --permanent", nft;
  for (const char* const protocol : {tcp ? "tcp" : nullptr, udp ? "udp" : nullptr}) {
    if (protocol == nullptr) continue;
    const std::string next = ufw.empty() ? "" : "; ";
    ufw += fmt::format("{}ufw allow {}/{}", next, port, protocol);
    firewalld += fmt::format(" --add-port={}/{}", port, protocol);
    nft += fmt::format("{}nft insert rule inet filter input {} dport {} accept", next, protocol, port);
  }
  return fmt::format("{}   (firewalld: {} && firewall-cmd --reload; nftables: {})", ufw, firewalld, nft);
}

std::string dial_out_advice(const std::string& hub) {
  return "if the machine is behind NAT or may accept no connections, " +
         (hub.empty() ? "add a hub (p2p_admin hub add NODE --address HOST:PORT), and start the worker with "
                        "--hub HOST:PORT"
                      : "start the worker with --hub " + hub);
}

}  // namespace p2p
