// Parses the parameters of a call: key=value, typed by the method's schema (so a string parameter keeps 007),
// key:=JSON, key=@FILE; or all of them as one JSON document with -d.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace p2p {

/// Returns the text of a file. Passed in, so that tests need no files.
using FileReader = std::function<Result<std::string>(const std::string& path)>;

/// key=text or key:=JSON.
struct ParameterWord {
  std::string name, text;
  bool is_json = false;
};
[[nodiscard]] Result<ParameterWord> split_parameter(const std::string& word);

/// Whether the type of any parameter depends on the schema.
[[nodiscard]] bool needs_schema(const std::vector<std::string>& words);

/// `schema`: of the parameters, or null when unknown. Where it has no type, text is taken as JSON if that changes
/// nothing: 5 is a number, 1.10 and 77950e8 stay text. invalid_params for a malformed or repeated parameter.
[[nodiscard]] Result<Value> read_parameters(const std::vector<std::string>& words, const Value& schema,
                                            const FileReader& read_file);

/// -d JSON, -d @FILE, -d - (stdin): an object, or an array in the declared order.
[[nodiscard]] Result<Value> read_document(const std::string& text, const FileReader& read_file);

}  // namespace p2p
