#include "facts/versions.hpp"

#include <algorithm>

namespace p2p {
namespace {

bool is_version_digit(char c) { return c >= '0' && c <= '9'; }
bool is_version_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

/// Removes the leading characters that fit, and returns them.
template <class Fits>
std::string_view take_run(std::string_view& text, Fits fits) {
  const std::string_view run(text.begin(), std::ranges::find_if_not(text, fits));
  text.remove_prefix(run.size());
  return run;
}

/// Takes the leading digits of both. Numbers may have any length, and no digits mean zero.
std::weak_ordering compare_leading_numbers(std::string_view& a, std::string_view& b) {
  const auto take = [](std::string_view& text) {
    take_run(text, [](char c) { return c == '0'; });
    return take_run(text, &is_version_digit);
  };
  const std::string_view first = take(a), second = take(b);
  return first.size() != second.size() ? first.size() <=> second.size() : first <=> second;
}

/// A tilde sorts before the end of the text, and letters before all other characters.
int dpkg_rank(std::string_view run, std::size_t at) {
  if (at >= run.size()) return 0;
  if (run[at] == '~') return -1;
  return static_cast<unsigned char>(run[at]) + (is_version_letter(run[at]) ? 0 : 256);
}

std::weak_ordering compare_as_dpkg(std::string_view a, std::string_view b) {
  const auto is_other = [](char c) { return !is_version_digit(c); };
  while (!a.empty() || !b.empty()) {
    const std::string_view first = take_run(a, is_other), second = take_run(b, is_other);
    for (std::size_t i = 0; i < std::max(first.size(), second.size()); ++i)
      if (const auto order = dpkg_rank(first, i) <=> dpkg_rank(second, i); order != 0) return order;
    if (const auto order = compare_leading_numbers(a, b); order != 0) return order;
  }
  return std::weak_ordering::equivalent;
}

/// In ascending order.
enum class RpmSegment : std::uint8_t { tilde, end, caret, letters, number };

/// Skips separators, and tells what comes next.
RpmSegment next_rpm_segment(std::string_view& text) {
  take_run(text,
           [](char c) { return !is_version_digit(c) && !is_version_letter(c) && c != '~' && c != '^'; });
  if (text.empty()) return RpmSegment::end;
  if (text.front() == '~') return RpmSegment::tilde;
  if (text.front() == '^') return RpmSegment::caret;
  return is_version_digit(text.front()) ? RpmSegment::number : RpmSegment::letters;
}

std::weak_ordering compare_as_rpm(std::string_view a, std::string_view b) {
  for (;;) {
    const RpmSegment segment = next_rpm_segment(a);
    std::weak_ordering order = segment <=> next_rpm_segment(b);
    if (order != 0 || segment == RpmSegment::end) return order;
    if (segment == RpmSegment::number) {
      order = compare_leading_numbers(a, b);
    } else if (segment == RpmSegment::letters) {
      order = take_run(a, &is_version_letter) <=> take_run(b, &is_version_letter);
    } else {
      a.remove_prefix(1);
      b.remove_prefix(1);
    }
    if (order != 0) return order;
  }
}

}  // namespace

std::weak_ordering compare_version_text(std::string_view a, std::string_view b, VersionRules rules) {
  return rules == VersionRules::rpm ? compare_as_rpm(a, b) : compare_as_dpkg(a, b);
}

PackageVersion PackageVersion::split(std::string_view text) {
  PackageVersion version;
  std::string_view rest = text;
  if (const std::string_view digits = take_run(rest, &is_version_digit);
      !digits.empty() && rest.starts_with(':')) {
    version.epoch = digits;
    text = rest.substr(1);
  }
  const std::size_t hyphen = text.rfind('-');
  version.upstream = text.substr(0, hyphen);
  if (hyphen != text.npos) version.revision = text.substr(hyphen + 1);
  return version;
}

std::weak_ordering compare_package_version(std::string_view installed, std::string_view given,
                                           VersionRules rules) {
  PackageVersion a = PackageVersion::split(installed), b = PackageVersion::split(given);
  if (!b.epoch.empty())
    if (const auto order = compare_leading_numbers(a.epoch, b.epoch); order != 0) return order;
  const auto order = compare_version_text(a.upstream, b.upstream, rules);
  return order != 0 || b.revision.empty() ? order : compare_version_text(a.revision, b.revision, rules);
}

}  // namespace p2p
