#include <unistd.h>

#include "access/joining/network_mode.hpp"
#include "base/files/transient_error.hpp"
#include "base/json/json.hpp"
#include "base/threads/pool_job.hpp"
#include "base/time/units.hpp"
#include "config/config_text.hpp"
#include "hosting/libraries/crash_line.hpp"
#include "net/addresses/local_address.hpp"
#include "net/addresses/port_holder.hpp"
#include "net/processes/systemd.hpp"
#include "node/impl/parts.hpp"
#include "node/system_settings.hpp"
#include "state/machine_traits.hpp"
#include "state/service_data.hpp"
#include "state/spare_files.hpp"

namespace p2p {
namespace {

json::Limits json_limits(const Config& config) {
  json::Limits limits = config.json;
  limits.string = std::max(limits.string, config.http.body);  // the whole body may be one string
  return limits;
}

}  // namespace

/// Passes the settings that may change at run time to the parts that use them.
void P2PAdminSystem::Parts::apply(const Config& config) {
  log.set_level(config.log_level);
  tags.set({config.tags.begin(), config.tags.end()});
  const LoopLimits limits{limits_of_loop(config),
                          {.in_flight = config.max_in_flight},
                          config.call_timeout,
                          json_limits(config),
                          config.http.body};
  apply_limits(limits, server, *rpc, *runner, *layer);
  for (const auto& side : sides) side->set_limits(limits);
  health->set_default_interval(config.health_interval);
  request_rates.set_limit(config.rate_per_user);
  watchdog->set_drain_timeout(config.drain_timeout);
  audit_log->set_limits({.age = config.audit_max_age, .bytes = config.audit_max_size});
  audit_log->set_summaries(config.audit_summaries);
}

void P2PAdminSystem::Parts::config_changed(const std::vector<ConfigChange>& changes) {
  apply(live.current());
  cluster->set_tags(live.current().tags);
  own_catalogue->schedule_update();
  for (const auto& feature : features) feature->config_changed();
  bool of_system = false;
  for (const ConfigChange& change : changes) {
    if (change.key->name == "log.file") reopen_log();
    of_system = of_system || change.key->section() == "system";
    audit->record_own("config.reload", std::string(change.key->name) + " = " + change.to,
                      change.applied ? "ok" : "after a restart");
  }
  if (of_system && !services->settings_changes().apply("system", system_settings(live.current().system), {}))
    services->request_reload("system");
}

void P2PAdminSystem::Parts::reopen_log() {
  if (auto opened = log.reopen(live.current().log_file); !opened)
    log.error("Main", "{}", opened.error().message());
  else
    set_crash_log(live.current().log_file, live.current().log_format == Log::Format::json);
}

/// SIGHUP: files may have changed.
void P2PAdminSystem::Parts::reload() {
  reopen_log();
  audit_log->reopen();
  live.reload();
  folder->rescan();
}

void P2PAdminSystem::Parts::log_startup(const Config& config) {
  log.info("Main", "p2p_admin {}, {} {}, pid {}, {} mode", facts.version, facts.role, facts.node_id, getpid(),
           is_networked ? "network" : "local");
  log.info("Config", "{} (GET /config lists all settings)", config_origin_text(config));
  for (const std::string& note : config.warnings) log.warn("Config", "{}", note);
  log.info("Main", "access tokens are signed with the algorithm {}; state directory {}",
           authenticator->keys().signing().alg(), state->path().string());
  if (is_networked && facts.role == "worker" && config.jwt_secret)
    log.warn("Auth",
             "JWT_SECRET_KEY has no effect on this worker: in network mode, only the coordinator accepts "
             "tokens signed with it; unset it here");
  report_data_at_other_port();
  if (!sides.empty())
    log.info("Main",
             "this node runs {} event loops; a method that is declared threadsafe runs on the loop that "
             "receives the call",
             calls.loops());
  if (!config.dials_out())
    log.info("Gossip",
             "node {} gossips on {}, encrypted, probe interval {}, full state exchange every {}, failure "
             "timeout {}",
             facts.node_id, listen.text(), duration_text(config.gossip.probe_interval),
             duration_text(config.gossip.interval), duration_text(config.gossip.failure_timeout));
  log.info("Http", "{}://{}   metrics /metrics   services {}", is_networked ? "https" : "http", listen.text(),
           config.services_dir);
  if (config.dials_out())
    log.info("Main", "{} dials out to {}; certificate valid until {}", facts.node_id,
             config.dial_out.hubs.front(), access->certificates()["cluster"].as_string());
  else if (is_networked)
    log.info("Main", "other machines connect to {}; certificate valid until {}", cluster->advertised().text(),
             access->certificates()["cluster"].as_string());
  else if (facts.role == "coordinator")
    log.info("Main", "next: to add a worker, run p2p_admin worker --coord {}", listen.text());
  audit->record_own("node.start", facts.role + ' ' + listen.text() + ' ' +
                                      std::string(authenticator->keys().signing().alg()) + "; " +
                                      config_origin_text(config));
}

/// Otherwise services seem to have lost their files.
void P2PAdminSystem::Parts::report_data_at_other_port() {
  const std::string& id = facts.node_id;
  const std::optional<DataAtOtherPort> other = find_data_at_other_port(*state, id, listen.port);
  if (!other) return;
  const bool is_running = is_node_running(*state, other->port);
  if (is_running && !other->has_same_id) return;
  const std::string choice =
      is_running
          ? fmt::format(
                "another node with the id '{}' is running on port {}; start this one with a different "
                "--node-id",
                id, other->port)
          : fmt::format(
                "to use the existing data, start the node with --port {}, or stop the node and move the "
                "files to the empty directory",
                other->port);
  log.warn("Main",
           "a service's data directory (data_dir) depends on the node's port: node '{}' stored files in {} "
           "when it ran on port {}, but on port {} the service uses {}, which is empty; {}",
           id, other->expected, other->port, listen.port, other->used, choice);
}

/// The port is enough to work, so a failure is only logged.
void P2PAdminSystem::Parts::listen_on_api_socket() {
  const std::filesystem::path name = api_socket(listen.port);
  const std::string path = state->path() / name;
  const auto folder = state->directory(name.parent_path().native());
  facts.has_crashed = ::unlink(path.c_str()) == 0;  // a node that stops removes its socket
  Result<void> listens = folder ? server.listen_unix(path) : Result<void>(fail(folder.error()));
  if (folder && !listens && is_full_disk(listens.error()) && SpareFiles(*folder).take(path)) {
    log.warn("Http",
             "the disk has no room for the socket {}, so only the command line can use it; free some space, "
             "and restart the node",
             path);
    listens = server.listen_unix(path);
  }
  if (listens)
    log.info("Http", "Unix socket {}, for root and the user who runs the node", path);
  else
    log.error("Http", "{}; the API has no Unix socket until this is corrected and the node is restarted",
              listens.error().message());
}

void P2PAdminSystem::Parts::start_loops() {
  pulse.start();
  refresh_phase();
  for (const auto& side : sides) side->start();
}

/// Side loops serve /health with the phase that the main loop determined last. It is refreshed regularly,
/// because nothing signals that samples have become old.
void P2PAdminSystem::Parts::refresh_phase() {
  (void)node->phase();
  loop.post_at(clock.now() + LoopPulse::interval, [this] { refresh_phase(); });
}

void P2PAdminSystem::Parts::drain(bool drained) {
  if (node->set_drained(drained) == drained) return;
  log.info("Main", "{}; running calls: {}",
           drained ? "drained: new calls are refused" : "resumed: new calls are accepted",
           node->running_calls());
  node_events->drain_changed(drained, node->self());
  cluster->set_draining(drained);
  refuse_calls(drained);
}

/// Calls from outside, on all loops. A node that is only drained still shows its log and problems.
void P2PAdminSystem::Parts::refuse_calls(bool refuse) {
  const bool allows_maintenance = !stopping;
  rpc->set_draining(refuse, allows_maintenance);
  for (const auto& side : sides)
    side->loop().post([refuse, allows_maintenance, at = side.get()] {
      at->rpc().set_draining(refuse, allows_maintenance);
    });
}

/// For the process that started the node with --ready-fd.
void P2PAdminSystem::Parts::write_ready_line(int fd) const {
  if (fd < 0) return;
  std::string line =
      json::dump(Value{{"node_id", facts.node_id}, {"port", listen.port}, {"pid", getpid()}}) + '\n';
  [[maybe_unused]] const ssize_t written =
      ::write(fd, line.data(), line.size());  // it does not matter if nobody reads it
  ::close(fd);
}

/// Regularly, in local mode: a proxy of the node's user that adds no header of its own looks like that user.
void P2PAdminSystem::Parts::look_for_proxy() {
  if (is_networked || !live.current().local_trust) return;
  // The search reads the descriptors of all processes. On a busy machine that takes long, and is repeated less often.
  const auto look_again = [this, began = clock.now()] {
    const auto pause = std::clamp<Instant::duration>(1000 * (clock.now() - began), std::chrono::minutes(1),
                                                     std::chrono::minutes(10));
    loop.post_at(clock.now() + pause, [this] { look_for_proxy(); });
  };
  const auto has_client = [](const auto& side) { return side->server().counters().connections > 0; };
  if (server.counters().connections == 0 && std::ranges::none_of(sides, has_client)) return look_again();
  run_on_pool(
      loop, alive, [at = listen] { return public_client_of(at); },
      [this, look_again](const std::optional<PortHolder>& proxy) {
        const std::string warning = proxy ? proxy_warning(*proxy) : std::string();
        if (std::exchange(known_proxy, warning) != warning && proxy)
          log.warn("Auth",
                   "{}; configure that program to send X-Forwarded-For, or set auth.local_trust = false",
                   warning);
        look_again();
      });
}

/// Who upgrades restarts the next node then, so the services of this one must run. One that needs longer than a minute,
/// or fails, is no reason for systemd to give up.
void P2PAdminSystem::Parts::tell_systemd_when_ready() {
  constexpr std::chrono::minutes longest{1};
  if (is_systemd_told || (!node->services_have_started() && clock.now() - started < longest)) return;
  is_systemd_told = true;
  notify_systemd(live.current().notify_socket, "READY=1");
}

/// Once a second. A blocked main loop sends no signs of life, so that systemd restarts the node.
void P2PAdminSystem::Parts::tick() {
  facts.hostname = host_name();
  log.tick();
  node->tick();
  health->update();
  inherited->tick(clock.now());
  live.tick();
  for (const auto& feature : features) feature->tick();
  update_deployed_names();
  prepare_links();
  services->dependency_waits().explain_waits(*node->catalogue());
  // NOLINTBEGIN(bugprone-unchecked-optional-access): a running node has all its parts
  if (!stopping && services->versions().has_programs() && listen.is_unspecified() &&
      is_local_address(cluster->advertised()))
    services->follow_address(cluster->advertised());
  // NOLINTEND(bugprone-unchecked-optional-access)
  notify_systemd(live.current().notify_socket, "WATCHDOG=1");
  if (services->is_stopping()) allow_time_for_cleanup();  // afterwards, since it extends that time limit too
  tell_systemd_when_ready();
  loop.post_at(clock.now() + std::chrono::seconds(1), [this] { tick(); });
}

}  // namespace p2p
