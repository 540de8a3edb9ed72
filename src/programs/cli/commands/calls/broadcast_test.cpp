#include "cli/commands/calls/broadcast.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "cli/command_line/parser.hpp"
#include "cli/connection/node_selection.hpp"

namespace p2p {
namespace {

Result<Value> body_of(std::vector<std::string> words) {
  words.insert(words.begin(), {"broadcast", "system.ping"});
  const ParsedCommandLine result = parse_command_line(words);
  if (result.error) return fail(*result.error);
  return broadcast_body(result.invocation);
}

TEST(BroadcastBody, has_only_the_given_options) {
  EXPECT_EQ(json::dump(*body_of({})), R"({"method":"system.ping"})");
  EXPECT_EQ(
      json::dump(*body_of({"--node", "web-*", "--node", "db-1", "--tag", "zone=a", "--status", "alive"})),
      R"({"method":"system.ping","select":{"nodes":["web-*","db-1"],"tags":["zone=a"],"status":["alive"]}})");
  EXPECT_EQ(json::dump(*body_of({"--batch", "25%", "--max-failures", "0", "--quorum", "majority",
                                 "--batch-wait", "2s", "--node-timeout", "500ms", "--include-self"})),
            R"({"method":"system.ping","batch":"25%","max_failures":0,"quorum":"majority",)"
            R"("batch_wait_ms":2000,"timeout_ms":500,"include_self":true})");
}

TEST(BroadcastBody, refuses_an_invalid_number) {
  EXPECT_EQ(body_of({"--first", "some"}).error().code(), Errc::invalid_params);
  EXPECT_EQ(body_of({"--node-timeout", "soon"}).error().code(), Errc::invalid_params);
}

TEST(BroadcastBody, can_be_restricted_to_the_confirmed_nodes) {
  Value body = *body_of({"--role", "worker", "--include-self"});
  select_nodes(body, {"a", "b"});
  EXPECT_EQ(json::dump(body), R"({"method":"system.ping","select":{"nodes":["a","b"]},"include_self":null})");
}

}  // namespace
}  // namespace p2p
