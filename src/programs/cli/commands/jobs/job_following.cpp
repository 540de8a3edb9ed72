#include "cli/commands/jobs/job_following.hpp"

#include <set>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/secrets/random.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "client/own_token.hpp"
#include "client/response_error.hpp"
#include "jobs/running/job_watcher.hpp"
#include "model/byte_rows.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds pause_before_reconnect{1};
constexpr std::chrono::minutes time_for_reconnect{5};  // or the time limit of a reboot
constexpr std::chrono::seconds max_silence{35};        // the node sends a keep-alive every 15 s

constexpr std::int64_t beyond_job_output = 999'999'999'999'999'999;

Error lost_error(const std::string& job, Error why) {
  return std::move(why).with("hint", "the job continues; to reattach: p2p_admin jobs attach " + job);
}

/// Why the stream of a job has ended early.
Error stream_error(const std::string& job, const Value& code, const std::string& why) {
  if (code == Value(errc_name(Errc::forbidden)))
    return Error(Errc::forbidden, "you may no longer read job " + job + ": " + why)
        .with("hint",
              "removing a rule cancels the jobs that it allowed; list your rules: p2p_admin allow ls");
  return lost_error(job,
                    Error(Errc::node_unreachable, "the node that stores the job does not respond: " + why));
}

JobView view_of(const Invocation& args) {
  if (wants_raw_view(args)) return JobView::raw;
  return args.values_of("group").empty() ? JobView::lines : JobView::groups;
}

/// Reads the rows of one job into a JobOutput.
class JobReader {
 public:
  JobReader(const Invocation& args, CliContext& cli, const Value& job, JobInput* input = nullptr)
      : cli_(cli),
        input_(input),
        longest_outage_(std::max<std::chrono::milliseconds>(
            time_for_reconnect, std::chrono::milliseconds(job["timeout_ms"].get<std::int64_t>()))),
        id_(cell_text(job["job_id"])),
        output_(cli, job, wants_only_rows(args, cli) ? JobView::summary : view_of(args)) {}

  /// The job's document at its end; null when the reader of stdout has gone.
  Result<Value> follow(NodeSession& session);
  Result<void> read_log(NodeSession& session);
  /// Tells the job that it need not wait for this reader. A failure only delays a job with much output.
  void leave(P2PClient& client) const;
  /// After Ctrl-C, no further node gets the input.
  void forget_input() { input_ = nullptr; }
  /// Makes `follow` return the running job's document when only machines that are off remain.
  void stop_at_offline_machines(const Value& job);
  [[nodiscard]] JobOutput& output() { return output_; }

 private:
  [[nodiscard]] QueryBuilder query(std::int64_t after, std::string_view format) const;
  Result<void> read_stream(P2PClient& client);
  bool take_row(const ByteRow& stored);
  void take_state(const Value& node);
  [[nodiscard]] bool only_offline_remain() const {
    return stops_at_offline_ && active_.empty() && !offline_.empty();
  }

  CliContext& cli_;
  JobInput* input_;  // may be null
  const std::chrono::milliseconds longest_outage_;
  const std::string id_;
  JobOutput output_;
  bool is_revoked_ = false, stops_at_offline_ = false;
  std::set<std::string> active_, offline_;  // the nodes that have not ended
  Value end_;
  std::optional<Error> keeper_error_;
  std::optional<Instant> lost_since_;
};

QueryBuilder JobReader::query(std::int64_t after, std::string_view format) const {
  QueryBuilder query(job_path(id_) + "/output");
  query.add("after", std::to_string(after));
  query.add("format", std::string(format)).add("reader", job_reader_name());
  return query;
}

void JobReader::leave(P2PClient& client) const {
  (void)client.get(query(beyond_job_output, "chunks").text());
}

void JobReader::stop_at_offline_machines(const Value& job) {
  stops_at_offline_ = !job["wait_offline_ms"].is_null();
  active_.clear();
  offline_.clear();
  for (std::size_t i = 0; stops_at_offline_ && i < job["nodes"].size(); ++i)
    active_.insert(cell_text(job["nodes"][i]["node_id"]));
}

void JobReader::take_state(const Value& node) {
  const std::string id = cell_text(node["node_id"]);
  active_.erase(id);
  offline_.erase(id);
  if (node["outcome"].is_null()) (node["offline"] == Value(true) ? offline_ : active_).insert(id);
}

bool JobReader::take_row(const ByteRow& stored) {
  const Result<Value> row = parse_response_body(stored.line);
  is_revoked_ = row && (*row)["end"] == Value("token_revoked");
  if (!row || row->find("end") != nullptr)
    return true;  // of the stream: the node stops, the token has expired
  if (const Value& why = (*row)["error"]; why.is_string() && row->find("node_id") == nullptr) {
    keeper_error_ = stream_error(id_, (*row)["code"], why.as_string());
    return true;
  }
  if (std::exchange(lost_since_, std::nullopt)) cli_.terminal.note("--- reconnected ---\n");
  if (const Value& ended = (*row)["job"]; ended.is_object()) end_ = ended;
  output_.show(*row, stored.bytes);
  if (input_ != nullptr && (*row)["node"].is_object()) input_->take((*row)["node"]);
  if (stops_at_offline_ && (*row)["node"].is_object()) take_state((*row)["node"]);
  return !cli_.terminal.reader_has_gone() && !only_offline_remain() &&
         (input_ == nullptr || !input_->needs_refresh());
}

Result<void> JobReader::read_stream(P2PClient& client) {
  const ClientRequest request{.target = query(output_.resume_position(), "bytes").add("follow", "1").text(),
                              .headers = "Accept: application/octet-stream\r\n",
                              .max_silence = max_silence,
                              .has_byte_rows = true};
  const auto take = [this](std::string_view row) {
    return take_row(first_byte_row(row).value_or(ByteRow{}));
  };
  const Result<ClientResponse> response = client.has_open_stream()
                                              ? client.continue_stream(request, take)
                                              : client.stream(request, "application/octet-stream", take);
  if (!response) return fail(response.error());
  if (response->status >= 400) return fail(parse_response(*response, client.address()).error());
  return {};
}

/// A node that restarts refuses requests, or does not know the other nodes, for a moment.
bool may_pass(const Error& error) {
  const Errc code = error.code();
  return code == Errc::node_unreachable || code == Errc::node_not_found || code == Errc::unavailable ||
         code == Errc::draining || code == Errc::timeout;
}

Result<Value> JobReader::follow(NodeSession& session) {
  P2PClient& client = session.client();
  client.set_timeout({});
  session.cancel_without_reader(cli_.terminal);
  while (true) {
    const Instant began = cli_.clock.now();
    const Result<void> read = read_stream(client);
    if (!end_.is_null() || cli_.terminal.reader_has_gone()) return end_;
    if (client.cancelled()) return fail(interrupted_error());
    if (only_offline_remain()) {
      client.set_timeout(max_silence);
      leave(client);
      Result<Value> job = client.get(job_path(id_));
      if (!job || (*job)["status"] == Value("running")) return job;
      stops_at_offline_ = false;  // it has ended meanwhile, and the rest is in its log
      client.set_timeout({});
      continue;
    }
    if (input_ != nullptr && input_->needs_refresh()) {
      client.set_timeout(max_silence);
      input_->refresh();
      client.set_timeout({});
      continue;
    }
    if (auto ended = is_revoked_ ? find_ended_login(client.unchecked_channel_access()) : std::nullopt)
      return fail(ended->code(), ended->message() + "; that has cancelled the job " + id_, ended->detail());
    if (is_revoked_)
      return fail(
          Errc::unauthenticated, "your token was revoked, which cancels the jobs that were started with it",
          Value{
              {"hint", "if you still have access, see the job's result with: p2p_admin jobs attach " + id_}});
    if (keeper_error_) return fail(*keeper_error_);
    if (!read && !may_pass(read.error())) return fail(read.error());
    const Instant now = cli_.clock.now();
    if (!lost_since_)
      cli_.terminal.note(
          fmt::format("--- {} does not respond; the job continues, and this command is reconnecting ---\n",
                      client.address()));
    // A silent job shows no row, but a connection that lasted has received keep-alives.
    if (!lost_since_ || now - began > 2 * max_silence) lost_since_ = now;
    if (now - *lost_since_ > longest_outage_)
      return fail(lost_error(id_, Error(Errc::node_unreachable, client.address() + " no longer responds")));
    if (!session.fail_over() && !client.wait(pause_before_reconnect)) return fail(interrupted_error());
  }
}

Result<void> JobReader::read_log(NodeSession& session) {
  P2PClient& client = session.client();
  for (std::int64_t after = 0; !cli_.terminal.reader_has_gone();) {
    client.set_timeout(session.timeout());  // for each page: a pager may take any time between them
    const Result<Value> page = client.get(query(after, "chunks").text());
    if (!page) return fail(page.error());
    for (const Value& row : (*page)["output"].as_array()) output_.show(row);
    if ((*page)["output"].size() == 0 || (*page)["next"].is_null()) break;
    after = (*page)["next"].get<std::int64_t>();
  }
  return {};
}

/// After Ctrl-C: ends the job and shows the rest. A second Ctrl-C leaves at once.
int cancel_and_finish(const Invocation& args, CliContext& cli, const std::string& job, JobReader& reader) {
  cli.terminal.err(fmt::format("cancelling job {}; press Ctrl-C again to exit immediately\n", job));
  reader.forget_input();
  reader.stop_at_offline_machines({});
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  const Result<Value> cancelled =
      session ? (*session)->client().remove(job_path(job)) : fail(session.error());
  const Result<Value> end = cancelled ? reader.follow(**session) : cancelled;
  if (!end) (void)reader.output().abort(end.error());
  if (!end) cli.terminal.err("the job may still be running: p2p_admin jobs cancel " + job + '\n');
  if (end && !end->is_null()) reader.output().finish(*end);
  return exit_interrupted;
}

/// The job continues without its reader, whose connection was interrupted. Returns the job after at most `wait`; null when
/// its node does not respond.
Value leave_job(const Invocation& args, CliContext& cli, const std::string& id, const JobReader& reader,
                std::chrono::milliseconds wait) {
  constexpr std::chrono::seconds time_for_node{2};
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return {};
  (*session)->client().set_timeout(time_for_node + wait);
  reader.leave((*session)->client());
  return await_job((*session)->client(), id, wait).value_or(Value());
}

/// `| head`: a short job can still give its exit status. That of a long one is not known, which is no success.
int finish_without_reader(CliContext& cli, const std::string& id, const Value& job) {
  if (job["status"] == Value("done")) {
    cli.terminal.err(job_warning_lines(job));
    return 0;
  }
  if (job.is_null() || job["status"] == Value("running"))
    cli.terminal.err(
        fmt::format("standard output was closed before the job ended; to see the job's result: p2p_admin "
                    "jobs attach {}\n",
                    id));
  else
    cli.terminal.err(job_summary_text(job));
  return exit_partial;
}

}  // namespace

const std::string& job_reader_name() {
  static const std::string name = [] {
    const Terminal::Info streams = Terminal::detect(0);
    const bool has_person = streams.out_is_terminal && streams.err_is_terminal;
    return fmt::format("{}{}", has_person ? JobWatcher::reader_prefix : "", SystemRandom().next());
  }();
  return name;
}

void confirm_job_watched(P2PClient& client, const std::string& job) {
  // A terminal that has hung up is no longer one.
  if (!job_reader_name().starts_with(JobWatcher::reader_prefix) || !Terminal::detect(0).out_is_terminal)
    return;
  client.set_timeout(JobWatcher::time_to_confirm);
  (void)client.get(
      fmt::format("{}/output?after={}&reader={}", job_path(job), beyond_job_output, job_reader_name()));
}

bool wants_raw_view(const Invocation& args) { return !args.values_of("raw").empty(); }

bool wants_only_rows(const Invocation& args, const CliContext& cli) {
  return args.command->prints_list && cli.output != OutputFormat::table && cli.output != OutputFormat::wide;
}

std::string job_path(std::string_view job) { return "/jobs/" + percent_encoded(job); }

Result<void> check_raw_view(const Invocation& args, const CliContext& cli, const Value& job) {
  if (!wants_raw_view(args)) return {};
  if (args.has("group") || is_machine_readable(cli.output))
    return fail(Errc::invalid_params, "--raw: cannot be combined with --group, or with JSON or YAML output");
  // Only a plan tells which of the variables are secrets.
  if (const Value& names = job[job["secrets"].is_null() ? "vars" : "secrets"]; names.size() > 0)
    return fail(
        Errc::invalid_params,
        "--raw: the job uses " + cell_text(names) + ", and masking secrets can alter the bytes of its output",
        Value{{"hint", "let the command write a file, and fetch it with p2p_admin cp"}});
  if (const std::size_t count = job["nodes"].size(); count != 1)
    return fail(Errc::invalid_params, fmt::format("--raw: needs exactly one node, not {}", count),
                Value{{"hint", "p2p_admin run --node NAME --raw -- COMMAND"}});
  return {};
}

Result<Value> await_job(P2PClient& client, const std::string& job, std::chrono::milliseconds longest) {
  constexpr std::chrono::milliseconds interval{50};
  const Instant until = client.loop().clock().now() + longest;
  while (true) {
    Result<Value> document = client.get(job_path(job));
    if (!document || (*document)["status"] != Value("running") || client.loop().clock().now() >= until)
      return document;
    if (!client.wait(interval)) return fail(interrupted_error());
  }
}

Result<Value> post_followed_job(P2PClient& client, const Value& body) {
  const Result<ClientResponse> response =
      client.open_stream({.method = "POST",
                          .target = "/jobs?follow=1&format=bytes&reader=" + job_reader_name(),
                          .body = json::dump(body)},
                         "application/octet-stream");
  return response ? parse_response(*response, client.address()) : fail(response.error());
}

Result<int> follow_job(const Invocation& args, CliContext& cli, NodeSession& session, const Value& job,
                       OnInterrupt on_interrupt, JobInput* input) {
  const std::string id = cell_text(job["job_id"]);
  JobReader reader(args, cli, job, input);
  if (on_interrupt == OnInterrupt::cancel_job) reader.stop_at_offline_machines(job);
  const Result<Value> end = reader.follow(session);
  if (cli.terminal.reader_has_gone())
    return finish_without_reader(cli, id, leave_job(args, cli, id, reader, std::chrono::seconds(1)));
  if (!end && session.client().cancelled()) {
    if (on_interrupt == OnInterrupt::cancel_job) return cancel_and_finish(args, cli, id, reader);
    cli.terminal.err(fmt::format("the job continues; to cancel it: p2p_admin jobs cancel {}\n", id));
    (void)leave_job(args, cli, id, reader, {});
  }
  if (!end) return reader.output().abort(end.error());
  const bool is_complete = reader.output().finish(*end);
  if ((*end)["status"] == Value("running"))
    cli.terminal.err(
        fmt::format("the job continues; to follow it: p2p_admin jobs attach {0}   to cancel it: p2p_admin "
                    "jobs cancel {0}\n",
                    id));
  else if ((*end)["status"] != Value("done") && on_interrupt == OnInterrupt::cancel_job)
    confirm_job_watched(session.client(), id);
  return is_complete && (*end)["status"] == Value("done") ? 0 : exit_partial;
}

Result<int> print_job_log(const Invocation& args, CliContext& cli, NodeSession& session, const Value& job) {
  JobReader reader(args, cli, job);
  if (auto read = reader.read_log(session); !read) return reader.output().abort(read.error());
  return cli.terminal.reader_has_gone() || reader.output().finish(job) ? 0 : exit_partial;
}

void warn_of_incomplete_job_list(CliContext& cli, const Value& document) {
  std::vector<std::string> silent;
  for (const Value& node : document["nodes"].as_array())
    if (node["outcome"] != Value("ok"))
      silent.push_back(fmt::format("{} ({})", cell_text(node["node_id"]), absence_word(node)));
  if (!silent.empty())
    cli.terminal.err(
        fmt::format("the list is incomplete: the jobs stored on {} could not be fetched; check those nodes "
                    "with p2p_admin nodes\n",
                    names_text(silent, all_names)));
}

}  // namespace p2p
