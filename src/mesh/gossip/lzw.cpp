#include "gossip/lzw.hpp"

#include <array>
#include <cstdint>

#include <fmt/format.h>

namespace p2p::gossip {
namespace {

constexpr unsigned clear_code = 256;
constexpr unsigned end_code = 257;
constexpr unsigned first_width = 9;
constexpr unsigned last_width = 12;
constexpr std::size_t codes = 1U << last_width;
constexpr unsigned no_code = codes;

// Reads codes of varying width from bytes, lowest bit first.
class CodeReader {
 public:
  explicit CodeReader(std::string_view in) : in_(in) {}

  // no_code at the end of the input.
  unsigned next(unsigned width) {
    for (; count_ < width; count_ += 8) {
      if (in_.empty()) return no_code;
      bits_ |= static_cast<std::uint32_t>(static_cast<unsigned char>(in_.front())) << count_;
      in_.remove_prefix(1);
    }
    const unsigned code = bits_ & ((1U << width) - 1);
    bits_ >>= width;
    count_ -= width;
    return code;
  }

 private:
  std::string_view in_;
  std::uint32_t bits_ = 0;
  unsigned count_ = 0;
};

class Decoder {
 public:
  Decoder(std::string_view packed, std::size_t limit) : in_(packed), limit_(limit) {}

  Result<Bytes> run() {
    while (true) {
      const unsigned code = in_.next(width_);
      if (code == end_code) return std::move(out_);
      if (code == no_code)
        return fail(Errc::parse_error, "malformed gossip message: the compressed data ends too early");
      if (code == clear_code) {
        start_over();
        continue;
      }
      if (code > hi_)
        return fail(Errc::parse_error,
                    "malformed gossip message: the compressed data uses an undefined code");
      if (!emit(code))
        return fail(Errc::too_large,
                    fmt::format("the compressed gossip message expands to more than {} bytes", limit_));
      grow(code);
    }
  }

 private:
  void start_over() {
    hi_ = end_code;
    width_ = first_width;
    previous_ = no_code;
  }

  [[nodiscard]] std::size_t length_of(unsigned code) const { return code < clear_code ? 1 : length_[code]; }

  // Appends the bytes of `code`, last byte first, and completes the table entry for the previous code.
  bool emit(unsigned code) {
    // The code may be the entry being completed: the previous text followed by its own first byte.
    const bool itself = code == hi_ && previous_ != no_code;
    const std::size_t size = itself ? length_of(previous_) + 1 : length_of(code);
    if (size > limit_ - out_.size()) return false;
    out_.resize(out_.size() + size);
    std::size_t at = out_.size() - (itself ? 2 : 1);
    unsigned rest = itself ? previous_ : code;
    for (; rest >= clear_code; rest = prefix_[rest]) out_[at--] = static_cast<char>(suffix_[rest]);
    out_[at] = static_cast<char>(rest);
    if (itself) out_.back() = static_cast<char>(rest);
    if (previous_ != no_code) {
      prefix_[hi_] = static_cast<std::uint16_t>(previous_);
      suffix_[hi_] = static_cast<std::uint8_t>(rest);
      length_[hi_] = static_cast<std::uint16_t>(length_of(previous_) + 1);
    }
    return true;
  }

  void grow(unsigned code) {
    previous_ = code;
    if (++hi_ < 1U << width_) return;
    if (width_ < last_width) {
      ++width_;
    } else {  // the table is full; it is unchanged until a clear code
      previous_ = no_code;
      --hi_;
    }
  }

  CodeReader in_;
  std::size_t limit_;
  Bytes out_;
  unsigned hi_ = end_code, width_ = first_width, previous_ = no_code;
  std::array<std::uint16_t, codes> prefix_{}, length_{};
  std::array<std::uint8_t, codes> suffix_{};
};

}  // namespace

Result<Bytes> lzw_decode(std::string_view packed, std::size_t limit) { return Decoder(packed, limit).run(); }

}  // namespace p2p::gossip
