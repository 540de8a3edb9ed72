// The text of `methods METHOD`: description, parameters, policy and an example call.
#pragma once

#include <string>

#include <p2p/value.hpp>

namespace p2p {

/// From the body of GET /methods/{service}/{method}.
[[nodiscard]] std::string method_page(const Value& method);

/// "required, 1..4194304", "default 30, 1..60": the rules that a schema has for one parameter.
[[nodiscard]] std::string parameter_rules(const Value& schema, bool required);

/// The types of a schema: "integer", "string or null", "any".
[[nodiscard]] std::string schema_type(const Value& schema);

}  // namespace p2p
