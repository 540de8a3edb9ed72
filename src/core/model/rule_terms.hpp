// The syntax that the terms of rules and selections share.
#pragma once

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>

#include <fnmatch.h>

namespace p2p::rule_terms {

/// Backslashes are ordinary characters, because names of units contain them.
inline bool fits_glob(const std::string& glob, const std::string& text) {
  return !text.contains('\0') && ::fnmatch(glob.c_str(), text.c_str(), FNM_NOESCAPE) == 0;
}

inline bool is_made_of(std::string_view text, std::string_view punctuation) {
  return !text.empty() && !text.starts_with('-') && std::ranges::all_of(text, [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || punctuation.contains(c);
  });
}

}  // namespace p2p::rule_terms
