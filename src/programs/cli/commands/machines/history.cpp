// history: shows a node's use of CPU, memory, disks and network over the last week.
#include <algorithm>
#include <chrono>
#include <ctime>
#include <string>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "base/time/calendar_time.hpp"
#include "base/time/units.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/machines/history_chart.hpp"
#include "cli/connection/one_node.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

constexpr std::size_t min_chart_width = 24, max_chart_width = 180;
constexpr std::chrono::seconds longest_history_step = std::chrono::days(7);

constexpr Column history_columns[] = {{"TIME", "time"},
                                      {"CPU", "cpu_percent.avg", Cell::percent},
                                      {"CPU_PEAK", "cpu_percent.max", Cell::percent},
                                      {"MEM", "memory_percent.avg", Cell::percent},
                                      {"MEM_PEAK", "memory_percent.max", Cell::percent},
                                      {"DISK_PEAK", "disk_percent.max", Cell::percent},
                                      {"DISK_USED", "disk_used_bytes.avg", Cell::bytes},
                                      {"READ/S", "disk_read_bytes_per_second.avg", Cell::bytes},
                                      {"READ_PEAK", "disk_read_bytes_per_second.max", Cell::bytes},
                                      {"WRITE/S", "disk_write_bytes_per_second.avg", Cell::bytes},
                                      {"WRITE_PEAK", "disk_write_bytes_per_second.max", Cell::bytes},
                                      {"IN/S", "network_received_bytes_per_second.avg", Cell::bytes},
                                      {"IN_PEAK", "network_received_bytes_per_second.max", Cell::bytes},
                                      {"OUT/S", "network_sent_bytes_per_second.avg", Cell::bytes},
                                      {"OUT_PEAK", "network_sent_bytes_per_second.max", Cell::bytes}};
constexpr ListLayout history_list{
    .member = "steps",
    .command = "history",
    .columns = history_columns,
    .summary = [](const Value& document) { return quantity(document["steps"].size(), "step"); }};

struct HistoryTimes {
  WallTime start;
  std::chrono::seconds step;
  std::size_t count;

  [[nodiscard]] WallTime of_step(std::size_t index) const {
    return start + step * static_cast<std::int64_t>(index);
  }
};

Result<HistoryTimes> read_history_times(const Value& history) {
  const auto start = read_rfc3339(string_or_empty(history["start"]));
  const Value& given = history["step_seconds"];
  const std::chrono::seconds step(given.kind() == Value::Kind::integer ? given.as_int() : 0);
  const std::size_t count = history["series"]["cpu_percent"]["avg"].size();
  if (start && count > 0 && step.count() > 0 && step <= longest_history_step &&
      step * static_cast<std::int64_t>(count - 1) <= 2 * longest_history_step)
    return HistoryTimes{*start, step, count};
  return fail(Errc::unavailable,
              "history: the node's response is invalid; check that it is a p2p_admin node");
}

Value history_rows(const Value& series, const HistoryTimes& times) {
  Value rows = Value::array();
  for (std::size_t i = 0; i < times.count; ++i) {
    Value row{{"time", rfc3339(times.of_step(i))}};
    for (const auto& [name, values] : series.as_object())
      row.set(name, Value{{"avg", values["avg"][i]}, {"max", values["max"][i]}});
    rows.push_back(std::move(row));
  }
  return {{"steps", std::move(rows)}};
}

std::string local_minute_text(WallTime time) {
  const std::time_t since_epoch = std::chrono::system_clock::to_time_t(time);
  std::tm parts{};
  ::localtime_r(&since_epoch, &parts);
  return fmt::format("{:%Y-%m-%d %H:%M}", parts);
}

void print_history_charts(CliContext& cli, const Value& history, const HistoryTimes& times) {
  const std::size_t width = std::clamp(cli.terminal.info().columns, history_figures_width + min_chart_width,
                                       history_figures_width + max_chart_width) -
                            history_figures_width;
  const auto steps_per_bar = static_cast<std::int64_t>((times.count + width - 1) / width);
  cli.terminal.out(history_charts(history["series"], width));
  cli.terminal.out(
      fmt::format("{} from {} to {}; each bar covers {}, and a blank means that nothing was recorded\n",
                  cell_text(history["node_id"]), local_minute_text(times.start),
                  local_minute_text(times.of_step(times.count)), duration_text(times.step * steps_per_bar)));
}

void warn_about_history(Terminal& terminal, const Value& history) {
  if (history["clamped"] == Value(true))
    terminal.note("nodes keep their history for 7 days; earlier times are not shown\n");
  if (history["damaged_records"] != Value(0))
    terminal.err("note: damaged records in the history file are shown as gaps: " +
                 cell_text(history["damaged_records"]) + '\n');
  if (!history["problem"].is_null()) terminal.err("warning: " + cell_text(history["problem"]) + '\n');
}

Result<Value> fetch_history(const Invocation& args, const CliContext& cli, P2PClient& client) {
  const Result<std::string> node = one_live_node(client, args.text("NODE"));
  if (!node) return fail(node.error());
  QueryBuilder target("/cluster/nodes/" + percent_encoded(*node) + "/history");
  for (const char* name : {"since", "until"})
    if (args.has(name)) target.add(name, args.past_time(name, cli.clock.wall()));
  if (args.has("step")) target.add("step", args.text("step"));
  Result<Value> history = client.get(target.text());
  if (!history && history.error().code() == Errc::not_found)
    return fail(history.error().with(
        "hint",
        "both " + *node + " and the node that you are connected to need a release that keeps a history"));
  return history;
}

Result<int> show_node_history(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> history = fetch_history(args, cli, session.client());
  if (!history) return fail(history.error());
  const Result<HistoryTimes> times = read_history_times(*history);
  if (!times) return fail(times.error());
  if (cli.output == OutputFormat::table)
    print_history_charts(cli, *history, *times);
  else if (cli.output == OutputFormat::json || cli.output == OutputFormat::yaml)
    print_document(cli.terminal, cli.output, *history);
  else
    print_list(cli, history_list, history_rows((*history)["series"], *times));
  warn_about_history(cli.terminal, *history);
  return 0;
}

}  // namespace

Command history_command() {
  return {
      .name = "history",
      .purpose = "show a node's use of CPU, memory, disks and network over time",
      .run = &connected<show_node_history>,
      .arguments = {{.name = "NODE",
                     .purpose = "the id or host name of the node",
                     .required = true,
                     .value_kind = ValueKind::node}},
      .options = {{"--since", "TIME",
                   "begin this long ago, such as 24h or 7d, or at a time such as 'yesterday 14:30'",
                   "an hour before the end"},
                  {"--until", "TIME", "end at this time", "now"},
                  {"--step", "DUR", "the time span of each row or value, in whole minutes, such as 5m or 1h",
                   "chosen to give at most 360 values"}},
      .option_sets = request_options,
      .examples = {"p2p_admin history web-1 --since 24h",
                   "p2p_admin history web-1 --since 'yesterday 14:00' --until 'yesterday 15:00' -o wide",
                   "p2p_admin history web-1 --since 7d --step 1h -o csv"},
      .description =
          "Each node keeps a week of history, with the average and the peak of each minute. The charts show "
          "the peaks. Percentages are drawn on a scale from 0 to 100%, and other metrics from 0 to their "
          "highest peak. With -o wide or -o csv, one row is printed for each --step interval.",
      .any_node = true,
      .prints_list = true};
}

}  // namespace p2p
