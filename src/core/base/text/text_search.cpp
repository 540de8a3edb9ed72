#include "base/text/text_search.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>

#include <re2/re2.h>

#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_folded_bytes = std::size_t{8} * 1024;
constexpr std::size_t max_kept_searches = 16;
constexpr std::int64_t max_search_memory = std::int64_t{1} << 20;

/// A search is repeated for every line, and several followed logs take turns on one thread, so each thread keeps its last ones.
const RE2& compiled_search(std::string_view wanted) {
  thread_local std::deque<RE2> kept;
  for (const RE2& search : kept)
    if (search.pattern() == wanted) return search;
  if (kept.size() == max_kept_searches) kept.pop_front();
  RE2::Options options(RE2::Quiet);
  options.set_literal(true);
  options.set_case_sensitive(false);
  options.set_max_mem(max_search_memory);
  return kept.emplace_back(re2::StringPiece(wanted.data(), wanted.size()), options);
}

}  // namespace

bool contains_ignoring_case(std::string_view text, std::string_view wanted) {
  const auto is_ascii = [](char c) { return static_cast<unsigned char>(c) < 0x80; };
  if (!std::ranges::all_of(wanted, is_ascii) && wanted.size() <= max_folded_bytes)
    if (const RE2& search = compiled_search(wanted); search.ok())
      return RE2::PartialMatch(re2::StringPiece(text.data(), text.size()), search);
  const auto same = [](char a, char b) { return lower_case(a) == b; };
  return wanted.empty() || !std::ranges::search(text, wanted, same).empty();
}

}  // namespace p2p
