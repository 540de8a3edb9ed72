#include <charconv>

#include "access/table/access_sync.hpp"
#include "base/time/units.hpp"
#include "node/impl/parts.hpp"

namespace p2p {
namespace {

constexpr int exit_no_coordinator = 3;                    // exit code: not reachable
constexpr int exit_not_startable = 78;                    // exit code: a supervisor must not restart the node
constexpr std::chrono::seconds cancelled_answer_time{1};  // to send responses for cancelled calls
constexpr std::chrono::seconds table_fetch_time{2};

}  // namespace

// NOLINTBEGIN(bugprone-unchecked-optional-access): a running node has all its parts
void P2PAdminSystem::Parts::stop() {
  if (std::exchange(stopping, true)) return;
  watchdog->begin_stopping();
  allow_time_for_programs();
  if (exit_code == exit_not_startable || folder->must_end_programs())
    return services->program_shutdown().stop_programs([this] { stop_serving(); });
  services->program_shutdown().unlist_programs([this] { stop_serving(); });
}

/// Repeated, because some programs stop after others. Each has its own time limit.
void P2PAdminSystem::Parts::allow_time_for_programs() {
  if (!services->versions().has_programs()) return;
  allow_time_for_cleanup();
  loop.post_at(clock.now() + std::chrono::seconds(1), [this] { allow_time_for_programs(); });
}
// NOLINTEND(bugprone-unchecked-optional-access)

void P2PAdminSystem::Parts::stop_serving() {
  node->set_stopping();
  health->stop();
  cluster->set_draining(true);
  refuse_calls(true);
  for (const auto& feature : features) feature->begin_stop();
  links->send_go_away();
  folder->stop();
  const auto drain_timeout = live.current().drain_timeout;
  drain_timer = loop.post_at(clock.now() + drain_timeout, [this] {
    log.warn("Main",
             "stopping: cancelling calls that did not finish in time: {} (node.drain_timeout sets how long "
             "the node waits)",
             calls.running());
    for_each_runner([](CallRunner& call_runner) { call_runner.fail_all(); });
    drain_timer = loop.post_at(clock.now() + cancelled_answer_time, [this] {
      for_each_server([](HttpServer& http_server) { http_server.close_all(); });
    });
  });
  open_servers = 1 + sides.size();
  for_each_server([](HttpServer& http_server) { http_server.stop_accepting(); });
  server.when_empty([this] { server_is_empty(); });
  for (const auto& side : sides)
    side->loop().post([this, at = side.get()] {
      at->server().when_empty([this] { loop.post([this] { server_is_empty(); }); });
    });
}

void P2PAdminSystem::Parts::for_each_runner(void (*job)(CallRunner&)) {
  job(*runner);
  for (const auto& side : sides) side->loop().post([job, at = side.get()] { job(at->runner()); });
}

void P2PAdminSystem::Parts::for_each_server(void (*job)(HttpServer&)) {
  job(server);
  for (const auto& side : sides) side->loop().post([job, at = side.get()] { job(at->server()); });
}

void P2PAdminSystem::Parts::server_is_empty() {
  if (--open_servers == 0) links->when_drained([this] { stop_services(); });
}

void P2PAdminSystem::Parts::give_up_joining() {
  log.error("Cluster",
            "no coordinator responded within {} (join.timeout), so this worker exits; check that the "
            "coordinator is running and reachable; last error: {}",
            duration_text(live.current().join_timeout), cluster->view()->join_status);
  exit_code = exit_no_coordinator;
  stop();
}

/// Another node already uses this node's id: this one stops.
void P2PAdminSystem::Parts::stop_for_duplicate_id(const std::string& other) {
  if (stopping) return;
  log.error("Cluster", "node id \"{}\" is in use by {}; choose another with --node-id", facts.node_id, other);
  if (auto undone = restore_node_id(*state, listen.port, settled_id, facts.role); !undone)
    log.warn("Main",
             "the duplicate node id \"{}\" could not be removed from the state directory: {}; the node will "
             "use it again unless you start it with a different --node-id",
             facts.node_id, undone.error().message());
  exit_code = exit_not_startable;
  stop();
}

/// It may be called before the loop runs.
void P2PAdminSystem::Parts::stop_as_removed_coordinator(const std::string& why) {
  log.error("Cluster", "{}", why);
  exit_code = exit_not_startable;
  loop.post([this] { stop(); });
}

/// Two coordinators would both change the access table, for example after one was moved to another machine and the old
/// one is started again. The one that started later stops. With a standby, the table says which one writes.
void P2PAdminSystem::Parts::stop_beside_other_coordinator(const ClusterView& view) {
  if (!is_networked || facts.role != "coordinator" || stopping) return;
  if (!access->table()->roster.members.empty()) return;
  for (const ClusterMember& member : view.members()) {
    const bool is_other = !member.is_self && member.role() == "coordinator" && member.is_living();
    if (!is_other || !started_before(member.tag("inst"), facts.instance)) continue;
    auto give_way = [this, id = member.id, address = member.endpoint.text()] {
      if (stopping || !access->table()->roster.members.empty()) return;
      log.error(
          "Cluster",
          "{} at {} is already the coordinator of this cluster, and there can be only one, so this node "
          "exits; start it as a worker, or stop the other coordinator first",
          id, address);
      exit_code = exit_not_startable;
      stop();
    };
    // After a restore, only the other's newer table may say that it is this node's standby.
    const std::string_view tag = member.tag(access_spec.tag);
    std::uint64_t version = 0;
    std::from_chars(tag.data(), tag.data() + tag.size(), version);
    if (version <= access->table()->version) return give_way();
    loop.post_at(clock.now() + table_fetch_time, std::move(give_way));
  }
}

void P2PAdminSystem::Parts::stop_services() {
  loop.cancel(drain_timer);
  allow_time_for_cleanup();
  services->stop_all([this] {
    links->stop();
    finish_features(0);
  });
}

void P2PAdminSystem::Parts::finish_features(std::size_t next) {
  if (next == features.size()) return cluster->leave([this] { loop.stop(); });
  features[next]->finish([this, next] { finish_features(next + 1); });
}

}  // namespace p2p
