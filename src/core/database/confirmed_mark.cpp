#include "database/confirmed_mark.hpp"

#include <charconv>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/files/file_io.hpp"

namespace p2p {
namespace {

/// Its length is fixed, so it is overwritten in place, also on a full disk. The repetition exposes damage.
std::string mark_text(std::uint64_t number) { return fmt::format("{0:020} {0:020}\n", number); }

}  // namespace

ConfirmedMark::ConfirmedMark(std::string path)
    : path_(std::move(path)), file_(::open(path_.c_str(), O_RDWR | O_NOFOLLOW | O_CLOEXEC)) {
  if (!file_) return;
  const std::string text = read_at(file_.get(), 0, mark_text(0).size(), path_).value_or("");
  std::uint64_t number = 0;
  (void)std::from_chars(text.data(), text.data() + text.size(), number);
  if (text == mark_text(number)) number_ = number;
}

Result<void> ConfirmedMark::write() {
  if (!file_) file_ = UniqueFd(::open(path_.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file_) return system_failure(path_, "open");
  const std::string text = mark_text(number_);
  if (::pwrite(file_.get(), text.data(), text.size(), 0) != std::ssize(text))
    return system_failure(path_, "write");
  return {};
}

void ConfirmedMark::set(std::uint64_t number) {
  if (number == number_) return;
  const bool is_lower = number < std::exchange(number_, number);
  is_synced_ = false;
  is_written_ = write().has_value();
  if (is_lower) std::ignore = sync();
}

Result<void> ConfirmedMark::sync() {
  if (is_synced_) return {};
  if (auto written = is_written_ ? Result<void>() : write(); !written) return written;
  is_written_ = true;
  if (auto synced = sync_file(file_.get(), path_); !synced) return synced;
  is_synced_ = true;
  return {};
}

}  // namespace p2p
