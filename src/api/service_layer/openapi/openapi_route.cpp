#include "service_layer/openapi/openapi_route.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/json/json.hpp"
#include "model/documents/fields.hpp"
#include "model/error_table.hpp"

namespace p2p {

extern const char* const openapi_files[][2];  // made by cmake/EmbedText.cmake

namespace {

/// `open` has the names of the schemas around `part`.
Value without_references(const Value& part, const Value& schemas, std::vector<std::string_view> open) {
  if (part.is_array()) {
    Array items;
    for (const Value& item : part.as_array()) items.push_back(without_references(item, schemas, open));
    return items;
  }
  if (!part.is_object()) return part;
  Value result = Value::object();
  if (part["$ref"].is_string()) {
    const std::string_view target = part["$ref"].as_string();
    const std::string_view name = open.emplace_back(target.substr(target.rfind('/') + 1));
    if (std::ranges::count(open, name) == 1) result = without_references(schemas[name], schemas, open);
    open.pop_back();
  }
  for (const auto& [key, value] : part.as_object())
    if (key != "$ref") result.set(key, without_references(value, schemas, open));
  return result;
}

bool has_dry_run(const Route& route) {
  const auto is_dry_run = [](const DocumentField& field) {
    return std::string_view(field.name) == "dry_run";
  };
  return std::ranges::count(route.query, "dry_run") > 0 ||
         (route.doc.body_type != nullptr && std::ranges::any_of(fields_of(*route.doc.body_type), is_dry_run));
}

/// In place, so that generated clients keep their types.
Value with_dry_run_members(Value schema) {
  Value members = schema["properties"];
  if (!members.is_object()) return schema;
  if (members.find("dry_run") == nullptr) members.set("dry_run", Value{{"type", "boolean"}});
  members.set("changes", component("schemas", "Differences"));
  schema.set("properties", std::move(members));
  return schema;
}

}  // namespace

Value ApiTexts::inlined(const Value& schema) const { return without_references(schema, schemas, {}); }

ApiTexts ApiTexts::read(std::span<const Route> routes) {
  std::map<std::string_view, Value> files;
  for (const auto* file = openapi_files; (*file)[0] != nullptr; ++file)
    files[(*file)[0]] = json::parse((*file)[1]).value_or(Value::object());
  const auto add = [&schemas = files["schemas.json"]](const DocumentType* type, DocumentForm form) {
    if (type != nullptr) (void)document_schema(*type, form, schemas);
  };
  for (const Route& route : routes) {
    add(route.doc.body_type, DocumentForm::request);
    add(route.doc.response_type, DocumentForm::response);
    for (const DocumentType* type : route.doc.other_types) {
      add(type, DocumentForm::request);
      add(type, DocumentForm::response);
    }
  }
  Value& named_schemas = files["schemas.json"];
  for (const Route& route : routes) {
    const DocumentType* const type = route.doc.response_type;
    const std::string_view name =
        route.doc.response.empty() && type != nullptr ? type->response_name : route.doc.response;
    if (const Value* const named = named_schemas.find(name); named != nullptr && has_dry_run(route))
      named_schemas.set(name, with_dry_run_members(*named));
  }
  return {
      .tags = files["tags.json"], .parameters = files["parameters.json"], .schemas = files["schemas.json"]};
}

Value component(std::string_view kind, std::string_view name) {
  return Value{{"$ref", "#/components/" + std::string(kind) + '/' + std::string(name)}};
}

Value security_of(std::string_view role) {
  return Value::array({Value{{"bearer", Value::array({role})}}, Value{{"session", Value::array({role})}}});
}

namespace {

Value schema_value(std::string_view schema, const DocumentType* type, DocumentForm form) {
  Value named;  // ApiTexts has them
  if (schema.empty()) return document_schema(*type, form, named);
  return schema.starts_with('{') ? json::parse(schema).value_or(Value()) : component("schemas", schema);
}

Result<Value> parameter(const RouteDoc& doc, const ApiTexts& texts, std::string_view name, bool is_in_path) {
  std::string entry = is_in_path ? '{' + std::string(name) + '}' : std::string(name);
  for (const auto& [renamed, other] : doc.parameters)
    if (renamed == name) entry = other;
  const Value* text = texts.parameters.find(entry);
  if (text == nullptr) return fail(Errc::not_found, "parameters.json: no entry " + entry);
  Value result{{"name", name}, {"in", is_in_path ? "path" : "query"}};
  if (is_in_path) result.set("required", true);
  for (const auto& [key, value] : text->as_object()) result.set(key, value);
  return result;
}

Result<Value> parameters(const Route& route, const ApiTexts& texts) {
  Value all = Value::array();
  for (auto open = route.pattern.find('{'); open != std::string_view::npos;
       open = route.pattern.find('{', open + 1)) {
    const auto close = route.pattern.find('}', open);
    Result<Value> one = parameter(route.doc, texts, route.pattern.substr(open + 1, close - open - 1), true);
    if (!one) return one;
    all.push_back(*std::move(one));
  }
  for (const std::string_view name : route.query) {
    Result<Value> one = parameter(route.doc, texts, name, false);
    if (!one) return one;
    all.push_back(*std::move(one));
  }
  if (route.accepts_idempotency_key) all.push_back(component("parameters", "IdempotencyKey"));
  return all;
}

Value referenced(const Value& schema, const ApiTexts& texts) {
  const auto target = schema["$ref"].get<std::string>();
  return target.empty() ? schema : texts.schemas[target.substr(target.rfind('/') + 1)];
}

Value request_body(const RouteDoc& doc, const ApiTexts& texts) {
  const Value schema = schema_value(doc.body, doc.body_type, DocumentForm::request);
  Value media{{"schema", schema}}, body;
  if (!doc.example.empty()) media.set("example", json::parse(doc.example).value_or(Value()));
  if (referenced(schema, texts)["required"].size() > 0) body.set("required", true);
  return body.set("content", Value{{std::string(doc.body_media), std::move(media)}});
}

bool selects_by_facts(const Route& route, const ApiTexts& texts) {
  if (std::ranges::count(route.query, "where") > 0) return true;
  if (route.doc.body.empty() && route.doc.body_type == nullptr) return false;
  const Value body = schema_value(route.doc.body, route.doc.body_type, DocumentForm::request);
  return referenced(body, texts)["properties"]["select"].is_object();
}

/// respond_json adds these members. A schema that is composed of others must include them itself.
bool lacks_where_report(const Value& schema) {
  return schema["type"] == Value("object") && schema["allOf"].is_null() &&
         schema["properties"]["where_warnings"].is_null();
}

/// A composed response also lists the members of its parts, so that a client reads them without choosing a part first.
void list_members_of(const Array& parts, const ApiTexts& texts, Value& schema) {
  Value members = schema["properties"];
  for (const Value& part : parts) {
    const Value added = referenced(part, texts)["properties"];
    if (!added.is_object()) return;
    for (const auto& [name, type] : added.as_object()) {
      const Value* const other = members.find(name);
      members.set(name,
                  other == nullptr || *other == type ? type : Value{{"anyOf", Value::array({*other, type})}});
    }
  }
  schema.set("type", "object").set("properties", std::move(members));
}

Value success(const Route& route, const ApiTexts& texts) {
  const RouteDoc& doc = route.doc;
  Value schema = schema_value(doc.response, doc.response_type, DocumentForm::response);
  if (has_dry_run(route)) schema = with_dry_run_members(std::move(schema));
  if (selects_by_facts(route, texts) && lacks_where_report(referenced(schema, texts))) {
    Array parts{component("schemas", "WhereReport")};
    if (schema["$ref"].is_string()) {
      parts.push_back(schema);
      schema = Value{{"allOf", parts}};
    }
    list_members_of(parts, texts, schema);
  }
  if (const Value parts = schema["anyOf"]; parts.is_array()) {
    schema = Value{
        {"allOf", Value::array({schema})}};  // generators take members beside `anyOf` for another alternative
    list_members_of(parts.as_array(), texts, schema);
  }
  Value content{{std::string(doc.media), Value{{"schema", std::move(schema)}}}};
  if (doc.streams) {
    content.set("application/x-ndjson", Value{{"schema", component("schemas", "Lines")}});
    content.set("text/event-stream", Value{{"schema", component("schemas", "Events")}});
  }
  return Value{{"description", "Done"}, {"content", std::move(content)}};
}

/// The codes of the errors that a route can respond with, by status.
std::map<int, std::string> errors_of(const Route& route, bool needs_token) {
  std::vector<Errc> codes{Errc::invalid_request};
  if (route.verb == "POST")
    codes.insert(codes.end(), {Errc::parse_error, Errc::too_large, Errc::unsupported_media_type});
  if (needs_token) codes.insert(codes.end(), {Errc::unauthenticated, Errc::forbidden, Errc::rate_limited});
  codes.insert(codes.end(), route.doc.errors.begin(), route.doc.errors.end());
  std::map<int, std::string> by_status;
  for (const Errc code : codes) {
    std::string& names = by_status[error_entry(code).http_status];
    names.append(names.empty() ? "" : ".").append(errc_name(code));
  }
  return by_status;
}

Value responses(const Route& route, const ApiTexts& texts, bool needs_token) {
  Value all = Value::object();
  if (route.doc.response.empty() && route.doc.response_type == nullptr)
    all.set("204", Value{{"description", "Done"}});
  else
    all.set("200", success(route, texts));
  for (const auto& [status, description] : route.doc.other_statuses) {
    Value response{{"description", description}};
    if (status != 204) response.set("content", all["200"]["content"]);
    all.set(std::to_string(status), std::move(response));
  }
  if (route.doc.is_call) {
    all.set("4XX", component("responses", "RefusedCall"));
    all.set("5XX", component("responses", "FailedCall"));
    return all;
  }
  for (const auto& [status, names] : errors_of(route, needs_token))
    all.set(std::to_string(status), component("responses", names));
  return all;
}

Value security(const RoutePolicy& policy, bool is_loopback) {
  if (policy.access == Access::open) return Value::array();
  if (policy.access == Access::credential)
    return Value::array({Value::object(), Value{{"bearer", Value::array()}}});
  Value needed = security_of(role_name(policy.min_role));
  if (!needs_no_token(policy, is_loopback)) return needed;
  Value also_without = Value::array({Value::object()});
  for (const Value& one : needed.as_array()) also_without.push_back(one);
  return also_without;
}

/// Role and scope once more, for programs: OpenAPI has no place for scopes of such tokens.
Value permission(const RoutePolicy& policy) {
  if (policy.access == Access::by_method) return Value{{"role", nullptr}, {"scope", "rpc:SERVICE/METHOD"}};
  return Value{{"role", role_name(policy.min_role)}, {"scope", policy.scope}};
}

}  // namespace

Result<Value> describe_route(const Route& route, const ApiTexts& texts, bool is_loopback) {
  const RouteDoc& doc = route.doc;
  const RoutePolicy& policy = route.policy;
  const bool needs_token =
      policy.access == Access::role || policy.access == Access::local || policy.access == Access::by_method;
  Result<Value> all_parameters = parameters(route, texts);
  if (!all_parameters) return all_parameters;
  Value operation{{"operationId", doc.id}, {"tags", Value::array({doc.tag})}, {"summary", doc.summary}};
  if (!doc.description.empty()) operation.set("description", doc.description);
  operation.set("security", security(policy, is_loopback));
  if (all_parameters->size() > 0) operation.set("parameters", *std::move(all_parameters));
  if (!doc.body.empty() || doc.body_type != nullptr) operation.set("requestBody", request_body(doc, texts));
  operation.set("responses", responses(route, texts, needs_token));
  if (needs_token) operation.set("x-p2p", permission(policy));
  return operation;
}

namespace {

std::string line_of(const ErrorEntry& entry) {
  return '`' + std::string(entry.name) + "`: " + std::string(entry.meaning);
}

Value call_errors(bool is_refusal) {
  std::string description = is_refusal ? "The call was refused\n" : "The call failed\n";
  for (const ErrorEntry& entry : error_table())
    if (entry.rpc_code != 0 && (entry.http_status < 500) == is_refusal)
      description += "\n* " + std::to_string(entry.http_status) + ' ' + line_of(entry);
  return Value{
      {"description", std::move(description)},
      {"content", Value{{"application/json", Value{{"schema", component("schemas", "FailedCall")}}},
                        {"application/problem+json", Value{{"schema", component("schemas", "Problem")}}}}}};
}

}  // namespace

Value error_response(std::string_view name) {
  if (name == "RefusedCall" || name == "FailedCall") return call_errors(name == "RefusedCall");
  std::string description;
  Value codes = Value::array();
  for (std::string_view rest = name; !rest.empty();) {
    const std::string_view code = rest.substr(0, rest.find('.'));
    rest.remove_prefix(std::min(rest.size(), code.size() + 1));
    if (const auto known = errc_of_name(code))
      description += (description.empty() ? "" : "\n\n") + line_of(error_entry(*known));
    codes.push_back(code);
  }
  const Value narrowed{{"type", "object"},
                       {"properties", Value{{"code", Value{{"enum", std::move(codes)}}}}}};
  return Value{
      {"description", std::move(description)},
      {"content",
       Value{{"application/problem+json",
              Value{{"schema",
                     Value{{"allOf", Value::array({component("schemas", "Problem"), narrowed})}}}}}}}};
}

}  // namespace p2p
