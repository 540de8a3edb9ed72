#include "records/logs/log_query.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "base/time/calendar_time.hpp"
#include "model/call.hpp"
#include "service_layer/lists/list_query.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {
namespace {

Result<bool> read_flag(const Query& query, std::string_view name) {
  if (!query.has(name)) return false;
  const auto value = query.get(name);
  if (value == "1" || value == "true" || value.empty()) return true;
  if (value == "0" || value == "false") return false;
  return fail(Errc::invalid_request, std::string(name) + ": expected 1 or 0");
}

Result<void> read_follow(const Query& query, LogQuery& log) {
  const Result<bool> follow = read_flag(query, "follow");
  if (!follow) return fail(follow.error());
  log.follow = *follow;
  if (!log.follow)
    return query.has("tail")
               ? fail(Errc::invalid_request, "tail: only valid with follow=1; use limit instead")
               : Result<void>{};
  for (const char* name : {"limit", "cursor", "sort", "fields"})
    if (query.has(name))
      return fail(Errc::invalid_request,
                  std::string(name) + ": not valid with follow=1; use tail=N for past lines");
  log.tail = query.has("since") ? LogQuery::max_tail : LogQuery::default_tail;
  if (query.get("tail") == "0") {
    log.tail = 0;
    return {};
  }
  const Result<std::size_t> tail = query.count("tail", log.tail, LogQuery::max_tail);
  if (!tail) return fail(tail.error());
  log.tail = *tail;
  return {};
}

Result<void> read_page(const Query& query, LogQuery& log) {
  const Result<std::size_t> limit = query.count("limit", log.limit, ListQuery::max_limit);
  if (!limit) return fail(limit.error());
  log.limit = *limit;
  log.query_digest = digest_of_query(query, "logs");
  if (query.has("cursor")) {
    Result<std::string> cursor = read_cursor(log.query_digest, query.get("cursor"));
    if (!cursor) return fail(cursor.error());
    log.cursor = *std::move(cursor);
  }
  const std::string_view sort = query.get("sort");
  log.newest_first = sort == "-timestamp";
  if (query.has("sort") && sort != "timestamp" && !log.newest_first)
    return fail(Errc::invalid_request, "sort: expected timestamp or -timestamp");
  std::string_view names = query.get("fields");
  while (!names.empty()) {
    const auto name = names.substr(0, names.find(','));
    names.remove_prefix(std::min(names.size(), name.size() + 1));
    if (!name.empty()) log.fields.emplace_back(name);
  }
  return {};
}

bool has_trace_id(const LogLine& line, std::string_view id) {
  constexpr std::size_t digits = 32;
  return id.size() == digits && line.trace.trace != TraceId{} && trace_text(line.trace.trace) == id;
}

bool fits_any(const std::vector<std::string>& globs, const std::string& text) {
  return std::ranges::any_of(globs, [&](const std::string& glob) { return matches_glob(glob, text); });
}

/// Case is ignored, and a pattern that starts with `!` excludes.
bool fits_logger(const std::vector<std::string>& globs, const std::string& logger) {
  const std::string name = lower_case(logger);
  bool is_wanted = std::ranges::all_of(globs, [](const std::string& glob) { return glob.starts_with('!'); });
  for (const std::string& glob : globs) {
    if (!glob.starts_with('!'))
      is_wanted = is_wanted || matches_glob(lower_case(glob), name);
    else if (matches_glob(lower_case(glob.substr(1)), name))
      return false;
  }
  return is_wanted;
}

}  // namespace

Result<LogQuery> LogQuery::read(const Query& query, WallTime now) {
  LogQuery log;
  if (auto follow = read_follow(query, log); !follow) return fail(follow.error());
  if (auto page = read_page(query, log); !page) return fail(page.error());
  if (query.has("since")) {
    const Result<WallTime> since = read_since(query.get("since"), now);
    if (!since) return fail(since.error());
    log.since = *since;
  }
  if (query.has("level")) {
    const auto least = parse_log_level(query.get("level"));
    if (!least || *least == LogLevel::off)
      return fail(Errc::invalid_request,
                  "level: expected trace, debug, info, warn or error, the lowest level to show");
    log.min_level = *least;
  }
  log.loggers = query.all("logger");
  log.services = query.all("service");
  log.q = lower_case(query.get("q"));
  log.grep = query.get("grep");
  return log;
}

bool LogQuery::matches_service(const LogLine& line) const {
  const std::string service = line.service();
  if (service.empty()) return false;
  constexpr std::string_view prefix = "Service.";  // a name can also select one part, such as shop.prices
  return fits_any(services, service) ||
         (line.logger.starts_with(prefix) && std::ranges::any_of(services, [&](const std::string& glob) {
            return glob.starts_with(service + '.') && matches_glob(glob, line.logger.substr(prefix.size()));
          }));
}

bool LogQuery::matches(const LogLine& line) const {
  if (line.level < min_level || line.time < since) return false;
  if (!loggers.empty() && !fits_logger(loggers, line.logger)) return false;
  if (!services.empty() && !matches_service(line)) return false;
  if (!grep.empty() && !line.message.contains(grep) && !has_trace_id(line, grep)) return false;
  if (q.empty() || contains_text(line.message, q) || contains_text(line.logger, q) || has_trace_id(line, q))
    return true;
  return line.fields.is_object() && contains_text(json::dump(line.fields), q);
}

}  // namespace p2p
