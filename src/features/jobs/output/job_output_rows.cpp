#include "jobs/output/job_output_rows.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <p2p/detail/attachment.hpp>

#include "base/json/json.hpp"
#include "jobs/output/job_log.hpp"
#include "model/byte_rows.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_last_line = 500;                             // bytes
constexpr std::size_t max_gaps = 16;                                   // a takeover causes only the first
constexpr std::size_t max_chunk_bytes = JobLog::max_row_bytes - 4096;  // the rest is for its line of JSON

void write_row(const Value& row, std::string& rows) {
  json::write(row, rows);
  rows += '\n';
}

void add_dropped_row(JobNode& node, std::uint64_t count, std::string_view text, std::string& rows) {
  node.has_dropped_output = true;
  write_row(Value{{"node_id", node.id}, {"stream", "stderr"}, {"text", text}, {"dropped", count}}, rows);
}

void skip_to(std::uint64_t offset, JobNode& node, std::string& rows) {
  if (offset <= node.output_bytes) return;
  if (node.gaps.size() < max_gaps) node.gaps.emplace(node.output_bytes, offset);
  const std::uint64_t count = offset - std::exchange(node.output_bytes, offset);
  add_dropped_row(node, count,
                  fmt::format("{} {} missing here: the node that ran the command could not deliver its "
                              "output in time, and kept only the most recent part",
                              count, count == 1 ? "byte of output is" : "bytes of output are"),
                  rows);
}

void add_chunk(const Value& chunk, std::string_view bytes, JobNode& node, bool has_room, std::string& rows) {
  const std::uint64_t offset = std::exchange(node.output_bytes, node.output_bytes + bytes.size());
  if (has_room && bytes.size() <= max_chunk_bytes) {
    Value row{{"node_id", node.id},
              {"offset", offset},
              {"stream", chunk["stream"] == Value("stderr") ? "stderr" : "stdout"}};
    if (chunk["continues"] == Value(true)) row.set("continues", true);
    append_byte_row(std::move(row), bytes, rows);
  } else if (!node.has_dropped_output) {  // once: these rows take room too
    add_dropped_row(node, bytes.size(),
                    "the rest of the output is missing: the node that stores the job cannot write the output "
                    "to disk; check that its state directory is writable and has free space",
                    rows);
  }
}

void add_chunks(const Value& item, JobNode& node, bool has_room, std::string& rows) {
  const std::string* const attached = detail::attachment_of(item);
  std::string_view rest = attached == nullptr ? std::string_view() : *attached;
  rows.reserve(rows.size() + rest.size() + rest.size() / 16);
  for (const Value& chunk : item["chunks"].as_array()) {
    std::string_view bytes = rest.substr(0, unsigned_in(chunk["size"]));
    rest.remove_prefix(bytes.size());
    skip_to(unsigned_in(chunk["offset"]), node, rows);
    // A machine that was lost may send what the job's earlier coordinator has delivered meanwhile.
    bytes.remove_prefix(
        std::min<std::uint64_t>(bytes.size(), node.output_bytes - unsigned_in(chunk["offset"])));
    if (!bytes.empty()) add_chunk(chunk, bytes, node, has_room, rows);
  }
  skip_to(unsigned_in(item["next"]), node, rows);
  if (const Value& last = item["last_line"]; last.is_string())
    node.last_line = shortened(last.as_string(), max_last_line);
  if (item["ended"]["output_dropped"] == Value(true))
    add_dropped_row(node, 0,
                    "output may be missing here: a background process that read the command's output, such "
                    "as tee, was silent for too long after the command ended, and was terminated",
                    rows);
  if (item["ended"]["output_masked"] == Value(true))
    write_row(Value{{"node_id", node.id},
                    {"stream", "stderr"},
                    {"text", "a secret of the service was replaced by *** in the standard output"},
                    {"notice", true},
                    {"masked", true}},
              rows);
}

/// Lines of one stream that follow each other become one chunk.
void add_lines(const Value& item, JobNode& node, bool has_room, std::string& rows) {
  if (const std::uint64_t dropped = unsigned_in(item["dropped"]); dropped > 0)
    add_dropped_row(node, dropped,
                    fmt::format("{} {} missing here: the node that ran the command could not deliver its "
                                "output in time, and kept only the most recent part",
                                dropped, dropped == 1 ? "line is" : "lines are"),
                    rows);
  const Value& lines = item["lines"];
  std::string bytes;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const std::string text = text_in(lines[i]["text"]);
    if (text.find_first_not_of(" \t\r") != std::string::npos) node.last_line = shortened(text, max_last_line);
    bytes += text + '\n';
    if (i + 1 == lines.size() || lines[i + 1]["stream"] != lines[i]["stream"])
      add_chunk(lines[i], std::exchange(bytes, {}), node, has_room, rows);
  }
  node.lines = unsigned_in(item["last"]);
  if (has_room) write_row(Value{{"read", node.lines}, {"node_id", node.id}}, rows);
}

}  // namespace

void add_output_rows(const Value& item, JobNode& node, bool has_room, std::string& rows) {
  if (item["chunks"].is_array())
    add_chunks(item, node, has_room, rows);
  else if (item["lines"].is_array())
    add_lines(item, node, has_room, rows);
}

void add_recovered_rows(const Value& chunk, std::string_view bytes, JobNode& node, std::string& rows) {
  const std::uint64_t begin = unsigned_in(chunk["offset"]), end = begin + bytes.size();
  if (end > node.output_bytes) node.gaps.emplace(std::exchange(node.output_bytes, end), end);
  for (const auto& [gap_begin, gap_end] : std::map(node.gaps)) {
    const std::uint64_t from = std::max(begin, gap_begin), to = std::min(end, gap_end);
    if (from >= to) continue;
    std::uint64_t missing_until = gap_end;
    while (node.gaps.contains(missing_until)) missing_until = node.gaps[missing_until];
    Value row{{"node_id", node.id}, {"offset", from}, {"stream", chunk["stream"]}};
    if (missing_until < node.output_bytes) {
      if (from == 0)
        add_notice_row(
            node.id, "the missing output follows; the job's earlier coordinator has returned with it", rows);
      row.set("late", true);
    }
    if (chunk["continues"] == Value(true)) row.set("continues", true);
    append_byte_row(std::move(row), bytes.substr(from - begin, to - from), rows);
    node.gaps.erase(gap_begin);
    if (gap_begin < from) node.gaps.emplace(gap_begin, from);
    if (to < gap_end) node.gaps.emplace(to, gap_end);
  }
}

void add_notice_row(const std::string& node, std::string_view text, std::string& rows) {
  write_row(Value{{"node_id", node}, {"stream", "stderr"}, {"text", text}, {"notice", true}}, rows);
}

void add_state_row(const JobNode& node, std::string& rows) {
  write_row(Value{{"node", to_response(node.row())}}, rows);
}

std::string shortened(std::string text, std::size_t max) {
  if (text.size() <= max) return text;
  while (max > 0 && (static_cast<unsigned char>(text[max]) & 0xC0U) == 0x80U) --max;
  text.resize(max);
  return text + "...";
}

}  // namespace p2p
