#include "hosting/settings/vars_toml.hpp"

#include "hosting/impl/toml_reader.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

struct DeclaredVar {
  std::string name{};
  std::optional<VarType> type{};
};

void read_var_name(TomlReader& reader, const TomlNode& node, const std::string& path, DeclaredVar& into) {
  into.name = reader.word(node, path);
  if (!is_var_name(into.name))
    reader.add_error(node.value_position,
                     path + ": expected the name of a variable: " + std::string(var_name_rule));
}

void read_var_type(TomlReader& reader, const TomlNode& node, const std::string& path, DeclaredVar& into) {
  into.type = static_cast<VarType>(reader.choice(node, path, declarable_var_types));
}

constexpr TomlReader::Key<DeclaredVar> declared_var_keys[] = {{"name", &read_var_name},
                                                              {"type", &read_var_type}};

DeclaredVar read_declared_var(TomlReader& reader, const TomlNode& node) {
  const std::string path = "vars." + node.key;
  DeclaredVar var;
  if (!node.is_table) {
    read_var_name(reader, node, path, var);
    return var;
  }
  reader.table(node, path, declared_var_keys, var);
  if (!reader.reason() && (var.name.empty() || !var.type))
    reader.add_error(node.key_position,
                     path + R"(: needs `name` and `type`, as in { name = "PURGE", type = "boolean" })");
  return var;
}

VarType type_in_config(const TomlNode& file, const std::string& key) {
  const TomlNode* const config = file.find("config");
  const TomlNode* const given = config == nullptr ? nullptr : config->find(key);
  return given == nullptr ? VarType::string : implied_var_type(given->to_value());
}

}  // namespace

void read_service_vars(TomlReader& reader, const TomlNode& file, ServiceSettings& into) {
  const TomlNode* const vars = file.find("vars");
  if (vars == nullptr) return;
  if (!vars->is_table) return reader.expected(*vars, "vars", "a table");
  for (const TomlNode& member : vars->members) {
    const DeclaredVar var = read_declared_var(reader, member);
    into.vars[member.key] = var.name;
    if (var.type)
      into.var_types[member.key] = *var.type;
    else if (const VarType implied = type_in_config(file, member.key); implied != VarType::string)
      into.var_types[member.key] = into.implied_types[member.key] = implied;
  }
}

bool has_implied_var_types(const TomlNode& file) {
  TomlReader reader("");
  ServiceSettings settings;
  read_service_vars(reader, file, settings);
  return !settings.implied_types.empty();
}

}  // namespace p2p
