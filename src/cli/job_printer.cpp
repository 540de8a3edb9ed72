#include "cli/job_printer.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json.hpp"
#include "base/log_line.hpp"
#include "cli/cells.hpp"
#include "cli/job_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_name_width = 30;
constexpr std::size_t max_buffered = std::size_t{256} << 10;  // bytes
constexpr Colour node_colours[] = {Colour::cyan, Colour::green, Colour::yellow, Colour::blue,
                                   Colour::magenta};

const char* stream_name(const OutputSource& source) { return source.is_stderr ? "stderr" : "stdout"; }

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

}  // namespace p2p
