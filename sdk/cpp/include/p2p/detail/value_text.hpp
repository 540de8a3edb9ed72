// ValueText: a string, array or object that a Value keeps as JSON text. The node's parser makes such Values and its
// writer copies their text; a service's author does not need this header.
//
// The first function that reads the Value parses the text, and from then on only the parsed document counts. Copies
// share the text, but each parses it for itself, since its owner may change the result.
//
// Threads: as Value; several may read one at once.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p::detail {

struct P2P_API ValueText {
  std::shared_ptr<const char[]> bytes;  ///< valid JSON without white space between its tokens
  std::size_t size = 0;
  Value (*parse)(std::string_view text) = nullptr;  ///< throws only std::bad_alloc
  std::atomic<Value*> parsed = nullptr;             ///< owned; null until the Value is read

  /// The Value of such a text. `parse` must stay loaded as long as it lives.
  [[nodiscard]] static Value make(std::shared_ptr<const char[]> bytes, std::size_t size,
                                  Value (*parse)(std::string_view));

  /// The text of `value`; empty when it has none, or has been read.
  [[nodiscard]] static std::string_view text_of(const Value& value) noexcept {
    const ValueText* text = of(value);
    if (text == nullptr || text->parsed.load(std::memory_order_relaxed) != nullptr) return {};
    return {text->bytes.get(), text->size};
  }

  /// Null when `value` was not made of a text.
  [[nodiscard]] static ValueText* of(const Value& value) noexcept {
    if (value.kind_ < Value::Kind::string || (value.integer_ & 1) == 0) return nullptr;
    return reinterpret_cast<ValueText*>(
        static_cast<std::uintptr_t>(value.integer_ - 1));  // NOLINT: a tagged pointer
  }
};

}  // namespace p2p::detail
