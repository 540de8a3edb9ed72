#include "history/history_file.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <string_view>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"

namespace p2p::history {
namespace {

constexpr std::size_t bytes_per_read = 256 * record_size;

std::size_t offset_of(Minute minute) {
  return static_cast<std::size_t>((minute.time_since_epoch() % retention).count()) * record_size;
}

Result<void> allocate_file(int file, const std::string& path) {
  struct stat facts{};
  if (::fstat(file, &facts) != 0) return system_failure(path, "stat");
  if (facts.st_size >= off_t{file_size}) return {};
  errno = ::posix_fallocate(file, 0, file_size);
  if (errno == 0) return {};
  const std::unexpected<Error> failure = system_failure(path, "allocate");
  // A nearly full disk needs the part that was allocated for more important files.
  return ::ftruncate(file, facts.st_size) == 0 ? failure : system_failure(path, "truncate");
}

Result<void> write_record(int file, const std::string& path, MinuteRecord record) {
  const std::size_t offset = offset_of(record.minute);
  // An unreadable slot is overwritten.
  const auto earlier = decode_record(read_at(file, offset, record_size, path).value_or(""));
  if (earlier && earlier->minute == record.minute) add_summaries(record.series, earlier->series);
  if (::lseek(file, static_cast<off_t>(offset), SEEK_SET) < 0) return system_failure(path, "seek");
  return write_all(file, encode_record(record), path);
}

void read_slot(std::string_view bytes, Minute minute, Steps& steps) {
  if (bytes.find_first_not_of('\0') == std::string_view::npos) return;  // never written
  const auto record = decode_record(bytes);
  if (!record) return steps.count_damaged_record();
  if (record->minute == minute) steps.add(*record);
}

}  // namespace

Result<void> write_records(const std::string& path, std::span<const MinuteRecord> records) {
  const UniqueFd file(::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
  if (!file) return system_failure(path, "open");
  if (auto allocated = allocate_file(file.get(), path); !allocated) return allocated;
  for (const MinuteRecord& record : records)
    if (auto written = write_record(file.get(), path, record); !written) return written;
  return sync_file(file.get(), path);
}

Result<void> read_records(const std::string& path, Steps& steps) {
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!file) return errno == ENOENT ? Result<void>() : system_failure(path, "open");
  const Minute last = steps.range().last;
  for (Minute minute = steps.range().first; minute <= last;) {
    const std::size_t offset = offset_of(minute), size = std::min(bytes_per_read, file_size - offset);
    Result<std::string> bytes = read_at(file.get(), offset, size, path);
    if (!bytes) return fail(bytes.error());
    bytes->resize(size);  // the file may have been cut
    for (std::size_t at = 0; at < size && minute <= last;
         at += record_size, minute += std::chrono::minutes(1))
      read_slot(std::string_view(*bytes).substr(at, record_size), minute, steps);
  }
  return {};
}

}  // namespace p2p::history
