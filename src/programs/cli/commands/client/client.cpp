// client: shows a short tour of a node, then a prompt if there is a terminal.
#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/time/units.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/client/console.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/cells.hpp"
#include "client/method_call.hpp"

namespace p2p {
namespace {

// The tour of `client`: numbered steps that use the public API of a node, each with the equivalent command.
// Steps that need a second node are skipped when there is none.

constexpr const char* tour_method = "system.get_system_info";

class Tour {
 public:
  Tour(CliContext& cli, NodeSession& session) : cli_(cli), client_(session.client()) {
    if (client_.address() != "127.0.0.1:8001") coord_ = " --coord " + client_.address();
  }

  /// Prints each step when it ends, and returns how many failed. cancelled after Ctrl-C, node_unreachable when
  /// the node does not respond.
  Result<std::size_t> run() {
    const std::pair<const char*, Result<std::string> (Tour::*)()> steps[] = {
        {"connect", &Tour::connect},       {"token", &Tour::token},
        {"nodes", &Tour::nodes},           {"services", &Tour::services},
        {"call here", &Tour::call_here},   {"run a command", &Tour::run_command},
        {"call a role", &Tour::call_role}, {"call a node", &Tour::call_node},
        {"explain", &Tour::explain},       {"broadcast", &Tour::broadcast},
        {"an error", &Tour::see_an_error}, {"cache", &Tour::cache},
    };
    std::size_t failed = 0, skipped = 0, number = 0;
    for (const auto& [title, step] : steps) {
      command_.clear();
      skipped_ = false;
      const Instant began = cli_.clock.now();
      const Result<std::string> end = (this->*step)();
      if (client_.cancelled() || (!end && number == 0)) return fail(end.error());
      failed += end ? 0 : 1;
      skipped += end && skipped_ ? 1 : 0;
      show(++number, title, end, cli_.clock.now() - began);
    }
    cli_.terminal.out(fmt::format("{} steps: {} ok, {} failed, {} skipped\n", number,
                                  number - failed - skipped, failed, skipped));
    return failed;
  }

 private:
  void show(std::size_t number, const char* title, const Result<std::string>& end,
            std::chrono::nanoseconds took) {
    const bool skipped = end && skipped_;
    const std::string mark = !end      ? cli_.terminal.paint_out(Colour::red, "FAILED ")
                             : skipped ? cli_.terminal.paint_out(Colour::yellow, "skipped")
                                       : cli_.terminal.paint_out(Colour::green, "ok     ");
    const std::string time = skipped ? "" : text_of_milliseconds(milliseconds(took));
    cli_.terminal.out(fmt::format("{:2}  {:<13}  {}  {:>7}  {}\n", number, title, mark, time,
                                  end ? *end : end.error().message()));
    if (!command_.empty()) cli_.terminal.out("      $ p2p_admin " + command_ + coord_ + '\n');
  }
  std::string skip(const char* why) {
    skipped_ = true;
    return why;
  }

  // ---- the steps: each returns a line for the user, or an error

  Result<std::string> connect() {
    command_ = "health -v";
    const Result<Value> health = client_.health();
    if (!health) return fail(health.error());
    self_ = cell_text((*health)["node_id"]);
    return fmt::format("{}, {}, version {}, {}", self_, cell_text((*health)["role"]),
                       cell_text((*health)["version"]), cell_text((*health)["state"]));
  }
  Result<std::string> token() {
    command_ = "token issue --role viewer --ttl 1h";
    const Result<Value> token = client_.issue_token(Value{{"node_id", "client"}});
    if (!token) return fail(token.error());
    return fmt::format("role {}, valid for {}", cell_text((*token)["role"]),
                       text_of_duration(std::chrono::seconds((*token)["expires_in"].as_int())));
  }
  Result<std::string> nodes() {
    command_ = "nodes";
    const Result<Value> list = client_.get("/cluster/nodes");
    if (!list) return fail(list.error());
    std::string names;
    for (const Value& row : (*list)["nodes"].as_array()) {
      names += (names.empty() ? "" : ", ") + cell_text(row["node_id"]) + ' ' +
               cell_text(Cell::node_condition, row, {});
      if (other_.empty() && row["self"] != Value(true) &&
          cell_text(Cell::node_condition, row, {}) == "alive") {
        other_ = cell_text(row["node_id"]);
        other_role_ = cell_text(row["role"]);
      }
    }
    return names;
  }
  Result<std::string> services() {
    command_ = "services";
    const Result<Value> list = client_.get("/services");
    if (!list) return fail(list.error());
    std::string names;
    for (const Value& row : (*list)["services"].as_array())
      names += (names.empty() ? "" : ", ") +
               fmt::format("{} on {}", cell_text(row["name"]), quantity(row["nodes"].size(), "node"));
    return names;
  }
  Result<std::string> call(const std::string& target) {
    command_ = fmt::format("call {} --target {}", tour_method, target);
    const Result<CallOutcome> outcome = call_method(client_, {.method = tour_method, .target = target});
    if (!outcome) return fail(outcome.error());
    return fmt::format("{} returned: host {}, {}, {}", outcome->node, cell_text(outcome->result["hostname"]),
                       cell_text(outcome->result["architecture"]),
                       quantity(static_cast<std::size_t>(outcome->result["cpu_count"].as_int()), "CPU"));
  }
  Result<std::string> call_here() { return call("local"); }
  Result<std::string> call_role() { return other_.empty() ? skip(needs_second_node) : call(other_role_); }
  Result<std::string> call_node() { return other_.empty() ? skip(needs_second_node) : call(other_); }
  Result<std::string> run_command() {
    command_ = "call system.execute_command command='uname -sr'";
    const Result<CallOutcome> outcome =
        call_method(client_, {.method = "system.execute_command", .params = Value{{"command", "uname -sr"}}});
    if (!outcome && outcome.error().code() == Errc::forbidden)
      return skip("your access token is not allowed to run commands");
    if (!outcome) return fail(outcome.error());
    const Value& output = outcome->result["stdout"];
    const std::string text = output.is_string() ? output.as_string() : "";
    return cell_text(Value(text.substr(0, text.find('\n'))));
  }
  Result<std::string> explain() {
    command_ = fmt::format("explain {}", tour_method);
    const Result<Value> explained = client_.get("/methods/system/get_system_info/explain");
    if (!explained) return fail(explained.error());
    return fmt::format("{} of {} would run it", cell_text((*explained)["chosen"]),
                       quantity((*explained)["candidates"].size(), "possible node"));
  }
  Result<std::string> broadcast() {
    if (other_.empty()) return skip(needs_second_node);
    command_ = "broadcast system.get_system_metrics";
    const Result<Value> response =
        client_.post("/admin/broadcast", Value{{"method", "system/get_system_metrics"}});
    if (!response) return fail(response.error());
    std::string text = fmt::format("{} of {} ok", cell_text((*response)["success_count"]),
                                   cell_text((*response)["total_count"]));
    for (const Value& row : (*response)["results"].as_array())
      text += row["success"] == Value(true)
                  ? fmt::format(", {} CPU {}", cell_text(row["node_id"]),
                                cell_text(Cell::percent, row["result"]["cpu_percent"], {}))
                  : fmt::format(", {} {}", cell_text(row["node_id"]), cell_text(row["outcome"]));
    return text;
  }
  /// Succeeds when calling an unknown method fails as expected.
  Result<std::string> see_an_error() {
    command_ = "call system.get_sytem_info";
    const Result<CallOutcome> outcome = call_method(client_, {.method = "system.get_sytem_info"});
    if (outcome)
      return fail(Errc::internal,
                  "a demonstration call to an unknown method should have failed, but succeeded; this is a "
                  "bug, so please report it to the maintainers of p2p_admin");
    if (outcome.error().code() != Errc::method_not_found) return fail(outcome.error());
    const Error error = with_method_hint(client_, "system.get_sytem_info", outcome.error());
    return error.message() + "; " + cell_text(error.detail()["hint"]);
  }
  /// The same call twice: the first runs, the second comes from the cache.
  Result<std::string> cache() {
    command_ = fmt::format("call {} --target local", tour_method);
    const MethodCall call{.method = tour_method, .target = "local"};
    MethodCall uncached = call;
    uncached.no_cache = true;
    const Result<CallOutcome> first = call_method(client_, uncached);
    if (!first) return fail(first.error());
    const Result<CallOutcome> second = call_method(client_, call);
    if (!second) return fail(second.error());
    if (second->path != "cache")
      return fail(
          Errc::internal,
          "a repeated demonstration call should have been answered from the cache, but was not; run the "
          "command again, and if this persists, check that the node's setting cache.memory is not 0");
    return fmt::format("first call {}, second call {} from the cache: {:.1f}x as fast",
                       text_of_milliseconds(milliseconds(first->took)),
                       text_of_milliseconds(milliseconds(second->took)),
                       milliseconds(first->took) / milliseconds(second->took));
  }

  static constexpr const char* needs_second_node =
      "this step needs a second node: start one with p2p_admin worker";
  CliContext& cli_;
  P2PClient& client_;
  std::string coord_, command_, self_, other_, other_role_;
  bool skipped_ = false;
};

/// The node and token given to `client` become the defaults for the commands at the prompt.
Result<ClientEnvironment> prompt_environment(const Invocation& args, const CliContext& cli) {
  ClientEnvironment environment = cli.environment;
  const Result<NodeTarget> target = resolve_node(args, environment);
  if (!target) return fail(target.error());
  if (args.has("coord")) environment.coord = target->coord;
  if (args.has("context") && !args.has("coord")) {
    environment.context = target->context;
    environment.coord.clear();
  }
  if (args.has("token") || args.has("token-file")) environment.token = target->token.reveal();
  return environment;
}

Result<int> run_client(const Invocation& args, CliContext& cli) {
  std::size_t failed = 0;
  if (!args.has("no-tour")) {
    const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
    if (!session) return fail(session.error());
    const Result<std::size_t> toured = Tour(cli, **session).run();
    if (!toured) return fail(toured.error());
    failed = *toured;
  }
  if (cli.terminal.info().in_is_terminal && !args.has("no-console")) {
    const Result<ClientEnvironment> environment = prompt_environment(args, cli);
    if (!environment) return fail(environment.error());
    CliContext context{cli.terminal, *environment, cli.clock};
    cli.terminal.note("type commands without the p2p_admin prefix; 'help' lists them, and 'exit' quits\n");
    run_console(context);
  }
  return failed == 0 ? 0 : 1;
}

}  // namespace

Command client_command() {
  return {
      .name = "client",
      .purpose = "make a few demonstration calls to a node, then open an interactive prompt",
      .run = &run_client,
      .options = {{.names = "--no-tour", .purpose = "skip the demonstration calls and start the prompt"},
                  {.names = "--no-console", .purpose = "exit after the demonstration calls"}},
      .option_sets = message_options | connection_options,
      .examples = {"p2p_admin client --coord 127.0.0.1:8001"},
      .description =
          "First makes a few demonstration calls and shows the command for each. An interactive prompt then "
          "accepts p2p_admin commands, one per line. The prompt is skipped if there is no terminal.\n"
          "Exits with status 1 if a demonstration call failed."};
}

}  // namespace p2p
