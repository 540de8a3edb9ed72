// Runs tools/call of the Model Context Protocol. The tool of a method runs as any call from outside: with the
// caller's rights, audit, traces and limits, and it ends when the client disconnects.
//
// Threads: the main loop.
#pragma once

#include "service_layer/api_context.hpp"
#include "service_layer/mcp/mcp_reply.hpp"

namespace p2p {

/// `params`: {"name", "arguments"?, "_meta"?}. Sends the response now or later.
void call_tool(ApiContext& api, const Request& request, McpReply reply, Value params);

}  // namespace p2p
