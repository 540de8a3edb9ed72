// Suggestions for mistyped words: commands, options, methods, nodes, contexts.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace p2p {

/// At most three similar words, closest first (Damerau-Levenshtein distance up to 2, or 1 for words under
/// five letters).
[[nodiscard]] std::vector<std::string> close_words(std::string_view word, std::vector<std::string> known);

/// "did you mean a, b or c?"; empty without words.
[[nodiscard]] std::string did_you_mean(const std::vector<std::string>& close);

/// Adds the command that lists all names: "did you mean a?   (p2p_admin help)"; only the command when nothing
/// is similar.
[[nodiscard]] std::string suggest(std::string_view word, std::vector<std::string> known,
                                  std::string_view look_up);

}  // namespace p2p
