// A Selection as arguments that can be pasted into a shell. Pure. Threads: any.
#pragma once

#include <string>

#include "model/selection.hpp"

namespace p2p {

/// "--node web-1 --node 'db-*' --label env=prod". A valid term contains no quotation mark.
[[nodiscard]] inline std::string selection_arguments(const Selection& selection) {
  std::string text;
  const auto add = [&text](const char* option, const std::string& term) {
    const char* const quote = term.find_first_of("*?[]!") == std::string::npos ? "" : "'";
    text.append(text.empty() ? "" : " ").append(option).append(quote).append(term).append(quote);
  };
  for (const std::string& term : selection.nodes) add("--node ", term);
  for (const std::string& term : selection.labels) add("--label ", term);
  return text;
}

}  // namespace p2p
