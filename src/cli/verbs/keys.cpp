// keys rotate: replaces a key of the cluster while it runs. ca: prints the certificate of its CA.
#include "cli/changes.hpp"
#include "cli/confirmation.hpp"
#include "cli/node_session.hpp"
#include "cli/secret_file.hpp"
#include "cli/transport.hpp"
#include "cli/user_login.hpp"
#include "cli/verbs/verbs.hpp"
#include "node/node_tls.hpp"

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
  return fail(Errc::unavailable, address + " has no newer one; compare the clocks with: p2p_admin doctor");
}

/// The coordinator signs the CA's certificate again when its dates are wrong, which outdates the copy of a login.
std::string refreshed_ca(const NodeTarget& target, const std::string& stored, CliContext& cli) {
  const Result<std::string> current = fetch_current_ca(target.coord, stored, cli.clock);
  if (!current) {
    cli.terminal.err("warning: this copy of the certificate is not valid now, or ends soon: " +
                     current.error().message() + '\n');
    return stored;
  }
  if (target.login == nullptr || target.context.empty()) return *current;
  const std::string file = login_certificate(cli.environment.config_dir, target.context);
  if (auto saved = write_secret_file(file, *current); !saved)
    cli.terminal.err("warning: " + saved.error().message() + '\n');
  return *current;
}

}  // namespace

Result<int> show_ca(const Invocation& args, CliContext& cli) {
  const Result<NodeTarget> target = resolve_node(args, cli.environment);
  if (!target) return fail(target.error());
  const std::string authority = target->ca.empty() ? local_authority(cli.environment) : target->ca;
  if (authority.empty())
    return fail(Errc::not_found, "this machine knows no cluster with a CA",
                Value{{"hint", "log in first: p2p_admin login HOST:PORT --claim TOKEN"}});
  cli.terminal.out(is_outdated_ca(authority, cli.clock.wall()) ? refreshed_ca(*target, authority, cli)
                                                               : authority);
  return 0;
}

Result<int> rotate_key(const Invocation& args, CliContext& cli) {
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const std::string key = args.text("KEY");
  if (auto agreed = confirm(args, cli, **session, "keys rotate " + key); !agreed) return fail(agreed.error());
  const Result<Value> rotated = (*session)->client().post("/admin/keys/rotate", Value{{"key", key}});
  if (!rotated) return fail(rotated.error());
  return report_change(
      cli, *rotated,
      key == "jwt" ? "access tokens are signed with a new key" : "gossip is encrypted with a new key");
}

}  // namespace p2p
