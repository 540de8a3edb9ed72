#include "cli/commands/calls/unnamed_parameters.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "cli/command_line/suggestions.hpp"
#include "cli/command_line/unquoted_command.hpp"
#include "cli/commands/calls/parameters.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

bool is_identifier(std::string_view name) {
  return std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-' || c == '.';
  });
}

/// No name stands before the first equals sign: "uptime", but also "ls --color=auto".
bool is_unnamed(const std::string& word, const Value& properties) {
  const Result<ParameterWord> parts = split_parameter(word);
  return !parts || (properties.find(parts->name) == nullptr && !is_identifier(parts->name));
}

/// The required parameters that no word names.
std::vector<std::string> missing_parameters(const std::vector<std::string>& words, const Value& schema) {
  std::vector<std::string> missing;
  if (!schema["required"].is_array()) return missing;
  for (const Value& name : schema["required"].as_array()) {
    const auto is_given = [&](const std::string& word) {
      const Result<ParameterWord> parts = split_parameter(word);
      return parts && Value(parts->name) == name;
    };
    if (name.is_string() && std::ranges::none_of(words, is_given)) missing.push_back(name.as_string());
  }
  return missing;
}

/// The words as they would be right: one value with blanks, or the parameters in their order.
std::string correct_line(const std::vector<std::string>& words, const Value& schema,
                         const std::string& as_typed) {
  const Value& properties = schema["properties"];
  const std::vector<std::string> missing = missing_parameters(words, schema);
  if (missing.size() == 1)
    return "write " + missing.front() + '=' + shell_quote(as_typed.empty() ? join_words(words) : as_typed);
  std::string line;
  const bool is_list =
      std::ranges::all_of(words, [&](const std::string& word) { return is_unnamed(word, properties); });
  if (!is_list || words.size() > properties.size()) return "write NAME=VALUE, NAME:=JSON or NAME=@FILE";
  for (std::size_t i = 0; i < words.size(); ++i)
    line += ' ' + properties.as_object()[i].first + '=' + shell_quote(words[i]);
  return "write" + line;
}

/// The line to type for a word that may be more than the value of `missing`: a name, a file, a document. Empty when it
/// is just a value.
std::string other_meaning(const std::string& word, const Value& properties, const std::string& missing) {
  if (word.empty()) return "write NAME=VALUE";  // of a variable that is not set
  const std::string name = word.substr(0, word.find(':'));
  if (properties.find(name) != nullptr)
    return "write " + name + '=' + (name == word ? "VALUE" : shell_quote(word.substr(name.size() + 1)));
  const bool is_json = (word.starts_with('{') || word.starts_with('[')) && json::parse(word);
  if (word.starts_with('@') || word == "-" || (is_json && properties[missing]["type"] == Value("string")))
    return "for all parameters write -d " + shell_quote(word);
  return {};
}

/// "A=1 env", a command that sets a variable, for the only parameter that is missing.
Result<void> check_variables(const std::vector<std::string>& words, const Value& schema) {
  const std::vector<std::string> missing = missing_parameters(words, schema);
  if (words.size() != 1 || missing.size() != 1) return {};
  const Result<ParameterWord> parts = split_parameter(words.front());
  const bool may_be_command = parts && !parts->is_json && parts->text.contains(' ') &&
                              schema["properties"].find(parts->name) == nullptr &&
                              close_words(parts->name, missing).empty();
  if (!may_be_command) return {};
  return fail(Errc::invalid_params, "the method has no parameter " + parts->name,
              Value{{"hint", "write " + missing.front() + '=' + shell_quote(words.front())}});
}

}  // namespace

bool is_parameter_document(const std::vector<std::string>& words, const Value& schema) {
  if (words.size() != 1 || !words.front().starts_with('{')) return false;
  const Result<Value> document = json::parse(words.front());
  return document && document->is_object() && schema["properties"].is_object() &&
         std::ranges::all_of(document->as_object(), [&](const Member& member) {
           return schema["properties"].find(member.first) != nullptr;
         });
}

Result<std::vector<std::string>> name_parameters(std::vector<std::string> words, const Value& schema,
                                                 const std::string& as_typed) {
  const Value& properties = schema["properties"];
  if (!properties.is_object()) return words;
  if (auto checked = check_variables(words, schema); !checked) return fail(checked.error());
  const auto unnamed =
      std::ranges::find_if(words, [&](const std::string& word) { return is_unnamed(word, properties); });
  if (unnamed == words.end() || unnamed->starts_with('=') || unnamed->starts_with(":=")) return words;
  const std::vector<std::string> missing = missing_parameters(words, schema);
  const bool is_only_one = std::ranges::count_if(words, [&](const std::string& word) {
                             const Result<ParameterWord> parts = split_parameter(word);
                             return !parts || properties.find(parts->name) == nullptr;
                           }) == 1;
  const bool one_is_missing = is_only_one && missing.size() == 1 && schema["required"].size() == 1;
  std::string hint = other_meaning(*unnamed, properties, one_is_missing ? missing.front() : "");
  if (hint.empty() && one_is_missing) {
    unnamed->insert(0, missing.front() + '=');
    return words;
  }
  if (hint.empty()) hint = correct_line(words, schema, as_typed);
  return fail(Errc::invalid_params, "'" + *unnamed + "' is not a parameter", Value{{"hint", hint}});
}

}  // namespace p2p
