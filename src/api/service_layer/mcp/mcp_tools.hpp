// The tools of the Model Context Protocol: each public method of the cluster that the caller may call by a role
// or a rule, and three for the cluster itself: `list_nodes`, `list_problems` and `broadcast`.
//
// A tool is named SERVICE-METHOD. No method has a hyphen in its name, so the last one separates the two; a dot
// or a slash would do as well, but many assistants refuse them.
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "bridge/catalogue_view.hpp"
#include "model/caller.hpp"
#include "model/rights.hpp"

namespace p2p::mcp {

inline constexpr std::string_view list_nodes_tool = "list_nodes", list_problems_tool = "list_problems",
                                  broadcast_tool = "broadcast";
/// The argument with which each tool of a method takes the node that is to run it.
inline constexpr std::string_view node_argument = "_node";
/// Tools of one page. Many clients read the first page only; a tool has about 1 KiB.
inline constexpr std::size_t page_size = 250;

[[nodiscard]] std::string tool_name(const MethodPath& path);
/// The method behind a tool, as views into `name`; none when it cannot be the name of one.
[[nodiscard]] std::optional<MethodPath> method_of_tool(std::string_view name);

/// The definition of a method's tool. It promises no result schema when nodes with other versions of the method have
/// another one.
[[nodiscard]] Value describe_tool(const OfferedMethod& method, bool has_one_result_schema);

/// The result of tools/list: {"tools", "nextCursor"?}. An empty cursor is the first page; invalid_params for one
/// that no page had. The first page includes the definitions in `route_tools` (route_tools.hpp).
[[nodiscard]] Result<Value> list_tools(const CatalogueView& view, const Rights& rights,
                                       const CallerPtr& caller, std::string_view cursor,
                                       const Array& route_tools = {});

/// Whether the method itself has a parameter named `_node`, which then has no other meaning.
[[nodiscard]] bool has_node_parameter(const OfferedMethod& method);

}  // namespace p2p::mcp
