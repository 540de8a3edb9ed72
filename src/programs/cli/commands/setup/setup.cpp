// setup coordinator | worker: makes a machine with the package or the archive a node of a cluster.
#include <algorithm>
#include <iterator>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/doctor/programs.hpp"
#include "cli/commands/node/join_options.hpp"
#include "cli/commands/setup/enrol.hpp"
#include "cli/commands/setup/node_start.hpp"
#include "cli/commands/setup/setup_config.hpp"
#include "cli/commands/setup/setup_preview.hpp"
#include "cli/commands/setup/ssh_enrolment.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/settings/installation.hpp"
#include "launcher/launch_request.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

/// Without the CA's key, that unit would fail at every boot.
bool is_removed_coordinator(const PackagedUnit& unit, const std::filesystem::path& state_dir) {
  return unit.is_enabled && !unit.is_active() && ::access((state_dir / ca_key_file).c_str(), F_OK) != 0;
}

Result<void> disable_removed_coordinator(const std::filesystem::path& state_dir) {
  const PackagedUnit unit = PackagedUnit::read("coordinator");
  if (!is_removed_coordinator(unit, state_dir)) return {};
  if (auto disabled = systemctl({"disable", unit.name}); !disabled) return fail(disabled.error());
  (void)systemctl({"reset-failed", unit.name});
  return {};
}

constexpr std::chrono::seconds default_setup_timeout{60};
constexpr std::string_view archive_installer = "install";

Result<void> check_can_set_up(const std::string& role) {
  if (!is_packaged_program() && packaged_file(archive_installer).empty())
    return fail(
        Errc::invalid_params,
        "setup: works only with the program from the Debian package p2p-admin, the rpm or the archive",
        Value{{"hint", "install the package, or start the node by hand: p2p_admin " + role}});
  if (::geteuid() != 0)
    return fail(Errc::forbidden, "setup: needs root", Value{{"hint", "run the same command with sudo"}});
  if (::access("/run/systemd/system", F_OK) != 0)
    return fail(Errc::unavailable, "setup: systemd is not running on this machine",
                Value{{"hint", "start the node by hand: p2p_admin " + role}});
  return {};
}

/// Does nothing unless this program is in an archive.
Result<void> install_archive(CliContext& cli) {
  const std::string installer = packaged_file(archive_installer).string();
  if (installer.empty()) return {};
  Loop loop(cli.clock, nullptr);
  const Result<std::string> output = output_of(loop, {installer}, std::chrono::hours(1));
  if (!output) return fail(output.error());
  cli.terminal.note(*output);
  return {};
}

/// Root keeps it off by masking it.
Result<void> enable_launcher(CliContext& cli) {
  if (systemctl({"show", "--property=LoadState", launcher::socket_unit}).value_or("").contains("masked")) {
    cli.terminal.note(
        fmt::format("{} is masked, so only services that ask for the node's account can run here\n",
                    launcher::socket_unit));
    return {};
  }
  if (auto enabled = systemctl({"enable", "--now", launcher::socket_unit}); !enabled)
    return fail(enabled.error());
  return {};
}

Result<EnrolOrder> read_enrol_order(const Invocation& args) {
  EnrolOrder order{.settings = settings_of_setup(args), .token = {}, .timeout = default_setup_timeout};
  if (args.has("coord") && !args.values_of("hub").empty())
    return fail(Errc::invalid_params, "--coord and --hub exclude each other; use one of the two");
  const auto timeout = args.duration("join-timeout", default_setup_timeout);
  if (!timeout) return fail(timeout.error());
  Result<Secret> token = read_join_token(args, Environment::capture());
  if (!token) return fail(token.error());
  if (args.command->name != "worker" && args.has("coord") && token->empty())
    return fail(
        Errc::invalid_params, "--coord: a coordinator needs --join-token to join an existing cluster",
        Value{
            {"hint", "create the token on the first coordinator: sudo p2p_admin token join --coordinator"}});
  order.timeout = *timeout;
  order.token = *std::move(token);
  return order;
}

/// Without tokens, because the output of provisioning tools ends up in logs.
std::string next_steps(const StartedNode& node) {
  return fmt::format(
      "\nTo log in from your own machine, run this here, then run the printed command on your machine:\n"
      "  sudo p2p_admin user add NAME --role admin\n"
      "Then add the machines that you can reach with ssh:\n"
      "  p2p_admin setup worker --ssh HOST... --package FILE --allow-root\n"
      "For others, create a join token here, and run setup on each of them:\n"
      "  sudo p2p_admin token join --uses 10\n"
      "  sudo p2p_admin setup worker --coord {} --join-token TOKEN --allow-root\n",
      node.address);
}

void print_set_up_node(const std::string& role, const StartedNode& node, CliContext& cli) {
  const bool allows_root = is_root_socket_on();
  if (is_machine_readable(cli.output))
    return print_document(cli.terminal, cli.output,
                          Value{{"node_id", node.id},
                                {"role", role},
                                {"address", node.address},
                                {"coordinator", node.coordinator},
                                {"root_socket", allows_root}});
  if (node.address.starts_with("via "))
    cli.terminal.out(fmt::format("{} is running and connected {}\n", node.id, node.address));
  else
    cli.terminal.out(fmt::format("{} is running at {}{}\n", node.id, node.address,
                                 role == "worker" ? " and connected to the coordinator at " + node.coordinator
                                 : node.has_partners ? " as a further coordinator"
                                                     : ""));
  cli.terminal.note(allows_root
                        ? "the root socket is on (--allow-root): administrators of the cluster can act as "
                          "root on this machine\n"
                        : "the root socket is off, so commands cannot run as root or another user here; to "
                          "allow --as, run setup again with --allow-root\n");
  if (role == "coordinator" && !node.has_partners) cli.terminal.note(next_steps(node));
}

/// A run that ends before the restart leaves this file, so that the next one does not keep the old settings.
std::string restart_mark_of(const std::string& role) { return "/run/p2p-admin-" + role + ".needs-restart"; }

Result<int> preview_setup(const Invocation& args, EnrolOrder order, CliContext& cli) {
  const PackagedUnit unit = PackagedUnit::read(std::string(args.command->name));
  const Preview preview = order.preview = std::make_shared<Differences>();
  if (!packaged_file(archive_installer).empty()) preview_archive(*preview);
  const Result<EnrolResult> enrolled = enrol_packaged_node(unit, std::move(order), cli);
  if (!enrolled) return fail(enrolled.error());
  if (const PackagedUnit other = PackagedUnit::read("coordinator");
      unit.role == "worker" && is_removed_coordinator(other, enrolled->state_dir))
    preview->add("unit " + other.name, "enabled", true, false);
  preview_socket(launcher::socket_unit, *preview);
  if (args.has("allow-root")) preview_socket(root_socket_unit, *preview);
  preview_unit(unit, enrolled->has_changed || ::access(restart_mark_of(unit.role).c_str(), F_OK) == 0,
               *preview);
  Value response{{"role", unit.role}, {"joins", enrolled->would_join}};
  if (!enrolled->node_id.empty()) response.set("node_id", enrolled->node_id);
  preview->report_in(response);
  if (enrolled->would_join && !is_machine_readable(cli.output))
    cli.terminal.note("a dry run does not send the join token, so the coordinator may still refuse it\n");
  return report_dry_run(cli, response);
}

Result<int> set_up_node(const Invocation& args, CliContext& cli) {
  if (is_ssh_enrolment(args)) return enrol_over_ssh(args, cli);
  const std::string role(args.command->name);
  if (auto possible = check_can_set_up(role); !possible) return fail(possible.error());
  Result<EnrolOrder> order = read_enrol_order(args);
  if (!order) return fail(order.error());
  if (args.has("dry-run")) return preview_setup(args, *std::move(order), cli);
  if (auto installed = install_archive(cli); !installed) return fail(installed.error());
  const std::chrono::milliseconds timeout = order->timeout;
  const PackagedUnit unit = PackagedUnit::read(role);
  const Result<EnrolResult> enrolled = enrol_packaged_node(unit, *std::move(order), cli);
  if (!enrolled) return fail(enrolled.error());
  if (role == "worker")
    if (auto disabled = disable_removed_coordinator(enrolled->state_dir); !disabled)
      return fail(disabled.error());
  const std::string restart_mark = restart_mark_of(role);
  if (enrolled->has_changed && !UniqueFd(::open(restart_mark.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)))
    return system_failure(restart_mark, "creating");
  if (auto enabled = enable_launcher(cli); !enabled) return fail(enabled.error());
  if (args.has("allow-root"))
    if (auto enabled = systemctl({"enable", "--now", root_socket_unit}); !enabled)
      return fail(enabled.error());
  if (auto started = start_packaged_node(unit, ::access(restart_mark.c_str(), F_OK) == 0, cli.clock);
      !started)
    return fail(started.error());
  (void)::unlink(restart_mark.c_str());
  const Result<StartedNode> node = wait_until_joined(unit, enrolled->state_dir, timeout, cli);
  if (!node) return fail(node.error());
  print_set_up_node(role, *node, cli);
  return 0;
}

std::vector<Option> setup_options(std::string_view coord_purpose, std::string_view token_purpose,
                                  std::string_view default_id) {
  return {
      {.names = "--coord,--coordinator",
       .value = "HOST:PORT",
       .purpose = coord_purpose,
       .repeatable = true,
       .list = true},
      {"--join-token", "TOKEN", token_purpose},
      {.names = "--join-token-file",
       .value = "FILE",
       .purpose = "read the join token from a file, or from standard input with - (env P2P_JOIN_TOKEN_FILE)",
       .value_kind = ValueKind::file},
      {"--join-timeout", "DUR",
       "exit with status 3 if there is no contact with the coordinator within this time", "1m"},
      {.names = "--allow-root",
       .purpose = "let the cluster's administrators and this node's services act as root on this "
                  "machine (enables the root socket)"},
      {"--node-id,--name", "NAME", "unique node id", default_id},
      {"--address,--listen", "ADDR", "the address to listen on; use :: for IPv6", "0.0.0.0"},
      {"--advertise", "HOST[:PORT]", "address that other nodes connect to", "detected"},
      dry_run_option};
}

}  // namespace

Command setup_command() {
  const Command coordinator{
      .name = "coordinator",
      .purpose = "make this machine the coordinator of a new cluster, or a further one",
      .run = &set_up_node,
      .options = setup_options("join the cluster of this coordinator, as a further coordinator",
                               "the token from `token join --coordinator`; with --coord (env P2P_JOIN_TOKEN)",
                               "coordinator-8001; for a further one, the host name"),
      .option_sets = message_options | output_options,
      .examples =
          {"sudo p2p_admin setup coordinator --allow-root",
           "sudo p2p_admin setup coordinator --coord 10.0.0.5:8001 --join-token p2pj1... --allow-root"},
      .description =
          "Makes the node listen on the network, enables and starts the systemd unit p2p-admin@coordinator, "
          "and prints how to log in and add machines. Other settings in /etc/p2p_admin/config.toml are kept, "
          "and it is safe to run the command again."};
  Command worker{
      .name = "worker",
      .purpose = "join this machine, or others over SSH, to a cluster as workers",
      .run = &set_up_node,
      .arguments = {{.name = "HOST", .purpose = "with --ssh: further hosts", .takes_rest = true}},
      .options = setup_options(
          "the coordinator's address",
          "the token from `token join`; not needed once the machine has joined (env P2P_JOIN_TOKEN)",
          "the host name"),
      .option_sets = message_options | output_options | confirmation_options,
      .examples =
          {"p2p_admin setup worker --ssh web-1 web-2 root@db-1 --package p2p-admin.deb --allow-root",
           "p2p_admin setup worker --ssh 'web-[01-10]' db-1:2222 --package p2p-admin.deb --dry-run",
           "p2p_admin setup worker --ssh web-1 --replace web-1 --package p2p-admin.deb",
           "sudo p2p_admin setup worker --coord 10.0.0.5:8001 --join-token p2pj1... --allow-root",
           "sudo p2p_admin setup worker --coord 10.0.0.5:8001 --join-token-file - < join.token",
           "sudo p2p_admin setup worker --hub hub1.example.com:8443 --join-token p2pj1... --allow-root"},
      .description =
          "Joins the cluster, enables and starts the systemd unit p2p-admin@worker, and waits until the "
          "worker and the coordinator reach each other. The token is not stored. Other settings in "
          "/etc/p2p_admin/config.toml are kept, and it is safe to run the command again.\n"
          "With --ssh, it does this on up to 16 hosts at once, for the cluster that you are logged in to as "
          "an admin. "
          "It uses your ssh configuration and needs root or sudo there, both without a prompt. Each host "
          "gets a single-use "
          "token on standard input. An installed p2p_admin is not upgraded. Exits with status 7 if a host "
          "failed."};
  std::ranges::move(ssh_enrolment_options(), std::back_inserter(worker.options));
  std::ranges::move(dial_out_options(), std::back_inserter(worker.options));
  return {.name = "setup",
          .purpose = "run a coordinator or worker under systemd (needs a package or the archive)",
          .examples = {"sudo p2p_admin setup coordinator",
                       "sudo p2p_admin setup worker --coord 10.0.0.5:8001 --join-token p2pj1..."},
          .subcommands = {coordinator, worker}};
}

}  // namespace p2p
