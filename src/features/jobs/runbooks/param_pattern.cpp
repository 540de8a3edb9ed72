#include "jobs/runbooks/param_pattern.hpp"

#include <re2/re2.h>

namespace p2p {
namespace {

/// These also bound the time to compile and to match. A Unicode class is compiled once for each repetition, so that
/// \pL{1,64} needs the second one.
constexpr std::int64_t usual_pattern_memory = 1 << 20, extended_pattern_memory = 8 << 20;

std::shared_ptr<const RE2> compile_pattern(const std::string& pattern, std::int64_t memory) {
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(memory);
  return std::make_shared<const RE2>(pattern, options);
}

/// packaging/upgrade/downgrade.py has the same condition.
bool counts_unicode_class(const std::string& pattern) {
  return RE2::PartialMatch(pattern, R"((?s)\\[pP].*\{\d)");
}

std::string advice_for_invalid(const RE2& pattern) {
  if (pattern.error_code() == RE2::ErrorPatternTooLarge) return "; lower its counts, or use + instead";
  if (pattern.error_arg() == R"(\u)") return R"(; write the character itself, or its code as in \x{0416})";
  if (RE2::PartialMatch(pattern.error_arg(), R"(^\\[pP])"))
    return R"(; Unicode classes are written as in \pL, \p{Lu} and \p{Cyrillic})";
  return {};
}

/// It asks the pattern, with other letters in place of those that it may lack.
std::string advice_for_mismatch(const RE2& pattern, const std::string& value) {
  const auto matches_with = [&](const char* upper, const char* for_upper, const char* lower,
                                const char* for_lower) {
    std::string other = value;
    const int replaced =
        RE2::GlobalReplace(&other, upper, for_upper) + RE2::GlobalReplace(&other, lower, for_lower);
    return replaced > 0 && RE2::FullMatch(other, pattern);
  };
  if (matches_with("Ё", "Е", "ё", "е"))
    return R"(; the ranges а-я and А-Я lack ё and Ё, so the pattern must add them or use \p{Cyrillic})";
  if (matches_with(R"([^\P{Lu}A-Z])", "A", R"([^\P{L}A-Za-z])", "a"))
    return R"(; \w, a-z and [:alpha:] cover only ASCII, so the pattern needs \pL for any letter, or \p{Cyrillic})";
  return {};
}

}  // namespace

Result<ParamPattern> ParamPattern::compile(const std::string& pattern) {
  ParamPattern made;
  made.compiled_ = compile_pattern(pattern, usual_pattern_memory);
  if (made.compiled_->error_code() == RE2::ErrorPatternTooLarge && counts_unicode_class(pattern)) {
    made.compiled_ = compile_pattern(pattern, extended_pattern_memory);
    made.extended_size_ = made.compiled_->ProgramSize();
  }
  if (made.compiled_->ok()) return made;
  return fail(Errc::invalid_params,
              "invalid pattern: " + made.compiled_->error() + advice_for_invalid(*made.compiled_));
}

std::string ParamPattern::doubt(const std::string& pattern) {
  if (!RE2::PartialMatch(pattern, "(?i)а-я") || RE2::PartialMatch(pattern, R"((?i)ё|\\p)")) return {};
  return R"(the ranges а-я and А-Я lack ё and Ё; add them, or use \p{Cyrillic})";
}

Result<void> ParamPattern::match(const std::string& value) const {
  if (RE2::FullMatch(value, *compiled_)) return {};
  return fail(Errc::invalid_params,
              "does not match " + compiled_->pattern() + advice_for_mismatch(*compiled_, value));
}

}  // namespace p2p
