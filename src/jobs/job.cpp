#include "jobs/job.hpp"

#include <algorithm>
#include <array>

#include <p2p/detail/nearest.hpp>

namespace p2p {
namespace {

constexpr std::array<std::string_view, 7> node_statuses{"waiting",   "running",     "done",   "failed",
                                                        "cancelled", "unreachable", "skipped"};
constexpr std::array<std::string_view, 5> job_statuses{"running", "done", "failed", "cancelled",
                                                       "interrupted"};
constexpr std::array<std::string_view, 9> request_members{"command",      "script",     "arguments",
                                                          "select",       "batch",      "batch_wait_ms",
                                                          "max_failures", "timeout_ms", "working_dir"};
constexpr std::size_t max_command = std::size_t{96} << 10;  // bytes: what the kernel takes as one argument
constexpr std::size_t max_shown_command = 4096;
constexpr std::int64_t max_timeout_ms = std::int64_t{366} * 24 * 3600 * 1000;

template <std::size_t N>
std::size_t index_of(const std::array<std::string_view, N>& names, const Value& name) {
  const auto found = std::ranges::find_if(names, [&](std::string_view each) { return name == Value(each); });
  return found == names.end() ? 0 : static_cast<std::size_t>(found - names.begin());
}

std::int64_t number_of(const Value& value) {
  return value.kind() == Value::Kind::integer ? value.as_int() : 0;
}

std::unexpected<Error> invalid(std::string message) { return fail(Errc::invalid_params, std::move(message)); }

Result<void> check_members(const Value& body) {
  if (!body.is_object()) return fail(Errc::invalid_request, "the body must be an object");
  for (const Member& member : body.as_object()) {
    if (std::ranges::find(request_members, member.first) != request_members.end()) continue;
    Error error(Errc::invalid_request, "unknown member " + member.first.substr(0, 64));
    if (const std::string close = nearest(member.first, request_members); !close.empty())
      error.with("hint", "did you mean " + close + "?");
    return fail(std::move(error));
  }
  return {};
}

Result<void> check_what_runs(const Value& body) {
  const Value &command = body["command"], &script = body["script"], &arguments = body["arguments"];
  if (command.is_null() == script.is_null()) return invalid("command: expected either command or script");
  const Value& text = command.is_null() ? script : command;
  const char* const name = command.is_null() ? "script" : "command";
  if (!text.is_string() || text.as_string().find_first_not_of(" \t\r\n") == std::string::npos)
    return invalid(std::string(name) + ": expected a text that is not empty");
  if (text.as_string().contains('\0')) return invalid(std::string(name) + ": contains a zero byte");
  if (!command.is_null() && text.as_string().size() > max_command)
    return invalid("command: longer than 96 KiB; send it as script");
  if (arguments.is_null()) return {};
  if (script.is_null()) return invalid("arguments: only a script takes them");
  if (!arguments.is_array() ||
      !std::ranges::all_of(arguments.as_array(), [](const Value& each) { return each.is_string(); }))
    return invalid("arguments: expected a list of texts");
  if (std::ranges::any_of(arguments.as_array(),
                          [](const Value& each) { return each.as_string().contains('\0'); }))
    return invalid("arguments: one contains a zero byte");
  return {};
}

}  // namespace

Result<JobRequest> JobRequest::read(Value body) {
  if (auto known = check_members(body); !known) return fail(known.error());
  if (auto checked = check_what_runs(body); !checked) return fail(checked.error());
  const Value &timeout = body["timeout_ms"], &folder = body["working_dir"];
  if (!timeout.is_null() &&
      (timeout.kind() != Value::Kind::integer || timeout.as_int() < 0 || timeout.as_int() > max_timeout_ms))
    return invalid("timeout_ms: expected milliseconds, at most a year; 0: no limit");
  if (!folder.is_null() && !text_in(folder).starts_with('/'))
    return invalid("working_dir: expected a path that starts with /");
  Value selection{{"method", "system/start_command"}};
  for (const char* name : {"select", "batch", "batch_wait_ms", "max_failures"})
    if (const Value& value = body[name]; !value.is_null()) selection.set(name, value);
  Result<BroadcastOptions> nodes = BroadcastOptions::read(std::move(selection));
  if (!nodes) return fail(nodes.error());
  const bool has_batch = !body["batch"].is_null();
  return JobRequest{std::move(body), *std::move(nodes), has_batch};
}

std::string JobRequest::text() const {
  const Value& command = body["command"];
  return (command.is_string() ? command : body["script"]).as_string().substr(0, max_shown_command);
}

Value JobNode::to_value() const {
  Value document{{"node_id", id},
                 {"status", node_statuses[static_cast<std::size_t>(status)]},
                 {"return_code", return_code ? Value(*return_code) : Value()},
                 {"duration_ms", duration_ms},
                 {"last_line", last_line.empty() ? Value() : Value(last_line)},
                 {"error", error.empty() ? Value() : Value(error)}};
  return document;
}

Value JobRecord::to_value(bool with_nodes) const {
  const auto count = [&](auto is) { return std::ranges::count_if(nodes, is); };
  Value document{
      {"job_id", id},
      {"command", request.text()},
      {"status", job_statuses[static_cast<std::size_t>(status)]},
      {"node_id", node_id},
      {"by", by.subject},
      {"started_at", started_at},
      {"ended_at", ended_at.empty() ? Value() : Value(ended_at)},
      {"total_count", nodes.size()},
      {"success_count", count([](const JobNode& each) { return each.status == JobNodeStatus::done; })},
      {"failed_count", count([](const JobNode& each) { return each.has_failed(); })},
      {"stopped_by", stopped_by.empty() ? Value() : Value(stopped_by)}};
  if (!with_nodes) return document;
  Value rows = Value::array();
  for (const JobNode& each : nodes) rows.push_back(each.to_value());
  return std::move(document.set("nodes", std::move(rows)));
}

Value JobRecord::to_saved() const {
  Value rows = Value::array();
  for (const JobNode& each : nodes) {
    Value row = each.to_value();
    if (each.lines > 0) row.set("lines", each.lines);
    if (each.is_unknown) row.set("unknown", true);
    if (each.may_still_run) row.set("may_still_run", true);
    rows.push_back(std::move(row));
  }
  Value scopes = Value::array();
  for (const Scope& scope : by.scopes) scopes.push_back(scope.text);
  return to_value(false)
      .set("nodes", std::move(rows))
      .set("request", request.body)
      .set("started_seconds", started_seconds)
      .set("caller", Value{{"subject", by.subject},
                           {"role", role_name(by.role)},
                           {"jti", by.jti},
                           {"amr", by.amr},
                           {"scopes", std::move(scopes)}});
}

Result<JobRecord> JobRecord::from_saved(const Value& saved) {
  Result<JobRequest> request = JobRequest::read(saved["request"]);
  if (!request) return fail(request.error());
  JobRecord job;
  job.id = text_in(saved["job_id"]);
  job.node_id = text_in(saved["node_id"]);
  job.started_at = text_in(saved["started_at"]);
  job.ended_at = text_in(saved["ended_at"]);
  job.stopped_by = text_in(saved["stopped_by"]);
  job.started_seconds = number_of(saved["started_seconds"]);
  job.status = static_cast<JobStatus>(index_of(job_statuses, saved["status"]));
  job.request = *std::move(request);
  const Value& caller = saved["caller"];
  job.by.subject = text_in(caller["subject"]);
  job.by.role = role_of(text_in(caller["role"]));
  job.by.jti = text_in(caller["jti"]);
  job.by.amr = text_in(caller["amr"]);
  job.by.expires = WallTime::max();
  if (const Value& scopes = caller["scopes"]; scopes.is_array())
    for (const Value& scope : scopes.as_array()) job.by.scopes.push_back({text_in(scope)});
  if (job.id.empty() || !saved["nodes"].is_array()) return fail(Errc::parse_error, "not a saved job");
  for (const Value& row : saved["nodes"].as_array()) {
    JobNode& node = job.nodes.emplace_back();
    node.id = text_in(row["node_id"]);
    job.apply_row(row);
    node.lines = static_cast<std::uint64_t>(number_of(row["lines"]));
    node.is_unknown = row["unknown"] == Value(true);
    node.may_still_run = row["may_still_run"] == Value(true);
  }
  return job;
}

void JobRecord::apply_row(const Value& row) {
  const auto node = std::ranges::find(nodes, text_in(row["node_id"]), &JobNode::id);
  if (node == nodes.end()) return;
  node->status = static_cast<JobNodeStatus>(index_of(node_statuses, row["status"]));
  if (!row["return_code"].is_null()) node->return_code = number_of(row["return_code"]);
  node->duration_ms = number_of(row["duration_ms"]);
  node->last_line = text_in(row["last_line"]);
  node->error = text_in(row["error"]);
}

std::vector<std::size_t> JobRecord::apply_stop_rules() {
  const auto failed = static_cast<std::size_t>(std::ranges::count_if(nodes, &JobNode::has_failed));
  const std::optional<Amount>& limit = request.nodes.max_failures;
  if (stopped_by.empty() && limit && failed > limit->limit(nodes.size())) stopped_by = "max_failures";
  std::vector<std::size_t> changed;
  if (stopped_by.empty()) return changed;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (nodes[i].status != JobNodeStatus::waiting) continue;
    nodes[i].status = stopped_by == "cancel" ? JobNodeStatus::cancelled : JobNodeStatus::skipped;
    changed.push_back(i);
  }
  return changed;
}

std::vector<std::size_t> JobRecord::due() const {
  std::vector<std::size_t> all;
  if (!stopped_by.empty()) return all;
  auto running =
      static_cast<std::size_t>(std::ranges::count(nodes, JobNodeStatus::running, &JobNode::status));
  const std::size_t at_once = request.has_batch ? request.nodes.batch.resolve(nodes.size(), 1) : nodes.size();
  for (std::size_t i = 0; i < nodes.size() && running < at_once; ++i) {
    if (nodes[i].status != JobNodeStatus::waiting) continue;
    all.push_back(i);
    ++running;
  }
  return all;
}

bool JobRecord::is_over() const noexcept { return std::ranges::all_of(nodes, &JobNode::has_ended); }

void JobRecord::end(std::string now) {
  ended_at = std::move(now);
  const bool is_done =
      std::ranges::all_of(nodes, [](const JobNode& each) { return each.status == JobNodeStatus::done; });
  const bool is_unknown = std::ranges::any_of(nodes, &JobNode::is_unknown);
  status = is_done                  ? JobStatus::done
           : stopped_by == "cancel" ? JobStatus::cancelled
           : is_unknown             ? JobStatus::interrupted
                                    : JobStatus::failed;
}

}  // namespace p2p
