// ui: serves the dashboard on a loopback port, and relays its requests to the node with the user's credential. The
// browser thus needs neither a token nor the cluster's CA.
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/log/log.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/access/ui_browser.hpp"
#include "cli/commands/access/ui_gate.hpp"
#include "cli/commands/access/ui_headers.hpp"
#include "cli/commands/access/ui_relay.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/cells.hpp"
#include "model/error_table.hpp"
#include "net/addresses/socket_owner.hpp"

namespace p2p {
namespace {

constexpr std::string_view ui_constant_headers =
    "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\n";
/// After a redirect, a browser would withhold the cookie if the link was clicked on another site, such as a web terminal.
constexpr std::string_view ui_login_page =
    R"(<!doctype html><title>p2p_admin</title><link rel="icon" href="data:,">)"
    R"(<meta http-equiv="refresh" content="0; url=/ui/">)";
constexpr std::chrono::milliseconds time_to_send_logout{100};

/// The client's requests block and run the same loop as the server. So handlers never use the client: they wake `run`,
/// which does.
class DashboardServer final : public HttpHandler {
 public:
  DashboardServer(NodeSession& session, UniqueFd interrupt)
      : session_(session),
        loop_(session.client().loop()),
        relay_(loop_, session.client().server(), std::move(interrupt), [this] { wake(); }),
        server_(loop_, *this, log_, {}, std::string(ui_constant_headers)) {}

  Result<std::uint16_t> listen(std::uint16_t port) {
    const Result<Endpoint> wanted = Endpoint::parse("127.0.0.1", port);
    const Result<Endpoint> bound = wanted ? server_.listen(*wanted) : wanted;
    if (!bound)
      return fail(Error(bound.error()).with("hint", "choose another port, or omit --port for a free one"));
    return bound->port;
  }

  /// Until Ctrl-C, a logout, or the end of the user's access.
  Result<int> run(UiGate& gate) {
    gate_ = &gate;
    P2PClient& client = session_.client();
    loop_.post_at(loop_.clock().now() + UiGate::link_lifetime, [this] { wake(); });
    while (!client.cancelled() && gate.state() != UiGate::State::logged_out) {
      if (gate.has_expired(loop_.clock().now()))
        return fail(Errc::timeout,
                    fmt::format("the link was not opened within {} minutes; run the command again",
                                UiGate::link_lifetime.count()));
      if (relay_.wants_token()) {
        if (auto renewed = renew_token(); !renewed) return fail(renewed.error());
        continue;
      }
      is_idle_ = true;
      client.run_loop([this] { wake(); });
    }
    (void)client.wait(time_to_send_logout);
    return 0;
  }

  void on_request(const HttpRequest& request, HttpExchange& exchange) override {
    const Result<uid_t> owner = socket_owner(*request.client, *request.server);
    const Result<UiAction> action =
        gate_->admit(request, owner ? std::optional(*owner) : std::nullopt, loop_.clock().now());
    if (!action) return refuse(request, exchange, action.error());
    if (request.oversized)
      return refuse(request, exchange,
                    Error(Errc::too_large, "the request body exceeds the limit of 16 MiB; send less data"));
    const std::string cookie = gate_->cookie_header();
    switch (*action) {
      case UiAction::log_in:
        return exchange.respond(
            {.content_type = "text/html; charset=utf-8", .headers = cookie, .body = ui_login_page});
      case UiAction::log_out:
        exchange.respond({.status = 204, .content_type = {}, .headers = cookie});
        return wake();
      case UiAction::show_session:
        return relay_.send({.method = "GET", .target = "/auth/session", .response_headers = cookie},
                           exchange);
      case UiAction::relay_file:
        return relay_.send({.method = "GET",
                            .target = std::string(request.target),
                            .headers = headers_for_node(request),
                            .needs_token = false},
                           exchange);
      case UiAction::relay:
        // The client cannot read the response to HEAD; the server drops the body.
        return relay_.send({.method = std::string(request.method == "HEAD" ? "GET" : request.method),
                            .target = std::string(request.target),
                            .headers = headers_for_node(request),
                            .body = std::string(request.body),
                            .is_websocket = request.method == "GET" &&
                                            same_ignoring_case(request.header("upgrade"), "websocket"),
                            .response_headers = cookie},
                           exchange);
    }
  }

  std::size_t body_limit(const HttpRequest& /*head*/) override { return HttpLimits().body_ceiling; }
  std::string error_body(const Error& error, std::string& /*headers*/) override { return ui_problem(error); }

 private:
  /// A person who follows a link gets a sentence instead of JSON.
  static void refuse(const HttpRequest& request, HttpExchange& exchange, const Error& error) {
    if (!request.header("accept").contains("text/html")) return respond_ui_error(exchange, error);
    exchange.respond({.status = error_entry(error.code()).http_status,
                      .content_type = "text/plain; charset=utf-8",
                      .body = error.message() + '\n'});
  }

  void wake() {
    if (std::exchange(is_idle_, false)) loop_.stop();
  }

  /// The client replaces its token if the node refuses it. Fails only when the user has lost access.
  Result<void> renew_token() {
    P2PClient& client = session_.client();
    client.set_timeout(session_.timeout());
    const Result<Value> accepted = client.get("/auth/session");
    relay_.set_token(accepted ? client.authorization() : fail(accepted.error()));
    const bool is_refused = !accepted && (accepted.error().code() == Errc::unauthenticated ||
                                          accepted.error().code() == Errc::forbidden);
    return is_refused ? fail(accepted.error()) : Result<void>();
  }

  NodeSession& session_;
  Loop& loop_;
  UiGate* gate_ = nullptr;  // set before the loop runs
  bool is_idle_ = false;    // the loop runs for the server alone, so it may be stopped
  Log log_{LogLevel::error};
  UiRelay relay_;
  HttpServer server_;
};

Result<int> run_ui(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<std::int64_t> wanted_port = args.number("port", 0, 0, 65535);
  if (!wanted_port) return fail(wanted_port.error());
  session.client().set_timeout(session.timeout());
  const Result<Value> user = session.client().get("/auth/session");
  if (!user) return fail(user.error());
  UniqueFd interrupt(::eventfd(0, EFD_CLOEXEC));
  if (!interrupt) return system_failure("ui", "eventfd");
  DashboardServer server(session, std::move(interrupt));
  const Result<std::uint16_t> port = server.listen(static_cast<std::uint16_t>(*wanted_port));
  if (!port) return fail(port.error());

  SystemRandom random;
  UiGate gate(random, *port, ::geteuid(), cli.clock.now());
  const DesktopEnvironment desktop = read_desktop_environment();
  cli.terminal.out(gate.printed_link() + '\n');
  cli.terminal.note(
      fmt::format("serving the dashboard of {} as {} ({}); the link works once; press Ctrl-C to stop\n",
                  session.address(), cell_text((*user)["subject"]), cell_text((*user)["role"])));
  if (desktop.is_over_ssh)
    cli.terminal.note(fmt::format(
        "to open it on your own machine, first run there: ssh -N -L {0}:127.0.0.1:{0} THIS_HOST\n", *port));
  if (!args.has("no-browser"))
    open_browser(
        session.client().loop(), desktop, gate.browser_link(), [&cli, &gate](const std::string& why) {
          if (gate.state() == UiGate::State::waiting)
            cli.terminal.err("cannot open a browser (" + escape_control(why) + "); open the link yourself\n");
        });
  return server.run(gate);
}

}  // namespace

Command ui_command() {
  return {.name = "ui",
          .purpose = "open the dashboard in your browser, logged in",
          .run = &connected<run_ui, false>,
          .options = {{"--port", "PORT", "listen on this port of 127.0.0.1", "a free one"},
                      {.names = "--no-browser", .purpose = "only print the link"}},
          .option_sets = message_options | connection_options,
          .examples = {"p2p_admin ui",
                       "ssh -t -L 8100:127.0.0.1:8100 admin-host p2p_admin ui --port 8100 --no-browser"},
          .description =
              "Serves the dashboard on a port of this machine, and relays its requests to the node with your "
              "login, "
              "until you press Ctrl-C or log out. The browser needs no token and no certificate.\n"
              "The link logs in one browser, within 10 minutes. It is opened with the command in BROWSER, or "
              "else with "
              "xdg-open.",
          .any_node = true};
}

}  // namespace p2p
