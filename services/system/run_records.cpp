// The methods of `system` that read what the node has recorded.
#include "parameter_validator.hpp"
#include "run.hpp"

namespace system_service {
namespace {

using namespace p2p;

/// Lines that come in quick succession are read together.
constexpr Duration pause_between_reads = 20_ms;

/// Sets a Signal when there are new lines. The wait for them ends with this object.
class NewLines {
 public:
  NewLines(BaseService& service, LogLines& lines) : lines_(lines), arrived_(service) {
    lines_.notify([this] { arrived_.set(); });
  }
  NewLines(const NewLines&) = delete;
  NewLines& operator=(const NewLines&) = delete;
  ~NewLines() { lines_.notify({}); }

  [[nodiscard]] const Signal& arrived() const noexcept { return arrived_; }

 private:
  LogLines& lines_;
  Signal arrived_;
};

void check(std::string_view name, std::int64_t value, std::int64_t least, std::int64_t most) {
  ParameterValidator parameters;
  parameters.check_range(name, value, least, most);
  parameters.throw_if_invalid();
}

}  // namespace

void set_node_records(BaseService& system, NodeRecords& records) {
  static_cast<Run&>(system).set_records(records);
}

NodeRecords& Run::records() const {
  if (records_ == nullptr)
    throw Error(Errc::unavailable,
                "logs, the audit log and the call history are not available: the service `system` was "
                "started without them; this is a bug, so please report it to the maintainers of p2p_admin");
  return *records_;
}

void set_service_reports(BaseService& system, const ServiceReports& reports) {
  static_cast<Run&>(system).set_reports(reports);
}

const ServiceReports& Run::reports() const {
  if (reports_ == nullptr)
    throw Error(Errc::unavailable, "the metrics of services are not available: `system` runs outside a node");
  return *reports_;
}

Value Run::read_activity(std::string service, std::int64_t steps, std::int64_t width) {
  check("steps", steps, 1, 360);
  check("width", width, 1, 360);
  return reports().activity(service, steps, width);
}

void set_process_reports(BaseService& system, const ProcessReports& reports) {
  static_cast<Run&>(system).set_reports(reports);
}

const ProcessReports& Run::process_reports() const {
  if (process_reports_ == nullptr)
    throw Error(Errc::unavailable,
                "the records of processes are not available: `system` runs outside a node");
  return *process_reports_;
}

Value Run::read_usage(std::string service, std::int64_t step_seconds, std::int64_t first,
                      std::int64_t steps) {
  if (step_seconds != 10 && step_seconds != 240)
    throw Error(Errc::invalid_params, "step_seconds: expected 10 or 240");
  check("first", first, 0, INT32_MAX);
  check("steps", steps, 1, 360);
  return process_reports().usage(service, step_seconds, first, steps);
}

std::string Run::position_in(const Positions& positions) const {
  auto own = positions.find(std::string(node_id()));
  if (own == positions.end()) own = positions.find("*");
  return own == positions.end() ? std::string() : own->second;
}

Stream<Value> Run::read_log(std::string level, std::vector<std::string> logger,
                            std::vector<std::string> service, std::string text, std::string grep,
                            std::string since, std::int64_t tail, Positions before, bool follow,
                            std::string after) {
  check("tail", tail, 0, 10'000);
  LogFilter filter{.level = std::move(level), .loggers = std::move(logger), .services = std::move(service)};
  filter.text = std::move(text);
  filter.grep = std::move(grep);
  filter.since = std::move(since);
  filter.tail = tail;
  filter.before = position_in(before);
  filter.follow = follow;
  filter.after = std::move(after);
  // The caller should get what was found, and not a timeout.
  const Context& call = co_await this_call();
  filter.search_time = std::clamp(std::chrono::milliseconds(call.remaining().milliseconds() / 4 * 3),
                                  std::chrono::milliseconds(1), filter.search_time);
  const std::unique_ptr<LogLines> lines = records().read_log(filter);
  while (true) {
    std::vector<Value> rows = lines->next();
    for (Value& row : rows) co_yield std::move(row);
    if (!rows.empty()) continue;
    if (!follow && !lines->is_searching()) co_return;
    {
      const NewLines wait(*this, *lines);
      co_await wait.arrived();
    }
    if (!lines->is_searching()) co_await sleep(pause_between_reads);
  }
}

Stream<Value> Run::read_journal(std::vector<std::string> unit, std::string priority, std::string grep,
                                std::string since, std::string until, std::int64_t tail, Positions before,
                                bool follow, std::string after) {
  check("tail", tail, 0, 10'000);
  const std::unique_ptr<JournalLines> entries = records().read_journal({.units = std::move(unit),
                                                                        .priority = std::move(priority),
                                                                        .grep = std::move(grep),
                                                                        .since = std::move(since),
                                                                        .until = std::move(until),
                                                                        .tail = tail,
                                                                        .before = position_in(before),
                                                                        .follow = follow,
                                                                        .after = std::move(after)});
  while (true) {
    std::vector<Value> rows = entries->next();
    for (Value& row : rows) co_yield std::move(row);
    if (entries->is_finished()) co_return;
    const NewLines wait(*this, *entries);
    co_await wait.arrived();
  }
}

Task<std::vector<Value>> Run::read_audit(std::string text, std::int64_t limit, Positions before,
                                         std::string user, std::string action, std::string since,
                                         std::string until, std::string about, std::string command) {
  check("limit", limit, 1, 1000);
  AuditFilter filter{.text = std::move(text),
                     .user = std::move(user),
                     .action = std::move(action),
                     .since = std::move(since),
                     .limit = limit,
                     .before = position_in(before),
                     .until = std::move(until),
                     .about = std::move(about),
                     .command = std::move(command)};
  co_return co_await run_blocking(
      [&records = records(), filter = std::move(filter)] { return records.read_audit(filter); });
}

Task<Value> Run::verify_audit() {
  co_return co_await run_blocking([&records = records()] { return records.verify_audit(); });
}

std::vector<Value> Run::read_calls(std::string method, bool errors, std::string slow, std::string text,
                                   std::int64_t limit, Positions before, std::string sort) {
  check("limit", limit, 1, 1000);
  return records().read_calls({.method = std::move(method),
                               .errors = errors,
                               .slow = std::move(slow),
                               .text = std::move(text),
                               .sort = std::move(sort),
                               .limit = limit,
                               .before = position_in(before)});
}

}  // namespace system_service
