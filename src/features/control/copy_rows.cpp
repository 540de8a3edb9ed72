#include "control/copy_rows.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/text/utf8.hpp"

namespace p2p {
namespace {

/// A response holds this much for each node.
constexpr std::size_t max_copy_text = 500, max_copy_word = 100, max_failing_names = 20, max_copy_limits = 16;

Value bounded_text(const Value& value, std::size_t limit = max_copy_word) {
  if (!value.is_string()) return {};
  const std::string_view text = value.as_string();
  if (text.size() <= limit) return value;
  while (limit > 0 && utf8_length(text.substr(limit)) == 0) --limit;
  return std::string(text.substr(0, limit)) + "...";
}

Value bounded_names(const Value& names) {
  Value kept = Value::array();
  for (std::size_t i = 0; i < std::min(names.size(), max_failing_names); ++i)
    if (names[i].is_string()) kept.push_back(bounded_text(names[i]));
  if (names.size() > max_failing_names) kept.push_back("...");
  return kept;
}

bool is_count(const Value& value) { return value.kind() == Value::Kind::integer && value.as_int() >= 0; }

void add_count(std::int64_t& sum, const Value& count) {
  if (is_count(count)) sum += std::min(count.as_int(), std::numeric_limits<std::int64_t>::max() - sum);
}

/// "compile: shop/main.cpp:3: expected ';'"
std::string failure_text(const Value& reason) {
  std::string text = reason["step"].is_string() ? reason["step"].as_string() + ": " : "";
  if (reason["file"].is_string())
    text += reason["file"].as_string() +
            (is_count(reason["line"]) ? ':' + std::to_string(reason["line"].as_int()) : "") + ": ";
  const Value& message = reason.is_string() ? reason : reason["message"];
  return message.is_string() ? text + message.as_string() : text;
}

Value copy_reason(const Value& report) {
  if (!report["reason"].is_null()) return failure_text(report["reason"]);
  const Value& refused = report["update"]["reason"];
  return refused.is_null() ? report["problem"] : Value("update failed: " + failure_text(refused));
}

/// The index in CopyTotals::health_states, or their number.
std::size_t health_index(const Value& health) {
  const auto& states = CopyTotals::health_states;
  if (!health["state"].is_string()) return states.size();
  return static_cast<std::size_t>(std::ranges::find(states, health["state"].as_string()) - states.begin());
}

Value copy_health(const Value& report) {
  if (!report["status"].is_string()) return Value{{"state", "unknown"}};
  if (report["status"] != Value("running")) return {};
  const Value& given = report["health"];
  if (given.is_null()) return Value{{"state", "unchecked"}};
  Value health{
      {"state", health_index(given) < CopyTotals::health_states.size() ? given["state"] : "unknown"}};
  for (const char* key : {"reason", "since", "warning"})
    if (given[key].is_string()) health.set(key, bounded_text(given[key], max_copy_text));
  if (given["warming_up"] == Value(true)) health.set("warming_up", true);
  for (const char* key : {"failing_timers", "failing_methods", "overdue_timers", "crashed_tasks"})
    if (given[key].is_array()) health.set(key, bounded_names(given[key]));
  return health;
}

/// Returns null if any limit is malformed, because a shortened list would look complete.
Value copy_confinement(const Value& given) {
  if (!given["limits"].is_array() || given["limits"].size() > max_copy_limits) return {};
  Value limits = Value::array();
  for (const Value& limit : given["limits"].as_array()) {
    if (!limit["name"].is_string() || !is_count(limit["value"]) || !limit["enforced_by"].is_string())
      return {};
    Value row{{"value", limit["value"]}};
    for (const char* key : {"name", "enforced_by", "missing_controller"})
      if (limit[key].is_string()) row.set(key, bounded_text(limit[key]));
    limits.push_back(std::move(row));
  }
  Value confinement{{"limits", std::move(limits)}};
  for (const char* key : {"account", "unit", "why_shared"})
    if (given[key].is_string()) confinement.set(key, bounded_text(given[key], max_copy_text));
  return confinement;
}

Value copy_process(const Value& given) {
  Value process = Value::object();
  for (const char* key : {"pid", "port", "relay"})
    if (is_count(given[key])) process.set(key, given[key]);
  if (given["address"].is_string()) process.set("address", bounded_text(given["address"]));
  return process;
}

}  // namespace

Value copy_row(const std::string& node, const Value& report) {
  Value row{{"node_id", node},
            {"status", report["status"].is_string() ? bounded_text(report["status"]) : "unknown"},
            {"version", bounded_text(report["version"])},
            {"program", bounded_text(report["program"])},
            {"health", copy_health(report)},
            {"reason", bounded_text(copy_reason(report), max_copy_text)}};
  for (const char* key : {"calls", "errors", "memory_bytes", "restarts"})
    row.set(key, is_count(report[key]) ? report[key] : Value());
  for (const char* key : {"p50_ms", "p95_ms"})
    row.set(key, is_count(report[key]) || report[key].kind() == Value::Kind::real ? report[key] : Value());
  if (report["package"].is_string()) row.set("package", bounded_text(report["package"]));
  if (report["kind"] == Value("program")) row.set("kind", "program");
  if (report["process"].is_object()) row.set("process", copy_process(report["process"]));
  if (Value confinement = copy_confinement(report["confinement"]); !confinement.is_null())
    row.set("confinement", std::move(confinement));
  return row;
}

void sort_copies(Array& rows) {
  std::ranges::sort(rows, {}, [](const Value& row) {
    const bool has_failed = row["status"] == Value("failed") || row["status"] == Value("error");
    return std::pair(has_failed ? 0 : health_index(row["health"]),
                     std::string_view(row["node_id"].as_string()));
  });
}

void CopyTotals::add(const Value& row) {
  const std::string& status = row["status"].as_string();
  ++copies_;
  is_program_ = is_program_ || row["kind"] == Value("program");
  if (status == "running") ++running_;
  if (status == "running" && row["confinement"]["account"].is_null()) ++sharing_;
  // In alphabetical order, "error" and "failed" come before "starting", "stopped" and "unknown".
  status_ = running_ > 0 ? "running" : std::min(status_, status);
  if (!row["calls"].is_null()) ++counted_;
  add_count(calls_, row["calls"]);
  add_count(errors_, row["errors"]);
  if (const std::size_t at = health_index(row["health"]); at < by_health_.size()) ++by_health_[at];
}

Value CopyTotals::row(const std::string& name) const {
  Value health;
  for (std::size_t at = 0; at < by_health_.size() && health.is_null(); ++at)
    if (by_health_[at] > 0) health = Value{{"state", health_states[at]}, {"copies", by_health_[at]}};
  Value totals{{"name", name},
               {"status", status_},
               {"total", copies_},
               {"running", running_},
               {"sharing_account", name == "system" ? 0 : sharing_},
               {"health", std::move(health)},
               {"calls", counted_ > 0 ? Value(calls_) : Value()},
               {"errors", counted_ > 0 ? Value(errors_) : Value()}};
  if (is_program_) totals.set("kind", "program");
  return totals;
}

}  // namespace p2p
