#include "state/superseded.hpp"

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "model/value_text.hpp"

namespace p2p {

Result<void> keep_superseded(const StateDir& state, const std::string& table, const Object& entries) {
  if (entries.empty()) return {};
  const std::string text = Value{{"entries", entries}}.to_json(2) + '\n';
  return state.write(fmt::format("{}/{}-{:.8}.json", superseded_folder, table, hex(as_text(sha256(text)))),
                     text);
}

std::string describe_superseded(const StateDir& state, const std::string& file) {
  const Result<Secret> text = state.read(file);
  const Value document =
      text ? json::parse(text->reveal(), {.values = StateDir::max_file_bytes}, 2).value_or(Value()) : Value();
  std::vector<std::string> names;
  if (document["entries"].is_object())
    for (const auto& [name, value] : document["entries"].as_object()) names.push_back(name);
  return fmt::format(
      "after a restore or recovery, another node's changes to {} were superseded; they are kept in {}; "
      "check that file, and then delete it",
      names.empty() ? "a table" : names_text(names), (state.path() / file).native());
}

}  // namespace p2p
