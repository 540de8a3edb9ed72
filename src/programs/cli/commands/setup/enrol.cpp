#include "cli/commands/setup/enrol.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include <fmt/format.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/staged_file.hpp"
#include "cli/commands/backup/state_owner.hpp"
#include "cli/commands/setup/node_start.hpp"
#include "cli/commands/setup/setup_config.hpp"
#include "cli/settings/config_sources.hpp"
#include "cli/settings/environment.hpp"
#include "config/dial_out.hpp"
#include "config/managed_settings.hpp"
#include "node/p2p_admin_system.hpp"
#include "node/start/join_cluster.hpp"
#include "node/start/network_start.hpp"
#include "state/cluster_keys.hpp"
#include "state/machine_traits.hpp"
#include "state/network_files.hpp"
#include "state/saved_start.hpp"

namespace p2p {
namespace {

/// What `setup` finds out while it acts as the node's user.
struct EnrolPlan {
  std::vector<Assignment> assignments;
  EnrolResult result;
  std::optional<ManagedSettings> inherited;
};

enum class Membership { none, worker, coordinator };

Membership membership_of(const StateDir& state) {
  const Result<CaFiles> ca = read_ca(state);
  return !ca ? Membership::none : ca->private_key ? Membership::coordinator : Membership::worker;
}

std::string certificate_text(const StateDir& state, const std::string& node_id) {
  const std::optional<NodeCertificate> own = read_node_certificate(state, node_id).value_or(std::nullopt);
  return own ? own->certificate : std::string();
}

/// A variable of the unit has priority over the file, so that writing the setting there would have no effect.
Result<void> check_not_overridden(const PackagedUnit& unit, const ConfigSources& sources,
                                  const std::vector<FlagSetting>& settings) {
  const Result<Config> current = sources.read();
  if (!current) return fail(current.error());
  for (const FlagSetting& setting : settings) {
    const std::string_view origin = origin_of(*current, *find_config_key(setting.key));
    if (current->origins.contains(setting.key) && !origin.starts_with(system_config_file))
      return fail(Errc::conflict,
                  fmt::format("{}: {} sets {} itself ({})", setting.flag, unit.name, setting.key, origin),
                  Value{{"hint", "omit the option, or remove that setting: systemctl edit " + unit.name}});
  }
  return {};
}

/// Opening a state directory creates it. On a machine without one, a dry run therefore opens an empty stand-in.
class StandInState {
 public:
  StandInState() = default;
  StandInState(const StandInState&) = delete;
  StandInState& operator=(const StandInState&) = delete;
  ~StandInState() {
    std::error_code ignored;
    if (!folder_.empty()) std::filesystem::remove_all(folder_, ignored);
  }

  static bool is_needed(const Config& config) {
    return ::access((config.state_dir + "/cluster.json").c_str(), F_OK) != 0 && errno == ENOENT;
  }

  Result<void> put_into(Config& config) {
    std::string name = "/tmp/p2p-setup.XXXXXX";
    if (::mkdtemp(name.data()) == nullptr) return system_failure(name, "creating");
    config.state_dir = folder_ = name;
    return {};
  }

 private:
  std::string folder_;
};

Result<void> join_or_preview(Config& config, EnrolOrder& order, EnrolPlan& plan, CliContext& cli) {
  config.join_timeout = order.timeout;
  const auto print = [&cli](const std::string& text) { cli.terminal.err(text); };
  if (!order.preview) return join_if_ordered(std::move(order.token), config, cli.clock, print);
  const Result<bool> joins = preview_join(std::move(order.token), config, cli.clock);
  if (!joins) return fail(joins.error());
  plan.result.would_join = *joins;
  return {};
}

void preview_membership(const PackagedUnit& unit, const StateDir& state, const Config& config, bool is_moving,
                        EnrolResult& result, Differences& differences) {
  const std::optional<SavedStart> last = read_saved_start(state, unit.role).value_or(std::nullopt);
  result.node_id = config.node_id.empty() && last ? last->node_id : config.node_id;
  const std::string node = "node " + result.node_id;
  const Membership membership = membership_of(state);
  if (!result.would_join) {
    if (membership == Membership::none)
      differences.add("cluster", "coordinator", Value(), host_name(), Differences::Action::add);
  } else if (is_moving) {
    differences.add(node, "cluster", read_cluster_id(state).value_or(""), "that of the join token");
  } else if (membership == Membership::worker && unit.role == "coordinator") {
    differences.add(node, "role", "worker", unit.role);
  } else {
    differences.add(node, "role", Value(), unit.role, Differences::Action::add);
  }
}

Result<void> join_as_coordinator(const StateDir& state, Config& config, EnrolOrder& order, EnrolPlan& plan,
                                 CliContext& cli) {
  const bool was_coordinator = membership_of(state) == Membership::coordinator;
  if (!was_coordinator && PackagedUnit::read("worker").is_in_use())
    return fail(
        Errc::conflict,
        "setup coordinator: this machine's worker is running or enabled, and the coordinator would take "
        "its place",
        Value{{"hint", "first run: systemctl disable --now p2p-admin@worker"}});
  if (auto added = add_network_defaults(config); !added) return added;
  if (auto joined = join_or_preview(config, order, plan, cli); !joined) return joined;
  plan.result.has_changed = !was_coordinator;
  return {};
}

Result<void> plan_coordinator(const StateDir& state, Config& config, EnrolOrder& order, EnrolPlan& plan,
                              CliContext& cli) {
  if (!order.token.empty()) return join_as_coordinator(state, config, order, plan, cli);
  if (membership_of(state) == Membership::worker)
    return fail(Errc::conflict,
                "setup coordinator: this machine is a worker in a cluster, so it cannot become a coordinator "
                "without a join token",
                Value{{"hint",
                       "to make it a coordinator, add --coord and --join-token; to start a new cluster here, "
                       "stop the worker and delete " +
                           config.state_dir}});
  if (config.origins.contains("node.address")) {
    if (const Result<Endpoint> at = Endpoint::parse(config.address, 0); !at || !at->is_loopback()) return {};
    return fail(Errc::invalid_params, "node.address: no other machine can connect to " + config.address,
                Value{{"hint", "p2p_admin setup coordinator --listen 0.0.0.0"}});
  }
  const std::optional<SavedStart> last = read_saved_start(state, "coordinator").value_or(std::nullopt);
  if (!last) plan.assignments.push_back({"node.address", "0.0.0.0"});
  return {};
}

Result<void> check_token_fits(Membership membership, const Config& config, const Secret& token) {
  if (membership == Membership::coordinator && !token.empty())
    return fail(Errc::conflict,
                "setup worker: this machine is the coordinator of a cluster and cannot join another",
                Value{{"hint", "to run a worker beside the coordinator, omit the join token"}});
  if (membership == Membership::none &&
      (token.empty() || (!config.origins.contains("join.coordinators") && !config.dials_out())))
    return fail(Errc::invalid_params,
                "setup worker: needs --coord and --join-token, because this machine has not joined a cluster",
                Value{{"hint", "create a token on the coordinator: sudo p2p_admin token join"}});
  return {};
}

/// A worker that has joined earlier must not be restarted with an id or a coordinator with which it cannot work.
Result<void> check_changes_of_member(const StateDir& state, const Config& config, const EnrolOrder& order,
                                     const Clock& clock) {
  if (membership_of(state) != Membership::worker) return {};
  const auto is_given = [&](std::string_view key) {
    return std::ranges::find(order.settings, key, &FlagSetting::key) != order.settings.end();
  };
  const std::optional<SavedStart> last = read_saved_start(state, "worker").value_or(std::nullopt);
  const std::string id = config.node_id.empty() && last ? last->node_id : config.node_id;
  if (certificate_text(state, id).empty()) {
    if (!is_given("node.id")) return {};
    return fail(Errc::invalid_params,
                "--node-id: this machine has not joined the cluster as " + id + "; nothing was changed",
                Value{{"hint",
                       "to join under that id, create a token on the coordinator with `sudo p2p_admin token "
                       "join`, and pass it with --join-token"}});
  }
  if (!is_given("join.coordinators") && !is_given("join.hubs") && !is_given("join.proxy")) return {};
  const Result<JoinOrder> route = join_order(config, {}, id);
  if (!route) return fail(route.error());
  if (was_removed(*route, state, clock).has_value()) return {};
  if (config.dials_out())
    return fail(
        Errc::node_unreachable, "--hub: no hub of this cluster responds at that address; nothing was changed",
        Value{{"hint",
               "check the address and the proxy, and that `p2p_admin hub ls` shows the hub as running"}});
  return fail(Errc::node_unreachable,
              "--coord: no node of this cluster responds at that address; nothing was changed",
              Value{{"hint",
                     "check the address and that the coordinator is running, or omit --coord to keep the "
                     "current address"}});
}

/// The unit does not get the variables of this process, so a proxy from HTTPS_PROXY becomes a setting.
Result<void> plan_dial_out(Config& config, const EnrolOrder& order, EnrolPlan& plan) {
  const auto is_given = [&](std::string_view key) {
    return std::ranges::count(order.settings, key, &FlagSetting::key) > 0;
  };
  if (is_given("join.coordinators") && config.dials_out()) {
    config.dial_out.hubs.clear();
    plan.assignments.push_back({"join.hubs", Value::array()});
  }
  if (auto fits = check_dial_out_options(config, order.token); !fits) return fits;
  if (!is_given("join.hubs") || !config.dial_out.proxy.empty()) return {};
  Config of_caller;
  of_caller.role = config.role;
  of_caller.dial_out = config.dial_out;
  of_caller.variables = Environment::capture().for_services();
  const Result<ProxyRules> rules = proxy_rules(of_caller);
  if (!rules) return fail(rules.error());
  if (rules->proxy_for(split_host_port(config.dial_out.hubs.front(), default_hub_port).value_or(HostPort())))
    plan.assignments.push_back({"join.proxy", config.dial_out.proxy = proxy_url(of_caller)});
  return {};
}

Result<void> plan_worker(const PackagedUnit& unit, const StateDir& state, Config& config, EnrolOrder& order,
                         EnrolPlan& plan, CliContext& cli) {
  if (auto planned = plan_dial_out(config, order, plan); !planned) return planned;
  if (auto fits = check_token_fits(membership_of(state), config, order.token); !fits) return fits;
  if (order.token.empty()) return check_changes_of_member(state, config, order, cli.clock);
  if (auto added = add_network_defaults(config); !added) return added;
  const std::optional<SavedStart> last = read_saved_start(state, "worker").value_or(std::nullopt);
  if (unit.is_active() && last && config.node_id.empty())
    config.node_id = last->node_id;  // not a second worker
  const std::string earlier_id = config.node_id, earlier_certificate = certificate_text(state, earlier_id);
  if (auto joined = join_or_preview(config, order, plan, cli); !joined) return joined;
  plan.result.has_changed =
      plan.result.would_join || certificate_text(state, config.node_id) != earlier_certificate;
  // What the join has decided, and the next start would not find by itself: the new name of a clone, and IPv6.
  if (!earlier_id.empty() && config.node_id != earlier_id)
    plan.assignments.push_back({"node.id", config.node_id});
  if (plan.result.has_changed && config.address == "::") plan.assignments.push_back({"node.address", "::"});
  return plan.result.has_changed ? Result<void>() : check_changes_of_member(state, config, order, cli.clock);
}

/// A worker that changes its role or its cluster keeps its values of `config set`, except those that the order replaces.
Result<ManagedSettings> inherited_settings(const PackagedUnit& unit, const EnrolOrder& order) {
  const auto is_address = [](std::string_view key) {
    return key == "join.coordinators" || key == "join.hubs";
  };
  const bool has_address = std::ranges::any_of(order.settings, is_address, &FlagSetting::key);
  Result<ManagedSettings> own = ManagedSettings::read(packaged_managed_file("worker"));
  if (!own) return own;
  for (ManagedSettings::Texts* texts : {&own->values, &own->proven})
    std::erase_if(*texts, [&](const auto& entry) {
      return (unit.role == "coordinator" && entry.first.starts_with("join.")) ||
             (has_address && is_address(entry.first)) ||
             std::ranges::count(order.settings, entry.first, &FlagSetting::key) > 0;
    });
  return own;
}

/// Without the values, since that of a proxy may have a password.
void preview_inherited(const PackagedUnit& unit, const ManagedSettings& inherited, Differences& differences) {
  const auto keys_of = [](const ManagedSettings& settings) {
    Value keys = Value::array();
    for (const auto& [key, text] : settings.values) keys.push_back(key);
    return keys;
  };
  const std::string path = packaged_managed_file(unit.role);
  differences.add("file " + path, "settings",
                  keys_of(ManagedSettings::read(path).value_or(ManagedSettings())), keys_of(inherited));
}

Result<EnrolPlan> plan_as_node(const PackagedUnit& unit, EnrolOrder& order, bool is_moving, CliContext& cli) {
  const ActingAsNode acting;
  const bool is_before_installation = order.preview && !packaged_user();  // of an archive
  if (!acting.status() && !is_before_installation) return fail(acting.status().error());
  EnrolPlan plan;
  ConfigSources sources = unit.sources();
  if (is_moving && ::access(sources.managed_file.c_str(), F_OK) == 0) {
    const Result<ManagedSettings> own = inherited_settings(unit, order);
    if (!own) return fail(own.error());
    plan.inherited = *own;
    sources.managed_values = own->values;
  }
  if (auto free = check_not_overridden(unit, sources, order.settings); !free) return fail(free.error());
  sources.flags = order.settings;
  Result<Config> config = sources.read();
  if (!config) return fail(config.error());
  if (auto checked = P2PAdminSystem::check(*config); !checked) return fail(checked.error());
  plan.result.state_dir = std::filesystem::absolute(config->state_dir);
  StandInState stand_in;
  if (order.preview && StandInState::is_needed(*config))
    if (auto made = stand_in.put_into(*config); !made) return fail(made.error());
  const Result<StateDir> state = StateDir::open(config->state_dir);
  if (!state) return fail(state.error());
  if (unit.role == "coordinator" && membership_of(*state) == Membership::worker) {
    const Result<ManagedSettings> own = inherited_settings(unit, order);
    if (!own) return fail(own.error());
    if (!own->values.empty()) plan.inherited = *own;
    sources.managed_values = own->values;
    if (config = sources.read(); !config) return fail(config.error());
  }
  for (const FlagSetting& setting : order.settings)
    plan.assignments.push_back({setting.key, setting.key == "join.proxy"
                                                 ? Value(config->dial_out.proxy)  // with its password
                                                 : find_config_key(setting.key)->get(*config)});
  const bool is_new_machine = membership_of(*state) == Membership::none && !unit.is_in_use();
  for (const Assignment& assignment : settings_of_new_machine())
    if (is_new_machine && !config->origins.contains(assignment.key)) plan.assignments.push_back(assignment);
  const Result<void> planned = unit.role == "worker" ? plan_worker(unit, *state, *config, order, plan, cli)
                                                     : plan_coordinator(*state, *config, order, plan, cli);
  if (!planned) return fail(planned.error());
  if (order.preview) preview_membership(unit, *state, *config, is_moving, plan.result, *order.preview);
  return plan;
}

/// The state directory of a worker whose token is for another cluster. Errors are left to `plan_as_node`.
std::optional<std::string> state_of_moving_worker(const PackagedUnit& unit, const EnrolOrder& order) {
  const ActingAsNode acting;
  if (unit.role != "worker" || !acting.status()) return std::nullopt;
  const Result<Config> config = unit.sources().read();
  if (!config || (order.preview && StandInState::is_needed(*config))) return std::nullopt;
  const Result<StateDir> state = StateDir::open(config->state_dir);
  if (!state || membership_of(*state) != Membership::worker || !leads_to_other_cluster(order.token, *state))
    return std::nullopt;
  return std::filesystem::absolute(config->state_dir).string();
}

/// With such a token, each start of the unit would try to join the earlier cluster again.
Result<void> set_stored_tokens_aside(const Preview& preview, CliContext& cli) {
  for (const char* folder : {"/etc/credstore", "/etc/credstore.encrypted"}) {
    const std::string path = std::string(folder) + "/p2p_admin.join_token", aside = path + ".earlier";
    if (::access(path.c_str(), F_OK) != 0) continue;
    if (preview) {
      preview->add("file " + path, "name", path, aside);
      continue;
    }
    if (::rename(path.c_str(), aside.c_str()) != 0) return system_failure(path, "renaming");
    cli.terminal.note(fmt::format("{}: no longer needed, and renamed to {}\n", path, aside));
  }
  return {};
}

/// The worker runs again if it cannot join.
Result<EnrolPlan> plan_move(const PackagedUnit& unit, EnrolOrder& order, const std::string& state_dir,
                            CliContext& cli) {
  if (auto alone = check_is_orphaned(unit, state_dir, cli.clock); !alone) return fail(alone.error());
  if (!order.preview)
    if (auto stopped = systemctl({"stop", unit.name}); !stopped) return fail(stopped.error());
  Result<EnrolPlan> plan = plan_as_node(unit, order, /*is_moving=*/true, cli);
  if (!plan && !order.preview && (unit.is_active() || unit.state == "activating"))
    if (auto started = systemctl({"start", "--no-block", unit.name}); !started)
      cli.terminal.err("warning: " + unit.name + " stays stopped: " + started.error().message() + '\n');
  if (!plan) return plan;
  if (auto renamed = set_stored_tokens_aside(order.preview, cli); !renamed) return fail(renamed.error());
  if (order.preview) return plan;
  cli.terminal.note("the keys, deployments and variables of its earlier cluster are kept in " + state_dir +
                    "/earlier; its services stay installed, so set their variables and deploy them again\n");
  return plan;
}

}  // namespace

Result<EnrolResult> enrol_packaged_node(const PackagedUnit& unit, EnrolOrder order, CliContext& cli) {
  if (!order.preview)
    if (auto made = backup::prepare_packaged_state_dir(packaged_state_dir); !made) return fail(made.error());
  const std::optional<std::string> moving = state_of_moving_worker(unit, order);
  Result<EnrolPlan> plan =
      moving ? plan_move(unit, order, *moving, cli) : plan_as_node(unit, order, /*is_moving=*/false, cli);
  if (!plan) return fail(plan.error());
  if (plan->inherited && order.preview) {
    preview_inherited(unit, *plan->inherited, *order.preview);
  } else if (plan->inherited) {
    if (auto kept =
            write_atomically(packaged_managed_file(unit.role), plan->inherited->text(), {.mode = 0644});
        !kept)
      return fail(kept.error());
    cli.terminal.note(
        moving ? "the worker keeps its values of `config set`, except those that these options replace\n"
               : "the coordinator keeps the worker's values of `config set`, except join.*\n");
  }
  const Result<bool> is_written = write_assignments(plan->assignments, order.preview, cli);
  if (!is_written) return fail(is_written.error());
  plan->result.has_changed |= *is_written;
  return std::move(plan->result);
}

}  // namespace p2p
