// CapturedOutput: the output of a command. The first part is kept and the rest only counted, so that the
// command is never blocked by a full pipe and cannot fill the node's memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace system_service {

/// `bytes` as UTF-8, with U+FFFD for each invalid byte.
[[nodiscard]] std::string as_utf8(std::string_view bytes);

class CapturedOutput {
 public:
  explicit CapturedOutput(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  void append(std::string_view bytes);
  /// The part that was kept, as UTF-8. An incomplete character at its end is left out.
  [[nodiscard]] std::string text() const;
  /// The part that was kept, if it is not UTF-8; else empty.
  [[nodiscard]] std::string bytes_if_not_utf8() const;
  [[nodiscard]] std::int64_t written() const noexcept { return written_; }
  [[nodiscard]] bool truncated() const noexcept { return written_ > static_cast<std::int64_t>(text_.size()); }

 private:
  std::size_t max_bytes_;
  std::string text_;
  std::int64_t written_ = 0;
};

/// `bytes` without an incomplete UTF-8 character at its end.
[[nodiscard]] std::string_view without_cut_character(std::string_view bytes);

}  // namespace system_service
