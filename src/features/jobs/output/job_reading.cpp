#include "jobs/output/job_reading.hpp"

#include <algorithm>

#include <p2p/detail/attachment.hpp>
#include <p2p/detail/base64.hpp>

#include "base/json/json.hpp"
#include "jobs/planning/job_request.hpp"

namespace p2p {
namespace {

using system_service::JobFormat;

constexpr std::size_t max_rows_at_once = 4096;
/// Bytes in one item. A stream buffers up to 64 items, so this bounds the memory for a slow reader.
constexpr std::size_t max_slice = std::size_t{128} << 10;
constexpr std::string_view damaged =
    "output is missing here: the file that stores the job's output is damaged";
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
      position_(std::max(feed_->log->origin(),
                         static_cast<std::uint64_t>(std::max<std::int64_t>(0, query_.after)))) {
  if (query_.follow) {
    feed_->add_follower(this, query_.reader, position_);
    feed_->watcher.follows(query_.reader);
  } else if (!query_.reader.empty()) {
    feed_->forget_follower(query_.reader);
    feed_->watcher.leaves(query_.reader);
  }
}

JobReading::~JobReading() { feed_->remove_follower(this, has_ended_); }

std::vector<Value> JobReading::next() {
  if (feed_->is_stopping() && query_.follow) throw Error(Errc::draining, "the node is stopping");
  std::vector<Value> rows;
  while (rows.empty()) {
    // Read before the log: then all rows are in it.
    const auto end = query_.follow ? feed_->end_document() : nullptr;
    Result<JobLog::Part> part = feed_->log->read(position_, row_begin_);
    if (!part) throw std::move(part.error());
    if (part->begin > position_) {
      const bool is_removed = position_ < feed_->log->begin();
      add_gap(part->begin,
              is_removed ? "earlier output is missing here: a job keeps only its last 32 MiB" : damaged,
              rows);
      position_ = part->begin;
    }
    add_part(*part, rows);
    if (!part->rows.empty()) continue;
    if (end == nullptr) break;
    Result<Value> job = json::parse(*end, {.depth = 128, .values = end->size(), .string = end->size()});
    if (!job) throw std::move(job.error());
    rows.push_back(Value::object());
    rows.back().set("job", *std::move(job));
    has_ended_ = true;
    feed_->watcher.gets_end(query_.reader);
    break;
  }
  if (query_.follow) feed_->set_position(this, position_);
  return rows;
}

void JobReading::add_part(const JobLog::Part& part, std::vector<Value>& rows) {
  std::uint64_t end = part.begin;
  std::string_view text = part.rows;
  for (auto row = first_byte_row(text); row && rows.size() < max_rows_at_once; row = first_byte_row(text)) {
    end += row->size();
    add_row(*row, end, rows);
    if (position_ == end) row_begin_ = end;
    text.remove_prefix(row->size());
  }
}

/// Of the rows in the log, {"node": ...} is for followers, and {"read": ...} for the node itself.
void JobReading::add_row(const ByteRow& stored, std::uint64_t end, std::vector<Value>& rows) {
  Result<Value> row = json::parse(stored.line, row_limits);
  if (!row) {
    add_gap(end, damaged, rows);
    position_ = end;
    return;
  }
  const bool is_state = row->find("node") != nullptr, is_chunk = !stored.bytes.empty();
  const Value& node = is_state ? (*row)["node"]["node_id"] : (*row)["node_id"];
  if (query_.node.empty() || text_in(node) == query_.node) {
    // Readers of chunks skip offsets that they have passed, so late output goes to them as lines too.
    if (is_chunk && (query_.format == JobFormat::lines || row->find("late") != nullptr))
      return add_lines(*row, stored.bytes, end, rows);
    if (is_chunk)
      add_slices(*row, stored.bytes, end, rows);
    else if (is_state && query_.follow)
      rows.push_back(*std::move(row));
    else if (row->find("text") != nullptr)
      rows.push_back(with_position(end, *std::move(row)));
  }
  position_ = end;
}

void JobReading::add_lines(const Value& chunk, std::string_view bytes, std::uint64_t end,
                           std::vector<Value>& rows) {
  const bool continues = chunk["continues"] == Value(true);
  while (!bytes.empty() && rows.size() < max_rows_at_once) {
    std::string_view line = bytes.substr(0, bytes.find('\n'));
    bytes.remove_prefix(std::min(bytes.size(), line.size() + 1));
    if (end - bytes.size() <= position_) continue;
    position_ = end - bytes.size();
    if (line.ends_with('\r') && !continues) line.remove_suffix(1);
    rows.push_back(Value{
        {"position", position_}, {"node_id", chunk["node_id"]}, {"stream", chunk["stream"]}, {"text", line}});
    if (continues) rows.back().set("continues", true);
  }
}

void JobReading::add_slices(const Value& chunk, std::string_view bytes, std::uint64_t end,
                            std::vector<Value>& rows) const {
  for (std::uint64_t offset = unsigned_in(chunk["offset"]); !bytes.empty(); offset += max_slice) {
    const std::string_view slice = bytes.substr(0, max_slice);
    bytes.remove_prefix(slice.size());
    if (end - bytes.size() <= position_) continue;
    Value& row = rows.emplace_back(Value{{"position", end - bytes.size()},
                                         {"node_id", chunk["node_id"]},
                                         {"offset", offset},
                                         {"stream", chunk["stream"]}});
    if (!bytes.empty() || chunk["continues"] == Value(true)) row.set("continues", true);
    if (query_.format == JobFormat::bytes)
      detail::attach(row, std::string(slice));
    else
      row.set("data", detail::to_base64(slice));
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
      feed_->is_stopping() || feed_->log->end() > position_ || feed_->end_document() != nullptr;
  feed_->callbacks[this] = callback;
  if (has_news) callback();
}

}  // namespace p2p
