// Prints the result of a call as data. The items of a stream are printed as they arrive, and together are the same text
// as the whole array.
#pragma once

#include "cli/output/formats.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {

class ResultPrinter {
 public:
  ResultPrinter(Terminal& terminal, OutputFormat output) : terminal_(terminal), output_(output) {}

  void print(const Value& result);

  /// Whether items can be printed one by one: not with json and yaml, where an error takes the place of the whole
  /// document.
  [[nodiscard]] bool prints_items() const noexcept;
  void add_item(const Value& item);
  /// After the last item. `is_whole`: the stream has ended without an error, and may have been empty.
  void end_items(bool is_whole);
  [[nodiscard]] bool has_items() const noexcept { return any_; }

 private:
  [[nodiscard]] bool is_array() const noexcept;  ///< items are parts of one array, not lines

  Terminal& terminal_;
  const OutputFormat output_;
  std::size_t open_ = 0;  ///< items of the array that is being printed
  bool any_ = false;
};

}  // namespace p2p
