#include "cli/commands/files/copy_report.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/log/log_line.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "files/file_names.hpp"

namespace p2p {
namespace {

std::string printable_name(std::string_view bytes) { return escape_control(shown_bytes(bytes)); }

/// Tabs stay, because many configuration files are indented with them.
std::string printable_diff_line(std::string_view line) {
  std::string text;
  for (std::size_t tab = 0; (tab = line.find('\t')) != line.npos; line.remove_prefix(tab + 1))
    text += printable_name(line.substr(0, tab)) + '\t';
  return text + printable_name(line);
}

std::string copied_bytes_text(std::uint64_t bytes) { return text_of_bytes(static_cast<double>(bytes)); }

}  // namespace

std::string_view CopyReport::Row::status() const {
  return error || failed > 0 ? "failed" : changed > 0 ? "changed" : "unchanged";
}

Value CopyReport::Row::document() const {
  Value row{{"node_id", node},
            {"status", status()},
            {"changed", changed},
            {"unchanged", unchanged},
            {"failed", failed},
            {"bytes", sent},
            {"bytes_from_source", passed_on},
            {"source", source.empty() ? Value() : Value(source)},
            {"files", files},
            {"files_omitted", changed + failed - files.size()},
            {"error", error ? error_document(*error)["error"] : Value()}};
  if (is_skipped) row.set("skipped", true);
  if (!source_error.empty()) row.set("source_error", source_error);
  return row;
}

CopyReport::CopyReport(CliContext& cli, const std::vector<std::string>& nodes, Options options)
    : cli_(cli), options_(options), began_(cli.clock.now()) {
  for (const std::string& node : nodes) {
    rows_.push_back({node});
    name_width_ = std::max(name_width_, node.size());
  }
}

bool CopyReport::prints_text() const { return !is_machine_readable(cli_.output) || options_.keeps_stdout; }

std::string_view CopyReport::changed_word() const { return options_.is_dry_run ? "to change" : "changed"; }

CopyListener CopyReport::listener(std::size_t node) {
  Row& row = rows_[node];
  return {.on_result = [this, &row](const CopyMessage& result,
                                    const std::string& diff) { add_result(row, result, diff); },
          .on_bytes =
              [this, &row](std::uint64_t bytes, bool is_passed_on) {
                const std::scoped_lock lock(mutex_);
                (is_passed_on ? row.passed_on : row.sent) +=
                    std::min<std::uint64_t>(bytes, ChannelFrame::max_body);
              },
          .on_warning =
              [this, &row](const std::string& text) {
                const std::scoped_lock lock(mutex_);
                clear_progress();
                cli_.terminal.err(printable_name(fmt::format("warning: {}: {}", row.node, text)) + '\n');
              },
          .on_fallback =
              [this, &row](const std::string& why) {
                const std::scoped_lock lock(mutex_);
                if (!row.source_error.empty()) return;
                row.source_error = shown_bytes(why);
                clear_progress();
                cli_.terminal.note(
                    escape_control(fmt::format("note: {} gets the files directly from this machine "
                                               "instead, because node {} did not pass them on: {}",
                                               row.node, row.source, row.source_error)) +
                    '\n');
              }};
}

void CopyReport::set_source(std::size_t node, const std::string& source) {
  const std::scoped_lock lock(mutex_);
  rows_[node].source = source;
}

void CopyReport::add_result(Row& row, const CopyMessage& result, const std::string& diff) {
  const std::scoped_lock lock(mutex_);
  const bool has_failed = result.op == CopyMessage::Op::failed;
  ++(has_failed ? row.failed : result.op == CopyMessage::Op::changed ? row.changed : row.unchanged);
  if (result.op == CopyMessage::Op::unchanged) return;
  if (prints_text() && has_failed) return print_failure(row, result.text);
  if (prints_text()) {
    // The user is always told when a copy is not all of its source: a log has grown, or an attribute or a link is lost.
    // Release 1.2.0 names a replaced link only in the text.
    const bool is_notice = result.size || result.lacks_bits || result.text.contains(" in place of a ");
    if (!is_notice && (cli_.output == OutputFormat::name || !options_.lists_files)) return;
    clear_progress();
    const std::string line =
        printable_name(fmt::format("{}: {}: {}", row.node, result.path, result.text)) + '\n';
    if (cli_.output == OutputFormat::name) return cli_.terminal.err(line);
    cli_.terminal.out(line);
    return print_diff(diff);
  }
  constexpr std::size_t entry_overhead = 512;
  if (row.listed_bytes >= max_listed_bytes) return;
  row.listed_bytes += entry_overhead + result.path.size() + result.text.size() + diff.size();
  Value file{{"path", result.path.empty() ? Value() : Value(shown_bytes(result.path))},
             {"status", has_failed ? "failed" : "changed"},
             {"detail", shown_bytes(result.text)}};
  if (!result.sha256.empty()) file.set("sha256", result.sha256);
  if (!diff.empty()) file.set("diff", shown_bytes(diff));
  row.files.push_back(std::move(file));
}

void CopyReport::print_diff(std::string_view diff) {
  std::string text;
  for (const std::string_view line : split_text(diff, '\n')) {
    const Colour colour = line.starts_with('+')   ? Colour::green
                          : line.starts_with('-') ? Colour::red
                                                  : Colour::none;
    text += cli_.terminal.paint_out(colour, printable_diff_line(line)) + '\n';
  }
  if (!diff.empty()) cli_.terminal.out(text);
}

void CopyReport::print_failure(const Row& row, const std::string& message) {
  clear_progress();
  cli_.terminal.err(
      printable_name(message.starts_with(row.node + ": ") ? message : row.node + ": " + message) + '\n');
  // Only a hint depends on these texts.
  was_denied_ =
      was_denied_ || message.contains("ermission denied") || message.contains("ead-only file system");
}

CopyReport::Outcome CopyReport::finish_node(std::size_t node, const Result<void>& copied) {
  const std::scoped_lock lock(mutex_);
  Row& row = rows_[node];
  ++finished_;
  if (!copied) row.error = copied.error();
  if (copied && !options_.keeps_stdout && row.changed + row.unchanged + row.failed == 0)
    row.error = Error(Errc::internal,
                      "the copy ended without a result for any file, so it is unknown whether anything was "
                      "copied; run the command again");
  if (row.error && prints_text()) {
    const Value& hint = row.error->detail()["hint"];
    print_failure(row, row.error->message() + (hint.is_string() ? "; " + hint.as_string() : ""));
  }
  const std::string_view status = row.status();
  clear_progress();
  if (cli_.output == OutputFormat::name && !options_.keeps_stdout) {
    if (status == "changed") cli_.terminal.out(escape_control(row.node) + '\n');
  } else if (prints_text() && !options_.keeps_stdout) {
    const Colour colour = status == "failed"    ? Colour::red
                          : status == "changed" ? Colour::yellow
                                                : Colour::green;
    const bool is_planned = options_.is_dry_run && status == "changed";
    cli_.terminal.out(fmt::format(
        "{:<{}}  {}  {} {}, {} unchanged, {} failed, {}{}\n", escape_control(row.node), name_width_,
        cli_.terminal.paint_out(colour, fmt::format("{:<9}", is_planned ? "differs" : status)), row.changed,
        changed_word(), row.unchanged, row.failed, copied_bytes_text(row.sent + row.passed_on),
        row.passed_on > 0 ? " via " + escape_control(row.source) : ""));
  }
  return {status == "failed",
          (row.source.empty() ? row.sent : row.passed_on) > 0 || !row.source_error.empty()};
}

void CopyReport::skip_node(std::size_t node) {
  const std::scoped_lock lock(mutex_);
  Row& row = rows_[node];
  ++finished_;
  row.is_skipped = true;
  row.error = Error(Errc::cancelled, "skipped, because the copy failed in an earlier batch");
  if (!prints_text()) return;
  clear_progress();
  if (cli_.output == OutputFormat::name || options_.keeps_stdout)
    return print_failure(row, row.error->message());
  cli_.terminal.out(fmt::format("{:<{}}  {}\n", escape_control(row.node), name_width_, row.error->message()));
}

void CopyReport::show_progress() {
  const std::scoped_lock lock(mutex_);
  const double elapsed = seconds(cli_.clock.now() - began_);
  if (!cli_.terminal.info().err_is_terminal || elapsed < 0.5) return;
  if (options_.keeps_stdout && cli_.terminal.info().out_is_terminal) return;
  std::uint64_t bytes = 0;
  for (const Row& row : rows_) bytes += row.sent + row.passed_on;
  const std::string total =
      options_.all_bytes > 0 ? " of " + copied_bytes_text(options_.all_bytes * rows_.size()) : "";
  const std::string line = fmt::format("{}{}, {}/s, {} of {} done", copied_bytes_text(bytes), total,
                                       text_of_bytes(static_cast<double>(bytes) / elapsed), finished_,
                                       quantity(rows_.size(), "node"));
  cli_.terminal.note("\r\x1b[K" + cut_to(line, cli_.terminal.info().columns - 1));
  shows_progress_ = true;
}

void CopyReport::clear_progress() {
  if (std::exchange(shows_progress_, false)) cli_.terminal.note("\r\x1b[K");
}

int CopyReport::finish() {
  const std::scoped_lock lock(mutex_);
  clear_progress();
  const auto count = [&](std::string_view status) { return std::ranges::count(rows_, status, &Row::status); };
  const auto skipped = std::ranges::count(rows_, true, &Row::is_skipped);
  if (!prints_text()) {
    Value nodes = Value::array();
    for (const Row& row : rows_) nodes.push_back(row.document());
    if (cli_.output == OutputFormat::ndjson)
      for (const Value& row : nodes.as_array()) print_document(cli_.terminal, cli_.output, row);
    else
      print_document(cli_.terminal, cli_.output,
                     Value{{"dry_run", options_.is_dry_run},
                           {"changed", count("changed")},
                           {"unchanged", count("unchanged")},
                           {"failed", count("failed")},
                           {"skipped", skipped},
                           {"nodes", std::move(nodes)}});
  } else if (!options_.keeps_stdout) {
    cli_.terminal.note(fmt::format("{}: {} {}, {} unchanged, {} failed{}{}\n", quantity(rows_.size(), "node"),
                                   count("changed"), changed_word(), count("unchanged"),
                                   count("failed") - skipped,
                                   skipped > 0 ? fmt::format(", {} skipped", skipped) : "",
                                   options_.is_dry_run ? " (dry run: nothing was written)" : ""));
  }
  if (was_denied_ && options_.is_sandboxed)
    cli_.terminal.err(
        "hint:  without --as, files on a node are opened as the node's user, inside its sandbox; add --as "
        "USER\n");
  return count("failed") > 0 ? exit_partial : 0;
}

}  // namespace p2p
