// Value's JSON text: the node's parser and writer, which are compiled into this library too.
#include "base/json/json.hpp"

#include <p2p/error.hpp>
#include <p2p/value.hpp>

namespace p2p {

Value Value::from_json(std::string_view text) { return from_json(text, JsonLimits()); }

Value Value::from_json(std::string_view text, const JsonLimits& limits) {
  auto value = json::parse(text, {.depth = limits.depth, .values = limits.values, .string = limits.string});
  if (!value) throw std::move(value.error());
  return *std::move(value);
}

std::string Value::to_json(std::size_t indent) const {
  std::string text;
  if (indent == 0)
    json::write_normalised(*this, text);
  else
    json::write_indented(*this, indent, text);
  return text;
}

}  // namespace p2p
