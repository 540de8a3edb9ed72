// GossipLoop: joining the cluster, saving members and keys, and conflicts of node names.
#include <algorithm>
#include <utility>

#include "cluster/impl/gossip_loop.hpp"
#include "gossip/codec.hpp"
#include "gossip/tags.hpp"
#include "net/addresses/host_port.hpp"

namespace p2p {
namespace {

using gossip::milliseconds_us;
using gossip::seconds_us;
using gossip::TimePoint;

constexpr std::uint16_t default_seed_port = 8001;
constexpr TimePoint save_members_interval = 60 * seconds_us;
constexpr std::size_t max_saved_members = 32;
// After that, another node with this name counts as the newer one.
constexpr TimePoint recent_start_period = 30 * seconds_us;
constexpr int max_conflict_pings = 3;
constexpr std::chrono::milliseconds conflict_ping_timeout{500};
constexpr std::uint32_t conflict_seq = 0xf000'0000;  // far above SwimCore's, which count from 1

/// Whether `instance` was started later. An instance begins with its start time in base 36,
/// followed by a random part that decides between starts in the same millisecond.
bool started_later(const std::string& instance, const std::string& other_instance) {
  const auto time = [](const std::string& inst) { return inst.substr(0, inst.find('-')); };
  const std::string a = time(instance), b = time(other_instance);
  return a.size() != b.size() ? a.size() > b.size() : a != b ? a > b : instance > other_instance;
}

/// "127.0.0.1:8001: Connection refused" as "connection refused", to follow the seed's name.
std::string without_address(std::string why, const Endpoint& at) {
  if (const std::string address = at.text(); why.starts_with(address)) why.erase(0, address.size());
  why.erase(0, why.find_first_not_of(": "));
  if (!why.empty() && why.front() >= 'A' && why.front() <= 'Z') why.front() += 'a' - 'A';
  return why;
}

}  // namespace

std::string instance_of(std::string_view meta) {
  const Result<gossip::Tags> tags = gossip::decode_tags(meta);
  if (!tags) return {};
  const auto inst = tags->find("inst");
  return inst == tags->end() ? std::string() : inst->second;
}

void GossipLoop::try_seeds_when_due() {
  if (phase_ == Phase::leaving) return;
  for (const std::string& seed :
       joiner_.due_seeds(now(), [this](const std::string& at) { return is_living_member(at); }))
    join_seed(seed);
  if (joiner_.is_log_due(now())) dependencies_.log.info("Gossip", "waiting for {}", joiner_.status());
}

void GossipLoop::join(const Endpoint& at) {
  if (phase_ == Phase::joining || phase_ == Phase::joined) join_seed(at.text());
}

/// Names are resolved again for each attempt, since a coordinator may have moved; a lookup that hangs is not
/// repeated.
void GossipLoop::join_seed(const std::string& seed) {
  const Result<HostPort> host_port = split_host_port(seed, default_seed_port);
  if (!host_port) return on_seed_resolved(seed, fail(host_port.error()));
  if (const auto at = Endpoint::parse(host_port->host, host_port->port))
    return on_seed_resolved(seed, std::vector{*at});
  if (!resolving_.insert(seed).second)
    return joiner_.on_failed(seed, "its host name is still being resolved");
  const bool is_queued = loop_.run_blocking([this, seed, host_port = *host_port] {
    loop_.post([this, seed, at = resolve_all(host_port)]() mutable {
      resolving_.erase(seed);
      on_seed_resolved(seed, std::move(at));
    });
  });
  if (is_queued) return;
  resolving_.erase(seed);
  joiner_.on_failed(seed,
                    "cannot resolve its host name yet, because this node's background threads are busy");
}

/// Contacts all addresses of the seed, except those of the other IP version, which this node's UDP socket
/// cannot reach.
void GossipLoop::on_seed_resolved(const std::string& seed, Result<std::vector<Endpoint>> at) {
  if (!at) {
    joiner_.on_failed(seed, at.error().message());
    return publish_soon();
  }
  const bool v6 = settings_.listen.v6;
  std::erase_if(*at, [v6](const Endpoint& endpoint) { return endpoint.v6 != v6; });
  SeedEndpoints& resolved = seed_endpoints_[seed] = SeedEndpoints{std::move(*at), 0};
  if (resolved.endpoints.empty()) {
    joiner_.on_failed(seed, std::string("has no ") + (v6 ? "IPv6" : "IPv4") +
                                " address, but this node listens on " + settings_.listen.text());
    return publish_soon();
  }
  std::erase_if(resolved.endpoints, [this](const Endpoint& endpoint) { return is_own_endpoint(endpoint); });
  if (resolved.endpoints.empty()) return joiner_.on_failed(seed, "is this node itself");
  resolved.pending_responses = resolved.endpoints.size();
  for (const Endpoint& endpoint : std::vector(resolved.endpoints)) core_.join(now(), endpoint);
  act();
}

bool GossipLoop::is_own_endpoint(const Endpoint& at) const {
  return at == settings_.advertise || at == settings_.listen;
}

void GossipLoop::act(const gossip::JoinResult& result) {
  for (auto& [seed, resolved] : seed_endpoints_) {
    if (std::ranges::find(resolved.endpoints, result.seed) == resolved.endpoints.end()) continue;
    if (!result.error) {
      resolved.pending_responses = 0;
      joiner_.on_joined(seed);
    } else if (resolved.pending_responses > 0 && --resolved.pending_responses == 0) {
      joiner_.on_failed(seed, !result.message.empty()  ? result.message
                              : !stream_error_.empty() ? without_address(stream_error_, result.seed)
                                                       : std::string(errc_name(*result.error)));
    }
  }
  if (phase_ == Phase::joining && joiner_.joined()) {
    phase_ = Phase::joined;
    dependencies_.log.info("Gossip", "joined through {}: the cluster has {} nodes", result.seed.text(),
                           core_.swim().members().size());
  }
  publish_soon();
}

bool GossipLoop::is_living_member(const std::string& seed) {
  const auto resolved = seed_endpoints_.find(seed);
  if (resolved == seed_endpoints_.end()) return false;
  return std::ranges::any_of(core_.members(now()), [&](const gossip::Member& member) {
    return std::ranges::find(resolved->second.endpoints, member.info->endpoint) !=
               resolved->second.endpoints.end() &&
           member.state == gossip::NodeState::alive && member.info->name != settings_.node_id;
  });
}

/// New members are saved at once while there is room for them: the few that are saved may all be gone at the next start.
void GossipLoop::save_members_when_due() {
  const bool is_due = now() - remembered_at_ >= save_members_interval;
  if (!settings_.save_members || (!is_due && remembered_.size() == max_saved_members)) return;
  std::vector<std::string> living;
  for (const gossip::Member& member : core_.members(now(), gossip::WithTags::no))
    if (member.state == gossip::NodeState::alive && member.info->name != settings_.node_id &&
        living.size() < max_saved_members)
      living.push_back(member.info->endpoint.text());
  std::ranges::sort(living);
  if (living.empty() || (!is_due && std::ranges::includes(remembered_, living))) return;
  // On a pool thread: a slow disk or a locked file must not block gossip, or this node would look dead.
  const bool is_queued =
      loop_.run_blocking([remember = settings_.save_members, living] { remember(living); });
  if (!is_queued) return;
  remembered_at_ = now();
  remembered_ = std::move(living);
}

// ---------------------------------------------------------------- changed keys

void GossipLoop::keys_changed(std::string_view what) {
  dependencies_.log.warn(
      "Gossip",
      "another node or a Serf agent changed the cluster's keys for gossip: a key was {}; keys in use: {}{}; "
      "this is expected if someone ran HashiCorp Serf's `serf keys` command; otherwise, find out who else "
      "has the gossip key (the file gossip.keys in the state directory)",
      what, keys_.keys().size(), settings_.save_keys ? "" : "; the change is lost when this node restarts");
  save_keys_due_ = settings_.save_keys != nullptr;
  save_keys();
}

/// Saves the keys on a pool thread, like the members; retried each second while the pool or the disk is full.
void GossipLoop::save_keys() {
  {
    const std::lock_guard hold(unsaved_keys_->keys_mutex);
    save_keys_due_ = std::exchange(unsaved_keys_->has_failed, false) || save_keys_due_;
  }
  if (!save_keys_due_) return;
  std::vector<Secret> keys;
  for (const std::string_view key : keys_.keys()) keys.emplace_back(std::string(key));
  {
    const std::lock_guard hold(unsaved_keys_->keys_mutex);
    unsaved_keys_->keys = std::move(keys);
    save_keys_due_ = !std::exchange(unsaved_keys_->job_queued, true);
  }
  if (!std::exchange(save_keys_due_, false)) return;  // a queued job will save these keys
  const bool is_queued = loop_.run_blocking([keep = settings_.save_keys, shared = unsaved_keys_] {
    const std::lock_guard one_after_the_other(shared->write_mutex);
    std::vector<Secret> newest;
    {
      const std::lock_guard hold(shared->keys_mutex);
      shared->job_queued = false;
      newest = std::move(shared->keys);
    }
    if (keep(newest)) return;
    const std::lock_guard hold(shared->keys_mutex);
    shared->has_failed = true;
  });
  if (is_queued) return;
  save_keys_due_ = true;
  const std::lock_guard hold(unsaved_keys_->keys_mutex);
  unsaved_keys_->job_queued = false;
}

// ---------------------------------------------------------------- conflicts of node names

/// Another address claims this node's name. If a node responds there, the one that was started later stops. A
/// Serf agent does not tell when it started: then this node stops only if it has just started itself.
void GossipLoop::on_name_conflict(const gossip::MemberEvent& conflict) {
  if (!conflict.node || conflict.node->name != settings_.node_id || conflicting_node_ ||
      phase_ == Phase::leaving)
    return;
  const std::string other_instance = instance_of(conflict.payload),
                    own_instance = instance_of(core_.me()->meta);
  const bool is_newer = other_instance.empty() ? now() - started_at_ < recent_start_period
                                               : started_later(own_instance, other_instance);
  if (!is_newer) return;
  conflicting_node_ = ConflictingNode{conflict.other, conflict_seq, 0};
  ping_conflicting_node();
}

void GossipLoop::ping_conflicting_node() {
  if (!conflicting_node_) return;
  if (conflicting_node_->pings_sent++ ==
      max_conflict_pings) {  // no response: probably an old address of this node
    const bool known = stale_endpoint_ == conflicting_node_->endpoint;
    stale_endpoint_ = std::exchange(conflicting_node_, {})->endpoint;
    if (!known) dependencies_.log.warn("Gossip", "not joined: {}", name_conflict_status());
    return publish_soon();
  }
  gossip::Ping ping;
  ping.seq = ++conflicting_node_->seq;
  ping.node = settings_.node_id;
  act(gossip::SendPacket{conflicting_node_->endpoint, {ping}});
  loop_.post_at(dependencies_.clock.now() + conflict_ping_timeout, [this] { ping_conflicting_node(); });
}

/// Why the other members do not see this node; empty when they do.
std::string GossipLoop::name_conflict_status() const {
  const std::string& id = settings_.node_id;
  if (stale_endpoint_)
    return id + " is still registered at " + stale_endpoint_->text() +
           ", which does not respond; the other nodes will accept this node some time after they declare "
           "that one dead; once it is dead, you can skip the wait with: p2p_admin forget " +
           id;
  return conflicting_node_ ? id + " is also registered at " + conflicting_node_->endpoint.text() +
                                 ", and this node is checking whether a node still runs there"
                           : std::string();
}

/// A member that pings this node by name knows its current address.
void GossipLoop::clear_stale_endpoint_if_pinged(const std::vector<gossip::Message>& parts) {
  const bool has_ping = std::ranges::any_of(parts, [&](const gossip::Message& part) {
    const auto* ping = std::get_if<gossip::Ping>(&part);
    return ping != nullptr && ping->node == settings_.node_id;
  });
  if (!has_ping) return;
  dependencies_.log.info("Gossip",
                         "the other nodes now reach this node, {}, at its new address instead of {}",
                         settings_.node_id, stale_endpoint_->text());
  stale_endpoint_.reset();
  publish_soon();
}

bool GossipLoop::is_conflict_ack(const Endpoint& from, const std::vector<gossip::Message>& parts) {
  const bool is_ack =
      from == conflicting_node_->endpoint && std::ranges::any_of(parts, [&](const gossip::Message& part) {
        const auto* ack = std::get_if<gossip::Ack>(&part);
        return ack != nullptr && ack->seq > conflict_seq && ack->seq <= conflicting_node_->seq;
      });
  if (!is_ack) return false;
  dependencies_.main.post([&listener = dependencies_.listener, at = conflicting_node_->endpoint] {
    listener.on_id_conflict(at);
  });
  conflicting_node_.reset();
  return true;
}

}  // namespace p2p
