// The services for which stubs are written, with their JSON Schemas reduced to what Python and TypeScript can express.
//
// Everything is sorted by name, because a node keeps the declared order only for its own services.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <p2p/value.hpp>

namespace p2p::stubs {

/// A template, because it and Type contain each other.
template <class T>
struct FieldOf {
  std::string name, description;
  T type;
  bool is_required = false;    ///< in an argument
  bool is_guaranteed = false;  ///< in a result
};

struct Type {
  enum class Kind : std::uint8_t {
    any,
    null,
    boolean,
    integer,
    number,
    string,
    literals,
    array,
    tuple,
    map,
    record,
    choice
  };

  Kind kind = Kind::any;
  std::string format{};                 ///< of a string: "date-time", "base64"
  Array literals{};                     ///< never empty for that kind, and without arrays and objects
  std::vector<FieldOf<Type>> fields{};  ///< of a record
  /// One for the items of an array or a map, and for the further members of an open record; several for a tuple or a choice.
  std::vector<Type> parts{};
  /// From `default: null` or `nullable: true`. Neither makes null a valid argument.
  bool is_nullable_result = false;
};

using Field = FieldOf<Type>;

/// An argument may have any type that the SDK converts, while a result is plain JSON.
enum class Use : std::uint8_t { argument, result };

struct Method {
  std::string description;
  Type params;  ///< a record
  Type result;  ///< of a stream: one item
  bool is_stream = false;
  bool is_public = true;
  bool is_broadcastable = true;
  std::string loosened{};  ///< why a part of its schemas has become `any`; usually empty
};

using Service = std::map<std::string, Method>;
using Services = std::map<std::string, Service>;

/// `document`: the response of GET /methods/SERVICE/METHOD, or a method in a report of lint. Accepts any JSON.
[[nodiscard]] Method read_method(const Value& document);

}  // namespace p2p::stubs
