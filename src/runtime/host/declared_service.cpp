#include "host/declared_service.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_methods = 1000, max_parameters = 100, max_text_length = 1000;
// Other nodes accept catalogues only up to a limit: a service with more would hide all services of the node.
constexpr std::size_t max_total_parameters = 5000, max_schema_size = 256 * 1024;
constexpr int max_schema_depth = 16;
constexpr double nanoseconds = 1e9, max_seconds = 366.0 * 24 * 3600;

/// Reads the members of one object, and keeps the first error.
class MemberReader {
 public:
  MemberReader(const Value& object, std::string where) : object_(object), where_(std::move(where)) {}

  [[nodiscard]] std::string text(const char* name, std::string fallback = {}) {
    const Value& value = object_[name];
    if (value.is_null()) return fallback;
    if (!value.is_string()) return add_error(name, "a string"), fallback;
    return value.as_string().substr(0, max_text_length);
  }
  [[nodiscard]] bool flag(const char* name, bool fallback = false) {
    const Value& value = object_[name];
    if (value.is_null()) return fallback;
    if (value.kind() != Value::Kind::boolean) return add_error(name, "true or false"), fallback;
    return value.as_bool();
  }
  [[nodiscard]] double number(const char* name, double most) {
    const Value& value = object_[name];
    if (value.is_null()) return 0;
    const bool is_number = value.kind() == Value::Kind::integer || value.kind() == Value::Kind::real;
    if (!is_number || value.as_double() < 0 || value.as_double() > most)
      return add_error(name, "a number from 0 to " + std::to_string(static_cast<std::int64_t>(most))), 0;
    return value.as_double();
  }
  [[nodiscard]] std::vector<std::string> texts(const char* name) {
    std::vector<std::string> list;
    const Value& value = object_[name];
    if (!value.is_null() && !value.is_array()) add_error(name, "a list of strings");
    if (!value.is_array()) return list;
    for (const Value& item : value.as_array())
      if (item.is_string() && list.size() < max_parameters)
        list.push_back(item.as_string().substr(0, max_text_length));
      else
        add_error(name, "a list of strings");
    return list;
  }
  [[nodiscard]] Value object(const char* name) {
    const Value& value = object_[name];
    if (!value.is_null() && !value.is_object()) add_error(name, "an object");
    return value.is_object() ? value : Value::object();
  }
  void add_error(const std::string& name, const std::string& expected) {
    if (error_.empty()) error_ = where_ + name + " must be " + expected;
  }
  [[nodiscard]] const std::string& error() const noexcept { return error_; }

 private:
  const Value& object_;
  std::string where_, error_;
};

bool is_parameter_name(std::string_view name) {
  const auto letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; };
  return !name.empty() && name.size() <= 128 && letter(name.front()) &&
         std::ranges::all_of(name, [&](char c) { return letter(c) || (c >= '0' && c <= '9'); });
}

int levels_of(const Value& value) {
  int deepest = 0;
  if (value.is_array())
    for (const Value& item : value.as_array()) deepest = std::max(deepest, levels_of(item));
  if (value.is_object())
    for (const auto& [name, member] : value.as_object()) deepest = std::max(deepest, levels_of(member));
  return deepest + 1;
}

/// Derives the parameters from their schema.
void read_parameters(MethodInfo& method, const std::vector<std::string>& secrets, MemberReader& reader) {
  const Value &properties = method.params_schema["properties"], &required = method.params_schema["required"];
  if (!properties.is_object()) return;
  if (properties.size() > max_parameters) return reader.add_error("params", "at most 100 parameters");
  for (const auto& [name, schema] : properties.as_object()) {
    if (!is_parameter_name(name))
      return reader.add_error(
          "parameter " + name.substr(0, 64),
          name.size() > 128 ? "named with at most 128 characters"
                            : "named with only ASCII letters, digits and _, starting with a letter or _");
    Parameter parameter;
    parameter.name = name;
    const Value* fallback = schema.find("default");
    parameter.has_fallback = fallback != nullptr;
    if (fallback != nullptr) parameter.fallback_text = json::dump(*fallback);
    parameter.optional = !required.is_array() ||
                         std::ranges::find(required.as_array(), Value(name)) == required.as_array().end();
    parameter.secret = std::ranges::find(secrets, name) != secrets.end();
    method.parameters.push_back(std::move(parameter));
  }
}

void read_failed_if(MethodInfo& method, MemberReader& reader) {
  const std::string rule = reader.text("failed_if");
  if (rule.empty()) return;
  if (!detail::is_failure_rule(rule))
    return reader.add_error("failed_if", "the name of a member of the result, optionally prefixed with !");
  set_failed_if(method, rule);
}

Result<MethodInfo> read_method(const Value& document) {
  MemberReader name_reader(document, "a method's ");
  MethodInfo method;
  method.name = name_reader.text("name");
  if (method.name.empty()) return fail(Errc::invalid_params, "a method has no name");
  MemberReader reader(document, method.name + ": ");
  method.description = reader.text("description");
  method.cache_scope = reader.text("cache_scope", "node");
  method.cache_tags = reader.text("cache_tags");
  MethodOptions& options = method.options;
  options.is_public = reader.flag("public");
  options.broadcastable = reader.flag("broadcastable", options.is_public);
  options.stream = reader.flag("stream");
  options.cache_ttl_ns = static_cast<std::int64_t>(reader.number("cache_ttl", max_seconds) * nanoseconds);
  options.idempotent = reader.flag("idempotent") || options.cache_ttl_ns > 0;
  options.timeout_ns = static_cast<std::int64_t>(reader.number("timeout", 600) * nanoseconds);
  options.max_concurrency = static_cast<std::int64_t>(reader.number("max_concurrency", 1e6));
  options.max_body = static_cast<std::int64_t>(reader.number("max_body", 16.0 * 1024 * 1024));
  options.role = role_of(reader.text("role", "operator"));
  if (!covers(options.role, Role::viewer)) reader.add_error("role", "viewer, operator or admin");
  method.params_schema = reader.object("params");
  method.result_schema = reader.object("result");
  if (std::max(levels_of(method.params_schema), levels_of(method.result_schema)) > max_schema_depth)
    reader.add_error("schemas", "at most 16 levels deep");
  if (options.stream) method.result_schema = Value{{"type", "array"}, {"items", method.result_schema}};
  read_failed_if(method, reader);
  read_parameters(method, reader.texts("secret"), reader);
  if (!reader.error().empty()) return fail(Errc::invalid_params, reader.error());
  return method;
}

bool is_a(const Value& value, std::string_view kind) {
  if (kind == "number") return value.kind() == Value::Kind::integer || value.kind() == Value::Kind::real;
  return kind_name(value.kind()) == kind;
}

/// `type`: the member of a schema, a string or a list of strings. Without it any value is valid.
bool has_schema_type(const Value& value, const Value& type) {
  if (type.is_string()) return is_a(value, type.as_string());
  if (!type.is_array()) return true;
  return std::ranges::any_of(
      type.as_array(), [&](const Value& word) { return word.is_string() && is_a(value, word.as_string()); });
}

std::string type_names(const Value& type) {
  if (type.is_string()) return type.as_string();
  std::string names;
  for (const Value& word : type.as_array())
    if (word.is_string()) names += (names.empty() ? "" : " or ") + word.as_string();
  return names;
}

Value seconds_of(std::int64_t ns) {
  if (ns % 1'000'000'000 == 0) return ns / 1'000'000'000;
  return static_cast<double>(ns) / nanoseconds;
}

}  // namespace

Result<DeclaredService> parse_declared_service(const Value& service) {
  MemberReader reader(service, "service.");
  DeclaredService declared;
  declared.name = reader.text("name");
  declared.folder_name = reader.flag("folder_name");
  declared.hand_over = reader.flag("hand_over");
  declared.config_changed = reader.flag("config_changed", true);
  declared.info.description = reader.text("description");
  declared.info.version = reader.text("version", "1.0.0");
  declared.info.domain = reader.text("domain", "default");
  declared.info.dependencies = reader.texts("dependencies");
  declared.info.metadata = reader.object("metadata");
  const Value& methods = service["methods"];
  if (!methods.is_array() || methods.size() > max_methods)
    reader.add_error("methods", "a list of at most 1000 items");
  if (!reader.error().empty()) return fail(Errc::invalid_params, reader.error());
  std::size_t parameters = 0, size = 0;
  for (const Value& document : methods.as_array()) {
    Result<MethodInfo> method = read_method(document);
    if (!method) return fail(std::move(method.error()));
    parameters += method->parameters.size();
    size += json::dump(method->params_schema).size() + json::dump(method->result_schema).size();
    if (parameters > max_total_parameters)
      return fail(Errc::invalid_params,
                  "its methods have more than 5000 parameters in total; split the service");
    if (size > max_schema_size)
      return fail(Errc::invalid_params,
                  "the schemas of its methods exceed 256 KiB in total; split the service");
    const auto same = [&](const MethodInfo& other) { return other.name == method->name; };
    if (std::ranges::any_of(declared.methods, same))
      return fail(Errc::invalid_params, "the method " + method->name + " is declared twice");
    declared.methods.push_back(*std::move(method));
  }
  return declared;
}

Value declaration_document(BaseService& service) {
  Value methods = Value::array();
  for (const MethodInfo& method : service.declared_methods()) {
    const MethodOptions& options = method.options;
    Value secrets = Value::array();
    for (const Parameter& parameter : method.parameters)
      if (parameter.secret) secrets.push_back(parameter.name);
    const Value result = result_schema_of(method);
    Value row{{"name", method.name},
              {"description", method.description},
              {"public", options.is_public},
              {"role", role_name(options.role)},
              {"cache_ttl", seconds_of(options.cache_ttl_ns)},
              {"cache_scope", method.cache_scope},
              {"cache_tags", method.cache_tags},
              {"timeout", seconds_of(options.timeout_ns)},
              {"idempotent", options.idempotent},
              {"broadcastable", options.broadcastable},
              {"stream", options.stream},
              {"max_concurrency", options.max_concurrency},
              {"max_body", options.max_body},
              {"secret", std::move(secrets)},
              {"params", method.params_schema},
              {"result", options.stream ? result["items"] : result}};
    if (const std::string_view rule = failed_if(method); !rule.empty()) row.set("failed_if", rule);
    methods.push_back(std::move(row));
  }
  Value dependencies = Value::array();
  for (const std::string& name : service.info.dependencies) dependencies.push_back(name);
  return Value{{"name", service.service_name},
               {"description", service.info.description},
               {"version", service.info.version},
               {"domain", service.info.domain},
               {"dependencies", std::move(dependencies)},
               {"metadata", service.info.metadata},
               {"methods", std::move(methods)}};
}

void check_arguments(const MethodInfo& method, const Value& arguments) {
  detail::Problems problems;
  const Value& open = method.params_schema["additionalProperties"];
  const Value& properties = method.params_schema["properties"];
  for (const Parameter& parameter : method.parameters) {
    const Value* argument = arguments.find(parameter.name);
    if (argument == nullptr) {
      if (!parameter.optional && !parameter.has_fallback) problems.add_missing(parameter);
      continue;
    }
    const Value& type = properties[parameter.name]["type"];
    if (has_schema_type(*argument, type)) continue;
    try {
      detail::throw_wrong({nullptr, parameter.name, 0}, type_names(type), *argument);
    } catch (const Error&) {
      problems.add_current(parameter, argument);
    }
  }
  if (!arguments.is_null() && (open == Value(false) || !arguments.is_object()))
    problems.check_unknown(arguments, method);
  problems.raise();
}

}  // namespace p2p
