#include "fleet/broadcast_options.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

Result<BroadcastOptions> read(std::string_view json) { return BroadcastOptions::read(*json::parse(json)); }

/// The error for a body with `member` besides its method.
std::string error_of(const std::string& member) {
  const auto options = read(R"({"method":"a/b",)" + member + "}");
  return options ? "" : std::string(errc_name(options.error().code())) + " " + options.error().message();
}

TEST(BroadcastOptions, a_selector_that_selects_nothing_never_becomes_one_for_all_nodes) {
  EXPECT_EQ(read_targets({{"nodes", Value::array()}}).error().code(), Errc::node_not_found);
  const Value none{{"among", Value::array()}};
  EXPECT_EQ(MemberCodec<NodeSelector>::write(read_targets(none).value()), none);
}

TEST(BroadcastOptions, only_the_method_is_required) {
  const auto options = read(R"({"method":"system/ping","select":null,"first":null})");
  ASSERT_TRUE(options);
  EXPECT_EQ(options->method, "system/ping");
  EXPECT_TRUE(options->select.empty());
  EXPECT_EQ(options->batch.resolve(1000), 64U);
  EXPECT_FALSE(options->first || options->quorum || options->max_failures || options->include_self);
  EXPECT_EQ(read("{}").error().message(), "method: missing");
  EXPECT_EQ(read("[]").error().code(), Errc::invalid_request);
}

TEST(BroadcastOptions, every_documented_member_is_read) {
  const auto options = read(R"({"method":"a/b","params":[1],
    "select":{"nodes":["web-*","!web-9"],"tags":"zone=a","service":"shop","status":["alive"]},
    "target_role":"worker","include_self":false,"timeout_ms":5000,"total_timeout_ms":60000,"batch":"25%",
    "batch_wait_ms":10,"max_failures":"10%","quorum":"majority","order":"random","dry_run":true})");
  ASSERT_TRUE(options) << options.error().message();
  EXPECT_EQ(options->select.nodes.size(), 2U);
  EXPECT_EQ(options->select.roles, std::vector<std::string>{"worker"});
  EXPECT_EQ(options->include_self, false);
  EXPECT_EQ(options->node_timeout.count(), 5000);
  EXPECT_EQ(options->total_timeout.count(), 60'000);
  EXPECT_EQ(options->batch.resolve(10, 1), 3U);
  EXPECT_EQ(options->batch_wait.count(), 10);
  EXPECT_EQ(options->max_failures->resolve(10), 1U);
  EXPECT_EQ(options->quorum->resolve(10, 1), 6U);
  EXPECT_TRUE(options->random_order && options->dry_run);
}

TEST(BroadcastOptions, what_old_clients_put_among_the_parameters_for_the_node_is_taken_out) {
  const auto options =
      read(R"({"method":"a/b","params":{"x":1,"_target_domain":"eu","_target_node":"web-1"}})");
  ASSERT_TRUE(options);
  EXPECT_EQ(options->params, (Value{{"x", 1}}));
  EXPECT_EQ(options->target_domain, Value("eu"));
}

TEST(BroadcastOptions, an_invalid_value_is_named_with_what_is_expected) {
  const std::string bad = "invalid_params ";
  EXPECT_EQ(error_of(R"("params":7)"), bad + "params: expected an object or an array");
  EXPECT_EQ(error_of(R"("timeout_ms":-1)"), bad + "timeout_ms: expected milliseconds, 0 to 3600000");
  EXPECT_EQ(error_of(R"("total_timeout_ms":3600001)"),
            bad + "total_timeout_ms: expected milliseconds, 0 to 3600000");
  EXPECT_EQ(error_of(R"("batch":"101%")"), bad + "batch: expected a number or \"25%\"");
  EXPECT_EQ(error_of(R"("batch":"majority")"), bad + "batch: expected a number or \"25%\"");
  EXPECT_EQ(error_of(R"("max_failures":-1)"), bad + "max_failures: expected a number or \"25%\"");
  EXPECT_EQ(error_of(R"("max_failures":"")"), bad + "max_failures: expected a number or \"25%\"");
  EXPECT_EQ(error_of(R"("quorum":"half")"), bad + "quorum: expected a number, \"60%\" or \"majority\"");
  for (const char* first : {"0", "-1", "1.5", "\"50%\"", "true"})
    EXPECT_EQ(error_of(std::string(R"("first":)") + first), bad + "first: expected a number of at least 1")
        << first;
  EXPECT_EQ(error_of(R"("order":"role")"), bad + "order: expected \"random\", or nothing");
  EXPECT_EQ(error_of(R"("dry_run":1)"), bad + "dry_run: expected true or false");
  EXPECT_EQ(error_of(R"("select":{"nodes":[1]})"), bad + "nodes: expected a list of strings");
  EXPECT_EQ(error_of(R"("select":{"role":"boss"})"), bad + "select.role: expected coordinator or worker");
  EXPECT_EQ(error_of(R"("first":1,"quorum":1)"),
            bad + "the broadcast options first and quorum cannot be combined; use only one of them");
}

TEST(BroadcastOptions, an_empty_list_of_nodes_matches_nothing_unless_another_selector_is_given) {
  for (const char* members : {R"("select":{"nodes":[]})", R"("select":{"nodes":[],"tags":[],"role":null})",
                              R"("select":{"nodes":[]},"include_self":true)"})
    EXPECT_EQ(error_of(members), "node_not_found nodes: the list is empty, so no node matches") << members;
  EXPECT_TRUE(read(R"({"method":"a/b","select":{"nodes":[],"role":"worker"}})"));
  EXPECT_TRUE(read(R"({"method":"a/b","select":{"nodes":null}})"));
}

TEST(BroadcastOptions, an_unknown_member_is_refused_with_the_nearest_name) {
  const auto options = read(R"({"method":"a/b","time_out_ms":5})");
  ASSERT_FALSE(options);
  EXPECT_EQ(options.error().code(), Errc::invalid_request);
  EXPECT_EQ(options.error().message(), "unknown member time_out_ms");
  EXPECT_EQ(options.error().detail()["hint"], Value("did you mean timeout_ms?"));
  EXPECT_EQ(error_of(R"("select":{"node":"x"})"), "invalid_request unknown member node");
}

}  // namespace
}  // namespace p2p
