#include "service_layer/rpc/hidden_exception.hpp"

#include <string>

#include <fmt/format.h>

#include "model/unexpected_error.hpp"

namespace p2p {

std::optional<Error> hide_exception(ApiContext& api, const FailedCall& call, const Error& error) {
  if (call.caller_role == Role::admin) return std::nullopt;
  if (!is_unexpected(error)) {
    if (!error.message().contains(exception_heading)) return std::nullopt;
    return Error(error.code(), without_exception(error.message()),
                 without_exceptions(error.detail(), Role::viewer));
  }
  const std::string id = trace_text(call.trace);
  const Value& node = error.detail()["node_id"];
  const LogScope scope({.trace = call.trace, .span = 0});
  // The id comes first, because a long line is cut.
  api.log.error(fmt::format("Service.{}", call.service), "{} failed on {}, trace {}: {}", call.request,
                node.is_string() ? node.as_string() : api.settings.self.node_id, id, error.message());
  Error hidden(
      error.code(),
      fmt::format("{}: unexpected exception; an administrator can find it with: p2p_admin logs --grep {}",
                  call.service, id),
      Value{{"unexpected", true}, {"trace_id", id}});
  for (const char* const name : {"node_id", "sent"})
    if (const Value* const member = error.detail().find(name)) hidden.with(name, *member);
  return hidden;
}

}  // namespace p2p
