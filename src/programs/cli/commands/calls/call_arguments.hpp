// The arguments of commands that call a method: its parameters, from key=value or -d, and the node that the call goes to.
#pragma once

#include <functional>

#include "cli/cli_context.hpp"
#include "cli/command_line/invocation.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

inline constexpr Argument method_argument{.name = "METHOD",
                                          .purpose = "the method, as service.method or service/method",
                                          .required = true,
                                          .value_kind = ValueKind::method};
inline constexpr Argument parameter_argument{
    .name = "key=value",
    .purpose =
        "a parameter, converted to the type that the method declares; key:=JSON passes JSON, and key=@FILE "
        "reads a file",
    .takes_rest = true,
    .value_kind = ValueKind::parameter};
inline constexpr Option data_option{
    .names = "-d,--data",
    .value = "JSON|@FILE|-",
    .purpose = "pass all parameters as one JSON document; @FILE reads it from a file, and - from stdin",
    .value_kind = ValueKind::file};
inline constexpr Option no_cache_option{.names = "--no-cache",
                                        .purpose = "run the method even if a result is cached"};
inline constexpr Option target_option{"--target", "T",
                                      "where to run the call: local (the node you are connected to), a "
                                      "node's name, a node role (coordinator or worker) or tag:KEY=VALUE"};

/// GET /methods/{service}/{method}. Null when the token may call the method but not read its description (a
/// scope such as rpc:stats/*). method_not_found suggests similar names.
[[nodiscard]] Result<Value> fetch_method_info(P2PClient& client, const std::string& method);

using MethodInfoFetcher = std::function<Result<Value>()>;

/// Fetches the method's schema only when an argument needs it. Understands values without a name where only one
/// parameter can be meant.
[[nodiscard]] Result<Value> call_parameters(const Invocation& args, const MethodInfoFetcher& fetch);

struct CallTarget {
  std::string text;  ///< `target` of the API; empty: the contacted node chooses
  bool nothing_matched = false;
};

/// Exactly one alive node must match the selectors. When several match: invalid_params with their names;
/// node_not_found when an exact name is unknown, or its machine is off.
[[nodiscard]] Result<CallTarget> resolve_target(const Invocation& args, CliContext& cli, P2PClient& client);

}  // namespace p2p
