#include "hosting/settings/vars_toml.hpp"

#include <fmt/format.h>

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
  into.type = static_cast<VarType>(reader.choice(node, path, var_type_names));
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

std::optional<VarType> type_in_config(const TomlNode& file, const std::string& key) {
  const TomlNode* const config = file.find("config");
  const TomlNode* const given = config == nullptr ? nullptr : config->find(key);
  if (given == nullptr) return std::nullopt;
  if (given->value.kind() == Value::Kind::boolean) return VarType::boolean;
  if (given->value.kind() == Value::Kind::integer) return VarType::integer;
  if (given->value.kind() == Value::Kind::real) return VarType::number;
  return std::nullopt;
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
    else if (const auto replaced = type_in_config(file, member.key))
      into.replaced_types[member.key] = *replaced;
  }
}

std::vector<std::string> untyped_var_warnings(const ServiceSettings& settings) {
  std::vector<std::string> warnings;
  for (const auto& [key, type] : settings.replaced_types)
    warnings.push_back(fmt::format(
        R"(vars.{0}: {1} replaces the {2} in [config] with text{3}; write {{ name = "{1}", type = "{2}" }}, )"
        R"(or type = "string" if you mean text)",
        key, settings.vars.at(key), var_type_name(type),
        type == VarType::boolean ? R"(, and the text "false" counts as true in most languages)" : ""));
  return warnings;
}

std::vector<std::string> untyped_var_warnings_of(std::string_view service_toml) {
  const Result<TomlNode> file = read_toml(service_toml);
  TomlReader reader("");
  ServiceSettings settings;
  if (file) read_service_vars(reader, *file, settings);
  return reader.reason() ? std::vector<std::string>() : untyped_var_warnings(settings);
}

}  // namespace p2p
