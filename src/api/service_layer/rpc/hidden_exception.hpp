// Keeps the text of an unexpected exception (model/unexpected_error.hpp) from HTTP callers without the admin role. Every
// route that calls a method of a service passes the error through here.
//
// Threads: any.
#pragma once

#include <optional>
#include <string_view>

#include "service_layer/api_context.hpp"

namespace p2p {

struct FailedCall {
  Role caller_role = Role::none;
  std::string_view service;
  std::string_view request;  ///< for the log: the route or the method
  TraceId trace{};
};

/// The error to send instead of `error`, whose text is then logged with the trace id. None if the caller may read `error`.
[[nodiscard]] std::optional<Error> hide_exception(ApiContext& api, const FailedCall& call,
                                                  const Error& error);

}  // namespace p2p
