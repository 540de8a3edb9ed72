#include "node/start/network_start.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>

#include <fmt/format.h>

#include "access/joining/network_mode.hpp"
#include "access/table/access_store.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/trimmed.hpp"
#include "client/p2p_client.hpp"
#include "etcd/etcd_program.hpp"
#include "node/node_cluster.hpp"
#include "node/start/join_cluster.hpp"
#include "state/machine_traits.hpp"
#include "state/network_files.hpp"
#include "state/node_id.hpp"
#include "state/saved_start.hpp"

namespace p2p {
namespace {

bool is_configured(const Config& config, std::string_view key) { return config.origins.contains(key); }

std::string machine_name() { return node_id_for_host(host_name()); }

/// The id of the node at this port, if it has a certificate; else empty.
std::string member_at(const StateDir& state, std::uint16_t port) {
  const Result<Secret> stored = state.read(node_folder(port) + "/node_id");
  const std::string id(stored ? trimmed(stored->reveal(), " \t\r\n") : "");
  const auto certificate = read_node_certificate(state, id);
  return certificate && *certificate ? id : std::string();
}

/// The id of a worker that has none in its settings; empty: the one of its port. The first worker of a machine is named
/// after it. On the coordinator's machine workers are named after their ports.
std::string id_of_worker(const StateDir& state, const Config& config, const SavedStart& last,
                         bool others_run) {
  const Result<CaFiles> ca = read_ca(state);
  if (others_run || (ca && ca->private_key)) return {};
  if (std::string known = config.port ? member_at(state, *config.port) : ""; !known.empty()) return known;
  return last.node_id.empty() ? machine_name() : last.node_id;
}

/// Without a join token, another worker can only be one that has joined before and is stopped.
Result<void> check_other_workers(const Config& config) {
  if (config.role != "worker") return {};
  const Result<StateDir> state = StateDir::open(config.state_dir);
  if (!state) return {};  // the start of the node reports it
  const Result<CaFiles> ca = read_ca(*state);
  if (!ca || ca->private_key) return {};  // in local mode, and beside a coordinator, no token is needed
  const auto folders = state->names_in("nodes");
  if (!folders) return {};
  std::string running;
  bool own_runs = false;
  for (const std::string& folder : *folders) {
    std::uint16_t port = 0;
    const std::string_view digits = std::string_view(folder).substr(folder.find('/') + 1);
    std::from_chars(digits.data(), digits.data() + digits.size(), port);
    const std::string id = member_at(*state, port);
    if (id.empty()) continue;
    const bool is_meant =
        config.node_id.empty() ? !config.port || *config.port == port : config.node_id == id;
    const bool runs = is_node_running(*state, port);
    if (runs && id == config.node_id) own_runs = true;
    if (runs)
      running += fmt::format("{}{} at port {}", running.empty() ? "" : ", ", id, port);
    else if (is_meant)
      return {};
  }
  const auto own = read_node_certificate(*state, config.node_id);
  const bool has_joined =
      !config.node_id.empty() && own && *own;  // and has not started yet, without a folder
  if (running.empty() || (has_joined && !own_runs)) return {};
  return fail(Errc::conflict, "a worker is already running on this machine: " + running,
              Value{{"hint",
                     "stop it before starting it with other options; or, to run a second worker beside it, "
                     "create a token with 'p2p_admin token join' on the coordinator, then add --join-token "
                     "TOKEN --node-id NAME to this command"}});
}

/// By the access table that the worker has saved, unless the token makes it leave that cluster.
bool is_hub(const Config& config, const Secret& token) {
  const Result<StateDir> state = StateDir::open(config.state_dir);
  if (!state || leads_to_other_cluster(token, *state)) return false;
  const Result<CaFiles> ca = read_ca(*state);
  const Result<Secret> document = state->read(access_file);
  const std::optional<SavedStart> last = read_saved_start(*state, "worker").value_or(std::nullopt);
  if (!ca || !document || !last) return false;
  const Result<AccessTable> table = AccessStore::verify(document->reveal(), ca->certificate);
  return table && table->find_hub(config.node_id.empty() ? last->node_id : config.node_id);
}

/// Whether it is a worker with a certificate from another machine. The coordinator may be restored anywhere.
bool is_enrolled_worker(const StateDir& state, const Config& config) {
  const Result<CaFiles> ca = read_ca(state);
  if (!ca || ca->private_key) return false;
  const auto certificate = read_node_certificate(state, config.node_id);
  return certificate && *certificate;
}

MachineTraits own_traits(const StateDir& state, const Config& config) {
  const Result<Endpoint> listen = Endpoint::parse(config.address, 0);
  const Result<Endpoint> address = listen ? advertised_address(config, *listen) : listen;
  return MachineTraits::detect(state, address && !address->is_loopback() ? address->address_text() : "");
}

/// Says where the worker's certificate comes from if it was copied to this machine; otherwise empty.
Result<std::string> copy_notice(const StateDir& state, const Config& config) {
  if (!is_enrolled_worker(state, config)) return std::string();
  const Result<std::optional<MachineTraits>> last = read_machine_traits(state, config.node_id);
  if (!last) return fail(last.error());
  const std::string difference = *last ? (*last)->difference(own_traits(state, config)) : "";
  if (difference.empty()) return std::string();
  return fmt::format(
      "the name {} belongs to another machine ({}{}): this machine has a copy of its state directory "
      "(detected by: {})",
      config.node_id, (*last)->hostname, (*last)->address.empty() ? "" : " at " + (*last)->address,
      difference);
}

/// A failure only weakens the next comparison, so the node starts anyway.
void remember_machine(const StateDir& state, Config& config) {
  if (!is_enrolled_worker(state, config)) return;
  const MachineTraits now = own_traits(state, config);
  if (const auto last = read_machine_traits(state, config.node_id); last && *last == now) return;
  if (auto written = write_machine_traits(state, config.node_id, now); !written)
    config.warnings.push_back(written.error().message() +
                              "; the node starts anyway, but may not notice if this machine is cloned");
}

/// For a copy whose join token was refused. A restart does not help, and would try the same token and name again.
Error copy_not_joined(const std::string& notice, const std::string& original, const JoinOrder& order,
                      const Error& refusal) {
  // The coordinator takes a machine that was just switched off for a running one, which is not the cause.
  const bool is_name_taken = refusal.code() == Errc::conflict && order.node_id == original;
  return {refusal.code(),
          notice + (is_name_taken ? "; it cannot join under the same name"
                                  : "; it cannot join as " + order.node_id + ": " + refusal.message()),
          Value{{"refused", true},
                {"hint",
                 "to add this machine, give it its own host name or --node-id and a valid join token. To "
                 "replace the other machine, wait until 'p2p_admin nodes' shows it as off, and use a token "
                 "from: p2p_admin token join --replace " +
                     original}}};
}

/// A worker that becomes a coordinator keeps its name, and its port, under which its data is stored.
void take_over_from_worker(const StateDir& state, Config& config) {
  const Result<CaFiles> ca = read_ca(state);
  const std::optional<SavedStart> worker = read_saved_start(state, "worker").value_or(std::nullopt);
  if (!ca || ca->private_key || !worker) return;
  if (!is_configured(config, "node.id")) config.node_id = worker->node_id;
  if (!is_configured(config, "node.port")) config.port = worker->port;
  if (!is_configured(config, "node.advertise")) config.advertise = worker->advertise;
}

/// For a coordinator that has joined, but was interrupted before it saved its options.
SavedStart start_of_joined_coordinator(const StateDir& state, const Config& config) {
  const bool is_v6 = !config.coordinators.empty() && config.coordinators.front().starts_with('[');
  SavedStart start = read_saved_start(state, "worker")
                         .value_or(std::nullopt)
                         .value_or(SavedStart{is_v6 ? "::" : "0.0.0.0", 0, machine_name(), {}, {}});
  start.coordinators.clear();
  return start;
}

/// For a start without a join token.
Result<void> check_same_machine(Config& config) {
  if (config.role != "worker") return {};
  const Result<StateDir> state = StateDir::open(config.state_dir);
  if (!state) return {};  // the start of the node reports it
  const Result<std::string> copy = copy_notice(*state, config);
  if (!copy) return fail(Error(copy.error()).with("refused", true));
  if (!copy->empty())
    return fail(Errc::conflict, *copy,
                Value{{"refused", true},
                      {"hint",
                       "to add this machine, start it with --join-token TOKEN --node-id NEW_NAME. If it "
                       "replaces the other machine, use a token from: p2p_admin token join --replace " +
                           config.node_id}});
  remember_machine(*state, config);
  return {};
}

/// Sets `copy` to the result of copy_notice.
Result<JoinOrder> order_of_this_machine(Secret token, const StateDir& state, Config& config,
                                        std::string& copy) {
  if (config.role == "coordinator") take_over_from_worker(state, config);
  Result<JoinOrder> planned = join_order(config, std::move(token), config.node_id);
  if (!planned) return planned;
  JoinOrder& order = *planned;
  if (config.role == "coordinator") order.coordinator_port = config.port.value_or(default_port);
  if (const std::string etcd = find_etcd(etcd_search_path(config.variables));
      order.coordinator_port && !etcd.empty())
    order.etcd_version = etcd_version(etcd);
  if (order.node_id.empty()) order.node_id = config.node_id = machine_name();
  const Result<std::string> notice = copy_notice(state, config);
  if (!notice) return fail(Error(notice.error()).with("refused", true));
  copy = *notice;
  order.is_copy = !copy.empty();
  if (order.is_copy && !is_configured(config, "node.id")) order.node_id = machine_name();
  if (order.node_id.empty())
    return fail(Errc::invalid_params,
                "this machine's host name '" + host_name() + "' cannot be used as a node id",
                Value{{"hint",
                       "choose one with --node-id NAME: up to 63 characters (a-z, 0-9, '.', '_', '-') "
                       "beginning with a letter or digit, and not a reserved word such as 'worker'"}});
  return planned;
}

}  // namespace

std::string node_id_for_host(std::string name) {
  name.resize(std::min(name.find('.'), name.size()));
  for (char& c : name) {
    c = c == ' ' ? '-' : lower_case(c);
  }
  return is_node_id(name) ? name : std::string();
}

Result<void> add_network_defaults(Config& config) {
  const Result<StateDir> state = StateDir::open(config.state_dir);
  if (!state) return {};  // the start of the node reports it
  const Result<bool> network = in_network_mode(*state);
  if (!network || !*network) return {};
  const Result<std::optional<SavedStart>> last = read_saved_start(*state, config.role);
  if (!last) return fail(last.error());
  SavedStart saved = last->value_or(SavedStart());
  const bool is_worker = config.role == "worker";
  if (!is_worker && !*last && state->read(joined_coordinator_file))
    saved = start_of_joined_coordinator(*state, config);
  const bool others_run = is_worker && is_node_running(*state, saved.port);  // so this is another node
  if (others_run) {
    saved.port = 0;
    saved.advertise.clear();
  }
  // A worker keeps its way of joining until it is given addresses for the other one.
  if (!is_configured(config, "join.hubs") && !is_configured(config, "join.coordinators"))
    config.dial_out.hubs = saved.hubs;
  if (config.dials_out() && !is_configured(config, "join.roaming"))
    config.dial_out.is_roaming = saved.is_roaming;
  if (config.dials_out() && !is_configured(config, "join.site")) config.dial_out.site = saved.site;
  if (!is_configured(config, "node.address")) {
    const bool listened_for_others = saved.hubs.empty() || !saved.site.empty();
    if (config.dials_out() && config.dial_out.site.empty())
      config.address = "127.0.0.1";
    else if (!saved.address.empty() && listened_for_others)
      config.address = saved.address;
    else if (is_worker)
      config.address = "0.0.0.0";
  }
  if (!is_configured(config, "node.port") && saved.port != 0) config.port = saved.port;
  if (!is_configured(config, "node.id"))
    config.node_id = is_worker ? id_of_worker(*state, config, saved, others_run) : saved.node_id;
  if (!is_configured(config, "node.advertise")) config.advertise = saved.advertise;
  if (!is_configured(config, "join.coordinators") && !saved.coordinators.empty())
    config.coordinators = saved.coordinators;
  return {};
}

NetworkSettings::NetworkSettings(const Config& config)
    : address(config.address),
      port(config.port),
      node_id(config.node_id),
      advertise(config.advertise),
      coordinators(config.coordinators),
      dial_out(config.dial_out) {}

void NetworkSettings::complete(Config& config) const {
  if (!is_configured(config, "node.address")) config.address = address;
  if (!is_configured(config, "node.port")) config.port = port;
  if (!is_configured(config, "node.id")) config.node_id = node_id;
  if (!is_configured(config, "node.advertise")) config.advertise = advertise;
  if (!is_configured(config, "join.coordinators")) config.coordinators = coordinators;
  if (!is_configured(config, "join.hubs")) config.dial_out.hubs = dial_out.hubs;
  if (!is_configured(config, "join.roaming")) config.dial_out.is_roaming = dial_out.is_roaming;
  if (!is_configured(config, "join.site")) config.dial_out.site = dial_out.site;
}

Result<void> check_dial_out_options(const Config& config, const Secret& token) {
  const auto is_flag = [&config](std::string_view key) {
    return is_configured(config, key) && config.origins.find(key)->second.starts_with("flag");
  };
  if (config.dials_out() && is_flag("join.coordinators"))
    return fail(Errc::invalid_params, "--coord: this worker dials out, because of " +
                                          config.origins.at("join.hubs") + "; use one of the two");
  if (config.dials_out() && is_flag("join.hubs") && is_hub(config, token))
    return fail(Errc::invalid_params,
                "--hub: this node is a hub, which other nodes must reach; nothing was changed",
                Value{{"hint", "first run `p2p_admin hub rm NODE` while this node is running"}});
  for (const auto& [key, flag] :
       {std::pair{"join.roaming", "--roaming"}, {"join.site", "--site"}, {"join.proxy", "--proxy"}})
    if (!config.dials_out() && is_flag(key))
      return fail(Errc::invalid_params,
                  std::string(flag) + " is for a worker that dials out; add --hub HOST:PORT");
  return {};
}

Result<void> join_if_ordered(Secret token, Config& config, const Clock& clock, const PrintMessage& print) {
  if (token.empty()) {
    if (auto alone = check_other_workers(config); !alone) return alone;
    return check_same_machine(config);
  }
  const Result<StateDir> state = StateDir::open(config.state_dir);
  if (!state) return fail(state.error());
  std::string copy;
  const Result<JoinOrder> planned = order_of_this_machine(std::move(token), *state, config, copy);
  if (!planned) return fail(planned.error());
  const JoinOrder& order = *planned;
  if (order.is_copy) print(copy + "; trying the join token\n");
  const Result<std::optional<Endpoint>> joined = join_cluster(order, *state, clock, print);
  if (!joined) {
    const Error& error = joined.error();
    const bool is_refused = error.code() == Errc::conflict || error.code() == Errc::unauthenticated;
    return fail(order.is_copy && is_refused ? copy_not_joined(copy, config.node_id, order, error) : error);
  }
  if (!is_configured(config, "node.id")) config.node_id = order.node_id;
  const bool listens_for_others = !config.dials_out() || !config.dial_out.site.empty();
  if (*joined && listens_for_others &&
      !is_configured(config, "node.address"))  // the nodes of a cluster share one family
    config.address = (*joined)->v6 ? "::" : "0.0.0.0";
  remember_machine(*state, config);
  if (!*joined || !order.coordinator_port) return {};
  // The node's first start may be that of another process, after `setup`.
  return write_saved_start(*state, config.role,
                           {config.address, *order.coordinator_port, config.node_id, {}, config.advertise});
}

Result<bool> preview_join(Secret token, Config& config, const Clock& clock) {
  const Result<StateDir> state = StateDir::open(config.state_dir);
  if (!state) return fail(state.error());
  std::string copy;
  const Result<JoinOrder> order = order_of_this_machine(std::move(token), *state, config, copy);
  if (!order) return fail(order.error());
  if (!is_configured(config, "node.id")) config.node_id = order->node_id;
  if (!is_configured(config, "node.address") && !config.dials_out() && !config.coordinators.empty() &&
      config.coordinators.front().starts_with('['))
    config.address = "::";
  return needs_join(*order, *state, clock);
}

}  // namespace p2p
