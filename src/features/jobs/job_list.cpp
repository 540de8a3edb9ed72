#include "jobs/job_list.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/ranges.h>

#include "base/calendar_time.hpp"
#include "base/lower_case.hpp"
#include "jobs/job_kind.hpp"
#include "service_layer/lists/read_nodes.hpp"

namespace p2p {
namespace {

/// Those of `known` that a parameter lists with commas; none if it is absent.
Result<std::vector<std::string>> listed_words(const Query& query, std::string_view name,
                                              std::span<const std::string_view> known) {
  std::vector<std::string> words;
  for (const auto word : std::views::split(query.get(name), ','))
    if (std::ranges::count(known, words.emplace_back(lower_case(std::string(word.begin(), word.end())))) == 0)
      return fail(Errc::invalid_request,
                  fmt::format("{}: expected one or more of {}", name, fmt::join(known, ", ")));
  return words;
}

/// Nodes of release 1.2.0 do not name it.
std::string kind_of_document(const Value& job) {
  if (job["kind"].is_string()) return job["kind"].as_string();
  const Result<JobSpec> spec =
      read_job_spec(job["reboot"].is_null() ? Value{{"command", job["command"]}, {"as", job["as"]}}
                                            : Value{{"reboot", job["reboot"]}});
  return std::string(kind_of(spec.value_or(JobSpec())).name());
}

struct JobFilter {
  std::vector<std::string> states, kinds;
  std::string since, runbook;
  CallerPtr caller;

  static Result<JobFilter> read(const Query& query, WallTime now, const CallerPtr& by) {
    std::vector<std::string_view> names;
    for (const JobKind* kind : job_kinds()) names.push_back(kind->name());
    const auto of_state = listed_words(query, "state", job_statuses),
               of_kind = listed_words(query, "kind", names);
    if (!of_state || !of_kind) return fail((of_state ? of_kind : of_state).error());
    const Result<WallTime> from = query.has("since") ? read_since(query.get("since"), now) : WallTime();
    if (!from) return fail(from.error());
    return JobFilter{*of_state, *of_kind, rfc3339(*from), std::string(query.get("runbook")), by};
  }

  [[nodiscard]] bool matches(const Value& job) const {
    return (states.empty() || std::ranges::count(states, text_in(job["status"])) > 0) &&
           (kinds.empty() || std::ranges::count(kinds, kind_of_document(job)) > 0) &&
           (runbook.empty() || job["runbook"] == Value(runbook)) && text_in(job["started_at"]) >= since &&
           is_visible_to_token(*caller, job);
  }
};

/// Running jobs are always listed, however old they are: the list is how users find them again.
void keep_newest(Array& jobs, std::size_t limit) {
  std::ranges::sort(jobs, std::greater(), [](const Value& job) {
    return std::pair(job["started_at"].get<std::string>(), job["job_id"].get<std::string>());
  });
  const auto is_running = [](const Value& job) { return job["status"] == Value("running"); };
  std::size_t room =
      limit - std::min(limit, static_cast<std::size_t>(std::ranges::count_if(jobs, is_running)));
  Array kept;
  for (Value& job : jobs) {
    if (!is_running(job) && room == 0) continue;
    if (!is_running(job)) --room;
    kept.push_back(std::move(job));
  }
  jobs = std::move(kept);
}

}  // namespace

void respond_job_list(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<std::size_t> limit = query->count("limit", 100, 1000);
  if (!limit) return respond_error(api, request, exchange, limit.error());
  const Result<JobFilter> filter = JobFilter::read(*query, api.clock.wall(), request.caller);
  if (!filter) return respond_error(api, request, exchange, filter.error());
  struct Found {
    Array jobs;
    std::size_t total = 0;
  };
  const auto found = std::make_shared<Found>();
  BroadcastOptions all;
  all.include_self = true;
  all.include_left = true;
  read_nodes(
      api, request, "list_jobs", query->has("node") ? Value{{"node", query->get("node")}} : Value::object(),
      choose_nodes(all, api.node.known_nodes(), {}).ids,
      [found, limit = *limit, filter = *filter](FanOutRow& row) {
        if (!row.ok() || !row.result.is_array()) return;
        std::erase_if(row.result.make_array(), [&](const Value& job) { return !filter.matches(job); });
        found->total += row.result.size();
        std::ranges::move(row.result.make_array(), std::back_inserter(found->jobs));
        keep_newest(found->jobs, limit);  // many nodes may have some hundred each
      },
      [found, respond = responder(api, request, exchange)](Array accounts) {
        respond(Value{{"jobs", Value(std::move(found->jobs))},
                      {"total", found->total},
                      {"nodes", Value(std::move(accounts))}});
      });
}

}  // namespace p2p
