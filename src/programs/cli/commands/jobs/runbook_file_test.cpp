#include "cli/commands/jobs/runbook_file.hpp"

#include <random>

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(RunbookFile, any_script_reads_back_unchanged_also_from_a_windows_checkout) {
  const std::vector<std::string> pieces{
      "\n", "\r\n", "\r",   "'", "'''",  "\"",       R"(""")",       "\\",           " ",
      "\t", "#",    "\x1b", "é", "\x7f", "\xC2\x85", "\xE2\x80\xA8", "\xEF\xBB\xBF", std::string(1001, '.')};
  std::mt19937 random(1);
  for (int round = 0; round < 2000; ++round) {
    std::string script, windows = "\xEF\xBB\xBF";
    for (auto count = random() % 7; count > 0; --count) script += pieces[random() % pieces.size()];
    const Array definitions(1, Value{{"name", "a"}, {"job", Value{{"script", script}}}});
    const std::string text = runbook_file_text(definitions);
    for (const char c : text) windows += c == '\n' ? "\r\n" : std::string(1, c);
    for (const std::string& file : {text, windows})
      ASSERT_TRUE(read_runbook_file(file).value_or(Value()) == Value(definitions)) << text;
  }
}

}  // namespace
}  // namespace p2p
