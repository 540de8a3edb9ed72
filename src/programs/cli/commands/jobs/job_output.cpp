#include "cli/commands/jobs/job_output.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <p2p/detail/base64.hpp>

#include "base/json/json.hpp"
#include "base/log/log_line.hpp"
#include "base/text/utf8.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/commands/jobs/job_text.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_name_width = 30;
constexpr std::size_t max_buffered = std::size_t{256} << 10;  // bytes
constexpr Colour node_colours[] = {Colour::cyan, Colour::green, Colour::yellow, Colour::blue,
                                   Colour::magenta};

const char* stream_name(const OutputSource& source) { return source.is_stderr ? "stderr" : "stdout"; }

/// A crash of the job's node can lose the end of its log, which it then writes again at other positions.
constexpr std::int64_t rewind_bytes = std::int64_t{8} << 20;

OutputSource source_of(const Value& row) {
  return {row["node_id"].get<std::string>(), row["stream"] == Value("stderr")};
}

std::string_view without_return(std::string_view line) {
  return line.ends_with('\r') ? line.substr(0, line.size() - 1) : line;
}

/// The length of `bytes` without their last character if that has several bytes, since it may be incomplete.
std::size_t before_last_character(std::string_view bytes) {
  constexpr std::size_t longest = 4;
  for (std::size_t back = 1; back <= std::min(longest, bytes.size()); ++back)
    if (static_cast<unsigned char>(bytes[bytes.size() - back]) >= 0xC0) return bytes.size() - back;
  return bytes.size();
}

}  // namespace

JobPrinter::JobPrinter(CliContext& cli, const Value& job, bool groups) : cli_(cli) {
  if (groups && !is_machine_readable(cli.output)) groups_.emplace();
  const Value& nodes = job["nodes"];
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::string name = cell_text(nodes[i]["node_id"]);
    colours_[name] = i % std::size(node_colours);
    width_ = std::max(width_, std::min(text_width(name), max_name_width));
  }
}

std::string JobPrinter::label(const OutputSource& source) const {
  if (source.node.empty()) return {};
  const auto known = colours_.find(source.node);
  const Colour colour = known == colours_.end() ? Colour::none : node_colours[known->second];
  const std::string name = escape_control(source.node);
  const std::string padded = name + std::string(width_ - std::min(width_, text_width(name)), ' ');
  return (source.is_stderr ? cli_.terminal.paint_err(colour, padded)
                           : cli_.terminal.paint_out(colour, padded)) +
         " | ";
}

void JobPrinter::set_source(const OutputSource& source) {
  if (source == source_) return;
  if (!groups_ && std::exchange(is_inside_line_, false)) buffer_ += '\n';
  flush();
  source_ = source;
  if (is_machine_readable(cli_.output))
    prefix_ = escape_json_controls(
        fmt::format(R"(,"node_id":{},"stream":"{}","text":)", json::dump(source.node), stream_name(source)));
  else if (!groups_)
    prefix_ = label(source);
}

void JobPrinter::add_line(const OutputLine& line) {
  if (!line.is_plain && !source_.is_stderr && !cli_.terminal.info().out_is_terminal)
    has_altered_binary_ = has_altered_binary_ || !is_utf8(line.text) ||
                          (line.text.contains('\0') && !is_machine_readable(cli_.output));
  if (cli_.output == OutputFormat::yaml) {
    Value row{{"position", line.position},
              {"node_id", source_.node},
              {"stream", stream_name(source_)},
              {"text", line.text}};
    add_document_row(line.continues ? row.set("continues", true) : row);
  } else if (is_machine_readable(cli_.output)) {
    add_json_line(line);
  } else {
    if (!std::exchange(is_inside_line_, line.continues)) buffer_ += prefix_;
    if (line.is_plain)
      buffer_ += line.text;
    else
      buffer_ += job_line_text(line.text);
    if (!line.continues) buffer_ += '\n';
  }
  if (buffer_.size() > max_buffered) flush();
}

void JobPrinter::flush() {
  if (buffer_.empty()) return;
  if (groups_)
    groups_->add(source_.node, buffer_);
  else if (source_.is_stderr && !is_machine_readable(cli_.output))
    cli_.terminal.err(buffer_);
  else
    cli_.terminal.out(buffer_);
  buffer_.clear();
}

void JobPrinter::add_row(const Value& row) {
  const bool has_text = row["text"].is_string();
  if (cli_.output == OutputFormat::ndjson || (has_text && is_machine_readable(cli_.output))) {
    add_document_row(row);
  } else if (has_text) {
    const OutputSource source{row["node_id"].get<std::string>(), true};
    const std::string text = job_line_text(row["text"].as_string()) + '\n';
    set_source(source);
    cli_.terminal.err(label(source) + text);
    // An output with a gap is not the same as one without.
    if (groups_ && row.find("dropped") != nullptr && !source.node.empty())
      groups_->add(source.node, '[' + text.substr(0, text.size() - 1) + "]\n");
  }
  flush();
}

// ---------------------------------------------------------------- documents

void JobPrinter::begin_row() {
  const bool is_first = rows_++ == 0;
  if (cli_.output == OutputFormat::yaml && is_first) buffer_ += "output:\n";
  if (cli_.output != OutputFormat::json) return;
  if (cli_.terminal.info().out_is_terminal)
    buffer_ += is_first ? "{\n  \"output\": [\n    " : ",\n    ";
  else
    buffer_ += is_first ? "{\"output\":[" : ",";
}

void JobPrinter::add_document_row(const Value& row) {
  begin_row();
  buffer_ +=
      cli_.output == OutputFormat::yaml ? yaml(Value::array({row})) : escape_json_controls(json::dump(row));
  if (cli_.output == OutputFormat::ndjson) buffer_ += '\n';
}

/// Without a Value, which would cost several times as much for each line.
void JobPrinter::add_json_line(const OutputLine& line) {
  begin_row();
  const fmt::format_int position(line.position);
  buffer_.append(R"({"position":)").append(position.data(), position.size()).append(prefix_);
  if (line.is_plain)
    json::write_string(line.text, buffer_);
  else
    buffer_ += escape_json_controls(json::dump(line.text));
  buffer_ += line.continues ? R"(,"continues":true})" : "}";
  if (cli_.output == OutputFormat::ndjson) buffer_ += '\n';
}

void JobPrinter::finish_document(const Value& members) {
  if (cli_.output == OutputFormat::ndjson) return print_document(cli_.terminal, cli_.output, members);
  if (rows_ == 0)
    return print_document(cli_.terminal, cli_.output, Value(members).set("output", Value::array()));
  if (cli_.output == OutputFormat::yaml) return cli_.terminal.out(yaml(members));
  // The members follow the rows in the same object, so their opening brace is left out.
  if (cli_.terminal.info().out_is_terminal)
    cli_.terminal.out("\n  ]," + pretty_json(members).substr(1) + '\n');
  else
    cli_.terminal.out("]," + escape_json_controls(json::dump(members)).substr(1) + '\n');
}

Result<void> JobPrinter::finish(const Value& members) {
  flush();
  if (is_machine_readable(cli_.output)) finish_document(members);
  return groups_ ? groups_->print(members["job"], cli_.terminal) : Result<void>();
}

JobOutput::JobOutput(CliContext& cli, const Value& job, JobView view)
    : cli_(cli), view_(view), job_(job), printer_(cli, job, view == JobView::groups) {}

std::int64_t JobOutput::resume_position() const noexcept {
  return has_chunks_ ? position_ - std::min(position_, rewind_bytes) : position_;
}

void JobOutput::show(const Value& row, std::string_view bytes) {
  position_ = row["position"].get<std::int64_t>(position_);
  if (view_ == JobView::summary) return;
  std::string decoded;  // if it is invalid, the next offset shows the gap
  if (row["data"].is_string() && detail::append_from_base64(row["data"].as_string(), decoded))
    bytes = decoded;
  if (!bytes.empty())
    show_chunk(row, bytes);
  else if (row["text"].is_string() && position_ > furthest_position_)
    show_text(row);
  else if (row["node"].is_object())
    show_state(row);
  furthest_position_ = std::max(furthest_position_, position_);
}

void JobOutput::show_chunk(const Value& row, std::string_view bytes) {
  has_chunks_ = true;
  const OutputSource source = source_of(row);
  NodeOutput& output = outputs_[source.node];
  const auto offset = row["offset"].get<std::uint64_t>();
  const std::uint64_t end = offset + bytes.size();
  if (end <= output.offset) return;
  if (offset > output.offset) {
    output.missing += offset - output.offset;
    end_lines(source.node, output);
  }
  bytes.remove_prefix(output.offset - std::min(output.offset, offset));
  output.offset = end;
  if (source.is_stderr && !output.has_sandbox_error)
    output.has_sandbox_error = looks_like_sandbox_error(bytes);
  if (view_ == JobView::raw) return source.is_stderr ? cli_.terminal.err(bytes) : cli_.terminal.out(bytes);
  printer_.set_source(source);
  show_lines(bytes, row["continues"] == Value(true), output.unfinished[source.is_stderr ? 1 : 0]);
  printer_.flush();
}

void JobOutput::show_lines(std::string_view bytes, bool continues, std::string& unfinished) {
  const bool is_plain = is_plain_ascii(bytes);
  while (!bytes.empty()) {
    const std::string_view line = bytes.substr(0, bytes.find('\n'));
    if (line.size() == bytes.size() && continues) break;
    bytes.remove_prefix(std::min(bytes.size(), line.size() + 1));
    const std::int64_t position = position_ - static_cast<std::int64_t>(bytes.size());
    if (unfinished.empty())
      printer_.add_line({without_return(line), position, is_plain});
    else
      printer_.add_line({without_return(std::exchange(unfinished, {}).append(line)), position});
  }
  unfinished += bytes;
  if (unfinished.size() <= max_line_bytes) return;
  const std::size_t size = before_last_character(unfinished);
  printer_.add_line(
      {.text = std::string_view(unfinished).substr(0, size), .position = position_, .continues = true});
  unfinished.erase(0, size);
}

void JobOutput::end_lines(const std::string& node, NodeOutput& output) {
  for (const bool is_stderr : {false, true}) {
    const std::string line = std::exchange(output.unfinished[is_stderr ? 1 : 0], {});
    if (line.empty()) continue;
    printer_.set_source({node, is_stderr});
    printer_.add_line({line, position_});
  }
  printer_.flush();
}

/// A notice, or a line from the log of a job that an earlier release has run.
void JobOutput::show_text(const Value& row) {
  // A person who reads lines sees the marks.
  if (row["masked"] == Value(true) && !is_machine_readable(cli_.output)) {
    is_altered_ = view_ == JobView::raw;
    return;
  }
  const bool is_gap = row.find("dropped") != nullptr;
  has_gap_ = has_gap_ || is_gap;
  if (is_gap || row.find("notice") != nullptr) return printer_.add_row(row);
  has_only_lines_ = view_ == JobView::raw;
  printer_.set_source(source_of(row));
  printer_.add_line(
      {.text = row["text"].as_string(), .position = position_, .continues = row["continues"] == Value(true)});
  printer_.flush();
}

void JobOutput::show_state(const Value& row) {
  std::vector<Value>& shown = outputs_[row["node"]["node_id"].get<std::string>()].states;
  if (std::ranges::find(shown, row) != shown.end()) return;
  shown.push_back(row);
  printer_.add_row(row);
}

/// The totals of a node that still runs may be ahead of the log.
std::string JobOutput::missing_text(const Value& job) {
  std::string text;
  const Value& nodes = job["nodes"];
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::string name = cell_text(nodes[i]["node_id"]);
    const NodeOutput& output = outputs_[name];
    const bool is_counted = job["status"] != Value("running") && nodes[i]["may_still_run"] != Value(true);
    const std::uint64_t total = is_counted ? nodes[i]["output_bytes"].get<std::uint64_t>() : 0;
    const std::uint64_t missing = output.missing + total - std::min(total, output.offset);
    if (missing > 0) text += fmt::format("  {}: {} missing\n", name, quantity(missing, "byte"));
  }
  return text;
}

bool JobOutput::has_failed_in_sandbox(const Value& job) {
  if (!job["as"].is_null() || !job["in"].is_null() || !job["reboot"].is_null() || !job["unit"].is_null() ||
      !job["config"].is_null() || !job["nodes"].is_array())
    return false;
  return std::ranges::any_of(job["nodes"].as_array(), [this](const Value& node) {
    return node["status"] == Value("failed") &&
           (outputs_[cell_text(node["node_id"])].has_sandbox_error ||
            looks_like_sandbox_error(cell_text(node["last_line"]) + cell_text(node["error"])));
  });
}

bool JobOutput::finish(Value job) {
  if (view_ == JobView::summary) {
    if (job["status"] != Value("done") || !job_warning_lines(job).empty())
      cli_.terminal.err(job_summary_text(job));
    return true;
  }
  for (auto& [node, output] : outputs_) end_lines(node, output);
  std::string missing = missing_text(job);
  bool is_complete = missing.empty() && !has_gap_;
  job.set("output_complete", is_complete);
  if (auto printed = printer_.finish(Value{{"job", job}}); !printed) {
    missing += "  " + printed.error().message() + '\n';
    is_complete = false;
  }
  const std::string summary = job_summary_text(job);
  if (!job_failure_lines(job).empty() || !job_warning_lines(job).empty() ||
      !awaited_machines_text(job).empty())
    cli_.terminal.err(summary);
  else if (!is_machine_readable(cli_.output))
    cli_.terminal.note(summary);
  if (has_failed_in_sandbox(job))
    cli_.terminal.err(
        "hint:  the command ran under the node's account and inside its sandbox; to run it outside, add --as "
        "root or --as USER\n");
  if (!is_complete) cli_.terminal.err("error: the output is incomplete\n" + missing);
  if (has_only_lines_)
    cli_.terminal.err("error: --raw: this job has stored lines of text instead of the exact bytes\n");
  if (is_altered_)
    cli_.terminal.err(
        "error: the output is altered, because a secret of the service was replaced by ***; do not use it as "
        "a dump\nhint:  let the command write a file in $DATA_DIR, and fetch that with p2p_admin service "
        "backup --live\n");
  if (printer_.has_altered_binary())
    cli_.terminal.err(
        fmt::format("error: the output is binary or not UTF-8, and was altered by printing it as text\n"
                    "hint:  get the exact bytes with p2p_admin jobs log {} --raw, if it ran on one node; "
                    "next time, add --raw\n",
                    cell_text(job_["job_id"])));
  return is_complete && !is_altered_ && !has_only_lines_ && !printer_.has_altered_binary();
}

int JobOutput::abort(const Error& error) {
  for (auto& [node, output] : outputs_) end_lines(node, output);
  if (is_machine_readable(cli_.output) && !printer_.has_open_document())
    return print_error(cli_.terminal, cli_.output, error);
  (void)printer_.finish(error_document(error).set("job", Value(job_).set("output_complete", false)));
  return is_machine_readable(cli_.output) ? exit_code_of(error)
                                          : print_error(cli_.terminal, cli_.output, error);
}

}  // namespace p2p
