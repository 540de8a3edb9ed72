#include "node/node_cluster.hpp"

#include <algorithm>
#include <utility>

#include "base/json/json.hpp"
#include "base/threads/pool_job.hpp"
#include "cluster/catalogue_document.hpp"
#include "cluster/degraded_state.hpp"
#include "config/dial_out.hpp"
#include "config/gossip_timing.hpp"
#include "model/protocol_level.hpp"
#include "net/addresses/host_port.hpp"
#include "net/addresses/local_address.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_services_tag = 200;
constexpr std::chrono::seconds first_services_wait{1};  // before gossip starts without them

std::string base36(std::uint64_t number) {
  std::string text;
  do text += "0123456789abcdefghijklmnopqrstuvwxyz"[number % 36];
  while ((number /= 36) > 0);
  std::ranges::reverse(text);
  return text;
}

constexpr std::chrono::seconds address_check_interval{5};  // how soon a machine's new address is announced

/// Which of this machine's addresses a node that listens on all of them announces: the one that faces a coordinator
/// on another machine, else that of the default route. Without a network it is a loopback address, until there is one.
Result<Endpoint> reachable_address(const std::vector<std::string>& coordinators, const Endpoint& listen) {
  Result<Endpoint> found = fail(Errc::unavailable, "");
  for (const std::string& coordinator : coordinators) {
    const Result<HostPort> host = split_host_port(coordinator, 8001);
    const Result<std::vector<Endpoint>> all = host ? resolve_all(*host) : fail(host.error());
    if (!all) continue;
    for (const Endpoint& one : *all)
      if (!found && one.v6 == listen.v6 && !one.is_loopback()) found = local_address_towards(one);
  }
  if (!found) found = default_address(listen.v6);
  if (!found) found = Endpoint::parse(listen.v6 ? "::1" : "127.0.0.1", 0);
  found->port = listen.port;
  return found;
}

/// The nodes on other machines that this one looks for.
std::vector<std::string> coordinators_of(const Config& config) {
  return config.role == "worker" && !config.dials_out() ? config.coordinators : std::vector<std::string>();
}

}  // namespace

Result<Endpoint> advertised_address(const Config& config, const Endpoint& listen) {
  if (config.advertise.empty())
    return listen.is_unspecified() ? reachable_address(coordinators_of(config), listen) : listen;
  const Result<HostPort> advertised = split_host_port(config.advertise, listen.port);
  if (!advertised) return fail(advertised.error());
  const Result<std::vector<Endpoint>> all = resolve_all(*advertised);
  if (!all) return fail(Errc::invalid_params, "node.advertise: " + all.error().message());
  const auto reachable = std::ranges::find(*all, listen.v6, &Endpoint::v6);
  if (reachable != all->end()) return *reachable;
  return fail(Errc::invalid_params,
              "node.advertise: " + config.advertise + " has no " + (listen.v6 ? "IPv6" : "IPv4") +
                  " address, which is needed because this node listens on " + listen.text());
}

std::string services_tag(std::vector<std::string> names, std::size_t room) {
  std::ranges::sort(names);
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    const std::string comma = i > 0 ? "," : "";
    const std::string rest = comma + '+' + std::to_string(names.size() - i);
    if (text.size() + comma.size() + names[i].size() + 1 + rest.size() > room) return text + rest;
    text += comma + names[i];
  }
  return text;
}

std::size_t services_room(gossip::Tags others) {
  others.insert(
      {{"cat", std::string(16, 'f')}, {"deg", DegradedReasons::all_reasons().text()}, {"drain", "1"}});
  others["svc"] = std::string(max_services_tag, 's');
  std::size_t room = max_services_tag;
  while (room > 0 && !gossip::encode_tags(others)) others["svc"].resize(--room);
  return room;
}

std::string instance_tag(WallTime start, Random& random) {
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(start.time_since_epoch()).count();
  std::string chance = base36(random.next() % (36 * 36 * 36 * 36));
  chance.insert(0, 4 - chance.size(), '0');
  return base36(static_cast<std::uint64_t>(ms)) + '-' + chance;
}

Result<std::unique_ptr<NodeCluster>> NodeCluster::make(const Config& config, const NodeFacts& facts,
                                                       std::vector<Secret> keys,
                                                       std::vector<std::string> remembered,
                                                       std::unique_ptr<UdpSocket> udp, Parts parts,
                                                       Hooks hooks) {
  const Result<Endpoint> advertise = advertised_address(config, facts.listen);
  if (!advertise) return fail(advertise.error());
  std::unique_ptr<NodeCluster> cluster(new NodeCluster(
      parts, std::move(hooks),
      facts.listen.is_loopback() && advertise->is_loopback() && !config.dials_out() ? PeerReach::loopback
                                                                                    : PeerReach::everywhere));
  cluster->base_tags_ = {{"role", facts.role},
                         {"ver", facts.version},
                         {"proto_level", std::to_string(protocol_level)},
                         {"scheme", cluster->hooks_.address_of ? "https" : "http"},
                         {"inst", facts.instance}};
  cluster->use_operator_tags(config.tags);
  cluster->announced_tags_ = cluster->base_tags_;
  cluster->announced_tags_.insert(cluster->own_tags_.begin(), cluster->own_tags_.end());
  cluster->self_id_ = facts.node_id;
  if (config.role == "worker") cluster->join_timeout_ = config.join_timeout;
  if (config.advertise.empty() && facts.listen.is_unspecified())
    cluster->find_address_ = [coordinators = coordinators_of(config), listen = facts.listen] {
      return reachable_address(coordinators, listen);
    };
  cluster->advertised_ = *advertise;
  if (auto made = cluster->make_tunnels(config); !made) return fail(made.error());
  if (config.dials_out()) return cluster;

  GossipSettings settings;
  settings.node_id = facts.node_id;
  settings.listen = facts.listen;
  settings.advertise = *advertise;
  settings.tags = cluster->announced_tags_;
  settings.keys = std::move(keys);
  settings.seeds = config.role == "worker" ? config.coordinators : cluster->hooks_.seeds;
  settings.config = serf_config(config.gossip);
  settings.saved_members = std::move(remembered);
  settings.save_members = cluster->hooks_.save_members;
  settings.save_keys = cluster->hooks_.save_keys;
  settings.accepts_key_queries = cluster->hooks_.save_keys != nullptr;
  settings.udp = std::move(udp);
  auto driver = GossipDriver::make(std::move(settings), parts.loop, *cluster, parts.clock, parts.random,
                                   parts.pool, parts.log);
  if (!driver) return fail(driver.error());
  cluster->driver_ = *std::move(driver);
  return cluster;
}

NodeCluster::NodeCluster(Parts parts, Hooks hooks, PeerReach reach)
    : parts_(parts),
      hooks_(std::move(hooks)),
      fetcher_(
          parts.loop, parts.log,
          [this](const CatalogueTracker::FetchRequest& request, CatalogueFetcher::FetchCallback done) {
            fetch_catalogues(request, std::move(done));
          },
          parts.random.next()),
      peer_client_(parts.loop, hooks_.sign, reach, hooks_.verify, hooks_.address_of) {
  fetcher_.cluster_changed(
      std::make_shared<const ClusterView>());  // from now on, the other nodes are awaited
}

Result<void> NodeCluster::make_tunnels(const Config& config) {
  if (!hooks_.address_of) return {};
  Result<ProxyRules> proxy = proxy_rules(config);
  if (!proxy) return fail(std::move(proxy.error()));
  ClusterMember self;
  self.id = self_id_;
  self.endpoint = advertised_;
  self.is_self = true;
  self.status_since = self.last_seen = parts_.clock.now();
  self.tags = {{"inst", base_tags_["inst"]}};
  if (config.dials_out()) {
    self.tags = announced_tags_;
    self.tags.set(dial_out_tag, "1");
    if (config.dial_out.is_roaming) self.tags.set(roaming_tag, "1");
    if (!config.dial_out.site.empty()) self.tags.set(site_tag, config.dial_out.site);
  }
  const auto changed = [this](const ClusterViewPtr& relayed, const std::vector<gossip::MemberEvent>& events) {
    on_members_changed(driver_ ? view() : relayed, events);
  };
  tunnels_ =
      std::make_unique<Tunnels>(parts_.loop, parts_.log, parts_.random, std::move(self), *std::move(proxy),
                                TunnelListener{changed, hooks_.relayed, hooks_.id_in_use});
  return {};
}

ClusterViewPtr NodeCluster::with_dial_out_nodes(const ClusterViewPtr& gossip) const {
  if (!tunnels_) return gossip;
  ClusterViewPtr relayed = tunnels_->view();
  if (relayed->members().empty() && !relayed->is_joining) return gossip;
  const std::lock_guard lock(merged_.mutex);
  if (merged_.gossip != gossip || merged_.relayed != relayed) {
    merged_.both = std::make_shared<const ClusterView>(with_relayed(*gossip, *relayed));
    merged_.gossip = gossip;
    merged_.relayed = std::move(relayed);
  }
  return merged_.both;
}

/// A node that dials out drops out of the view by itself, soon after it is off.
void NodeCluster::forget(std::string node, std::move_only_function<void(Result<void>)> done) {
  const ClusterViewPtr members = view();
  const ClusterMember* const member = members->find(node);
  if (driver_ && (member == nullptr || !member->dials_out()))
    return driver_->forget_node(std::move(node), std::move(done));
  Result<void> result;
  if (member != nullptr && member->is_living())
    result = fail(Errc::conflict, node + " is " + std::string(status_name(member->status)) +
                                      "; stop it, and wait until 'p2p_admin nodes' shows it as dead or left");
  parts_.loop.post(
      [done = std::move(done), result = std::move(result)]() mutable { done(std::move(result)); });
}

void NodeCluster::probe_soon(const std::string& node) {
  const ClusterViewPtr members = view();
  const ClusterMember* const member = members->find(node);
  driver_ && (member == nullptr || !member->dials_out()) ? driver_->probe_soon(node) : tunnels_->probe();
}

void NodeCluster::fetch_catalogues(const CatalogueTracker::FetchRequest& request,
                                   CatalogueFetcher::FetchCallback done) {
  PeerHttpRequest sent{.node = request.node,
                       .purpose = "catalog",
                       .target = "/peer/catalog",
                       .body_limit = max_catalogue_size};
  if (request.is_whole) {
    sent.target += '/' + request.hashes.at(0);
  } else {
    Value hashes = Value::array();
    for (const std::string& hash : request.hashes) hashes.push_back(hash);
    sent.json = json::dump(Value{{"hashes", std::move(hashes)}});
  }
  peer_client_.send(std::move(sent), std::move(done));
}

void NodeCluster::announce_services(std::vector<std::string> services, const CatalogueDocumentPtr& document,
                                    std::string whole_hash, bool complete) {
  services_ = std::move(services);
  base_tags_["cat"] = std::move(whole_hash);
  base_tags_[std::string(catalogue_index_tag)] = document->hash;
  fetcher_.set_own(document);
  announce_tags();
  if (complete && !services_.empty()) start_gossip();
}

void NodeCluster::use_operator_tags(const std::map<std::string, std::string>& tags) {
  own_tags_ = {tags.begin(), tags.end()};
  if (own_tags_.erase("proto_level") > 0)
    parts_.log.warn("Config",
                    "node.tags: 'proto_level' is a reserved name, so your tag is ignored; rename it");
}

void NodeCluster::set_tags(const std::map<std::string, std::string>& tags) {
  use_operator_tags(tags);
  announce_tags();
}

void NodeCluster::set_tag(std::string_view key, std::string value) {
  base_tags_[std::string(key)] = std::move(value);
  announce_tags();
}

void NodeCluster::start() {
  if (join_timeout_.count() > 0)
    join_timer_ = parts_.loop.post_at(parts_.clock.now() + join_timeout_, [this] {
      join_timer_ = 0;
      if (!view()->joined) hooks_.join_failed();
    });
  if (find_address_) follow_address();
  if (find_address_ && advertised_.is_loopback())
    parts_.log.warn("Cluster",
                    "this machine has no network address that other nodes can reach; the node will announce "
                    "one as soon as the machine has one");
  start_timer_ = parts_.loop.post_at(parts_.clock.now() + first_services_wait, [this] {
    start_timer_ = 0;
    begin_joining();
  });
}

/// A machine may get another address while the node runs.
void NodeCluster::follow_address() {
  address_timer_ = parts_.loop.post_at(parts_.clock.now() + address_check_interval, [this] {
    address_timer_ = 0;
    if (!advertised_.is_loopback() && is_local_address(advertised_)) return follow_address();
    run_on_pool(parts_.loop, alive_, find_address_,
                [this](const Result<Endpoint>& found) { use_address(found); });
  });
}

void NodeCluster::use_address(const Result<Endpoint>& found) {
  if (found && !found->is_loopback() && *found != advertised_) {
    parts_.log.warn("Cluster", "this machine's address changed to {} (was {}); notifying the other nodes",
                    found->text(), advertised_.text());
    advertised_ = *found;
    driver_ ? driver_->set_advertised(advertised_) : tunnels_->set_address(advertised_);
    peer_client_.own_address_changed();
    if (hooks_.moved) hooks_.moved(self_id_);
  }
  follow_address();
}

/// Tags that are set before this are part of the first message to the other nodes.
void NodeCluster::start_gossip() {
  if (start_timer_ == 0) return;
  parts_.loop.cancel(std::exchange(start_timer_, 0));
  begin_joining();
}

void NodeCluster::begin_joining() {
  if (driver_) driver_->start();
  if (tunnels_) tunnels_->start();
}

void NodeCluster::announce_tags() {
  gossip::Tags tags = base_tags_;
  tags.insert(own_tags_.begin(), own_tags_.end());
  std::size_t room = services_room(tags);
  if (room == 0 &&
      tags.erase(std::string(catalogue_index_tag)) > 0)  // the operator's tags take all: `cat` will do
    room = services_room(tags);
  tags["svc"] = services_tag(services_, room);
  if (tags == announced_tags_) return;
  if (!driver_)
    tunnels_->set_tags(tags);
  else if (auto announced = driver_->set_tags(tags); !announced)
    parts_.log.error(
        "Cluster",
        "node tags: the new ones were not announced to the other nodes, which still see the old ones: {}",
        announced.error().message());
  announced_tags_ = std::move(tags);
}

void NodeCluster::leave(Job done) {
  parts_.loop.cancel(std::exchange(start_timer_, 0));
  Job leave_gossip = [this, done = std::move(done)]() mutable {
    if (!driver_ || !driver_->has_started()) return done();  // no other node knows this one
    on_left_ = std::move(done);
    driver_->leave();
  };
  tunnels_ ? tunnels_->leave(std::move(leave_gossip)) : leave_gossip();
}

void NodeCluster::on_left() {
  if (on_left_) std::exchange(on_left_, {})();
}

void NodeCluster::report_moved(const ClusterView& view, const std::vector<gossip::MemberEvent>& events) {
  if (last_view_ == nullptr || !hooks_.moved) return;
  for (const gossip::MemberEvent& event : events) {
    if (event.kind != gossip::MemberEventKind::updated || event.node->name == self_id_) continue;
    const ClusterMember *before = last_view_->find(event.node->name), *now = view.find(event.node->name);
    if (before != nullptr && now != nullptr && before->endpoint != now->endpoint) hooks_.moved(now->id);
  }
}

void NodeCluster::on_cluster_changed(const ClusterViewPtr& view,
                                     const std::vector<gossip::MemberEvent>& events) {
  if (tunnels_) tunnels_->gossip_changed(view, events);
  on_members_changed(with_dial_out_nodes(view), events);
}

void NodeCluster::on_members_changed(const ClusterViewPtr& view,
                                     const std::vector<gossip::MemberEvent>& events) {
  peer_client_.cluster_changed(hooks_.fleet ? hooks_.fleet() : view);
  if (hooks_.before_change) hooks_.before_change();
  fetcher_.cluster_changed(view);
  report_moved(*view, events);
  last_view_ = view;
  if (view->joined && join_timer_ != 0) parts_.loop.cancel(std::exchange(join_timer_, 0));
  if (hooks_.changed) hooks_.changed(view, events);
}

}  // namespace p2p
