// RouteTool: a tool that is a route of the HTTP API. Its arguments and their descriptions are those of the route in
// /openapi.json, and it is offered to those whom the route's policy admits. To add one, add a row in route_tools.cpp.
//
// Threads: the main loop.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "service_layer/mcp/route_call.hpp"

namespace p2p::mcp {

struct RouteTool {
  std::string_view name;       ///< without a hyphen, which marks the tool of a method
  std::string_view operation;  ///< the route's operationId
  std::string_view description;
  bool only_reads = false;
  std::vector<std::string_view> without{};  ///< arguments of the route that the tool refuses
  Object arguments{};  ///< schemas of further arguments, or keywords that replace the route's
  /// The list that `limit` and `cursor` page. A page that is too large is requested again with fewer rows.
  std::string_view paged_rows{};
  /// Judges the route's response. Without it, every response but a problem document is a success.
  Verdict (*judge)(const Value& response) = nullptr;
  /// For a tool that is more than one request with its arguments.
  void (*run)(const RouteCallPtr& call, std::string_view operation, Value arguments) = nullptr;
};

/// The definitions of the tools that the caller may use, for tools/list.
[[nodiscard]] Array describe_route_tools(const ApiContext& api, const Caller& caller);
/// Null if there is no such tool, or this node lacks its route.
[[nodiscard]] const RouteTool* find_route_tool(const ApiContext& api, std::string_view name);
void call_route_tool(ApiContext& api, const Request& request, McpReply reply, const RouteTool& tool,
                     const Value& arguments);

/// Responds to tools/list with `page`, plus a tool runbook_NAME for each runbook that the caller may run.
void send_with_runbook_tools(ApiContext& api, const Request& request, McpReply reply, Value page);
/// False also if a method's tool has this name.
[[nodiscard]] bool is_runbook_tool(const ApiContext& api, std::string_view name);
void call_runbook_tool(ApiContext& api, const Request& request, McpReply reply, std::string_view name,
                       Value arguments);

/// The items of a list in a response; none if it is absent.
[[nodiscard]] inline std::span<const Value> items_of(const Value& list) {
  return list.is_array() ? std::span<const Value>(list.as_array()) : std::span<const Value>();
}
/// Makes the verdict an error and adds "WHAT: a, b." to it, unless there are no such machines.
void report_machines(Verdict& verdict, std::string_view what, const std::vector<std::string>& ids);
/// The ids of the rows that `matches` accepts.
[[nodiscard]] std::vector<std::string> machines_where(const Value& rows,
                                                      const std::function<bool(const Value&)>& matches);

[[nodiscard]] std::vector<RouteTool> job_tools();

}  // namespace p2p::mcp
