// JSON to Value and back: whatever text is accepted can be printed, and what was printed reads as the same
// document. read_members, the second way in, accepts the same objects and sees the same members. The fast
// parser agrees with Boost.JSON's, also on what it keeps as text.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>

#include "base/json/json.hpp"
#include "base/json/json_reader.hpp"

namespace {

// Keeps the members as Value does: of a key that stands twice the last counts.
class Collect final : public p2p::json::Members {
 public:
  void member(std::string_view key, p2p::Value value) override { seen.set(key, std::move(value)); }
  p2p::Value seen = p2p::Value::object();
};

void must(bool holds) {
  if (!holds) std::abort();
}

void compare_with_boost(std::string_view text, const p2p::json::Limits& limits) {
  p2p::json::Reader reader;
  const bool is_valid = reader.read(text, limits, p2p::json::Reader::Top::whole).has_value();
  const std::string expected = is_valid ? p2p::json::dump(reader.take_document()) : std::string();
  for (const std::size_t levels : {p2p::json::no_levels, std::size_t{1}, p2p::json::all_levels}) {
    const auto document = p2p::json::parse(text, limits, levels);
    must(document.has_value() == is_valid);
    if (!is_valid) continue;
    const std::string passed_on = p2p::json::dump(*document);
    must(!passed_on.contains('\n') && p2p::json::dump(p2p::json::parse(passed_on).value()) == expected);
    std::string normalised;
    p2p::json::write_normalised(*document, normalised);
    must(normalised == expected);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  compare_with_boost(text, {});
  compare_with_boost(text, {.depth = 3, .values = 7, .string = 6, .number = 5});
  const auto document = p2p::json::parse(text);
  Collect members;
  const auto read = p2p::json::read_members(text, members);

  must(read.has_value() == (document.has_value() && document->is_object()));
  if (!document) return 0;
  if (read) must(members.seen == *document);

  const std::string printed = p2p::json::dump(*document);
  const auto again = p2p::json::parse(printed);
  must(again.has_value());
  must(*again == *document);
  must(p2p::json::dump(*again) == printed);
  return 0;
}
