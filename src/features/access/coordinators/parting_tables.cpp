#include "access/coordinators/parting_tables.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "fleet/table_rows.hpp"
#include "model/value_text.hpp"
#include "state/superseded.hpp"

namespace p2p {
namespace {

Result<Lineage> parting_lineage(const Value& table) {
  const bool has_version = table["version"].kind() == Value::Kind::integer;
  return lineage_of_table(json::dump(table),
                          has_version ? static_cast<std::uint64_t>(table["version"].as_int()) : 0);
}

}  // namespace

Value parting_table(const StateDir& state, std::string_view name) {
  constexpr json::Limits limits{.values = StateDir::max_file_bytes, .string = StateDir::max_file_bytes};
  const Result<Secret> file = state.read(fmt::format("{}.json", name));
  const Value document = file ? json::parse(file->reveal(), limits).value_or(Value()) : Value();
  return {{"name", name}, {"table", json::parse(plain_text(document["table"]), limits, 1).value_or(Value())}};
}

Result<void> keep_parting_table(const StateDir& state, ClusterFiles declared, const std::string& sender,
                                const Value& message) {
  const std::string name = plain_text(message["name"]);
  const Result<Lineage> sent = parting_lineage(message["table"]);
  const auto known = std::ranges::find(declared, name, &ClusterFile::name);
  if (known == declared.end() || !known->is_handed_over || !sent)
    return fail(Errc::invalid_request, "parting: expected the name and the content of a table");
  if (const auto own = parting_lineage(parting_table(state, name)["table"]); own && own->includes(*sent))
    return {};
  const Value entries{
      {fmt::format("the table '{}' of the removed coordinator {}", name, sender), message["table"]}};
  const std::string file = fmt::format("{}/{}-of-{}.json", superseded_folder, name, sender),
                    text = json::dump(Value{{"entries", entries}});
  const Result<Secret> earlier = state.read(file);
  if (!earlier) return state.write(file, text);
  return earlier->reveal() == text ? Result<void>() : fail(Errc::conflict, file + ": exists already");
}

}  // namespace p2p
