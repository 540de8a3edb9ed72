#include "jobs/output/job_log.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <utility>

#include <fcntl.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/transient_error.hpp"
#include "base/files/unique_fd.hpp"
#include "model/byte_rows.hpp"
#include "state/spare_files.hpp"

namespace p2p {
namespace {

constexpr std::string_view ending = ".rows";

constexpr std::size_t read_bytes = std::size_t{512} << 10;

/// The length of the whole rows at the start of `text` that end within `limit`.
std::size_t whole_rows(std::string_view text, std::size_t limit = SIZE_MAX) {
  std::size_t size = 0;
  for (auto row = first_byte_row(text); row && size + row->size() <= limit;
       row = first_byte_row(text.substr(size)))
    size += row->size();
  return size;
}

/// Whole rows of a file from `begin`; empty when there is not even one before `end`.
Result<std::string> read_rows(int file, std::uint64_t begin, std::uint64_t end, const std::string& path) {
  Result<std::string> rows;
  for (const std::size_t limit : {read_bytes, JobLog::max_row_bytes}) {
    rows = read_at(file, begin, std::min<std::uint64_t>(limit, end - begin), path);
    if (rows) rows->resize(whole_rows(*rows));
    if (!rows || !rows->empty()) break;
  }
  return rows;
}

/// Of the whole rows in a file. A crash may have cut off the last one, which is written over.
std::uint64_t size_of_rows(const std::string& path, std::uint64_t known_size) {
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  const auto end =
      static_cast<std::uint64_t>(std::max<off_t>(0, file ? ::lseek(file.get(), 0, SEEK_END) : 0));
  std::uint64_t size = end == known_size ? end : 0;
  while (size < end) {
    const std::size_t more = read_rows(file.get(), size, end, path).value_or("").size();
    if (more == 0) break;
    size += more;
  }
  return size;
}

}  // namespace

JobLog::JobLog(std::filesystem::path folder, std::string job, std::vector<std::uint64_t> pieces,
               std::uint64_t known_end)
    : folder_(std::move(folder)), job_(std::move(job)), pieces_(std::move(pieces)) {
  written_end_ = known_end - known_end % positions_per_keeper;
  if (pieces_.empty()) return;
  const std::uint64_t last = pieces_.back();
  written_end_ = last + size_of_rows(path_of(last).string(), known_end - std::min(known_end, last));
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

Result<void> JobLog::append(std::string_view rows, std::uint64_t needed_from, bool may_use_spare) {
  const std::lock_guard writer(writer_mutex_);
  remove_old_pieces(needed_from);
  Result<void> written = write(unwritten_);
  if (written) {
    const std::lock_guard lock(mutex_);
    written_end_ += std::exchange(unwritten_, {}).size();
  }
  if (written) written = write(rows);
  if (!written && may_use_spare && pieces_.empty() && unwritten_.empty() && is_full_disk(written.error()) &&
      SpareFiles(folder_).take(path_of(written_end_), rows.size()))
    written = write(rows);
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
  // What a crash has left after the last whole row could otherwise be taken for rows later.
  if (::lseek(file.get(), 0, SEEK_END) != at &&
      (::ftruncate(file.get(), at) != 0 || ::lseek(file.get(), at, SEEK_SET) < 0))
    return system_failure(path, "ftruncate");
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

Result<JobLog::Part> JobLog::read(std::uint64_t after, std::uint64_t row_begin) const {
  std::uint64_t piece = 0, until = 0;
  {
    const std::lock_guard lock(mutex_);
    if (pieces_.empty() || after >= written_end_) return read_unwritten(after);
    after = std::max(after, pieces_.front());
    const auto next = std::ranges::upper_bound(pieces_, after);
    piece = *(next - 1);
    until = next == pieces_.end() ? written_end_ : *next;
  }
  if (after == until) return Part{after, {}};
  const std::string path = path_of(piece).string();
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file && errno == ENOENT && begin() > piece) return read(after);  // it was removed meanwhile
  if (!file) return system_failure(path, "open");
  for (std::uint64_t at = std::max(piece, row_begin);;) {
    Result<std::string> rows = read_rows(file.get(), at - piece, until - piece, path);
    if (!rows) return fail(rows.error());
    if (rows->empty()) return read(until);  // a crash has cut this file short; the reader sees the gap
    const std::size_t before = whole_rows(*rows, after - at);
    at += before;
    if (before < rows->size()) return Part{at, std::move(rows->erase(0, before))};
  }
}

JobLog::Part JobLog::read_unwritten(std::uint64_t after) const {
  const std::size_t first = whole_rows(unwritten_, after - std::min(after, written_end_));
  const std::string_view rest = std::string_view(unwritten_).substr(first);
  return {written_end_ + first, std::string(rest.substr(0, whole_rows(rest, max_row_bytes)))};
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
