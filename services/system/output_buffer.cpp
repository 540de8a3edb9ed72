#include "output_buffer.hpp"

#include <algorithm>
#include <utility>

#include "captured_output.hpp"
#include "steady.hpp"

namespace system_service {
namespace {

constexpr std::size_t chunk_overhead = 128;                      // bytes that even a short chunk costs
constexpr std::size_t max_merged_bytes = std::size_t{32} << 10;  // short writes share a chunk up to this size
constexpr std::size_t offer_bytes = std::size_t{384} << 10;

std::uint64_t count_lines(std::string_view bytes) {
  std::uint64_t count = bytes.ends_with('\n') ? 0 : 1;
  for (std::size_t at = bytes.find('\n'); at != std::string_view::npos; at = bytes.find('\n', at + 1))
    ++count;
  return count;
}

/// The whole lines at the start of `bytes` that fit into `max`, or else the first line.
std::string_view first_lines(std::string_view bytes, std::size_t max) {
  if (bytes.size() <= max) return bytes;
  std::size_t end = bytes.substr(0, max).rfind('\n');
  if (end == std::string_view::npos) end = bytes.find('\n', max);
  return end == std::string_view::npos ? bytes : bytes.substr(0, end + 1);
}

std::uint64_t end_of(const OutputChunk& chunk) { return chunk.offset + chunk.size; }

}  // namespace

OutputBuffer::OutputBuffer(std::int64_t grace_ms)
    : grace_ns_(grace_ms * ns_per_ms), alone_since_ns_(steady_ns()) {}

OutputBuffer::Part OutputBuffer::read(std::uint64_t after, std::size_t max) {
  const std::lock_guard lock(mutex_);
  auto stored =
      std::ranges::partition_point(chunks_, [&](const Stored& each) { return end_of(each.chunk) <= after; });
  Part part;
  part.next = stored == chunks_.end() ? end_ : std::max(after, stored->chunk.offset);
  part.bytes.reserve(std::min<std::uint64_t>(max, end_ - part.next));
  for (std::size_t cost = 0; stored != chunks_.end() && cost < max;) {
    const OutputChunk& chunk = stored->chunk;
    const std::string_view bytes =
        first_lines(std::string_view(stored->bytes).substr(part.next - chunk.offset), max - cost);
    part.chunks.push_back({part.next, chunk.is_stderr, chunk.continues, bytes.size()});
    part.bytes += bytes;
    part.next += bytes.size();
    cost += bytes.size() + chunk_overhead;
    if (part.next < end_of(chunk)) break;
    ++stored;
  }
  part.is_end = is_finished_ && part.next == end_;
  read_end_ = part.next;
  cost_at_read_end_ = stored == chunks_.end() ? cost_ : stored->cost_before;
  if (max > 0) part.ahead = offers(stored, part.next);
  return part;
}

/// An offer ends where the total cost passes a multiple of `offer_bytes`. The last chunk may still grow.
std::vector<OutputBuffer::Offer> OutputBuffer::offers(std::deque<Stored>::const_iterator from,
                                                      std::uint64_t after) const {
  std::vector<Offer> all;
  while (from != chunks_.end()) {
    const std::uint64_t boundary = (from->cost_before / offer_bytes + 1) * offer_bytes;
    const auto to = std::ranges::lower_bound(from, chunks_.end(), boundary, {}, &Stored::cost_before);
    const bool is_last = to == chunks_.end();
    if (is_last && !is_finished_) break;
    const std::uint64_t begin = from->cost_before + (after - from->chunk.offset);
    all.push_back({after, (is_last ? cost_ : to->cost_before) - begin, is_last ? end_ : to->chunk.offset});
    after = all.back().next;
    from = to;
  }
  return all;
}

OutputBuffer::LinePosition OutputBuffer::after_lines(std::uint64_t lines) const {
  const std::lock_guard lock(mutex_);
  if (chunks_.empty() || lines >= lines_) return {end_, lines_};
  lines = std::max(lines, chunks_.front().lines_before);
  const Stored& stored = *(std::ranges::upper_bound(chunks_, lines, {}, &Stored::lines_before) - 1);
  std::size_t at = 0;
  for (std::uint64_t i = stored.lines_before; i < lines; ++i) at = stored.bytes.find('\n', at) + 1;
  return {stored.chunk.offset + at, lines};
}

void OutputBuffer::notify(const void* reader, std::function<void()> callback) {
  const std::lock_guard lock(mutex_);
  if (callback == nullptr && reader != reader_) return;
  reader_ = callback == nullptr ? nullptr : reader;
  if (reader_ == nullptr) alone_since_ns_ = steady_ns();
  callback_ = std::move(callback);
}

void OutputBuffer::wake_reader() const {
  const std::lock_guard lock(mutex_);
  if (callback_) callback_();
}

void OutputBuffer::write(bool is_stderr, std::string_view bytes) {
  const std::lock_guard lock(mutex_);
  std::string& unfinished = unfinished_[is_stderr ? 1 : 0];
  const std::size_t whole = bytes.rfind('\n') + 1;  // npos + 1 is 0
  if (whole > 0) add(is_stderr, std::move(std::exchange(unfinished, {}).append(bytes.substr(0, whole))));
  unfinished += bytes.substr(whole);
  if (unfinished.size() > max_line_bytes) split_long_line(is_stderr);
}

void OutputBuffer::split_long_line(bool is_stderr) {
  std::string& unfinished = unfinished_[is_stderr ? 1 : 0];
  const std::size_t size = without_cut_character(unfinished).size();
  std::string piece = std::exchange(unfinished, unfinished.substr(size));
  piece.resize(size);
  add(is_stderr, std::move(piece), true);
}

bool OutputBuffer::has_room() {
  const std::lock_guard lock(mutex_);
  return cost_ - cost_at_read_end_ < max_unread_bytes || is_abandoned();
}

void OutputBuffer::finish() {
  const std::lock_guard lock(mutex_);
  for (const bool is_stderr : {false, true})
    if (std::string& rest = unfinished_[is_stderr ? 1 : 0]; !rest.empty())
      add(is_stderr, std::exchange(rest, {}));
  is_finished_ = true;
  if (callback_) callback_();
}

void OutputBuffer::drop_all() {
  const std::lock_guard lock(mutex_);
  chunks_ = {};
}

bool OutputBuffer::is_finished() const {
  const std::lock_guard lock(mutex_);
  return is_finished_;
}

bool OutputBuffer::has_unread() const {
  const std::lock_guard lock(mutex_);
  return read_end_ < end_;
}

std::size_t OutputBuffer::bytes() const {
  const std::lock_guard lock(mutex_);
  return stored_cost();
}

std::size_t OutputBuffer::stored_cost() const {
  return chunks_.empty() ? 0 : cost_ - chunks_.front().cost_before;
}

bool OutputBuffer::is_abandoned() const {
  return reader_ == nullptr && steady_ns() - alone_since_ns_ >= grace_ns_;
}

void OutputBuffer::add(bool is_stderr, std::string bytes, bool continues) {
  const std::size_t size = bytes.size();
  const std::uint64_t lines = count_lines(bytes);
  Stored* const last = chunks_.empty() ? nullptr : &chunks_.back();
  if (last != nullptr && last->chunk.is_stderr == is_stderr && last->bytes.ends_with('\n') &&
      last->bytes.size() + size <= max_merged_bytes) {
    last->bytes += bytes;
    last->chunk.size += size;
  } else {
    chunks_.push_back({{end_, is_stderr, continues, size}, std::move(bytes), lines_, cost_});
    cost_ += chunk_overhead;
  }
  end_ += size;
  lines_ += lines;
  cost_ += size;
  while (stored_cost() > max_bytes && (end_of(chunks_.front().chunk) <= read_end_ || is_abandoned()))
    chunks_.pop_front();
  if (callback_) callback_();
}

}  // namespace system_service
