// Creates the rows of the table of settings from the type and location of a field in Config. Used only by
// config_keys.cpp.
//
//   duration<[](auto& c) -> auto& { return c.scan_interval; }>("services.scan_interval", 1s, 1h)
#pragma once

#include <chrono>
#include <optional>
#include <utility>

#include "base/text/lower_case.hpp"
#include "base/time/units.hpp"
#include "config/config_keys.hpp"

namespace p2p::rows {

/// `how`: how such a value is written, if that is what is wrong.
[[nodiscard]] inline std::unexpected<Error> refuse(const ConfigKey& key, std::string_view how = {}) {
  return fail(Errc::invalid_params, "must be " + expected_text(key) + std::string(how));
}

template <class T>
struct inner {
  using type = T;
};
template <class T>
struct inner<std::optional<T>> {
  using type = T;
};

template <auto at>
bool same(const Config& a, const Config& b) {
  return at(a) == at(b);
}
template <auto at>
void move(Config& from, Config& to) {
  at(to) = std::move(at(from));
}

template <auto at>
constexpr ConfigKey field(std::string_view name, ConfigKind kind) {
  ConfigKey key;
  key.name = name;
  key.kind = kind;
  key.is_equal = &same<at>;
  key.move = &move<at>;
  return key;
}

template <auto at>
constexpr ConfigKey boolean(std::string_view name) {
  ConfigKey key = field<at>(name, ConfigKind::boolean);
  key.read = [](const ConfigKey& self, Config& config, const Value& value) -> Result<void> {
    if (value.kind() != Value::Kind::boolean) return refuse(self);
    at(config) = value.as_bool();
    return {};
  };
  key.get = [](const Config& config) { return Value(at(config)); };
  return key;
}

template <auto at>
constexpr ConfigKey integer(std::string_view name, std::int64_t min, std::int64_t max) {
  ConfigKey key = field<at>(name, ConfigKind::integer);
  key.min = min;
  key.max = max;
  key.read = [](const ConfigKey& self, Config& config, const Value& value) -> Result<void> {
    using T = inner<std::remove_cvref_t<decltype(at(config))>>::type;
    if (value.kind() != Value::Kind::integer) return refuse(self);
    if (value.as_int() < self.min || value.as_int() > self.max) return refuse(self);
    at(config) = static_cast<T>(value.as_int());
    return {};
  };
  key.get = [](const Config& config) {
    if constexpr (requires { at(config).has_value(); })
      return at(config) ? Value(*at(config)) : Value();
    else
      return Value(at(config));
  };
  return key;
}

template <auto at>
constexpr ConfigKey duration(std::string_view name, std::chrono::nanoseconds min,
                             std::chrono::nanoseconds max) {
  ConfigKey key = field<at>(name, ConfigKind::duration);
  key.min = min.count();
  key.max = max.count();
  key.read = [](const ConfigKey& self, Config& config, const Value& value) -> Result<void> {
    using T = std::remove_cvref_t<decltype(at(config))>;
    if (!value.is_string() && value.kind() != Value::Kind::integer) return refuse(self);
    const auto parsed =
        parse_duration(value.is_string() ? value.as_string() : std::to_string(value.as_int()));
    if (!parsed) return refuse(self, ", written as 90s, 5m or 1h");
    if (!self.is_in_range(parsed->count())) return refuse(self);
    const auto stored = std::chrono::duration_cast<T>(*parsed);
    if (stored != *parsed)
      return fail(Errc::invalid_params,
                  "must be whole " + std::string(T::period::den == 1 ? "seconds" : "milliseconds"));
    at(config) = stored;
    return {};
  };
  key.get = [](const Config& config) { return Value(duration_text(at(config))); };
  return key;
}

template <auto at>
constexpr ConfigKey size(std::string_view name, std::int64_t min, std::int64_t max) {
  ConfigKey key = field<at>(name, ConfigKind::size);
  key.min = min;
  key.max = max;
  key.read = [](const ConfigKey& self, Config& config, const Value& value) -> Result<void> {
    if (!value.is_string() && value.kind() != Value::Kind::integer) return refuse(self);
    const auto parsed = parse_size(value.is_string() ? value.as_string() : std::to_string(value.as_int()));
    if (!parsed) return refuse(self, ", written as 64KiB or 16MiB");
    if (!self.is_in_range(static_cast<std::int64_t>(*parsed))) return refuse(self);
    at(config) = static_cast<std::size_t>(*parsed);
    return {};
  };
  key.get = [](const Config& config) { return Value(size_text(at(config))); };
  return key;
}

template <auto at>
constexpr ConfigKey text(std::string_view name, bool (*is_valid)(std::string_view),
                         std::string_view expected) {
  ConfigKey key = field<at>(name, ConfigKind::text);
  key.expected = expected;
  key.is_valid = is_valid;
  key.read = [](const ConfigKey& self, Config& config, const Value& value) -> Result<void> {
    if (!value.is_string() || !self.is_valid(value.as_string())) return refuse(self);
    at(config) = value.as_string();
    return {};
  };
  key.get = [](const Config& config) { return at(config).empty() ? Value() : Value(at(config)); };
  return key;
}

/// One of the words "a|b|c", in upper or lower case. `of` converts a word to the field's type, `name_of` converts it back.
template <auto at, auto of, auto name_of>
constexpr ConfigKey word(std::string_view name, std::string_view words) {
  ConfigKey key = field<at>(name, ConfigKind::text);
  key.expected = words;
  key.read = [](const ConfigKey& self, Config& config, const Value& value) -> Result<void> {
    if (!value.is_string()) return refuse(self);
    const std::string text = lower_case(value.as_string());
    const auto parsed = of(text);
    if (!parsed) return refuse(self);
    at(config) = *parsed;
    return {};
  };
  key.get = [](const Config& config) { return Value(name_of(at(config))); };
  return key;
}

template <auto at>
constexpr ConfigKey list(std::string_view name, bool (*is_valid)(std::string_view),
                         std::string_view expected) {
  constexpr std::size_t most_items = 256;
  ConfigKey key = field<at>(name, ConfigKind::list);
  key.expected = expected;
  key.is_valid = is_valid;
  key.min = 0;
  key.max = most_items;
  key.read = [](const ConfigKey& self, Config& config, const Value& value) -> Result<void> {
    if (!value.is_array() || std::cmp_less(value.size(), self.min) || value.size() > most_items)
      return refuse(self);
    std::vector<std::string> items;
    for (const Value& item : value.as_array()) {
      if (!item.is_string() || !self.is_valid(item.as_string())) return refuse(self);
      items.push_back(item.as_string());
    }
    at(config) = std::move(items);
    return {};
  };
  key.get = [](const Config& config) {
    Value items = Value::array();
    for (const std::string& item : at(config)) items.push_back(item);
    return items;
  };
  return key;
}

}  // namespace p2p::rows
