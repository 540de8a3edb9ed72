#include "cli/commands/vars/env_file.hpp"

#include <gmock/gmock.h>

namespace p2p {
namespace {

TEST(EnvFile, values_are_read_as_people_write_them) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"# caf\xE9\n\n; note\n  export A=b  # note", "b"},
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
      {R"(A='c:\temp\')", R"(c:\temp\)"},
      {R"(A="b\'c\\n 5$")", R"(b\'c\n 5$)"},
      {R"(A=' $b\n # c' # it's a note)", R"( $b\n # c)"},
      {R"(A='b'\''c'"'"'d';)", "b'c'd"},
      {R"(declare -x A="\"b\"\$c\d\\")", "\"b\"$c\\d\\"},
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
  EXPECT_EQ(EnvFile::parse("A=b\u00A0#note")->warnings.size(), 1U);
}

TEST(EnvFile, a_line_that_a_shell_reads_differently_keeps_its_value_and_gets_a_warning_without_it) {
  const std::array<std::string, 3> cases[] = {{R"(A="EX\tiger")", "EX\tiger", "a tab"},
                                              {R"(A="iger\n")", "iger\n", "a line end"},
                                              {R"(A=EX\tiger)", R"(EX\tiger)", "backslash"},
                                              {R"(A=iger\)", R"(iger\)", "join the next line"},
                                              {"A=iger b", "iger b", "space outside quotes"},
                                              {"A =iger", "iger", "beside ="},
                                              {"A= iger", "iger", "beside ="},
                                              {"A=iger$$", "iger$$", "expansion"},
                                              {"A=\"iger$1\"", "iger$1", "expansion"},
                                              {"A=\"iger`id`\"", "iger`id`", "expansion"},
                                              {"A=iger`id`", "iger`id`", "expansion"},
                                              {"A=iger&b", "iger&b", "end the value"},
                                              {"A=iger;", "iger;", "end the value"},
                                              {R"(A={"iger": 1})", R"({"iger": 1})", "quotes"},
                                              {"A=~/iger", "~/iger", "home folder"},
                                              {"A=\"iger\"#b", "iger", "comment"},
                                              {R"(A='iger\' # b')", R"(iger\)", "apostrophe"}};
  for (const auto& [text, value, cause] : cases) {
    const EnvFile file = EnvFile::parse('\n' + text).value();
    EXPECT_EQ(file.values.at("A"), value);
    ASSERT_EQ(file.warnings.size(), 1U) << text;
    const std::string& warning = file.warnings.front();
    EXPECT_TRUE(warning.starts_with("line 2: A ") && warning.contains(cause) && !warning.contains("iger"))
        << warning;
  }
}

TEST(EnvFile, an_escaped_quote_is_an_apostrophe_only_where_it_cannot_end_the_value) {
  using Values = decltype(EnvFile::values);
  EXPECT_EQ(EnvFile::parse("A='c:\\'\nB='it\\'s'\nC='dogs\\''\nD='d'").value().values,
            (Values{{"A", "c:\\"}, {"B", "it's"}, {"C", "dogs'"}, {"D", "d"}}));
  EXPECT_EQ(EnvFile::parse("A='dogs\\'\nbowl'").value().values, (Values{{"A", "dogs'\nbowl"}}));
  EXPECT_EQ(EnvFile::parse("A='a\\'\nB=b'").value().values, (Values{{"A", "a\\"}, {"B", "b'"}}));
  EXPECT_THAT(EnvFile::parse("A='it\\'s'").value().warnings,
              ::testing::ElementsAre(::testing::HasSubstr("apostrophe")));
}

TEST(EnvFile, a_refused_line_gets_its_own_cause) {
  const std::pair<const char*, const char*> cases[] = {{"A='it's'", "apostrophe"},
                                                       {R"(A="a "b" c")", R"(write \")"},
                                                       {R"(A="c:\temp\")", "backslash escapes"},
                                                       {"A=\"c:\\\"\nB=\"b\"", "backslash escapes"},
                                                       {"A='a\nB='b'", "only on line 2"},
                                                       {"A='a", "never closed"},
                                                       {"A='a' B='b'", "second assignment"},
                                                       {"A='a' b", "text follows"},
                                                       {"A: b", "colon"},
                                                       {"export A", "has no ="},
                                                       {"[shop]", "section"},
                                                       {"// note", "comment"},
                                                       {"set A=b", "precede"},
                                                       {"A+=b", "only = assigns"},
                                                       {"A-B=c", "hyphen"},
                                                       {"A B=c", "has a space"},
                                                       {"1A=b", "begins with a digit"},
                                                       {"\u200BA=b", "outside ASCII"},
                                                       {"=b", "is missing"}};
  for (const auto& [text, cause] : cases) {
    const Result<EnvFile> file = EnvFile::parse(text);
    ASSERT_FALSE(file) << text;
    EXPECT_THAT(file.error().message(), ::testing::HasSubstr(cause)) << text;
  }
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
