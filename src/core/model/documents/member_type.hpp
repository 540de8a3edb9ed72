// MemberType: how the codec reaches a member of one C++ type. Only these small functions are templates, so the codec itself
// is compiled once.
#pragma once

#include <chrono>
#include <limits>
#include <optional>
#include <type_traits>

#include "base/time/clock.hpp"
#include "model/documents/document.hpp"

namespace p2p {

struct MemberType {
  enum class Kind : std::uint8_t {
    boolean,
    integer,
    duration,
    choice,
    real,
    text,
    time,
    any,
    optional,
    list,
    map,
    document,
    custom
  };
  struct Item {
    std::string_view key;
    const void* object;
  };

  Kind kind = Kind::any;
  // Integers, durations and choices.
  std::int64_t lowest = 0, highest = 0, unit_ns = 0;
  std::int64_t (*number)(const void* object) = nullptr;
  void (*set_number)(void* object, std::int64_t number) = nullptr;
  // Optionals, lists and maps.
  const MemberType* item = nullptr;
  const void* (*held)(const void* object) = nullptr;  ///< of an optional; null if it is empty
  void (*list_items)(const void* object, std::vector<Item>& items) = nullptr;
  void (*clear)(void* object) = nullptr;
  void* (*add)(void* object, const std::string& key) = nullptr;
  // StoredRows.
  void (*undo_add)(void* object, const std::string& key) = nullptr;
  std::vector<KeptValue>& (*skipped)(void* object) = nullptr;

  const DocumentType* document = nullptr;
  // MemberCodec.
  Result<void> (*read)(const Value& given, std::string_view member, void* object) = nullptr;
  Value (*write)(const void* object) = nullptr;
  const char* schema = nullptr;
};

template <class T>
constexpr MemberType make_member_type();
template <class T>
inline constexpr MemberType member_type = make_member_type<T>();

template <class T, class Number>
constexpr MemberType number_member_type(MemberType::Kind kind, std::int64_t unit_ns = 0) {
  constexpr auto highest = static_cast<std::uint64_t>(std::numeric_limits<Number>::max());
  return {.kind = kind,
          .lowest = static_cast<std::int64_t>(std::numeric_limits<Number>::min()),
          .highest = highest > INT64_MAX ? INT64_MAX : static_cast<std::int64_t>(highest),
          .unit_ns = unit_ns,
          .number =
              [](const void* object) {
                if constexpr (std::is_class_v<T>)
                  return static_cast<std::int64_t>(static_cast<const T*>(object)->count());
                else
                  return static_cast<std::int64_t>(*static_cast<const T*>(object));
              },
          .set_number = [](void* object,
                           std::int64_t number) { *static_cast<T*>(object) = static_cast<T>(number); }};
}

template <class T>
constexpr MemberType optional_member_type() {
  return {.kind = MemberType::Kind::optional,
          .item = &member_type<typename T::value_type>,
          .held = [](const void* object) -> const void* {
            const T& given = *static_cast<const T*>(object);
            return given ? &*given : nullptr;
          },
          .clear = [](void* object) { static_cast<T*>(object)->reset(); },
          .add = [](void* object, const std::string&) -> void* {
            return &static_cast<T*>(object)->emplace(typename T::value_type{});
          }};
}

template <class T>
constexpr MemberType container_member_type() {
  constexpr bool is_map = requires { typename T::mapped_type; };
  MemberType type{.kind = is_map ? MemberType::Kind::map : MemberType::Kind::list,
                  .clear = [](void* object) { static_cast<T*>(object)->clear(); }};
  if constexpr (is_map) {
    type.item = &member_type<typename T::mapped_type>;
    type.list_items = [](const void* object, std::vector<MemberType::Item>& items) {
      for (const auto& [key, item] : *static_cast<const T*>(object)) items.push_back({key, &item});
    };
    type.add = [](void* object, const std::string& key) -> void* { return &(*static_cast<T*>(object))[key]; };
    type.undo_add = [](void* object, const std::string& key) { static_cast<T*>(object)->erase(key); };
  } else {
    type.item = &member_type<typename T::value_type>;
    type.list_items = [](const void* object, std::vector<MemberType::Item>& items) {
      for (const auto& item : *static_cast<const T*>(object)) items.push_back({{}, &item});
    };
    type.add = [](void* object, const std::string&) -> void* {
      return &static_cast<T*>(object)->emplace_back();
    };
    type.undo_add = [](void* object, const std::string&) { static_cast<T*>(object)->pop_back(); };
  }
  if constexpr (requires { &T::skipped; })
    type.skipped = [](void* object) -> std::vector<KeptValue>& { return static_cast<T*>(object)->skipped; };
  return type;
}

template <class T, class Codec>
Result<T> read_custom_member(const Value& given, [[maybe_unused]] std::string_view member) {
  if constexpr (requires { Codec::read(given, member); })
    return Codec::read(given, member);
  else
    return Codec::read(given);
}

template <class T, class Codec = MemberCodec<T>>
constexpr MemberType custom_member_type() {
  return {.kind = MemberType::Kind::custom,
          .read = [](const Value& given, std::string_view member, void* object) -> Result<void> {
            Result<T> read = read_custom_member<T, Codec>(given, member);
            if (!read) return fail(std::move(read.error()));
            *static_cast<T*>(object) = *std::move(read);
            return {};
          },
          .write = [](const void* object) { return Codec::write(*static_cast<const T*>(object)); },
          .schema = Codec::schema};
}

template <class T>
constexpr MemberType make_member_type() {
  using Kind = MemberType::Kind;
  if constexpr (requires { MemberCodec<T>::schema; })
    return custom_member_type<T>();
  else if constexpr (std::is_same_v<T, bool>)
    return {.kind = Kind::boolean};
  else if constexpr (std::is_same_v<T, double>)
    return {.kind = Kind::real};
  else if constexpr (std::is_same_v<T, std::string>)
    return {.kind = Kind::text};
  else if constexpr (std::is_same_v<T, WallTime>)
    return {.kind = Kind::time};
  else if constexpr (std::is_same_v<T, Value>)
    return {.kind = Kind::any};
  else if constexpr (std::is_integral_v<T>)
    return number_member_type<T, T>(Kind::integer);
  else if constexpr (std::is_enum_v<T>)
    return number_member_type<T, std::underlying_type_t<T>>(Kind::choice);
  else if constexpr (requires { T::zero(); })
    return number_member_type<T, typename T::rep>(Kind::duration, std::chrono::nanoseconds(T(1)).count());
  else if constexpr (requires { T::document; })
    return {.kind = Kind::document, .document = &T::document};
  else if constexpr (requires(T held) { held.has_value(); })
    return optional_member_type<T>();
  else
    return container_member_type<T>();
}

}  // namespace p2p
