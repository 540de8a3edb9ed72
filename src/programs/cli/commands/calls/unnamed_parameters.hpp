// What people type after a method in place of NAME=VALUE: only the value, or a JSON document without -d.
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"

namespace p2p {

/// Whether the words are one JSON object whose members are parameters of the method.
[[nodiscard]] bool is_parameter_document(const std::vector<std::string>& words, const Value& schema);

/// Gives a value without a name that of the only required parameter: "uptime" becomes "command=uptime". Where the
/// meaning is not certain, invalid_params whose hint is the line to type. `schema`: of the parameters; null when
/// unknown, and the words stay as they are. `as_typed`: all words, with options that may belong to a command.
[[nodiscard]] Result<std::vector<std::string>> name_parameters(std::vector<std::string> words,
                                                               const Value& schema,
                                                               const std::string& as_typed = {});

}  // namespace p2p
