// Assembler: builds Values from the Index of a text. The text is valid, so nothing is checked, and the Index knows the
// size of each array and object, so none grows. Used by json.cpp only.
//
// Lifetime: shorter than that of the Index. Throws std::bad_alloc.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/json/json_index.hpp"

namespace p2p::json {

class Assembler {
 public:
  explicit Assembler(const Index& index)
      : text_(index.text()),
        token_(index.tokens()),
        container_(index.containers()),
        has_escapes_(index.has_escapes()) {}

  /// The next value, with `levels` of arrays and objects built.
  [[nodiscard]] Value value(std::size_t levels);
  /// For a text that is an object.
  void pass_members_to(Members& members);

 private:
  [[nodiscard]] Value array(std::size_t levels);
  [[nodiscard]] Value object(std::size_t levels);
  [[nodiscard]] Value string(std::size_t levels);
  [[nodiscard]] Value container_as_text();
  [[nodiscard]] std::uint32_t open_container() noexcept;
  [[nodiscard]] std::string_view take_quoted() noexcept;
  [[nodiscard]] std::string_view take_key(std::string& unescaped_key);
  [[nodiscard]] bool is_escaped(std::string_view quoted) const noexcept {
    return has_escapes_ && quoted.contains('\\');
  }

  const char* const text_;
  const Index::Token* token_;          // the next one
  const Index::Container* container_;  // likewise
  const bool has_escapes_;
};

}  // namespace p2p::json
