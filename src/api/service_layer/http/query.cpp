#include "service_layer/http/query.hpp"

#include <algorithm>
#include <charconv>

#include <p2p/detail/nearest.hpp>

#include "base/text/percent_encoding.hpp"
#include "base/time/units.hpp"
#include "bridge/selector_checks.hpp"

namespace p2p {
namespace {

bool is_selector_parameter(std::string_view name) {
  static constexpr std::string_view selectors[] = {"node",  "role",    "tag",   "label",
                                                   "where", "service", "status"};
  return std::ranges::find(selectors, name) != std::ranges::end(selectors);
}

bool may_repeat(std::string_view name) {
  return is_selector_parameter(name) || name == "logger" || name == "unit";
}

Result<void> check_selector_parameter(const std::string& name, const std::string& value) {
  if (name == "node") return check_selector_list(name, value);
  return is_selector_parameter(name) ? check_selector_value(name, Value(value)) : Result<void>();
}

Error unknown(const std::string& name, std::span<const std::string_view> known) {
  Error error(Errc::invalid_request, "unknown query parameter " + name.substr(0, 64));
  if (const std::string close = nearest(name, known); !close.empty())
    error.with("hint", "did you mean " + close + "?");
  return error;
}

}  // namespace

Result<Query> Query::parse(std::string_view text, std::span<const std::string_view> known) {
  Query query;
  while (!text.empty()) {
    const std::string_view item = text.substr(0, text.find('&'));
    text.remove_prefix(std::min(text.size(), item.size() + 1));
    if (item.empty()) continue;
    const auto equals = item.find('=');
    const auto name = percent_decoded(item.substr(0, equals));
    const auto value = percent_decoded(equals == item.npos ? std::string_view{} : item.substr(equals + 1));
    if (!name || !value) return fail(Errc::invalid_request, "query: invalid %-escape");
    bool found = false;
    for (const std::string_view word : known) found = found || word == *name;
    if (!found) return fail(unknown(*name, known));
    if (auto valid = check_selector_parameter(*name, *value); !valid) return fail(valid.error());
    auto& values = query.values_[*name];
    if (!values.empty() && !may_repeat(*name))
      return fail(Errc::invalid_request, "query parameter " + *name + " appears twice");
    values.push_back(*value);
  }
  return query;
}

std::string_view Query::get(std::string_view name) const {
  const auto found = values_.find(name);
  return found == values_.end() ? std::string_view{} : std::string_view(found->second.front());
}

std::vector<std::string> Query::all(std::string_view name) const {
  const auto found = values_.find(name);
  return found == values_.end() ? std::vector<std::string>{} : found->second;
}

std::string Query::canonical_text(std::span<const std::string_view> except) const {
  std::string text;
  for (const auto& [name, values] : values_) {
    if (std::ranges::find(except, name) != except.end()) continue;
    for (const std::string& value : values)
      text.append(name).append(1, '=').append(std::to_string(value.size())).append(1, ':').append(value);
  }
  return text;
}

Result<std::size_t> Query::count(std::string_view name, std::size_t fallback, std::size_t max) const {
  if (!has(name)) return fallback;
  const std::string_view text = get(name);
  std::size_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || number < 1 || number > max)
    return fail(Errc::invalid_request,
                std::string(name) + ": expected a number from 1 to " + std::to_string(max));
  return number;
}

std::optional<std::int64_t> read_duration(std::string_view text) noexcept {
  const auto duration = parse_duration(text);
  if (!duration || *duration > std::chrono::hours(24)) return std::nullopt;
  return duration->count();
}

}  // namespace p2p
