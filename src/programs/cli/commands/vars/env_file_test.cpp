#include "cli/commands/vars/env_file.hpp"

#include <gmock/gmock.h>

namespace p2p {
namespace {

TEST(EnvFile, values_are_read_as_people_write_them) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"# caf\xE9\n\n; note\n  export A = b c  # note", "b c"},
      {"\xEF\xBB\xBF"
       "A=b\r\n",
       "b"},
      {"# note\rA=b\r", "b"},
      {{"\xFF\xFE"
        "A\0=\0\x4F\x04\r\0\n\0",
        12},
       "я"},
      {{"\xFE\xFF\0A\0=\xD8\x3D\xDD\x11", 10}, "🔑"},
      {"A=#b#c==", "#b#c=="},
      {"A= # note", ""},
      {R"(A={"b": "c:\new"})", R"({"b": "c:\new"})"},
      {R"(A=' $b\n # c' # it's a note)", R"( $b\n # c)"},
      {R"(A='b'\''c'"'"'d';)", "b'c'd"},
      {R"(declare -x A="\"b\"\n\$c\d\\")", "\"b\"\n$c\\d\\"},
      {"A=\"b\r\n# c\r\nD=e\\\nf\"", "b\n# c\nD=ef"}};
  for (const auto& [text, value] : cases) {
    const Result<EnvFile> file = EnvFile::parse(text);
    ASSERT_TRUE(file) << text;
    EXPECT_THAT(file->values, ::testing::ElementsAre(::testing::Pair("A", value)));
    EXPECT_TRUE(file->warnings.empty()) << text;
  }
}

TEST(EnvFile, a_doubtful_value_is_kept_with_a_warning) {
  const EnvFile file = EnvFile::parse("A=1\nA=2\nB=${A}\nC=\"$A\"\nD=“d”").value();
  EXPECT_EQ(file.values, (decltype(file.values){{"A", "2"}, {"B", "${A}"}, {"C", "$A"}, {"D", "“d”"}}));
  EXPECT_EQ(file.warnings.size(), 4U);
  EXPECT_EQ(EnvFile::parse("A=b\u00A0# note")->warnings.size(), 1U);
}

TEST(EnvFile, the_end_of_wrapped_base64_does_not_become_a_name) {
  const std::string first = "KEY=" + std::string(64, 'q') + '\n';
  EXPECT_FALSE(EnvFile::parse(first + "c2VjcmV0dGFpbDE="));
  for (const char* line : {"VERBOSE=", "db_host=", "\nverbose="})
    EXPECT_TRUE(EnvFile::parse(first + line)) << line;
}

TEST(EnvFile, an_error_has_the_number_of_the_line_and_none_of_its_text) {
  for (const std::string line : {"hunter2", "hunter2==", "hunter2/x=1", "B: hunter2", "B='hunter2",
                                 "B=\"hunter2\\", "B=\"x\nC=\"hunter2\"", "B=hunter2\xE9", "=hunter2"}) {
    const Result<EnvFile> file = EnvFile::parse("A='1\n2'\n" + line);
    ASSERT_FALSE(file) << line;
    EXPECT_TRUE(file.error().message().starts_with("line 3: ")) << line;
    EXPECT_FALSE(file.error().message().contains("hunter2"));
  }
}

}  // namespace
}  // namespace p2p
