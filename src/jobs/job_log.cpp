#include "jobs/job_log.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <utility>

#include <fcntl.h>
#include <unistd.h>

#include "base/unique_fd.hpp"
#include "state/file_io.hpp"

namespace p2p {
namespace {

constexpr std::string_view ending = ".rows";

/// Where the row begins that contains the byte at `offset`.
Result<std::uint64_t> row_begin(int file, std::uint64_t offset, const std::string& path) {
  for (const std::uint64_t distance : {std::uint64_t{1}, std::uint64_t{JobLog::max_row_bytes}}) {
    const std::uint64_t from = offset - std::min(offset, distance);
    const Result<std::string> before = read_at(file, from, offset - from, path);
    if (!before) return fail(before.error());
    const std::size_t end = before->rfind('\n');
    if (end != std::string::npos || from == 0) return from + end + 1;  // npos + 1 is 0
  }
  return offset;  // the file is damaged; the reader reports that
}

/// Of the whole rows in a file. A crash may have cut off the last one, which is written over.
std::uint64_t size_of_rows(const std::string& path) {
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  const auto size =
      static_cast<std::uint64_t>(std::max<off_t>(0, file ? ::lseek(file.get(), 0, SEEK_END) : 0));
  return row_begin(file.get(), size, path).value_or(size);
}

/// Whole rows of a file from `begin`, at least one. Bytes that a crash has lost or damaged become one invalid row.
Result<std::string> read_rows(int file, std::uint64_t begin, std::uint64_t end, std::size_t max_bytes,
                              const std::string& path) {
  std::size_t size = 0;
  for (const std::size_t limit : {max_bytes, JobLog::max_row_bytes}) {
    size = std::min<std::uint64_t>(limit, end - begin);
    Result<std::string> rows = read_at(file, begin, size, path);
    if (rows) rows->resize(rows->rfind('\n') + 1);  // npos + 1 is 0
    if (!rows || !rows->empty()) return rows;
  }
  return std::string(size - 1, '?') + '\n';
}

}  // namespace

JobLog::JobLog(std::filesystem::path folder, std::string job, std::vector<std::uint64_t> pieces)
    : folder_(std::move(folder)), job_(std::move(job)), pieces_(std::move(pieces)) {
  if (!pieces_.empty()) written_end_ = pieces_.back() + size_of_rows(path_of(pieces_.back()).string());
}

bool JobLog::parse_name(std::string_view file, std::string& job, std::uint64_t& begin) {
  if (!file.ends_with(ending)) return false;
  file.remove_suffix(ending.size());
  const auto dot = file.rfind('.');
  if (dot == file.npos) return false;
  const std::string_view digits = file.substr(dot + 1);
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), begin);
  job = file.substr(0, dot);
  return error == std::errc() && end == digits.data() + digits.size();
}

std::filesystem::path JobLog::path_of(std::uint64_t begin) const {
  return folder_ / (job_ + '.' + std::to_string(begin) + std::string(ending));
}

Result<void> JobLog::append(std::string_view rows, std::uint64_t needed_from) {
  const std::lock_guard writer(writer_mutex_);
  remove_old_pieces(needed_from);
  Result<void> written = write(unwritten_);
  if (written) {
    const std::lock_guard lock(mutex_);
    written_end_ += std::exchange(unwritten_, {}).size();
  }
  if (written) written = write(rows);
  const std::lock_guard lock(mutex_);
  if (written)
    written_end_ += rows.size();
  else
    unwritten_ += rows;
  return written;
}

/// Writes all of `rows` after the end, or leaves nothing of them.
Result<void> JobLog::write(std::string_view rows) {
  if (rows.empty()) return {};
  const bool is_new = pieces_.empty() || written_end_ - pieces_.back() >= piece_bytes;
  const std::uint64_t piece = is_new ? written_end_ : pieces_.back();
  const std::string path = path_of(piece).string();
  const auto at = static_cast<off_t>(written_end_ - piece);
  const UniqueFd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file) return system_failure(path, "open");
  if (::lseek(file.get(), at, SEEK_SET) < 0) return system_failure(path, "lseek");
  if (auto written = write_all(file.get(), rows, path); !written) {
    [[maybe_unused]] const int undone = is_new ? ::unlink(path.c_str()) : ::ftruncate(file.get(), at);
    return written;
  }
  const std::lock_guard lock(mutex_);
  if (is_new) pieces_.push_back(piece);
  return {};
}

void JobLog::remove_old_pieces(std::uint64_t needed_from) {
  while (pieces_.size() > 1 && pieces_[1] <= needed_from && written_end_ - pieces_[1] >= kept_bytes) {
    const std::uint64_t oldest = pieces_.front();
    {
      const std::lock_guard lock(mutex_);
      pieces_.erase(pieces_.begin());
    }
    std::error_code ignored;
    std::filesystem::remove(path_of(oldest), ignored);
  }
}

Result<JobLog::Part> JobLog::read(std::uint64_t after, std::size_t max_bytes) const {
  std::uint64_t piece = 0, until = 0;
  {
    const std::lock_guard lock(mutex_);
    if (pieces_.empty() || after >= written_end_) return read_unwritten(after, max_bytes);
    after = std::max(after, pieces_.front());
    const auto next = std::ranges::upper_bound(pieces_, after);
    piece = *(next - 1);
    until = next == pieces_.end() ? written_end_ : *next;
  }
  if (after == until) return Part{after, {}};
  const std::string path = path_of(piece).string();
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file && errno == ENOENT && begin() > piece) return read(after, max_bytes);  // it was removed meanwhile
  if (!file) return system_failure(path, "open");
  const Result<std::uint64_t> first = row_begin(file.get(), after - piece, path);
  Result<std::string> rows =
      first ? read_rows(file.get(), *first, until - piece, max_bytes, path) : fail(first.error());
  if (!rows) return fail(rows.error());
  return Part{piece + *first, *std::move(rows)};
}

JobLog::Part JobLog::read_unwritten(std::uint64_t after, std::size_t max_bytes) const {
  const std::size_t offset = after - std::min(after, written_end_);
  if (offset >= unwritten_.size()) return {written_end_ + unwritten_.size(), {}};
  const std::size_t first = std::string_view(unwritten_).substr(0, offset).rfind('\n') + 1;  // npos + 1 is 0
  const std::size_t end = std::min(unwritten_.find('\n', offset + max_bytes), unwritten_.size() - 1) + 1;
  return {written_end_ + first, unwritten_.substr(first, end - first)};
}

std::uint64_t JobLog::begin() const {
  const std::lock_guard lock(mutex_);
  return pieces_.empty() ? written_end_ : pieces_.front();
}

std::uint64_t JobLog::end() const {
  const std::lock_guard lock(mutex_);
  return written_end_ + unwritten_.size();
}

std::uint64_t JobLog::bytes() const {
  const std::lock_guard lock(mutex_);
  return pieces_.empty() ? 0 : written_end_ - pieces_.front();
}

std::size_t JobLog::unwritten_bytes() const {
  const std::lock_guard lock(mutex_);
  return unwritten_.size();
}

void JobLog::remove() {
  const std::lock_guard writer(writer_mutex_);
  std::vector<std::uint64_t> pieces;
  {
    const std::lock_guard lock(mutex_);
    pieces.swap(pieces_);
  }
  std::error_code ignored;
  for (const std::uint64_t begin : pieces) std::filesystem::remove(path_of(begin), ignored);
}

}  // namespace p2p
