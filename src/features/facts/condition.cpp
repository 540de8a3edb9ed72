#include "facts/condition.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <utility>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/trimmed.hpp"
#include "bridge/node_selector.hpp"

namespace p2p {
namespace {

std::string_view without_quotes(std::string_view value) {
  const bool is_quoted =
      value.size() >= 2 && (value.front() == '"' || value.front() == '\'') && value.back() == value.front();
  return is_quoted ? value.substr(1, value.size() - 2) : value;
}

/// `os.id!=debian and arch=x86_64` would hold on every machine.
bool joins_conditions(std::string_view value) {
  constexpr std::array<std::string_view, 5> joints{" and ", " or ", "&", "|", ","};
  const std::string lower = lower_case(value);
  return std::ranges::any_of(joints, [&](std::string_view joint) {
    return lower.find_first_of("=<>", lower.find(joint)) != lower.npos;
  });
}

bool begins_with_digit(std::string_view text) { return !text.empty() && text[0] >= '0' && text[0] <= '9'; }

std::string with_zeros_for_digits(std::string_view text) {
  std::string shape(text);
  std::ranges::replace_if(shape, [](char c) { return c >= '0' && c <= '9'; }, '0');
  return shape;
}

/// 31.12.2026, 12/31/2026 or Dec 31 2026.
bool is_date_with_late_year(std::string_view text) {
  constexpr std::array<std::string_view, 6> forms{"00.00.0000", "00-00-0000", "0/0/00",
                                                  "0/00/00",    " 0000 ",     "00:00:00 0000"};
  const std::string shape = with_zeros_for_digits(text) + ' ';
  return !shape.starts_with("0000") &&
         std::ranges::any_of(forms, [&](std::string_view form) { return shape.contains(form); });
}

/// 8 gives 9, and 6.19 gives 6.20.
std::string next_version_after(std::string version) {
  std::size_t at = version.size();
  while (at > 0 && version[at - 1] == '9') version[--at] = '0';
  if (at == 0 || !begins_with_digit(version.substr(at - 1))) return version.insert(at, "1");
  ++version[at - 1];
  return version;
}

/// Whether `value` is written like the fact boot_time, up to the end of one of its fields. Times are compared as text, so
/// `boot_time>7d` would hold on every machine.
bool is_utc_time(std::string_view value) {
  constexpr std::string_view form = "0000-00-00T00:00:00Z";
  const std::string shape = with_zeros_for_digits(value);
  return shape == form ||
         (form.starts_with(shape) && shape.ends_with('0') && !begins_with_digit(form.substr(shape.size())));
}

/// Why facts that `key` names, or could name, are not collected; null if they are.
const Value* failure_of_key(const Value& stale_groups, const KeyPattern& key) {
  for (const auto& [group, reason] : stale_groups.as_object())
    if (is_in_group(key.prefix(), group) || (key.is_glob() && group.starts_with(key.prefix())))
      return &reason;
  return nullptr;
}

}  // namespace

std::optional<double> parse_fact_number(std::string_view text) {
  double number = 0;
  const auto [end, error] =
      std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
  if (error != std::errc() || !std::isfinite(number)) return std::nullopt;
  const std::string unit = lower_case(trimmed(text.substr(static_cast<std::size_t>(end - text.data()))));
  if (unit.empty() || unit == "%" || unit == "b") return number;
  const std::size_t power = std::string_view("kmgtp").find(unit.front());
  const std::string_view rest = std::string_view(unit).substr(1);
  if (power == unit.npos || !(rest.empty() || rest == "i" || rest == "ib" || rest == "b"))
    return std::nullopt;
  return number * std::pow(rest == "b" ? 1000 : 1024, power + 1);
}

Condition::Condition(std::string key, Operator op, std::string value)
    : key_(std::move(key)), op_(op), value_(std::move(value)), number_(parse_fact_number(value_)) {}

Result<Condition> Condition::parse(std::string_view text) {
  const auto refuse = [text](const std::string& why) {
    return fail(Errc::invalid_request, "where '" + fact_key_part(text.substr(0, 100)) + "': " + why);
  };
  if (text.size() > max_text) return refuse("longer than " + std::to_string(max_text) + " bytes");
  if (fact_key_part(text) != text) return refuse("contains control characters or invalid UTF-8");
  std::size_t begin = text.find_first_of("=<>");
  if (begin == text.npos)
    return refuse("expected KEY OP VALUE, such as os.id=debian; put a condition with < or > in quotes");
  if (begin > 0 && text[begin - 1] == '!') --begin;
  const std::size_t end = std::min(text.find_first_not_of("=<>!~", begin), text.size());
  constexpr std::array<std::pair<std::string_view, Operator>, 7> operators{{{"=", Operator::equal},
                                                                            {"==", Operator::equal},
                                                                            {"!=", Operator::not_equal},
                                                                            {"<", Operator::less},
                                                                            {"<=", Operator::at_most},
                                                                            {">", Operator::greater},
                                                                            {">=", Operator::at_least}}};
  const auto op = std::ranges::find(operators, text.substr(begin, end - begin),
                                    [](const auto& row) { return row.first; });
  if (op == operators.end()) return refuse("unknown operator; use =, !=, <, <=, > or >=");
  const std::string_view key = trimmed(text.substr(0, begin)), written = trimmed(text.substr(end)),
                         value = without_quotes(written);
  if (key.empty())
    return refuse(
        "the name of a fact is missing before the operator, as in os.id=debian; list the names with: "
        "p2p_admin facts --keys");
  if (key.starts_with('!')) return refuse("a condition cannot begin with !; write KEY!=VALUE instead");
  if (written.empty())
    return refuse("the value is missing; write KEY=* for any value, or KEY=\"\" for an empty one");
  if (value == written && joins_conditions(value))
    return refuse("conditions cannot be joined; repeat --where for each one that must hold");
  if (value == written &&
      value.find_first_of(",|") != value.npos)  // `os.id!=debian,ubuntu` would always hold
    return refuse(
        "a list of values is not supported; use a glob, repeat --where with !=, or write KEY='a,b' if it is "
        "one value");
  Condition condition(std::string(key), op->second, std::string(value));
  if (!condition.is_equality() && is_pattern(value)) return refuse("a glob works only with = and !=");
  if (key == "boot_time" && !condition.is_equality() && !is_utc_time(value))
    return refuse("expected a date or a time in UTC, such as 2026-12-01 or 2026-12-01T06:30");
  if (key == "addresses" && value.contains('/'))
    return refuse("a network prefix is not supported; use a glob, such as addresses=10.0.1.*");
  condition.text_ = text;
  return condition;
}

bool Condition::accepts(std::partial_ordering order) const {
  switch (op_) {
    case Operator::less: return order < 0;
    case Operator::at_most: return order <= 0;
    case Operator::greater: return order > 0;
    case Operator::at_least: return order >= 0;
    case Operator::equal:
    case Operator::not_equal: break;
  }
  return order == 0;
}

bool Condition::matches_text(const std::string& text, bool is_package, VersionRules rules) const {
  if (!is_package)
    return is_equality() ? matches_glob(value_, text) : accepts(compare_version_text(text, value_, rules));
  if (!is_pattern(value_)) return accepts(compare_package_version(text, value_, rules));
  // As in comparisons, the epoch and the revision count only if the glob has them.
  const PackageVersion version = PackageVersion::split(text);
  const std::string epoch =
      value_.contains(':') ? std::string(version.epoch.empty() ? "0" : version.epoch) + ':' : "";
  const std::string start = epoch + std::string(version.upstream);
  return matches_glob(value_, start) ||
         (!version.revision.empty() && matches_glob(value_, start + '-' + std::string(version.revision)));
}

Result<bool> Condition::matches(const Value& item, bool is_package, VersionRules rules) const {
  if (item.is_string()) {
    // `packages.openssl<v1` would hold on every machine.
    if (is_package && !is_pattern(value_) && begins_with_digit(item.as_string()) &&
        !begins_with_digit(value_))
      return fail(Errc::invalid_request, "the fact is a version, but '" + value_ + "' is not; write 3.0.15");
    return matches_text(item.as_string(), is_package, rules);
  }
  if (is_pattern(value_)) return matches_glob(value_, json::dump(item));
  if (item.kind() == Value::Kind::boolean) {
    const std::string word = lower_case(value_);
    const bool is_true = word == "true" || word == "yes";
    if (is_equality() && (is_true || word == "false" || word == "no")) return item.as_bool() == is_true;
    return fail(Errc::invalid_request, "the fact is a boolean; compare it with =true or =false");
  }
  if (number_) return accepts(item.as_double() <=> *number_);
  return fail(Errc::invalid_request,
              "the fact is a number, but '" + value_ + "' is not; write 8, 90% or 1.5GiB");
}

/// `next`: the character with which the fact continues after the value.
std::string Condition::doubt_of_short_value(char next) const {
  if (op_ == Operator::less || op_ == Operator::at_least) return {};
  if (is_equality())
    return fmt::format("{0} is not equal to {0}{1}*; you may mean '{2}{3}{0}{1}*'", value_, next, key(),
                       op_ == Operator::equal ? "=" : "!=");
  constexpr std::string_view end_of_year = "0000-12-31T23:59:59Z";
  const bool is_upper = op_ == Operator::at_most;
  const std::string bound =
      next != '.' && is_utc_time(value_)
          ? (is_upper ? "<=" : ">") + value_ + std::string(end_of_year.substr(value_.size()))
          : (is_upper ? "<" : ">=") + next_version_after(value_);
  return fmt::format("{0}{1}* counts as greater than {0}; you may mean '{2}{3}'", value_, next, key(), bound);
}

std::string Condition::doubt_of_order(std::string_view key, const std::string& text,
                                      VersionRules rules) const {
  const auto compared = [](std::string_view advice) {
    return fmt::format("the fact is text and is compared as a version{}", advice);
  };
  const auto is_date = [](std::string_view one) {
    return with_zeros_for_digits(one).starts_with("0000-00-00");
  };
  if (is_date_with_late_year(text) || (is_date(text) && !is_date(value_) && !is_utc_time(value_)))
    return compared(", not as a date; write both the fact and the value like 2026-12-01");
  const std::optional<double> number = parse_fact_number(text);
  if (number && number_) {
    const bool is_version = !key.starts_with("local.") || key.contains("version") || key.contains("release");
    if (is_version || accepts(*number <=> *number_) == matches_text(text, false, rules)) return {};
    return compared(
        ", not as a number or size; if it is one, publish it as a JSON number, without quotes or unit");
  }
  if (text.empty() || value_.empty() || begins_with_digit(text) == begins_with_digit(value_)) return {};
  return compared(", but only one side begins with a digit; write the value in the form of the fact");
}

std::string Condition::doubt_of(std::string_view key, const std::string& text, VersionRules rules) const {
  const bool is_package = key.starts_with("packages.");
  if (is_equality() && matches_text(text, is_package, rules)) return {};
  if (op_ == Operator::not_equal && (lower_case(text) == lower_case(value_) || text == value_ + ".service"))
    return fmt::format("it does not exclude {0}; you may mean '{1}!={0}'", text, key_.text());
  if (is_pattern(value_) || (is_package && compare_package_version(text, value_, rules) <= 0)) return {};
  std::string_view rest = text;
  if (is_package && !value_.contains(':')) rest.remove_prefix(rest.find(':') + 1);
  if (begins_with_digit(value_) && with_zeros_for_digits(value_).ends_with('0') && rest.starts_with(value_) &&
      key != "addresses") {
    rest.remove_prefix(value_.size());
    if (rest.find_first_of(".-+_:Tp") == 0) return doubt_of_short_value(rest.front());
  }
  if (key == "os.version" && value_.starts_with(text + '.'))
    return fmt::format("the fact is only {}, without a point release; see: p2p_admin facts 'os.*'", text);
  return is_package || is_equality() ? "" : doubt_of_order(key, text, rules);
}

std::string Condition::doubt_if_unmatched() const {
  constexpr std::array<std::string_view, 5> states{"*", "", "0", "true", "false"};
  if (op_ != Operator::not_equal || std::ranges::find(states, value_) != states.end()) return {};
  return fmt::format("it excludes nothing; list the values with: p2p_admin facts '{}' --count", key());
}

bool Condition::is_about_identity() const {
  constexpr std::array<std::string_view, 7> keys{"hostname",    "addresses", "arch",          "os.id",
                                                 "os.codename", "os.name",   "virtualization"};
  return std::ranges::find(keys, key()) != keys.end();
}

Verdict Condition::test(const MachineFacts& machine) const {
  const VersionRules rules =
      machine.value_of("package_manager") == Value("rpm") ? VersionRules::rpm : VersionRules::dpkg;
  const Value stale = machine.stale_groups();
  const Value* const failure = failure_of_key(stale, key_);
  Verdict verdict{.reason = failure == nullptr ? "no such fact" : "not collected: " + failure->as_string(),
                  .is_stale = failure != nullptr};
  bool is_compared = false, is_matched = false;
  const auto test_item = [&](const Value& item, std::string_view key) {
    const Result<bool> result = matches(item, key.starts_with("packages."), rules);
    if (result && item.is_string() && verdict.doubt.empty())
      verdict.doubt = doubt_of(key, item.as_string(), rules);
    if (!result) verdict.reason = result.error().message();
    is_compared = is_compared || result.has_value();
    is_matched = is_matched || result.value_or(false);
  };
  machine.each(key_, [&](const FactSet::Fact& fact) {
    if (is_matched) return;
    const Value value = fact.value();
    if (!value.is_array()) return test_item(value, fact.key);
    is_compared = is_compared || value.size() == 0;
    for (const Value& item : value.as_array()) test_item(item, fact.key);
  });
  if (!is_compared) return verdict;
  verdict.is_matched = is_matched;
  if (is_matched && is_equality()) verdict.doubt.clear();
  if (is_matched == (op_ != Operator::not_equal))
    verdict.outcome = Verdict::Outcome::holds;
  else if (failure == nullptr)
    verdict.outcome = Verdict::Outcome::fails;
  else
    verdict.reason = "the last known value does not match, but is stale: " + failure->as_string();
  return verdict;
}

}  // namespace p2p
