#include "cli/commands/stubs/python_types.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace p2p::stubs {
namespace {

/// The overloads overlap and override on purpose. With ignore-errors, mypy also skips comparing each pair of them, which takes
/// ten seconds for a hundred methods. It still checks the callers.
constexpr std::string_view python_imports = R"(# flake8: noqa
# fmt: off
# mypy: ignore-errors
from __future__ import annotations

import datetime, decimal, enum, ipaddress, pathlib, uuid
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator, Callable, Coroutine
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar, Generic, Literal, Protocol, TypedDict, TypeVar, Union

_T = TypeVar("_T", covariant=True)

class _Collection(Protocol[_T]):
    """A list or a set, but not a str."""
    def __iter__(self) -> Iterator[_T]: ...
    def __contains__(self, item: object, /) -> bool: ...

class _Dataclass(Protocol):
    __dataclass_fields__: ClassVar[dict[str, Any]]

class _PydanticModel(Protocol):
    def parse_obj(self, obj: Any, /) -> Any: ...

_Array = Union[_Collection[_T], tuple[_T, ...]]
_Object = Union[_Dataclass, _PydanticModel]
)";

/// With the class that the SDK converts to a string of this format.
std::vector<std::string> string_alternatives(const std::string& format) {
  static const std::map<std::string, std::string> classes{{"base64", "bytes"},
                                                          {"date-time", "datetime.datetime"},
                                                          {"date", "datetime.date"},
                                                          {"time", "datetime.time"},
                                                          {"decimal", "decimal.Decimal"},
                                                          {"uuid", "uuid.UUID"},
                                                          {"path", "pathlib.PurePath"},
                                                          {"ipv4", "ipaddress.IPv4Address"},
                                                          {"ipv6", "ipaddress.IPv6Address"},
                                                          {"ipv4-network", "ipaddress.IPv4Network"},
                                                          {"ipv6-network", "ipaddress.IPv6Network"}};
  std::vector<std::string> hints{"str"};
  if (const auto found = classes.find(format); found != classes.end()) hints.push_back(found->second);
  return hints;
}

std::string python_literal(const Value& value) {
  if (value.is_null()) return "None";
  if (value.kind() == Value::Kind::boolean) return value.as_bool() ? "True" : "False";
  return value.is_string() ? string_literal(value.as_string()) : value.to_json();
}

std::vector<std::string> literal_alternatives(const Array& values, Use use) {
  std::vector<std::string> literals;
  for (const Value& value : values)
    if (value.kind() != Value::Kind::real) literals.push_back(python_literal(value));
  std::vector<std::string> hints;
  if (!literals.empty()) hints.push_back(fmt::format("Literal[{}]", fmt::join(literals, ", ")));
  if (literals.size() < values.size()) hints.emplace_back("float");  // which Literal does not allow
  if (use == Use::argument) hints.emplace_back("enum.Enum");
  return hints;
}

/// Unlike a class, this form allows any key.
std::string typed_dict_call(const std::string& name, const std::string& members, bool is_total) {
  return fmt::format("\n{0} = TypedDict(\"{0}\", {{{1}{2}}}{3})\n", name, members.empty() ? "" : "\n",
                     members, is_total ? "" : ", total=False");
}

}  // namespace

std::string PythonTypes::hint(const Type& type, Use use, const std::string& name) {
  std::vector<std::string> hints = distinct(alternatives(type, use, name));
  if (use == Use::result && type.is_nullable_result) hints.emplace_back("None");
  return hints.size() == 1 ? hints.front() : fmt::format("Union[{}]", fmt::join(hints, ", "));
}

std::vector<std::string> PythonTypes::alternatives(const Type& type, Use use, const std::string& name) {
  const bool is_argument = use == Use::argument;
  switch (type.kind) {
    case Type::Kind::any: return {"Any"};
    case Type::Kind::null: return {"None"};
    case Type::Kind::boolean: return {"bool"};
    case Type::Kind::integer: return {"int"};
    case Type::Kind::number: return {is_argument ? "Union[float, datetime.timedelta]" : "float"};
    case Type::Kind::string: return string_alternatives(is_argument ? type.format : "");
    case Type::Kind::literals: return literal_alternatives(type.literals, use);
    case Type::Kind::array:
      return {fmt::format("{}[{}]", is_argument ? "_Array" : "list", hint(type.parts[0], use, name))};
    case Type::Kind::tuple: return tuple_alternatives(type, use, name);
    case Type::Kind::map:
    case Type::Kind::record: return object_alternatives(type, use, name);
    case Type::Kind::choice: break;
  }
  std::vector<std::string> hints;
  for (const Type& part : type.parts)
    std::ranges::move(alternatives(part, use, name), std::back_inserter(hints));
  return hints;
}

/// A tuple arrives as a list, which has one type for all items.
std::vector<std::string> PythonTypes::tuple_alternatives(const Type& tuple, Use use,
                                                         const std::string& name) {
  std::vector<std::string> items;
  items.reserve(tuple.parts.size());
  for (const Type& part : tuple.parts) items.push_back(hint(part, use, name));
  if (use == Use::argument) return {fmt::format("tuple[{}]", fmt::join(items, ", ")), "list[Any]"};
  return {fmt::format("list[{}]", distinct(items).size() == 1 ? items.front() : "Any")};
}

std::vector<std::string> PythonTypes::object_alternatives(const Type& object, Use use,
                                                          const std::string& name) {
  if (!object.parts.empty()) {
    const std::string item = object.fields.empty() ? hint(object.parts[0], use, name) : "Any";
    if (use == Use::result) return {fmt::format("dict[str, {}]", item)};
    return {fmt::format("Mapping[Any, {}]", item), "_Object"};
  }
  if (use == Use::result) return {typed_dict(object, use, name)};
  // TypedDicts are compatible only if their members are identical, and one method's result may be another's argument.
  return {typed_dict(object, use, name), typed_dict(object, Use::result, name + "Returned"), "_Object"};
}

std::string PythonTypes::typed_dict(const Type& record, Use use, const std::string& name) {
  std::string& unique = defined_[{&record, use}];
  if (!unique.empty()) return unique;
  unique = names_.take(name);
  std::string required;
  std::string optional;
  for (const Field& field : record.fields) {
    const bool is_present = use == Use::argument ? field.is_required : field.is_guaranteed;
    std::string& members = is_present ? required : optional;
    members += fmt::format("    {}: {},", string_literal(field.name),
                           hint(field.type, use, name + pascal_case(field.name)));
    // In quotes, because a comment that begins with "type:" is code to mypy.
    members += field.description.empty() ? "\n" : fmt::format("  # {}\n", string_literal(field.description));
  }
  define(unique, required, optional);
  return unique;
}

/// Python 3.9 has no NotRequired.
void PythonTypes::define(const std::string& name, const std::string& required, const std::string& optional) {
  if (required.empty() || optional.empty()) {
    definitions_ += typed_dict_call(name, required + optional, optional.empty());
    return;
  }
  definitions_ += typed_dict_call('_' + name + "_Required", required, true);
  definitions_ += typed_dict_call('_' + name + "_Optional", optional, false);
  definitions_ += fmt::format("\nclass {0}(_{0}_Required, _{0}_Optional): ...\n", name);
}

std::string PythonTypes::definitions() const { return std::string(python_imports) + definitions_; }

}  // namespace p2p::stubs
