#include "cli/command_line/aliases.hpp"

#include <gtest/gtest.h>

#include "cli/command_line/completion.hpp"
#include "cli/command_line/parser.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

ParsedCommandLine read_line(std::string_view line) {
  const auto words = split_text(line, ' ');
  return parse_command_line({words.begin(), words.end()});
}

/// The command and its arguments, or the error.
std::string meaning_of(std::string_view line) {
  const ParsedCommandLine parsed = read_line(line);
  if (parsed.error) return parsed.error->message();
  std::string text = full_name(*parsed.invocation.command);
  for (const Argument& argument : parsed.invocation.command->arguments)
    for (const std::string& value : parsed.invocation.all(argument.name)) text += ' ' + value;
  return text;
}

TEST(Aliases, mean_what_the_help_says_and_hide_no_command) {
  for (const Alias& alias : aliases()) {
    EXPECT_EQ(find_command(std::string(alias.noun) + ' ' + std::string(alias.verb)), nullptr);
    EXPECT_EQ(meaning_of(alias.usage()), meaning_of(alias.meaning()));
    EXPECT_FALSE(read_line(alias.usage()).error) << alias.usage();
  }
}

TEST(Aliases, keep_the_options_wherever_they_stand) {
  for (const char* line : {"-y --context a nodes rm db --dry-run", "nodes -y --context a rm --dry-run db"}) {
    const Invocation args = read_line(line).invocation;
    EXPECT_EQ(meaning_of(line), "forget db");
    EXPECT_TRUE(args.has("dry-run") && args.has("yes") && args.text("context") == "a") << line;
  }
  EXPECT_EQ(meaning_of("nodes --context ls web"), "nodes web");
  EXPECT_EQ(meaning_of("run -- nodes ls"), "run nodes ls");
}

TEST(Aliases, leave_the_choice_open_while_the_verb_could_be_a_name) {
  EXPECT_EQ(read_line("nodes ls").literal.value_or(Invocation()).values_of("NODE").size(), 1U);
  EXPECT_TRUE(read_line("label ls env=prod").literal);
  EXPECT_FALSE(read_line("nodes show ls").literal);
  EXPECT_FALSE(read_line("nodes rm --help").literal);
}

TEST(Aliases, do_only_what_their_verb_says) {
  EXPECT_EQ(meaning_of("label ls web-1 env=prod"), "label ls: takes only names of nodes");
  EXPECT_EQ(meaning_of("label rm web-1 env,team"), "label web-1 env- team-");
  EXPECT_EQ(meaning_of("label rm --node web-1 env"), "label env-");
  EXPECT_EQ(meaning_of("label rm web-1 env --role worker"), "label web-1 env-");
  for (const char* line : {"label rm web-1", "label rm web-1 web-2 env", "label rm web-1 env=prod"})
    EXPECT_EQ(meaning_of(line), "label rm: expected nodes and keys, each as one list with commas");
  EXPECT_EQ(meaning_of("user show"), "user show: NAME is missing");
}

TEST(Aliases, are_completed) {
  const NameSource no_names = [](ValueKind, const std::string&) { return std::vector<std::string>(); };
  EXPECT_EQ(complete({"service", "sh"}, no_names).at(0).text, "show");
  EXPECT_EQ(complete({"nodes", "rm", "--rem"}, no_names).at(0).text, "--remove");
}

TEST(NodeOption, stands_for_the_argument) {
  EXPECT_EQ(meaning_of("drain --node web-1"), "drain web-1");
  EXPECT_EQ(meaning_of("--node web-1 resume"), "resume web-1");
  EXPECT_EQ(meaning_of("forward --node db-1 5432"), "forward db-1 5432");
  EXPECT_EQ(meaning_of("node rm --node db-1"), "forget db-1");
  EXPECT_EQ(meaning_of("forward --node db-1"), "forward: PORT is missing");
}

TEST(NodeOption, never_drops_a_second_machine) {
  for (const char* line : {"drain --node a,b", "drain --node a --node b", "--node a drain --node b",
                           "drain a --node b", "drain --node web-*", "drain --node @hosts"})
    EXPECT_EQ(meaning_of(line), "drain: acts on one machine; give its name once") << line;
}

}  // namespace
}  // namespace p2p
