#include "cli/commands/jobs/unit_job.hpp"

#include <map>
#include <set>

#include "base/json/json.hpp"
#include "cli/commands/jobs/job_following.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "client/response_error.hpp"
#include "fleet/broadcast.hpp"
#include "jobs/planning/job_request.hpp"
#include "jobs/routes/unit_broadcast.hpp"

namespace p2p {
namespace {

class UnitJobReader {
 public:
  UnitJobReader(const Value& job, const LineHandler& take, const Clock& clock)
      : id_(text_in(job["job_id"])),
        trace_(text_in(job["trace_id"])),
        take_(take),
        clock_(clock),
        began_(clock.now()),
        job_(job) {}

  /// The list of nodes knows when a machine that is off was last seen.
  void begin(P2PClient& client) {
    const Value& nodes = std::as_const(job_)["nodes"];
    Value start{
        {"broadcast_id", id_}, {"total_count", nodes.size()}, {"nodes", string_array(node_ids_in(nodes))}};
    for (const char* member : {"lacking", "stale_facts", "where_warnings"})
      if (const Value* value = job_.find(member)) facts_.set(member, *value);
    take_(json::dump(Value{{"start", with_facts(std::move(start))}}));
    BroadcastOptions off;
    for (const Value& node : nodes.as_array())
      if (node["was_off"] == Value(true)) off.select.nodes.push_back(text_in(node["node_id"]));
    if (off.select.nodes.empty()) return;
    const Result<Value> rows = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
    if (!rows) return;
    ChosenNodes chosen = choose_nodes(off, read_node_rows((*rows)["nodes"]), {});
    for (FanOutRow& row : chosen.off) show(row.take_value());
  }

  /// Until the job or the stream ends.
  Result<void> read(P2PClient& client) {
    const Result<ClientResponse> response =
        client.stream({.target = job_path(id_) + "/output?follow=1&reader=" + job_reader_name(),
                       .headers = "Accept: application/x-ndjson\r\n"},
                      "application/x-ndjson", [this](std::string_view line) {
                        const Value row = parse_response_body(line).value_or(Value());
                        if (row["node"]["call"].is_object()) show_node(row["node"]);
                        if (row["job"].is_object()) update(row["job"]);
                        return true;
                      });
    if (has_ended()) return {};
    if (!response) return fail(response.error());
    if (response->status >= 400) return fail(parse_response(*response, client.address()).error());
    return fail(Errc::node_unreachable,
                client.address() + " closed the connection before the end of the job");
  }

  void update(const Value& job) {
    job_ = job;
    for (const Value& node : job["nodes"].as_array()) show_node(node);
  }

  [[nodiscard]] bool has_ended() const { return job_["status"] != Value("running"); }

  void finish(bool has_timed_out) {
    update(Value(job_));
    Value outcomes = Value::object();
    for (const auto& [outcome, count] : counts_) outcomes.set(outcome, count);
    const bool is_complete = has_ended() && !has_timed_out && counts_["ok"] == shown_.size();
    take_(json::dump(Value{{"summary", with_facts(Value{{"broadcast_id", id_},
                                                        {"job_id", job_["job_id"]},
                                                        {"success_count", counts_["ok"]},
                                                        {"total_count", shown_.size()},
                                                        {"outcomes", std::move(outcomes)},
                                                        {"stopped_by", has_timed_out ? Value("total_timeout")
                                                                                     : job_["stopped_by"]},
                                                        {"quorum_reached", nullptr},
                                                        {"duration_ms", milliseconds(clock_.now() - began_)},
                                                        {"self_excluded", false},
                                                        {"target_domain", nullptr},
                                                        {"running", false},
                                                        {"complete", is_complete},
                                                        {"trace_id", trace_}})}}));
  }

 private:
  [[nodiscard]] Value with_facts(Value object) const {
    for (const auto& [member, value] : facts_.as_object()) object.set(member, value);
    return object;
  }

  void show_node(const Value& node) {
    if (node["outcome"].is_null()) return;
    show(unit_broadcast_row(readable_part<JobNodeRow>(node), text_in(job_["stopped_by"]),
                            why_node_failed(node, job_)));
  }

  void show(const Value& row) {
    if (!shown_.insert(text_in(row["node_id"])).second) return;
    ++counts_[text_in(row["outcome"])];
    take_(json::dump(row));
  }

  const std::string id_, trace_;
  const LineHandler& take_;
  const Clock& clock_;
  const Instant began_;
  Value job_, facts_ = Value::object();
  std::set<std::string> shown_;
  std::map<std::string, std::size_t> counts_;
};

bool is_past_deadline(const NodeSession& session, const Clock& clock) {
  return clock.now() >= session.deadline().value_or(Instant::max());
}

/// A stream also ends when its token expires, so it is opened again as long as the job's node responds.
Result<void> read_unit_job(NodeSession& session, const Clock& clock, const std::string& id,
                           UnitJobReader& reader) {
  using namespace std::chrono_literals;
  P2PClient& client = session.client();
  while (true) {
    const std::optional<Instant> deadline = session.deadline();
    client.set_timeout(
        deadline ? std::max(1ms, std::chrono::ceil<std::chrono::milliseconds>(*deadline - clock.now()))
                 : 0ms);
    Result<void> read = reader.read(client);
    if (read || is_past_deadline(session, clock) || !client.wait(250ms)) return read;
    client.set_timeout(2s);
    const Result<Value> job = client.get(job_path(id));
    if (!job) return read;
    reader.update(*job);
    if (reader.has_ended()) return {};
  }
}

/// On a connection of its own, since Ctrl-C has closed the first one.
Result<void> cancel_unit_job(const Invocation& args, CliContext& cli, const std::string& id,
                             UnitJobReader& reader) {
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open_unchecked(args, cli, false);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  client.set_timeout(std::chrono::seconds(10));
  const Result<Value> cancelled = client.remove(job_path(id));
  return cancelled ? reader.read(client) : fail(cancelled.error());
}

}  // namespace

Result<void> follow_unit_job(const Invocation& args, CliContext& cli, NodeSession& session, const Value& job,
                             const LineHandler& take) {
  const std::string id = text_in(job["job_id"]);
  UnitJobReader reader(job, take, cli.clock);
  reader.begin(session.client());
  Result<void> read = reader.has_ended() ? Result<void>() : read_unit_job(session, cli.clock, id, reader);
  const bool has_timed_out = !read && is_past_deadline(session, cli.clock);
  if (!read && (has_timed_out || session.client().cancelled())) read = cancel_unit_job(args, cli, id, reader);
  if (!read)
    return fail(read.error().with("hint", "to see where the unit was changed: p2p_admin jobs show " + id));
  reader.finish(has_timed_out);
  confirm_job_watched(session.client(), id);
  return {};
}

}  // namespace p2p
