// events: prints cluster events until Ctrl-C.
#include "cli/commands/records/events.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/log_lines.hpp"
#include "client/own_token.hpp"
#include "client/response_error.hpp"

namespace p2p {
namespace {

constexpr std::size_t longest_id = 128;

/// The id is sent back in a header, so only visible ASCII is accepted.
bool is_id(std::string_view text) {
  return text.size() <= longest_id && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

Colour colour_of_change(std::string_view change) {
  for (const char* good : {"joined", "alive", "ready", "loaded", "reloaded", "healthy"})
    if (change == good) return Colour::green;
  for (const char* bad : {"dead", "failed", "unhealthy"})
    if (change == bad) return Colour::red;
  return Colour::yellow;
}

/// The details at the end of the line: ": loop", ", generation 2".
std::string details_of(const Value& data) {
  if (data["reason"].is_string()) return ": " + text_of_reason(data["reason"]);
  if (data["degraded"].is_string()) return ": " + cell_text(data["degraded"]);
  if (!data["generation"].is_null()) return ", generation " + cell_text(data["generation"]);
  return {};
}

std::string call_text(const Value& call, WallTime now, const Terminal& terminal) {
  const std::string outcome = cell_text(call["outcome"]);
  return fmt::format("{}  {}  {} {}, {}, by {}\n", local_day_and_time_text(call["started_at"], now),
                     cell_text(call["node_id"]), cell_text(Cell::method, call["method"], now),
                     terminal.paint_out(outcome == "ok" ? Colour::green : Colour::red, outcome),
                     cell_text(Cell::milliseconds, call["duration_ms"], now), cell_text(call["caller"]));
}

/// A line for each node.
std::string samples_text(const Value& samples, WallTime now) {
  std::string text;
  if (!samples["nodes"].is_object()) return text;
  for (const auto& [node, load] : samples["nodes"].as_object())
    text += fmt::format("{}  {}  CPU {}, memory {}, {} calls/s, {} errors/s\n",
                        local_day_and_time_text(samples["at"], now), cell_text(Value(node)),
                        cell_text(Cell::percent, load["cpu_percent"], now),
                        cell_text(Cell::percent, load["memory_percent"], now),
                        cell_text(load["calls_per_second"]), cell_text(load["errors_per_second"]));
  return text;
}

constexpr std::chrono::milliseconds reconnect_interval{1000};  // between two attempts to reconnect

class EventFollower {
 public:
  EventFollower(const Invocation& args, CliContext& cli, NodeSession& session)
      : args_(args), cli_(cli), session_(session) {}

  /// Runs until the reader of stdout has gone, Ctrl-C is pressed, or the node rejects the request.
  Result<int> run() {
    for (;;) {
      const Result<ClientResponse> response = open_stream();
      if (cli_.terminal.reader_has_gone()) return 0;
      if (parse_error_) return fail(*parse_error_);
      if (response && response->status >= 400) return fail(parse_response(*response, place()).error());
      if (!response && response.error().code() == Errc::timeout)
        return fail(Errc::timeout, "stopped after --timeout");
      if (!response && !may_come_back(response.error())) return fail(response.error());
      if (end_ == "token_expired" || end_ == "token_revoked") return fail(token_error());
      if (!std::exchange(lost_, true))
        cli_.terminal.note("--- " + place() + (end_ == "node_stops" ? " is stopping" : " is not reachable") +
                           ", reconnecting ---\n");
      end_.clear();
      const bool has_moved = session_.fail_over();
      has_failed_over_ |= has_moved;
      const bool waited = has_moved || session_.client().wait(reconnect_interval);
      if (cli_.terminal.reader_has_gone()) return 0;
      if (!waited) return fail(interrupted_error());
    }
  }

 private:
  const std::string& place() const { return session_.client().address(); }

  Error token_error() const {
    return find_ended_login(session_.client().unchecked_channel_access())
        .value_or(
            Error(Errc::unauthenticated,
                  end_ == "token_expired" ? "the token has expired" : "the token was revoked",
                  Value{{"hint",
                         "run the command again; if you set --token, --token-file or P2P_API_TOKEN, supply "
                         "a new access token"}}));
  }

  /// Reconnects only to a node that has responded before.
  bool may_come_back(const Error& error) const { return error.code() == Errc::node_unreachable && seen_any_; }

  Result<ClientResponse> open_stream() {
    QueryBuilder query("/events");
    add_selectors(args_, query);
    if (args_.has("topic")) query.add("topics", topics());
    ClientRequest request{.headers = "Accept: text/event-stream\r\n"};
    if (!reader_.last_id().empty())
      request.headers += "Last-Event-ID: " + reader_.last_id() + "\r\n";
    else if (args_.has("since"))
      query.add("since", args_.past_time("since", cli_.clock.wall()));
    request.target = query.text();
    return session_.client().stream(std::move(request), "text/event-stream",
                                    [this](std::string_view line) { return handle_line(line); });
  }
  std::string topics() const {
    std::string all;
    for (const std::string& topic : args_.all("topic")) all += (all.empty() ? "" : ",") + topic;
    return all;
  }

  bool handle_line(std::string_view line) {
    if (std::exchange(lost_, false)) cli_.terminal.note("--- " + place() + " is responding again ---\n");
    seen_any_ = true;
    const Result<std::optional<ServerSentEvent>> event = reader_.feed(line);
    if (!event) parse_error_ = event.error();
    if (event && *event) show(**event);
    return event.has_value() && !cli_.terminal.reader_has_gone();
  }
  void show(const ServerSentEvent& event) {
    if (event.name == "selection") return;  // its warnings were printed when the selectors were checked
    if (event.name == "end") {
      end_ = event.data["end"].is_string() ? event.data["end"].as_string() : "";
    } else if (event.name == "reset") {
      cli_.terminal.note(
          event.data["reset"] == Value("too_old")
              ? "--- too many events occurred while this command was disconnected; some are missing ---\n"
          : std::exchange(has_failed_over_, false)
              ? "--- now following another node: events may be missing ---\n"
              : "--- the node was restarted: events may be missing ---\n");
    } else if (event.name == "dropped") {
      cli_.terminal.note(
          "--- events arrived faster than this command could print them: some are missing ---\n");
    } else if (cli_.output == OutputFormat::csv) {
      const Value& data = event.data;
      cli_.terminal.out(csv_line({data["timestamp"], event.name, data["node_id"], data["service"],
                                  data["change"], json::dump(data)}));
    } else if (cli_.output == OutputFormat::yaml) {  // one document per event
      cli_.terminal.out("---\n" + yaml(event_document(event)));
    } else if (is_machine_readable(cli_.output)) {
      print_document(cli_.terminal, OutputFormat::ndjson, event_document(event));
    } else {
      cli_.terminal.out(event_line_text(event, cli_.clock.wall(), cli_.terminal));
    }
  }

  const Invocation& args_;
  CliContext& cli_;
  NodeSession& session_;
  EventStreamParser reader_;
  std::optional<Error> parse_error_;
  std::string end_;  // why the node has ended the stream
  bool seen_any_ = false, lost_ = false, has_failed_over_ = false;
};

Result<int> show_events(const Invocation& args, CliContext& cli) {
  if (cli.output == OutputFormat::name && args.has("output"))
    return fail(Errc::invalid_params, "events cannot be printed with -o name",
                Value{{"hint", "use -o table, json, yaml, ndjson or csv"}});
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  // Events may be awaited for a node that has not joined yet.
  if (auto checked = check_selection(args, cli, **session, UnknownNodes::warn); !checked)
    return fail(checked.error());
  (*session)->cancel_without_reader(cli.terminal);
  if (cli.output == OutputFormat::csv)
    cli.terminal.out(csv_line({"TIME", "EVENT", "NODE", "SERVICE", "CHANGE", "DATA"}));
  return EventFollower(args, cli, **session).run();
}

}  // namespace

Result<std::optional<ServerSentEvent>> EventStreamParser::feed(std::string_view line) {
  if (line.ends_with('\r')) line.remove_suffix(1);
  const std::string_view field = line.substr(0, line.find(':'));
  std::string_view value = line.substr(std::min(line.size(), field.size() + 1));
  if (value.starts_with(' ')) value.remove_prefix(1);
  if (field == "id" && is_id(value)) last_id_ = id_ = value;
  if (field == "event") name_ = value;
  if (field != "data") return std::nullopt;
  Result<Value> data = json::parse(value);
  if (!data) return fail(data.error());
  return ServerSentEvent{std::exchange(name_, {}), std::exchange(id_, {}), *std::move(data)};
}

std::string event_line_text(const ServerSentEvent& event, WallTime now, const Terminal& terminal) {
  const Value& data = event.data;
  if (event.name == "call") return call_text(data, now, terminal);
  if (event.name == "samples") return samples_text(data, now);
  if (event.name == "log") return log_line_text(data, terminal);
  if (event.name == "log_node")
    return fmt::format("{}  log: {}\n", cell_text(data["node"]), cell_text(data["outcome"]));
  const std::string change = cell_text(data["change"]);
  const std::string about = data["service"].is_null() ? "" : "service " + cell_text(data["service"]) + ' ';
  return fmt::format("{}  {}  {}{}{}\n", local_day_and_time_text(data["timestamp"], now),
                     cell_text(data["node_id"]), about, terminal.paint_out(colour_of_change(change), change),
                     details_of(data));
}

Value event_document(const ServerSentEvent& event) {
  Value document{{"event", event.name}, {"id", event.id}};
  if (event.data.is_object())
    for (const auto& [name, value] : event.data.as_object()) document.set(name, value);
  return document;
}

Command events_command() {
  return {
      .name = "events",
      .purpose = "follow cluster events, such as nodes joining and services failing",
      .run = &show_events,
      .options = {{.names = "-f,--follow",
                   .purpose = "accepted, but has no effect: `events` always prints new events until Ctrl-C"},
                  {.names = "--topic",
                   .value = "TOPIC",
                   .purpose = "the kind of events to show: nodes, services, samples (load metrics), "
                              "calls or logs; repeatable",
                   .default_value = "nodes,services",
                   .repeatable = true,
                   .list = true},
                  {"--since", "DUR|TIME",
                   "also show past events since this time: 5m, today or '2026-11-22 14:30'"}},
      .option_sets = request_options | selector_options,
      .examples = {"p2p_admin events --since 10m", "p2p_admin events --topic services --node web-1",
                   "p2p_admin events --topic nodes -o ndjson | jq -r .change"},
      .any_node = true,
      .prints_list = true};
}

}  // namespace p2p
