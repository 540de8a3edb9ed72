// keys rotate: replaces a key of the cluster while it runs. ca: prints the certificate of its CA.
#include "access/certificates/node_tls.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/access/rotate_ca.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/connection/transport.hpp"
#include "cli/connection/user_login.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/dry_run.hpp"

namespace p2p {
namespace {

bool is_outdated_ca(const std::string& certificate, WallTime now) {
  const Result<CaValidity> validity = read_ca_validity(certificate);
  return validity && validity->is_renewal_due(now);
}

/// The certificate of the same CA that the node sends in its TLS handshake.
Result<std::string> fetch_current_ca(const std::string& address, const std::string& stored,
                                     const Clock& clock) {
  std::string sent;
  const Result<TlsClientPtr> tls =
      TlsClient::make({.server_name = node_server_name,
                       .ca = stored,
                       .checks_name = false,
                       .on_sent_ca = [&sent](std::string certificate) { sent = std::move(certificate); }});
  if (!tls) return fail(tls.error());
  Loop loop(clock, nullptr);
  const auto client =
      P2PClient::make(loop, {.address = address, .tls = *tls, .timeout = std::chrono::seconds(5)});
  const Result<ClientResponse> response =
      client ? (*client)->send({.target = "/livez", .without_token = true}) : fail(client.error());
  if (!response) return fail(response.error());
  if (is_same_ca(stored, sent) && !is_outdated_ca(sent, clock.wall())) return sent;
  return fail(
      Errc::unavailable,
      address + " has no newer CA certificate; compare the clocks of both machines with: p2p_admin doctor");
}

/// The coordinator signs the CA's certificate again when its dates are wrong, which outdates the copy of a login.
std::string refreshed_ca(const NodeTarget& target, const std::string& stored, CliContext& cli) {
  const Result<std::string> current = fetch_current_ca(target.coord, stored, cli.clock);
  if (!current) {
    cli.terminal.err(
        "warning: this machine's copy of the CA certificate is not valid now or expires soon, and could not "
        "be updated: " +
        current.error().message() + '\n');
    return stored;
  }
  if (target.login == nullptr || target.context.empty()) return *current;
  const std::string file = login_certificate(cli.environment.config_dir, target.context);
  if (auto saved = write_secret_file(file, *current); !saved)
    cli.terminal.err("warning: " + saved.error().message() + '\n');
  return *current;
}

Result<int> show_ca(const Invocation& args, CliContext& cli) {
  if (args.has("update")) return connected<update_ca>(args, cli);
  const Result<NodeTarget> target = resolve_node(args, cli.environment);
  if (!target) return fail(target.error());
  const std::string authority = target->ca.empty() ? local_authority(cli.environment) : target->ca;
  if (authority.empty())
    return fail(Errc::not_found, "no CA certificate was found on this machine",
                Value{{"hint",
                       "a cluster in local mode has no CA; in network mode, log in first: p2p_admin login "
                       "HOST:PORT --claim TOKEN"}});
  cli.terminal.out(is_outdated_ca(authority, cli.clock.wall()) ? refreshed_ca(*target, authority, cli)
                                                               : authority);
  return 0;
}

Result<int> rotate_key(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::string key = args.text("KEY");
  if (key == "ca")
    return args.has("finish") ? finish_ca_rotation(args, cli, session)
                              : begin_ca_rotation(args, cli, session);
  if (args.has("finish"))
    return fail(Errc::invalid_params, "--finish: only a rotation of the CA has a second step");
  if (args.has("dry-run"))
    return report_dry_run(cli,
                          session.client().post(dry_run_target("/admin/keys/rotate"), Value{{"key", key}}));
  if (auto agreed = confirm(args, cli, session, "keys rotate " + key); !agreed) return fail(agreed.error());
  const Result<Value> rotated = session.client().post("/admin/keys/rotate", Value{{"key", key}});
  if (!rotated) return fail(rotated.error());
  return report_change(
      cli, *rotated,
      key == "jwt" ? "access tokens are signed with a new key" : "gossip is encrypted with a new key");
}

}  // namespace

Command keys_command() {
  const Command rotate{
      .name = "rotate",
      .purpose = "replace a cluster key without interrupting calls",
      .run = &connected<rotate_key>,
      .arguments = {{.name = "KEY",
                     .purpose = "the key to replace: jwt (signs access tokens), gossip (encrypts the "
                                "membership messages between nodes) or ca (signs the certificates of nodes)",
                     .required = true,
                     .choices = "jwt|gossip|ca"}},
      .options = {{"--finish", "", "with ca: stop trusting the old CA, after listing what that cuts off"},
                  dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin keys rotate jwt", "p2p_admin keys rotate ca",
                   "p2p_admin keys rotate ca --finish"},
      .description =
          "After `keys rotate ca`, both CAs are trusted until you run it with --finish. In between, all API "
          "keys have to be replaced, and no coordinator can join.\n"
          "Exits with status 7 if a node was unreachable; that node gets the change when it reconnects."};
  return {.name = "keys",
          .purpose = "manage the cluster's keys (rotate)",
          .examples = {"p2p_admin keys rotate jwt"},
          .subcommands = {rotate}};
}

Command ca_command() {
  return {
      .name = "ca",
      .purpose = "print the cluster's CA certificate, for curl and browsers",
      .run = &show_ca,
      .options = {{"--update", "",
                   "while the CA is being replaced: move this machine's login to the new one now"}},
      .option_sets = message_options | connection_options,
      .examples = {"p2p_admin ca > ca.pem", "p2p_admin ca --context prod"},
      .description =
          "Reads the certificate that `login` saved, or the one in the state directory on this machine. If "
          "that copy is not valid now or expires within 30 days, the current certificate is fetched from the "
          "node."};
}

}  // namespace p2p
