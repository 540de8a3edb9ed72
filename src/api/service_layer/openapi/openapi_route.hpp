// Routes of the HTTP API as operations of OpenAPI, made from each Route and its RouteDoc. What several routes share is
// in parameters.json, schemas.json and tags.json.
//
// Pure. Threads: any.
#pragma once

#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "service_layer/route.hpp"

namespace p2p {

struct ApiTexts {
  Value tags, parameters, schemas;

  /// `schemas` also has those of the routes' documents.
  [[nodiscard]] static ApiTexts read(std::span<const Route> routes);
  /// `schema` with each reference replaced by its target. Where a schema contains itself, any value is allowed.
  [[nodiscard]] Value inlined(const Value& schema) const;
};

/// The operation of a route; not_found names what the texts lack. `is_loopback`: as needs_no_token().
[[nodiscard]] Result<Value> describe_route(const Route& route, const ApiTexts& texts, bool is_loopback);

/// A response that describe_route() and write_method() refer to as `#/components/responses/NAME`. `name` has the codes
/// of errors, separated by dots; or it is RefusedCall or FailedCall: all errors of calls below 500, and the others.
[[nodiscard]] Value error_response(std::string_view name);

/// {"$ref": "#/components/KIND/NAME"}
[[nodiscard]] Value component(std::string_view kind, std::string_view name);

/// What `role` is needed for: by a token or the cookie of a browser that has logged in.
[[nodiscard]] Value security_of(std::string_view role);

}  // namespace p2p
