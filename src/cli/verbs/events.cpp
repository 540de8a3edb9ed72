// events: prints cluster events until Ctrl-C.
#include "cli/error_output.hpp"
#include "cli/event_lines.hpp"
#include "cli/method_hint.hpp"
#include "cli/node_selection.hpp"
#include "cli/verbs/verbs.hpp"
#include "client/response_error.hpp"

namespace p2p {
namespace {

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
      if (end_ == "token_expired" || end_ == "token_revoked")
        return fail(Errc::unauthenticated,
                    end_ == "token_expired" ? "the token has expired" : "the token was revoked",
                    Value{{"hint", "run the command again; it gets a new token unless you gave one"}});
      if (!std::exchange(lost_, true))
        cli_.terminal.note("--- " + place() + (end_ == "node_stops" ? " is stopping" : " is not reachable") +
                           ", reconnecting ---\n");
      end_.clear();
      const bool waited = session_.client().wait(reconnect_interval);
      if (cli_.terminal.reader_has_gone()) return 0;
      if (!waited) return fail(Error(Errc::cancelled, "interrupted").with("interrupted", true));
    }
  }

 private:
  const std::string& place() const { return session_.client().address(); }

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
    if (std::exchange(lost_, false)) cli_.terminal.note("--- " + place() + " responds again ---\n");
    seen_any_ = true;
    const Result<std::optional<ServerSentEvent>> event = reader_.feed(line);
    if (!event) parse_error_ = event.error();
    if (event && *event) show(**event);
    return event.has_value() && !cli_.terminal.reader_has_gone();
  }
  void show(const ServerSentEvent& event) {
    if (event.name == "end") {
      end_ = event.data["end"].is_string() ? event.data["end"].as_string() : "";
    } else if (event.name == "reset") {
      cli_.terminal.note(event.data["reset"] == Value("too_old")
                             ? "--- too many events since the connection was lost: some are missing ---\n"
                             : "--- the node was restarted: events may be missing ---\n");
    } else if (event.name == "dropped") {
      cli_.terminal.note("--- events arrived faster than they were read: some are missing ---\n");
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
  bool seen_any_ = false, lost_ = false;
};

}  // namespace

Result<int> show_events(const Invocation& args, CliContext& cli) {
  if (cli.output == OutputFormat::name && args.has("output"))
    return fail(Errc::invalid_params, "events cannot be printed with -o name",
                Value{{"hint", "use -o table, json, yaml or ndjson"}});
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  // Events may be awaited for a node that has not joined yet.
  if (auto checked = check_selection(args, cli, **session, UnknownNodes::warn); !checked)
    return fail(checked.error());
  (*session)->cancel_without_reader(cli.terminal);
  return EventFollower(args, cli, **session).run();
}

}  // namespace p2p
