// Index: where the tokens of a JSON text begin, and how large its arrays and objects are. To make it validates the
// text without building anything. Internal to base; use json.hpp.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/json/json.hpp"

namespace simdjson::internal {
class dom_parser_implementation;
}

namespace p2p::json {

/// Parsers recurse, so the depth is bounded even for callers with higher limits.
inline constexpr std::size_t max_parser_depth = 1000;

class Index {
 public:
  /// The position of a token's first byte. A whole string or number is one token.
  using Token = std::uint32_t;

  /// An array or object.
  struct Container {
    std::uint32_t size = 0;    ///< items or members
    std::uint32_t tokens = 0;  ///< with its brackets
    std::uint32_t nested = 0;  ///< containers in it, at any depth
  };

  Index();
  ~Index();

  /// True: the text is valid and within the limits. False: it is not, or it has a number or a string at the edge of
  /// what is allowed, or there is no memory for its index.
  [[nodiscard]] bool read(std::string_view text, const Limits& limits);

  /// A copy of the text, followed by blanks.
  [[nodiscard]] const char* text() const noexcept { return text_.data(); }
  /// After the last token comes the position of the text's end.
  [[nodiscard]] const Token* tokens() const noexcept { return tokens_; }
  /// In the order of their opening brackets.
  [[nodiscard]] const Container* containers() const noexcept { return containers_.data(); }
  [[nodiscard]] bool has_escapes() const noexcept { return has_escapes_; }
  [[nodiscard]] bool is_object() const noexcept { return text_[*tokens_] == '{'; }

  /// Frees what a large text has needed.
  void free_large_buffers() noexcept;

 private:
  [[nodiscard]] bool find_tokens(std::string_view text);

  std::unique_ptr<simdjson::internal::dom_parser_implementation> scanner_;
  std::string text_;
  const Token* tokens_ = nullptr;
  std::vector<Container> containers_;
  bool has_escapes_ = false;
};

/// The first byte from `at` on that is no decimal digit. For the text of an Index.
[[nodiscard]] const char* skip_digits(const char* at) noexcept;
/// The number that the four hexadecimal digits at `at` stand for; -1 when they are none.
[[nodiscard]] int read_hex4(const char* at) noexcept;

}  // namespace p2p::json
