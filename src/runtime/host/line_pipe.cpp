#include "host/line_pipe.hpp"

#include <algorithm>
#include <cerrno>

#include <fcntl.h>
#include <unistd.h>

#include "base/secrets/known_secrets.hpp"
#include "base/text/cut_text.hpp"

namespace p2p {
namespace {

constexpr int max_final_reads =
    64;  // enough for the 64 KiB in a pipe; a remaining grandchild may write forever

}  // namespace

LinePipe::LinePipe(Loop& loop, Line line, std::string service)
    : line_(std::move(line)), service_(std::move(service)) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return;
  read_end_ = UniqueFd(ends[0]);
  write_end_ = UniqueFd(ends[1]);
  ::fcntl(read_end_.get(), F_SETFL, O_NONBLOCK);
  watch_.emplace(loop, read_end_.get(), [this] { (void)read(); });
}

/// Returns false when there is no more data for now.
bool LinePipe::read() {
  const SecretScope secrets(service_);
  char bytes[16 * 1024];
  const ssize_t size = ::read(read_end_.get(), bytes, sizeof bytes);
  if (size <= 0) {
    if (size == 0 || (errno != EAGAIN && errno != EINTR)) watch_.reset();
    return false;
  }
  split_lines(masked_piece({bytes, static_cast<std::size_t>(size)}, masking_, false));
  return true;
}

void LinePipe::split_lines(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t end = std::min(bytes.find('\n'), bytes.size());
    if (!too_long_) partial_line_.append(bytes.substr(0, end));
    if (partial_line_.size() > max_line_length) {
      partial_line_ = cut_text(partial_line_, max_line_length);
      too_long_ = true;
    }
    if (end == bytes.size()) return;
    line_(partial_line_);
    partial_line_.clear();
    too_long_ = false;
    bytes.remove_prefix(end + 1);
  }
}

void LinePipe::finish() {
  const SecretScope secrets(service_);
  for (int i = 0; watch_ && i < max_final_reads && read(); ++i) {
  }
  split_lines(masked_piece({}, masking_, true));
  if (!partial_line_.empty()) line_(partial_line_);
  partial_line_.clear();
}

}  // namespace p2p
