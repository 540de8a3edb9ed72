#include "jobs/kinds/pipefail.hpp"

#include <algorithm>
#include <random>
#include <vector>

#include <gtest/gtest.h>

namespace p2p {
namespace {

/// With ‹ and › around each command that is protected from SIGPIPE.
std::string marked_pipe_writers(std::string_view shell_text) {
  std::string text = with_sigpipe_ignored(shell_text);
  for (const auto& [wrapper, mark] :
       {std::pair{std::string_view(" ( trap '[ $? != 141 ] || exit 0' EXIT; ( "), "‹"}, {" ) ) ", "›"}})
    for (std::size_t at = text.find(wrapper); at != std::string::npos; at = text.find(wrapper, at))
      text.replace(at, wrapper.size(), mark);
  return text;
}

std::string without_writer_marks(std::string text) {
  for (const std::string_view mark : {"‹", "›"})
    while (text.contains(mark)) text.erase(text.find(mark), mark.size());
  return text;
}

TEST(Pipefail, finds_every_command_that_writes_into_a_pipe) {
  for (const char* expected :
       {"‹a ›| ‹b 2>&1 ›|\n c && ! ‹d›|e || f &", "‹{ ‹a ›| b; c; } ›| while read x; do ‹d ›| e; done",
        "if ‹a ›| b; then ‹(c)›| d; fi", "if (a) then ‹b ›| c; fi", "‹for x in 1 2; do a; done ›| b",
        "x=\"$(‹a \")\" ›| b)\"; y=`‹c ›| d`", "‹case $x in a|b) ‹c ›| d;; (e|f) g; esac ›| h",
        "f() { ‹a ›| b; }; ‹f ›| c", "‹cat <<-'E' ›| a\n b | c '\n\tE\n‹d ›| e",
        "‹echo done fi } ›| a # b | c", "[[ $x =~ a|b ]] && ‹c ›| d"})
    EXPECT_EQ(marked_pipe_writers(without_writer_marks(expected)), expected);
}

TEST(Pipefail, leaves_other_bars_alone) {
  for (const char* text : {"a || b", R"(a 'b|c' "d|e" f\|g)", "a >| b", "echo $((1|(2|4))) ${x:-a|b}",
                           "# a | b", "ls @(a|b)", "((x|y))", "echo 'a | b"})
    EXPECT_EQ(with_sigpipe_ignored(text), text);
}

TEST(Pipefail, only_inserts_pairs_of_wrappers_into_any_text) {
  const std::vector<std::string> parts{"a",   " ",  "|",    "||",    "(",     ")",    "$(",   "${", "}",
                                       "{ ",  "\"", "'",    "`",     "\\",    "\n",   "<<E ", "E",  "if ",
                                       ";fi", ";",  " in ", "case ", ";esac", "for ", "#",    "&"};
  std::size_t wrapped = 0;
  for (unsigned seed = 0; seed < 20'000; ++seed) {
    std::mt19937 random(seed);
    std::string text;
    for (auto count = random() % 30; count > 0; --count) text += parts[random() % parts.size()];
    const std::string changed = with_sigpipe_ignored(text);
    ASSERT_EQ(std::ranges::count(changed, '(') - std::ranges::count(text, '('),
              std::ranges::count(changed, ')') - std::ranges::count(text, ')'))
        << text;
    ASSERT_EQ(std::ranges::count(changed, '\n'), std::ranges::count(text, '\n')) << text;
    wrapped += changed == text ? 0U : 1U;
  }
  EXPECT_GT(wrapped, 1000U);
}

TEST(Pipefail, deep_nesting_does_not_exhaust_the_stack) {
  for (const char* opener : {"$(", "( ", "\"${", "case a in b) ", "f() "}) {
    std::string text;
    for (int i = 0; i < 200'000; ++i) text += opener;
    EXPECT_EQ(with_sigpipe_ignored(text).size(), text.size());
  }
}

TEST(Pipefail, a_script_with_an_interpreter_and_a_job_without_the_flag_are_unchanged) {
  for (const CommandJob& command :
       {CommandJob{
            .form = CommandJob::Form::script, .text = "#!/usr/bin/python3\n1 | 2", .has_pipefail = true},
        CommandJob{.text = "a | b"}})
    EXPECT_EQ(std::get<CommandJob>(spec_for_machines({.work = command}).work).text, command.text);
}

}  // namespace
}  // namespace p2p
