#include "cli/command_line/corrected_line.hpp"

#include <gtest/gtest.h>

#include "cli/command_line/parser.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

std::vector<std::string> words_typed(std::string_view line) {
  const auto words = split_text(line, ' ');
  return {words.begin(), words.end()};
}

std::string line_offered_for(std::string_view typed) {
  const ParsedCommandLine parsed = parse_command_line(words_typed(typed));
  const std::string hint = parsed.error ? string_or_empty(parsed.error->detail()["hint"]) : "";
  constexpr std::string_view program = "p2p_admin ";
  return hint.contains(program) ? hint.substr(hint.find(program) + program.size()) : hint;
}

TEST(CorrectedLine, is_still_a_dry_run_in_the_same_cluster) {
  for (const std::string wrong :
       {"patch web-1", "reboot web-1 web-2", "unit nginx restart", "unit restart", "runbook run vacuum",
        "exec uptime", "ssh web-1 df -h", "web-1 cmd.run uptime", "run df -h", "run apt-get -y upgrade"})
    for (const std::string& typed :
         {wrong + " --dry-run --context staging", "--context staging " + wrong + " --dry-run"}) {
      const std::string offered = line_offered_for(typed);
      SCOPED_TRACE(testing::Message() << typed << " -> " << offered);
      const ParsedCommandLine pasted = parse_command_line(words_typed(offered));
      EXPECT_FALSE(pasted.error);
      EXPECT_EQ(pasted.invocation.values_of("dry-run"), words_typed("true"));
      EXPECT_EQ(pasted.invocation.values_of("context"), words_typed("staging"));
    }
}

TEST(CorrectedLine, keeps_every_argument_and_even_a_mistyped_option) {
  EXPECT_EQ(line_offered_for("patch --context a a b-* --node c --dryrun"),
            "patch --node a --node 'b-*' --context a --node c --dryrun");
  EXPECT_EQ(line_offered_for("service list -o json"), "services -o json");
  EXPECT_EQ(line_offered_for("exec --as root -y id"), "run --as root -y -- id");
  EXPECT_EQ(line_offered_for("--token-file my.token system.ping"), "--token-file my.token call system.ping");
  EXPECT_EQ(quoted_line(std::vector<std::string>{"--label", "", "it's"}),
            R"(p2p_admin --label '' 'it'\''s')");
}

TEST(CorrectedLine, shows_no_secret_of_an_option) {
  EXPECT_EQ(line_offered_for("logs web-1 --token hunter2"), "logs --node web-1 --token TOKEN");
  EXPECT_EQ(line_offered_for("exec --token=hunter2 --env A=hunter2 id"), "run '--token=TOKEN' --env A -- id");
}

TEST(CorrectedLine, a_later_hint_gets_the_options_that_it_does_not_set) {
  const TypedLine line(words_typed("--context a deploy x --batch 2 --dry-run"), *find_command("deploy"),
                       "deploy");
  const auto shown = [&](const char* hint) {
    return string_or_empty(
        line.with_options_in_hint({Errc::conflict, "", Value{{"hint", hint}}}).detail()["hint"]);
  };
  EXPECT_EQ(shown("try: p2p_admin deploy y --batch 1"),
            "try: p2p_admin deploy --context a --dry-run y --batch 1");
  EXPECT_EQ(shown("see `p2p_admin deploy ls`"), "see `p2p_admin deploy ls --context a`");
  EXPECT_EQ(shown("p2p_admin drain web, or p2p_admin nodes"),
            "p2p_admin drain --context a --dry-run web, or p2p_admin nodes --context a");
  for (const char* same : {"p2p_admin nodes --context b", "p2p_admin worker", "p2p_admin is too old"})
    EXPECT_EQ(shown(same), same);
}

}  // namespace
}  // namespace p2p
