// Fields whose JSON form is not the usual one of their C++ type:
//
//   coded_field<UnixSeconds, &ApiKey::expires>("expires").omit_empty()
//
// The codec is like a MemberCodec whose `read` takes the member's name, and it names its `Type`. In a list or an optional,
// it applies to the items.
#pragma once

#include "model/documents/fields.hpp"

namespace p2p {

template <class Codec, class T>
inline constexpr MemberType coded_member_type = [] {
  if constexpr (std::is_same_v<T, typename Codec::Type>) {
    return custom_member_type<T, Codec>();
  } else {
    MemberType outer = member_type<T>;
    outer.item = &coded_member_type<Codec, typename T::value_type>;
    return outer;
  }
}();

template <class Codec, auto member, auto... inner>
constexpr DocumentField coded_field(const char* name, const char* description = "") {
  using Owner = decltype(field_owner(member));
  using T = std::remove_reference_t<decltype(((std::declval<Owner&>().*member).*....*inner))>;
  DocumentField coded = field<member, inner...>(name, description);
  coded.type = &coded_member_type<Codec, T>;
  return coded;
}

/// A time as whole seconds since 1970.
struct UnixSeconds {
  using Type = WallTime;
  static constexpr std::int64_t latest = 9'000'000'000;  // 2255; WallTime ends in 2262
  static constexpr const char* schema = R"({"type": "integer"})";

  static Result<WallTime> read(const Value& given, std::string_view member) {
    if (given.kind() != Value::Kind::integer || given.as_int() < 0 || given.as_int() > latest)
      return fail(Errc::invalid_params, std::string(member) + ": expected seconds since 1970");
    return WallTime(std::chrono::seconds(given.as_int()));
  }
  static Value write(WallTime time) {
    return std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count();
  }
};

/// A string that is null if it is empty.
struct StringOrNull {
  using Type = std::string;
  static constexpr const char* schema = R"({"type": ["string", "null"]})";

  static Result<std::string> read(const Value& given, std::string_view member) {
    if (given.is_null()) return std::string();
    if (given.is_string()) return given.as_string();
    return fail(Errc::invalid_params, std::string(member) + ": expected a string or null");
  }
  static Value write(const std::string& text) { return text.empty() ? Value() : Value(text); }
};

}  // namespace p2p
