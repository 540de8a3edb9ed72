#include "job_items.hpp"

#include <algorithm>

#include <p2p/detail/attachment.hpp>
#include <p2p/detail/base64.hpp>

#include "captured_output.hpp"

namespace system_service {
namespace {

using p2p::Value;

/// Nodes of protocol level 1 cannot read back a row over 256 KiB, and JSON may take six bytes for one.
constexpr std::size_t max_row_bytes = std::size_t{32} << 10;
constexpr std::size_t max_last_line_bytes = 1024, max_line_search = 4096;

const char* stream_of(const OutputChunk& chunk) { return chunk.is_stderr ? "stderr" : "stdout"; }

/// Of a line over `max_line_search`, which is as far as it looks, the part that it has found.
std::string_view last_line_of(std::string_view bytes) {
  bytes.remove_prefix(bytes.size() - std::min(bytes.size(), max_line_search));
  const std::size_t last = bytes.find_last_not_of(" \t\r\n");
  if (last == std::string_view::npos) return {};
  bytes = bytes.substr(0, bytes.find_first_of("\r\n", last));
  return bytes.substr(bytes.rfind('\n') + 1);  // npos + 1 is 0
}

void add_line_rows(const OutputChunk& chunk, std::string_view line, Value& rows) {
  if (line.ends_with('\r') && !chunk.continues) line.remove_suffix(1);
  do {
    const std::string_view piece =
        line.size() > max_row_bytes ? without_cut_character(line.substr(0, max_row_bytes)) : line;
    line.remove_prefix(piece.size());
    Value row{{"stream", stream_of(chunk)}, {"text", as_utf8(piece)}};
    if (!line.empty() || chunk.continues) row.set("continues", true);
    rows.push_back(std::move(row));
  } while (!line.empty());
}

std::string error_of(const CommandOutcome& outcome, bool is_cancelled) {
  switch (outcome.end) {
    case CommandOutcome::End::ended: return "";
    case CommandOutcome::End::timed_out: return "terminated at its time limit";
    case CommandOutcome::End::no_directory: return "working_dir: " + outcome.failure;
    case CommandOutcome::End::not_started: return "cannot be started: " + outcome.failure;
    case CommandOutcome::End::stopped: break;
  }
  return is_cancelled ? "cancelled" : "the command was terminated because the node was stopped";
}

}  // namespace

Value chunk_item(OutputBuffer::Part part, Value ended, bool attaches) {
  Value chunks = Value::array();
  std::string_view rest = part.bytes, last_line;
  for (const OutputChunk& chunk : part.chunks) {
    Value row{{"offset", chunk.offset}, {"stream", stream_of(chunk)}, {"size", chunk.size}};
    if (chunk.continues) row.set("continues", true);
    chunks.push_back(std::move(row));
    if (const std::string_view line = last_line_of(rest.substr(0, chunk.size)); !line.empty())
      last_line = line;
    rest.remove_prefix(chunk.size);
  }
  Value item{{"next", part.next}};
  item.set("chunks", std::move(chunks));
  Value ahead = Value::array();
  for (const OutputBuffer::Offer& offer : part.ahead)
    ahead.push_back(Value{{"after", offer.after}, {"max_bytes", offer.max}, {"next", offer.next}});
  if (ahead.size() > 0) item.set("ahead", std::move(ahead));
  if (!last_line.empty()) item.set("last_line", as_utf8(last_line.substr(0, max_last_line_bytes)));
  if (!ended.is_null()) item.set("ended", std::move(ended));
  if (attaches)
    p2p::detail::attach(item, std::move(part.bytes));
  else
    item.set("data", p2p::detail::to_base64(part.bytes));
  return item;
}

Value line_item(const OutputBuffer::Part& part, std::uint64_t lines_before) {
  Value rows = Value::array();
  std::uint64_t last = lines_before;
  for (const OutputChunk& chunk : part.chunks)
    for (auto bytes =
             std::string_view(part.bytes).substr(chunk.offset - part.chunks.front().offset, chunk.size);
         !bytes.empty(); ++last) {
      const std::string_view line = bytes.substr(0, bytes.find('\n'));
      add_line_rows(chunk, line, rows);
      bytes.remove_prefix(std::min(bytes.size(), line.size() + 1));
    }
  return Value{{"last", last}, {"lines", std::move(rows)}};
}

Value end_item(const CommandOutcome& outcome, bool is_cancelled) {
  using End = CommandOutcome::End;
  const bool is_ok = outcome.end == End::ended && outcome.return_code == 0;
  const char* const status = is_cancelled ? "cancelled" : "failed";
  Value end{{"status", is_ok ? "done" : status}, {"duration_ms", outcome.duration_ms}};
  if (outcome.end == End::ended && outcome.return_code) end.set("return_code", *outcome.return_code);
  if (outcome.end == End::no_directory || outcome.end == End::not_started) end.set("started", false);
  if (const std::string error = error_of(outcome, is_cancelled); !error.empty()) end.set("error", error);
  if (outcome.is_filter_cut) end.set("output_dropped", true);
  if (!outcome.ended_jobs.empty()) end.set("note", note_of(outcome.ended_jobs));
  return end;
}

}  // namespace system_service
