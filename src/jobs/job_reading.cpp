#include "jobs/job_reading.hpp"

#include <algorithm>

#include <p2p/detail/base64.hpp>

#include "base/json.hpp"
#include "jobs/job_request.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_rows_at_once = 4096;
constexpr std::size_t chunks_at_once = std::size_t{1} << 20, lines_at_once = std::size_t{256} << 10;  // bytes
/// Characters of base64 in one item. A stream buffers up to 64 items, so this bounds the memory for a slow reader.
constexpr std::size_t max_slice = std::size_t{128} << 10;
constexpr json::Limits row_limits{.string = JobLog::max_row_bytes};

Value with_position(std::uint64_t position, Value row) {
  Object& members = row.make_object();
  members.insert(members.begin(), {"position", position});
  return row;
}

}  // namespace

JobReading::JobReading(std::shared_ptr<JobFeed> feed, system_service::JobQuery query)
    : feed_(std::move(feed)),
      query_(std::move(query)),
      position_(static_cast<std::uint64_t>(std::max<std::int64_t>(0, query_.after))) {
  if (query_.follow) feed_->set_position(this, position_);
}

JobReading::~JobReading() { feed_->remove_follower(this, !has_ended_); }

std::vector<Value> JobReading::next() {
  if (feed_->is_stopping() && query_.follow) throw Error(Errc::draining, "the node is stopping");
  std::vector<Value> rows;
  while (rows.empty()) {
    // Read before the log: then all rows are in it.
    Value end = query_.follow ? feed_->end_document() : Value();
    Result<JobLog::Part> part = feed_->log->read(position_, query_.chunks ? chunks_at_once : lines_at_once);
    if (!part) throw std::move(part.error());
    if (part->begin > position_) {
      add_gap(part->begin, "earlier output is missing here: a job keeps only its last 32 MiB", rows);
      position_ = part->begin;
    }
    add_part(*part, rows);
    if (!part->rows.empty()) continue;
    has_ended_ = !end.is_null();
    if (has_ended_) rows.push_back(Value{{"job", std::move(end)}});
    break;
  }
  if (query_.follow) feed_->set_position(this, position_);
  return rows;
}

void JobReading::add_part(const JobLog::Part& part, std::vector<Value>& rows) {
  Span span{part.begin, part.begin};
  for (std::string_view text = part.rows; !text.empty() && rows.size() < max_rows_at_once;) {
    const std::size_t size = text.find('\n') + 1;
    span = {span.end, span.end + size};
    add_row(text.substr(0, size - 1), span, rows);
    text.remove_prefix(size);
  }
}

/// Of the rows in the log, {"node": ...} is for followers, and {"read": ...} for the node itself.
void JobReading::add_row(std::string_view line, Span span, std::vector<Value>& rows) {
  Result<Value> row = json::parse(line, row_limits);
  if (!row) {
    add_gap(span.end, "output is missing here: the job's log is damaged", rows);
    position_ = span.end;
    return;
  }
  const bool is_state = row->find("node") != nullptr, is_chunk = (*row)["data"].is_string();
  const Value& node = is_state ? (*row)["node"]["node_id"] : (*row)["node_id"];
  if (query_.node.empty() || text_in(node) == query_.node) {
    if (is_chunk && !query_.chunks) return add_lines(*row, span, rows);
    if (is_chunk)
      add_slices(*std::move(row), span, rows);
    else if (is_state && query_.follow)
      rows.push_back(*std::move(row));
    else if (row->find("text") != nullptr)
      rows.push_back(with_position(span.end, *std::move(row)));
  }
  position_ = span.end;
}

void JobReading::add_lines(const Value& chunk, Span span, std::vector<Value>& rows) {
  std::string bytes;
  if (!detail::append_from_base64(chunk["data"].as_string(), bytes))
    add_gap(span.end, "output is missing here: the job's log is damaged", rows);
  const bool continues = chunk["continues"] == Value(true);
  for (std::size_t begin = 0; begin < bytes.size();) {
    std::string_view line = std::string_view(bytes).substr(begin, bytes.find('\n', begin) - begin);
    begin += line.size() + 1;
    const std::uint64_t position = begin >= bytes.size() ? span.end : span.begin + begin;
    if (position <= position_) continue;
    if (rows.size() >= max_rows_at_once) return;
    if (line.ends_with('\r') && !continues) line.remove_suffix(1);
    rows.push_back(Value{
        {"position", position}, {"node_id", chunk["node_id"]}, {"stream", chunk["stream"]}, {"text", line}});
    if (continues) rows.back().set("continues", true);
    position_ = position;
  }
  position_ = span.end;
}

void JobReading::add_slices(Value chunk, Span span, std::vector<Value>& rows) const {
  const std::string_view data = chunk["data"].as_string();
  if (data.size() <= max_slice)
    return rows.push_back(with_position(span.end, std::move(chunk.set("start", span.begin))));
  for (std::size_t begin = 0; begin < data.size(); begin += max_slice) {
    const bool is_last = begin + max_slice >= data.size();
    const std::uint64_t position = is_last ? span.end : span.begin + (begin + max_slice) / 4 * 3;
    if (position <= position_) continue;
    Value slice{{"position", position},
                {"node_id", chunk["node_id"]},
                {"offset", unsigned_in(chunk["offset"]) + begin / 4 * 3},
                {"stream", chunk["stream"]},
                {"start", span.begin + begin / 4 * 3}};
    if (!is_last || chunk["continues"] == Value(true)) slice.set("continues", true);
    rows.push_back(std::move(slice.set("data", data.substr(begin, max_slice))));
  }
}

void JobReading::add_gap(std::uint64_t until, std::string_view why, std::vector<Value>& rows) const {
  rows.push_back(Value{{"position", until},
                       {"node_id", query_.node},
                       {"stream", "stderr"},
                       {"text", why},
                       {"dropped", until - position_}});
}

void JobReading::notify(std::function<void()> callback) {
  if (!callback) {
    feed_->callbacks.erase(this);
    return;
  }
  const bool has_news =
      feed_->is_stopping() || feed_->log->end() > position_ || !feed_->end_document().is_null();
  feed_->callbacks[this] = callback;
  if (has_news) callback();
}

}  // namespace p2p
