#include "net/http/known_header.hpp"

#include <array>
#include <cstring>

namespace p2p {
namespace {

// In the order of KnownHeader; 4 to 24 bytes each.
constexpr auto known_names = std::to_array<std::string_view>({"",
                                                              "accept",
                                                              "accept-encoding",
                                                              "authorization",
                                                              "cache-control",
                                                              "connection",
                                                              "content-encoding",
                                                              "content-length",
                                                              "content-type",
                                                              "cookie",
                                                              "expect",
                                                              "host",
                                                              "idempotency-key",
                                                              "if-none-match",
                                                              "origin",
                                                              "sec-fetch-site",
                                                              "traceparent",
                                                              "tracestate",
                                                              "transfer-encoding",
                                                              "x-p2p-csrf",
                                                              "x-p2p-target",
                                                              "x-p2p-timeout"});
static_assert(known_names.size() == static_cast<std::size_t>(KnownHeader::x_p2p_timeout) + 1);

constexpr std::size_t name_slots = 128;

constexpr std::size_t slot_of(std::string_view name) noexcept {
  const auto letter = [](char c) { return static_cast<std::size_t>(c & 0x1F); };  // the same in both cases
  return (name.size() * 3 + letter(name.front()) * 5 + letter(name.back())) % name_slots;
}

constexpr auto header_in_slot = [] {
  std::array<KnownHeader, name_slots> table{};
  for (std::size_t i = 1; i < known_names.size(); ++i) {
    KnownHeader& slot = table[slot_of(known_names[i])];
    if (slot != KnownHeader::other) throw "two names have the same slot: change the factors of slot_of";
    slot = static_cast<KnownHeader>(i);
  }
  return table;
}();

/// Setting bit 5 makes a capital letter small, and turns no other character of a token into one of a known name.
template <class Word>
bool is_same_word(std::string_view name, std::string_view known, std::size_t at) noexcept {
  Word word = 0, known_word = 0;
  std::memcpy(&word, name.data() + at, sizeof word);
  std::memcpy(&known_word, known.data() + at, sizeof word);
  return (word | static_cast<Word>(0x2020202020202020)) == known_word;
}

/// Compares words that overlap, so that none reaches beyond the end.
bool is_same_name(std::string_view name, std::string_view known) noexcept {
  const std::size_t size = name.size();
  if (size != known.size()) return false;
  if (size < 8)
    return is_same_word<std::uint32_t>(name, known, 0) && is_same_word<std::uint32_t>(name, known, size - 4);
  return is_same_word<std::uint64_t>(name, known, 0) &&
         is_same_word<std::uint64_t>(name, known, (size - 8) / 2) &&
         is_same_word<std::uint64_t>(name, known, size - 8);
}

}  // namespace

KnownHeader known_header(std::string_view name) noexcept {
  if (name.empty()) return KnownHeader::other;
  const KnownHeader header = header_in_slot[slot_of(name)];
  return is_same_name(name, known_names[static_cast<std::size_t>(header)]) ? header : KnownHeader::other;
}

}  // namespace p2p
