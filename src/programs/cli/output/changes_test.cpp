#include "cli/output/changes.hpp"

#include "cli/golden_test.hpp"

namespace p2p {
namespace {

TEST(Changes, name_the_nodes_that_were_out_of_reach) {
  EXPECT_EQ(confirmation_text(test::document(R"({"confirmed":3,"unreachable":[]})")),
            "; confirmed by 3 other nodes");
  EXPECT_EQ(confirmation_text(test::document(R"({"confirmed":1,"unreachable":["web7"]})")),
            "; confirmed by 1 other node; unreachable: web7 (it gets the change when it reconnects)");
  EXPECT_EQ(confirmation_text(test::document(R"({"confirmed":0,"unreachable":["web7","web8"]})")),
            "; unreachable: web7, web8 (they get the change when they reconnect)");
}

TEST(Changes, are_only_complete_when_all_nodes_know) {
  test::KeptTerminal terminal;
  const SystemClock clock;
  const ClientEnvironment environment;
  CliContext cli{terminal, environment, clock};
  EXPECT_EQ(report_change(cli, test::document(R"({"confirmed":2,"unreachable":[]})"), "eve has no access"),
            0);
  EXPECT_EQ(terminal.out_text, "eve has no access; confirmed by 2 other nodes\n");
  EXPECT_EQ(report_change(cli, test::document(R"({"confirmed":2,"unreachable":["web7"]})"), "eve"), 7);
}

TEST(Changes, do_not_call_a_slow_node_unreachable) {
  EXPECT_EQ(confirmation_text(test::document(R"({"confirmed":0,"unreachable":["db"],"slow":["db"]})")),
            "; not confirmed yet: db (alive but slow; the change is still being delivered)");
}

}  // namespace
}  // namespace p2p
