#include "bridge/name_ranges.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

#include <fmt/format.h>

namespace p2p {
namespace {

using Names = std::vector<std::string>;

constexpr std::size_t max_range_pattern = 1024;  // bytes; each name is a copy of the pattern
constexpr std::size_t max_range_digits = 9;
constexpr std::string_view decimal_digits = "0123456789";

std::unexpected<Error> invalid_range(std::string_view why) {
  return fail(Errc::invalid_request, std::string(why));
}

std::unexpected<Error> too_many_names() {
  return invalid_range("its ranges expand to too many names; use a smaller range, or a glob such as 'web-*'");
}

/// Whether the text between brackets lists digits as someone would who writes a glob: in ascending order, each once.
bool is_ordered_class(std::string_view text) {
  char last = 0;
  for (const char c : text) {
    if (c == '-') continue;
    if (c <= last) return false;
    last = c;
  }
  return true;
}

bool is_number_range(std::string_view text) {
  if (text.find_first_not_of("0123456789-,:. ") != text.npos) return false;
  if (text.find_first_of(decimal_digits) == text.npos) return false;
  if (text.find_first_of(",:") != text.npos || text.contains("..")) return true;
  if (text.find_first_of(". ") != text.npos) return false;
  if (std::ranges::count(text, '-') != 1 || text.starts_with('-') || text.ends_with('-')) return false;
  const std::size_t dash = text.find('-');
  const bool first_is_longer = dash > text.size() - dash - 1;  // [13-5] is 1, 3, 4 and 5
  return !is_ordered_class(text) || (text.size() > 3 && !first_is_longer);
}

std::optional<std::size_t> range_number(std::string_view text) {
  if (text.empty() || text.size() > max_range_digits || text.find_first_not_of(decimal_digits) != text.npos)
    return std::nullopt;
  std::size_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

/// Appends the numbers of "7", "1-10", "01:10" or "1..10". A leading zero of the first one sets their width.
Result<void> append_numbers(std::string_view item, std::size_t most, Names& numbers) {
  while (item.starts_with(' ')) item.remove_prefix(1);
  const std::size_t mark = std::min(item.find_first_of("-:."), item.size());
  const std::size_t after = mark + (item.substr(mark).starts_with("..") ? 2 : 1);
  const auto first = range_number(item.substr(0, mark));
  const auto last = mark == item.size() ? first : range_number(item.substr(after));
  if (!first || !last) return invalid_range("invalid range; write [1-10], [01-10] or [1,3,5-7]");
  if (*last < *first) return invalid_range("the range is descending; write the smaller number first");
  if (numbers.size() + (*last - *first) >= most) return too_many_names();
  const std::size_t width = item.starts_with('0') ? mark : 1;
  for (std::size_t number = *first; number <= *last; ++number)
    numbers.push_back(fmt::format("{:0{}}", number, width));
  return {};
}

Error ambiguous_range(std::string_view text) {
  const std::size_t dash = text.find('-');
  std::string digits;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (i > 0 && i != dash && i != dash + 1) digits += ',';
    digits += text[i];
  }
  return {Errc::invalid_request,
          fmt::format("[{}] is ambiguous; write [{}:{}] for the range of numbers, or [{}] for single digits",
                      text, text.substr(0, dash), text.substr(dash + 1), digits)};
}

/// What can stand in the place of the brackets around `text`.
Result<Names> alternatives_of(std::string_view text, std::size_t most) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  if (text.size() == 3 && text[1] == ':' && is_letter(text[0]) && is_letter(text[2]))
    return Names{fmt::format("[{}-{}]", text[0], text[2])};
  const bool is_negated = text.starts_with('!') || text.starts_with('^');
  const std::string_view items = text.substr(is_negated ? 1 : 0);
  Names unchanged{fmt::format("[{}]", text)};
  if (!is_number_range(items)) return unchanged;
  const bool has_only_dash = items.find_first_of(",:. ") == items.npos;
  if (has_only_dash && is_ordered_class(items)) {
    if (is_negated) return unchanged;
    return fail(ambiguous_range(items));
  }
  Names numbers;
  for (std::size_t begin = 0; begin <= items.size();) {
    const std::size_t end = std::min(items.find(',', begin), items.size());
    if (auto added = append_numbers(items.substr(begin, end - begin), most, numbers); !added)
      return fail(std::move(added.error()));
    begin = end + 1;
  }
  if (!is_negated) return numbers;
  const bool means_the_same_as_glob =
      items.find_first_of(":.") == items.npos &&
      std::ranges::all_of(numbers, [](const std::string& number) { return number.size() == 1; });
  if (means_the_same_as_glob) return unchanged;
  return invalid_range("a range cannot be negated; put ! before the whole name, as in '!web-[1-10]'");
}

}  // namespace

Result<std::vector<std::string>> expand_ranges(std::string_view pattern, std::size_t most) {
  if (pattern.size() > max_range_pattern) {
    if (pattern.contains('['))
      return invalid_range("the pattern is too long; a pattern with brackets may have at most 1024 bytes");
    return Names{std::string(pattern)};
  }
  Names names{""};
  for (std::size_t close = pattern.find(']'); close != pattern.npos; close = pattern.find(']')) {
    const std::size_t open = pattern.rfind('[', close);
    const bool has_pair = open != pattern.npos;
    Result<Names> parts =
        has_pair ? alternatives_of(pattern.substr(open + 1, close - open - 1), most) : Names{"]"};
    if (!parts) return parts;
    if (parts->size() > 1 && names.size() * parts->size() > most) return too_many_names();
    Names longer;
    for (const std::string& name : names)
      for (const std::string& part : *parts)
        longer.push_back(fmt::format("{}{}{}", name, pattern.substr(0, has_pair ? open : close), part));
    names = std::move(longer);
    pattern.remove_prefix(close + 1);
  }
  for (std::string& name : names) name += pattern;
  return names;
}

}  // namespace p2p
