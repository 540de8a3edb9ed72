#include "cli/output/dry_run.hpp"

#include "cli/golden_test.hpp"

namespace p2p {
namespace {

TEST(DryRun, values_are_json_so_that_text_stays_text) {
  EXPECT_EQ(differences_text(test::document(R"x({"changes": [
      {"object": "note a", "action": "change", "member": "text", "old": false, "new": "false\u001b"},
      {"object": "note a", "action": "change", "member": "key", "old": null, "new": "(secret)", "secret": true},
      {"object": "note b", "action": "remove", "member": null, "old": null, "new": null}]})x")),
            "would change note a\n  text: false -> \"false\\u001b\"\n  key: (none) -> (secret)\nwould remove "
            "note b\n");
}

TEST(DryRun, the_parameter_is_added_to_those_that_a_target_has) {
  EXPECT_EQ(dry_run_target("/stores/a"), "/stores/a?dry_run=true");
  EXPECT_EQ(dry_run_target("/stores/a?key=k"), "/stores/a?key=k&dry_run=true");
}

TEST(DryRun, a_response_without_changes_is_never_reported_as_having_no_differences) {
  test::KeptTerminal terminal;
  const SystemClock clock;
  const ClientEnvironment environment;
  CliContext cli{terminal, environment, clock};
  EXPECT_FALSE(report_dry_run(cli, test::document(R"({"name": "eve", "dry_run": true})")));
  EXPECT_EQ(terminal.out_text, "");
  EXPECT_EQ(report_dry_run(cli, test::document(R"({"changes": []})")).value_or(-1), 0);
  EXPECT_EQ(terminal.out_text, "no differences\ndry run: nothing was changed\n");
}

}  // namespace
}  // namespace p2p
