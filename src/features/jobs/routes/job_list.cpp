#include "jobs/routes/job_list.hpp"

#include <algorithm>
#include <list>
#include <ranges>
#include <tuple>

#include <fmt/ranges.h>

#include "base/text/lower_case.hpp"
#include "base/time/calendar_time.hpp"
#include "jobs/kinds/job_kind.hpp"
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
std::string kind_of_summary(const JobSummary& job) {
  if (!job.work.kind.empty()) return job.work.kind;
  if (job.work.reboot) return std::string(reboot_kind().name());
  JobSpec spec{.work = CommandJob{.text = job.command, .account = job.work.account}};
  upgrade_kind().recognise(spec);
  return std::string(kind_of(spec).name());
}

struct ListedJob {
  JobSummary summary;
  Value original;  ///< may have members of a later release
};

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

  [[nodiscard]] bool matches(const JobSummary& job) const {
    return (states.empty() || std::ranges::count(states, job.status) > 0) &&
           (kinds.empty() || std::ranges::count(kinds, kind_of_summary(job)) > 0) &&
           (runbook.empty() || job.work.options.runbook == runbook) && job.started_at >= since &&
           is_visible_to_token(*caller, job);
  }
};

/// Running jobs are always listed, however old they are: the list is how users find them again.
void keep_newest(std::list<ListedJob>& jobs, std::size_t limit) {
  const auto order = [](const ListedJob& job) { return std::tie(job.summary.started_at, job.summary.id); };
  jobs.sort([&](const ListedJob& one, const ListedJob& other) { return order(one) > order(other); });
  auto kept =
      static_cast<std::size_t>(std::ranges::count_if(jobs, &JobSummary::is_running, &ListedJob::summary));
  for (auto job = jobs.begin(); job != jobs.end();)
    job = job->summary.is_running() || ++kept <= limit ? std::next(job) : jobs.erase(job);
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
    std::list<ListedJob> jobs;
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
        for (Value& original : row.result.make_array()) {
          JobSummary job = readable_part<JobSummary>(original);
          if (!filter.matches(job)) continue;
          ++found->total;
          found->jobs.push_back({std::move(job), std::move(original)});
        }
        keep_newest(found->jobs, limit);  // many nodes may have some hundred each
      },
      [found, respond = responder(api, request, exchange)](Array accounts) {
        Array jobs;
        for (ListedJob& job : found->jobs) jobs.push_back(std::move(job.original));
        respond(Value{{"jobs", Value(std::move(jobs))},
                      {"total", found->total},
                      {"nodes", Value(std::move(accounts))}});
      });
}

}  // namespace p2p
