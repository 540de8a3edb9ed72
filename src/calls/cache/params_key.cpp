#include "cache/params_key.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <optional>

namespace p2p {
namespace {

constexpr char not_given = 'x';  // differs from the letters of all types

template <class Number>
void append_bytes(Number number, std::string& out) {
  char bytes[sizeof number];
  std::memcpy(bytes, &number, sizeof number);
  out.append(bytes, sizeof bytes);
}

void append_text(const std::string& text, std::string& out) {
  append_bytes(static_cast<std::uint32_t>(text.size()), out);
  out += text;
}

void append_members(const Object& members, std::string& out) {
  std::vector<const Member*> sorted;
  sorted.reserve(members.size());
  for (const Member& member : members) sorted.push_back(&member);
  std::ranges::sort(sorted, {}, [](const Member* member) -> const std::string& { return member->first; });
  for (const Member* member : sorted) {
    append_text(member->first, out);
    append_canonical(member->second, out);
  }
}

std::optional<std::int64_t> whole_number(double number) {
  constexpr double beyond = 9'223'372'036'854'775'808.0;  // 2^63
  if (!(number >= -beyond && number < beyond) || std::trunc(number) != number) return std::nullopt;
  return static_cast<std::int64_t>(number);
}

}  // namespace

void append_canonical(const Value& value, std::string& out) {
  switch (value.kind()) {
    case Value::Kind::null: out += 'n'; return;
    case Value::Kind::boolean: out += value.as_bool() ? 't' : 'f'; return;
    case Value::Kind::integer: out += 'i'; return append_bytes(value.as_int(), out);
    case Value::Kind::real:
      if (const auto integer = whole_number(value.as_double())) return append_canonical(*integer, out);
      out += 'r';
      return append_bytes(value.as_double(), out);
    case Value::Kind::string: out += 's'; return append_text(value.as_string(), out);
    case Value::Kind::array:
      out += 'a';
      append_bytes(static_cast<std::uint32_t>(value.size()), out);
      for (const Value& item : value.as_array()) append_canonical(item, out);
      return;
    case Value::Kind::object:
      out += 'o';
      append_bytes(static_cast<std::uint32_t>(value.size()), out);
      return append_members(value.as_object(), out);
  }
}

ParamsKey::ParamsKey(const std::vector<Parameter>& declared) {
  for (const Parameter& parameter : declared) {
    Declared entry{parameter.name, {}};
    if (parameter.has_fallback)
      append_canonical(parameter.fallback, entry.absent);
    else
      entry.absent = parameter.optional ? 'n' : not_given;  // an absent optional parameter is null
    declared_.push_back(std::move(entry));
  }
}

void ParamsKey::append(const Value& params, std::string& out) const {
  std::size_t known_count = 0;
  for (const Declared& declared : declared_) {
    const Value* value = params.find(declared.name);
    if (value == nullptr) {
      out += declared.absent;
    } else {
      append_canonical(*value, out);
      ++known_count;
    }
  }
  if (known_count != params.size()) append_canonical(params, out);
}

}  // namespace p2p
