#include "cli/commands/jobs/run.hpp"

#include <gtest/gtest.h>
#include <p2p/detail/base64.hpp>

#include "cli/command_line/parser.hpp"
#include "cli/command_line/unquoted_command.hpp"

namespace p2p {
namespace {

using namespace std::string_literals;

/// The bytes that the nodes get, or the error.
std::string sent_script(std::string script, std::string_view line_endings = "auto") {
  const Result<Value> members = script_members(std::move(script), line_endings);
  if (!members) return members.error().message();
  std::string bytes = (*members)["script"].get<std::string>();
  EXPECT_TRUE(detail::append_from_base64((*members)["script_base64"].get<std::string>(), bytes));
  return bytes;
}

std::string line_for_shell(const std::vector<std::string>& words) {
  return shell_line(words).value_or("refused");
}

TEST(RunScript, arrives_byte_for_byte) {
  for (const std::string& script : {"echo M\xFCller\n"s, "printf 'a\rb'\n"s, "exit\n\0\r\n\n\xFF"s})
    EXPECT_EQ(sent_script(script), script);
  EXPECT_EQ(sent_script("\xEF\xBB\xBF"
                        "a\r\nb\n",
                        "keep"),
            "\xEF\xBB\xBF"
            "a\r\nb\n");
  EXPECT_TRUE(script_members("a\r\n", "keep")->find("script_base64")) << "nodes would convert it as text";
}

TEST(RunScript, saved_on_windows_is_converted) {
  EXPECT_EQ(sent_script("\xEF\xBB\xBF#!/bin/sh\r\nexit\r\n"), "#!/bin/sh\nexit\n");
  EXPECT_EQ(sent_script("a\r\nb\n", "lf"), "a\nb\n");
  EXPECT_EQ(sent_script("a\rb\r", "lf"), "a\nb\n");
}

TEST(RunScript, is_refused_with_the_cause_when_its_lines_are_ambiguous) {
  EXPECT_TRUE(sent_script("cd /srv\r\nrm -r x\n").contains("mixed line endings"));
  EXPECT_TRUE(sent_script("#!/bin/sh\rexit 1\r").contains("line endings are CR"));
  EXPECT_TRUE(sent_script("\xFF\xFEl\0s\0\n\0"s).contains("UTF-16"));
  EXPECT_TRUE(sent_script("l\0s\0\n\0"s).contains("UTF-16"));
}

TEST(RunCommand, each_of_several_words_stays_one_argument) {
  EXPECT_EQ(line_for_shell({"rm", "-rf", "shop old", ""}), "rm -rf 'shop old' ''");
  EXPECT_EQ(line_for_shell({"rm", "{a,b}"}), "rm '{a,b}'");
  EXPECT_EQ(line_for_shell({"rm -r 'shop old' | wc"}), "rm -r 'shop old' | wc");
  EXPECT_EQ(line_for_shell({"A=1", "ls", "-l", "a=b", "+%F"}), "A=1 ls -l a=b +%F");
}

TEST(RunCommand, a_word_that_may_be_shell_syntax_is_refused) {
  for (const char* word : {"a;b", "$HOME", "*.log", "it's", "#1", ">", "~", "/et[c]", "a\nb"})
    EXPECT_EQ(line_for_shell({"rm", word}), "refused") << word;
  EXPECT_EQ(line_for_shell({"rm -r", "shop"}), "refused");
}

TEST(RunCommand, our_options_between_its_words_are_refused) {
  using Words = std::vector<std::string>;
  for (const Words& words :
       {Words{"run", "apt-get", "-y", "upgrade"}, Words{"run", "--node", "run", "grep", "-qv", "x", "F"},
        Words{"-y", "run", "curl", "--timeout", "5", "url"}, Words{"run", "rm", "-v", "--", "x"},
        Words{"run", "git", "checkout", "--", "file"}, Words{"run", "apt-get", "upgrade", "-y"},
        Words{"run", "--script", "F", "a", "--dry-run", "b"}}) {
    const ParsedCommandLine line = parse_command_line(words);
    ASSERT_TRUE(line.error) << testing::PrintToString(words);
    EXPECT_TRUE(line.error->message().contains("is inside the command")) << line.error->message();
  }
}

TEST(RunCommand, a_hint_does_not_turn_the_name_of_a_node_into_a_command_for_all_nodes) {
  const ParsedCommandLine line =
      parse_command_line(std::vector<std::string>{"run", "web-1", "--dry-run", "--", "uptime"});
  const std::string hint = line.error.value().detail()["hint"].as_string();
  EXPECT_TRUE(hint.contains("--node") && !hint.contains("p2p_admin")) << hint;
}

TEST(RunCommand, our_options_after_its_words_still_apply_and_cause_a_warning) {
  const ParsedCommandLine line = parse_command_line({"run", "uptime", "-y", "--node", "web-1"});
  EXPECT_FALSE(line.error);
  EXPECT_TRUE(line.invocation.has("yes"));
  EXPECT_TRUE(line.warning.starts_with("warning: -y was read as an option of run")) << line.warning;
  EXPECT_EQ(parse_command_line({"-o", "json", "run", "-y", "--batch", "1", "uptime"}).warning, "");
  EXPECT_EQ(parse_command_line({"run", "-y", "--", "grep", "-v", "x", "-y"}).warning, "");
}

TEST(RunCommand, an_obvious_reboot_is_recognised) {
  for (const char* line :
       {"reboot", "sudo -n /sbin/reboot", "apt-get -y upgrade && p2p_as_root systemctl reboot",
        "systemctl --no-block reboot", "sync;shutdown -r now"})
    EXPECT_TRUE(is_reboot_command(line)) << line;
  for (const char* line :
       {"", "last reboot", "cat /run/reboot-required", "systemctl status reboot", "shutdown -c; ls -r"})
    EXPECT_FALSE(is_reboot_command(line)) << line;
}

}  // namespace
}  // namespace p2p
