#include "jobs/runbooks/param_pattern.hpp"

#include <gmock/gmock.h>

namespace p2p {
namespace {

std::string pattern_verdict(const std::string& pattern, const std::string& value) {
  const Result<ParamPattern> compiled = ParamPattern::compile(pattern);
  const Result<void> same = compiled ? compiled->match(value) : fail(compiled.error());
  return same ? "matches" : same.error().message();
}

TEST(ParamPattern, covers_cyrillic_names_and_counts_their_characters) {
  for (const char* pattern :
       {R"(\p{Cyrillic}+)", "(?i)[а-яё]+", R"(\p{Lu}\p{Ll}{3})", R"([\pL ]{1,64})", R"([\pL\pN _.-]{1,255})"})
    EXPECT_EQ(pattern_verdict(pattern, "Пётр"), "matches") << pattern;
  std::string name;
  while (name.size() < 128) name += "ж";
  EXPECT_EQ(pattern_verdict(R"(\pL{1,64})", name), "matches");
  EXPECT_EQ(pattern_verdict(R"(\pL{1,64})", name + "ж"), R"(does not match \pL{1,64})");
}

TEST(ParamPattern, knows_what_release_1_3_0_finds_too_large) {
  EXPECT_EQ(ParamPattern::compile(R"(\pL{1,32})").value().extended_size(), 0);
  EXPECT_GT(ParamPattern::compile(R"(\pL{1,64})").value().extended_size(), 0);
}

TEST(ParamPattern, a_refusal_says_what_the_pattern_lacks) {
  for (const auto& [pattern, advice] : {std::pair{R"(\w+)", "only ASCII"},
                                        {"[A-Z][a-z]+", "only ASCII"},
                                        {"[А-Яа-я]+", "lack ё"},
                                        {R"([\u0400-\u04ff]+)", R"(\x{0416})"},
                                        {R"(\p{IsCyrillic}+)", "are written as"},
                                        {R"(\pL{1,1000})", "lower its counts"}})
    EXPECT_THAT(pattern_verdict(pattern, "Пётр"), testing::HasSubstr(advice)) << pattern;
  EXPECT_EQ(pattern_verdict(R"(\d+)", "Пётр"), R"(does not match \d+)");
}

TEST(ParamPattern, warns_of_a_russian_alphabet_that_lacks_a_letter) {
  for (const char* pattern : {"[а-я]+", "[А-Я]+"}) EXPECT_NE(ParamPattern::doubt(pattern), "");
  for (const char* pattern : {"[а-яё]+", "[a-z]+", R"(\p{Cyrillic}+)"})
    EXPECT_EQ(ParamPattern::doubt(pattern), "");
}

}  // namespace
}  // namespace p2p
