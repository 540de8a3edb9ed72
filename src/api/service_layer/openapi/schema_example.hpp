// A value that fits a JSON Schema, to show what a request looks like.
//
// Pure. Threads: any.
#pragma once

#include <optional>

#include <p2p/value.hpp>

namespace p2p {

/// The schema's own `example`, `default` or first allowed value, else the simplest value of its type; of an object, the
/// required members and those with a default. None when no such value can be found, for example of a text with a
/// pattern.
[[nodiscard]] std::optional<Value> example_of(const Value& schema);

}  // namespace p2p
