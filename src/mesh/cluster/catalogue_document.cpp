#include "cluster/catalogue_document.hpp"

#include <algorithm>
#include <cmath>

#include <p2p/detail/declaration.hpp>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/utf8.hpp"

namespace p2p {
namespace {

constexpr json::Limits limits{.depth = 32, .values = 100'000, .string = 16 * 1024, .number = 32};
constexpr std::size_t max_services = 1000, max_methods = 10'000, max_parameters = 100, max_failed = 100;
constexpr std::size_t max_version_length = 64, max_description_length = 1000;
constexpr std::int64_t year_ms = std::int64_t{365} * 24 * 3600 * 1000;

void sort_keys(Value& value) {
  if (value.is_array())
    for (Value& item : value.make_array()) sort_keys(item);
  if (!value.is_object()) return;
  std::ranges::sort(value.make_object(), {}, &Member::first);
  for (Member& member : value.make_object()) sort_keys(member.second);
}

std::unexpected<Error> invalid_catalogue(const std::string& what) { return fail(Errc::invalid_params, what); }

/// Replaces control characters, also non-ASCII ones such as marks for the direction of text, by spaces.
std::string without_control_characters(std::string_view text, std::size_t longest = limits.string) {
  std::string cleaned;
  while (!text.empty()) {
    const std::size_t size = std::max<std::size_t>(1, utf8_length(text));
    const std::string_view character = text.substr(0, size);
    text.remove_prefix(size);
    if (cleaned.size() + size > longest) break;
    const auto first = static_cast<unsigned char>(character[0]);
    const bool control =
        first < 0x20 || first == 0x7f || (first == 0xc2 && static_cast<unsigned char>(character[1]) < 0xa0);
    const bool changes_direction = character == "\u200e" || character == "\u200f" ||
                                   (character >= "\u2028" && character <= "\u202e") ||
                                   (character >= "\u2066" && character <= "\u2069");
    cleaned += control || changes_direction ? " " : character;
  }
  return cleaned;
}

void remove_control_characters(Value& value) {
  if (value.is_string()) value = without_control_characters(value.as_string());
  if (value.is_array())
    for (Value& item : value.make_array()) remove_control_characters(item);
  if (!value.is_object()) return;
  for (Member& member : value.make_object()) {
    member.first = without_control_characters(member.first);
    remove_control_characters(member.second);
  }
}

bool is_parameter_name(std::string_view name) {
  const auto letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; };
  return !name.empty() && name.size() <= 128 && letter(name.front()) &&
         std::ranges::all_of(name, [&](char c) { return letter(c) || (c >= '0' && c <= '9'); });
}

std::vector<std::string> member_names(const Value& properties) {
  std::vector<std::string> keys;
  if (properties.is_object())
    for (const Member& member : properties.as_object()) keys.push_back(member.first);
  return keys;
}

Value string_array(const std::vector<std::string>& texts) {
  Value array = Value::array();
  for (const std::string& text : texts) array.push_back(text);
  return array;
}

Value policy_value(const MethodPolicy& policy) {
  // Write whole seconds as integers: the form must be canonical.
  const bool is_whole_seconds = policy.cache_ttl_ms % 1000 == 0;
  Value value{{"role", role_name(policy.role)},
              {"timeout_ms", policy.timeout_ms},
              {"idempotent", policy.idempotent},
              {"cache_ttl", is_whole_seconds ? Value(policy.cache_ttl_ms / 1000)
                                             : Value(static_cast<double>(policy.cache_ttl_ms) / 1000)},
              {"broadcastable", policy.broadcastable},
              {"threadsafe", policy.threadsafe}};
  if (policy.stream) value.set("stream", true);
  if (policy.max_concurrency > 0) value.set("max_concurrency", policy.max_concurrency);
  if (!policy.cache_scope.empty()) value.set("cache_scope", policy.cache_scope);
  if (!policy.cache_tags.empty()) value.set("cache_tags", policy.cache_tags);
  if (!policy.failed_if.empty()) value.set("failed_if", policy.failed_if);
  return value;
}

Value method_value(const OfferedMethod& method) {
  const auto schema = [](const std::string& text) {
    const Result<Value> parsed = json::parse(text);
    return parsed && parsed->is_object() ? *parsed : Value::object();
  };
  Value params = schema(method.params);
  sort_keys(params);
  Value value{{"name", method.name}, {"description", method.description}};
  if (method.parameters != member_names(params["properties"]))
    value.set("parameters", string_array(method.parameters));
  value.set("params", std::move(params));
  value.set("result", schema(method.result));
  value.set("policy", policy_value(method.policy));
  if (method.is_interchangeable) value.set("interchangeable", true);
  return value;
}

Result<bool> read_flag(const Value& policy, const char* name) {
  const Value& value = policy[name];
  if (value.is_null()) return false;
  if (value.kind() != Value::Kind::boolean)
    return invalid_catalogue(std::string("policy.") + name + " is not a boolean");
  return value.as_bool();
}

/// A short text for people.
Result<std::string> read_short_text(const Value& policy, const char* name) {
  constexpr std::size_t max = 1'000;
  const Value& value = policy[name];
  if (value.is_null()) return "";
  if (!value.is_string() || value.as_string().size() > max)
    return invalid_catalogue(std::string("policy.") + name + " is not a string of at most 1000 bytes");
  return value.as_string();
}

Result<std::int64_t> read_whole_number(const Value& policy, const char* name, std::int64_t max) {
  const Value& value = policy[name];
  if (value.is_null()) return 0;
  if (value.kind() != Value::Kind::integer || value.as_int() < 0 || value.as_int() > max)
    return invalid_catalogue(std::string("policy.") + name + " is not an integer from 0 to " +
                             std::to_string(max));
  return value.as_int();
}

Result<std::int64_t> seconds_as_ms(const Value& value) {
  if (value.is_null()) return 0;
  const bool number = value.kind() == Value::Kind::integer || value.kind() == Value::Kind::real;
  if (!number || !(value.as_double() >= 0 && value.as_double() * 1000 <= static_cast<double>(year_ms)))
    return invalid_catalogue("cache_ttl is not a number of seconds from 0 to one year");
  return static_cast<std::int64_t>(std::llround(value.as_double() * 1000));
}

Result<MethodPolicy> read_policy(const Value& value) {
  if (!value.is_object()) return invalid_catalogue("it has no policy");
  MethodPolicy policy;
  if (!value["role"].is_string()) return invalid_catalogue("policy.role is not a string");
  policy.role = role_of(value["role"].as_string());
  if (policy.role != Role::viewer && policy.role != Role::operator_ && policy.role != Role::admin)
    return invalid_catalogue("its required role is not viewer, operator or admin");
  const auto timeout = read_whole_number(value, "timeout_ms", year_ms);
  const auto concurrency = read_whole_number(value, "max_concurrency", 1'000'000);
  const auto ttl = seconds_as_ms(value["cache_ttl"]);
  const auto idempotent = read_flag(value, "idempotent"), broadcastable = read_flag(value, "broadcastable");
  const auto threadsafe = read_flag(value, "threadsafe"), stream = read_flag(value, "stream");
  const auto scope = read_short_text(value, "cache_scope"), tags = read_short_text(value, "cache_tags");
  for (const auto* text : {&scope, &tags})
    if (!*text) return fail(text->error());
  for (const auto* number : {&timeout, &concurrency, &ttl})
    if (!*number) return fail(number->error());
  for (const auto* flag : {&idempotent, &broadcastable, &threadsafe, &stream})
    if (!*flag) return fail(flag->error());
  policy.timeout_ms = *timeout;
  policy.max_concurrency = *concurrency;
  policy.cache_ttl_ms = *ttl;
  policy.cache_scope = *scope;
  policy.cache_tags = *tags;
  if (const Value& rule = value["failed_if"]; rule.is_string() && detail::is_failure_rule(rule.as_string()))
    policy.failed_if = rule.as_string();  // a later version may know others
  policy.idempotent = *idempotent;
  policy.broadcastable = *broadcastable;
  policy.threadsafe = *threadsafe;
  policy.stream = *stream;
  return policy;
}

/// The parameters of the schema, in the order declared by the method if it declares one.
Result<std::vector<std::string>> read_parameters(const Value& method) {
  std::vector<std::string> sorted = member_names(method["params"]["properties"]);
  if (sorted.size() > max_parameters) return invalid_catalogue("it has more than 100 parameters");
  if (!std::ranges::all_of(sorted, is_parameter_name))
    return invalid_catalogue(
        "a parameter name is invalid; use 1 to 128 letters, digits and '_', and do not begin with a digit");
  std::ranges::sort(sorted);
  const Value& parameters = method["parameters"];
  if (parameters.is_null()) return sorted;
  std::vector<std::string> ordered;
  if (parameters.is_array() && parameters.size() == sorted.size())
    for (const Value& name : parameters.as_array())
      if (name.is_string()) ordered.push_back(name.as_string());
  std::vector<std::string> sorted_order = ordered;
  std::ranges::sort(sorted_order);
  if (sorted_order != sorted) return invalid_catalogue("its parameter names differ from those in its schema");
  return ordered;
}

Result<OfferedMethod> read_method(const std::string& service, Value value) {
  if (!value["name"].is_string() || !is_method_name(value["name"].as_string()))
    return invalid_catalogue("a method of " + service + " has no valid name");
  OfferedMethod method;
  method.service = service;
  method.name = value["name"].as_string();
  method.path = service + '/' + method.name;
  if (value["description"].is_string())
    method.description = without_control_characters(value["description"].as_string(), max_description_length);
  for (const char* schema : {"params", "result"})
    if (!value[schema].is_object())
      return invalid_catalogue(std::string(schema) + " of " + method.path + " is not a schema");
  const std::string subject = "method " + service + '.' + method.name + ": ";
  auto policy = read_policy(value["policy"]);
  if (!policy) return fail(policy.error().code(), subject + policy.error().message());
  method.policy = *policy;
  method.is_interchangeable = value["interchangeable"] == Value(true);
  remove_control_characters(value);
  auto parameters = read_parameters(value);
  if (!parameters) return fail(parameters.error().code(), subject + parameters.error().message());
  method.parameters = *std::move(parameters);
  method.params = canonical_json(value["params"]);
  method.result = canonical_json(value["result"]);
  return method;
}

template <class Named>
Result<void> sort_by_name(std::vector<Named>& all) {
  std::ranges::sort(all, {}, &Named::name);
  const auto duplicate = std::ranges::adjacent_find(all, {}, &Named::name);
  if (duplicate != all.end()) return invalid_catalogue(duplicate->name + " is listed twice");
  return {};
}

Result<OfferedService> read_service(const Value& value) {
  if (!value["name"].is_string() || !is_service_name(value["name"].as_string()))
    return invalid_catalogue("a service has no valid name");
  OfferedService service{.name = value["name"].as_string(), .version = {}};
  if (value["version"].is_string())
    service.version = without_control_characters(value["version"].as_string(), max_version_length);
  service.is_program = value["kind"] == Value("program");
  service.has_page = value["ui"] == Value(true);
  if (!value["methods"].is_array()) return invalid_catalogue(service.name + " has no list of methods");
  for (const Value& method_value : value["methods"].as_array()) {
    auto method = read_method(service.name, method_value);
    if (!method) return fail(std::move(method.error()));
    service.methods.push_back(*std::move(method));
  }
  if (auto once = sort_by_name(service.methods); !once) return fail(std::move(once.error()));
  return service;
}

std::vector<std::pair<std::string, std::string>> read_failed_services(const Value& failed,
                                                                      std::size_t most = max_failed) {
  std::vector<std::pair<std::string, std::string>> services;
  if (!failed.is_object()) return services;
  for (const auto& [name, reason] : failed.as_object())
    if (services.size() < most && is_service_name(name) && reason.is_string())
      services.emplace_back(name, without_control_characters(reason.as_string(), max_description_length));
  return services;
}

std::vector<std::string> read_service_names(const Value& list) {
  std::vector<std::string> names;
  if (!list.is_array()) return names;
  for (const Value& name : list.as_array())
    if (names.size() < CatalogueIndex::max_services && name.is_string() && is_service_name(name.as_string()))
      names.push_back(name.as_string());
  return names;
}

/// The text is kept too, and its schemas are in the methods.
std::size_t weight_of(const CatalogueDocument& document, std::size_t text) {
  std::size_t weight = sizeof document + 2 * text;
  for (const OfferedService& service : document.services)
    weight += sizeof service + service.methods.size() * sizeof(OfferedMethod);
  return weight;
}

}  // namespace

std::string canonical_json(Value value) {
  sort_keys(value);
  return json::dump(value);
}

std::string catalogue_hash(std::string_view text) { return hex(as_text(sha256(text))).substr(0, 16); }

bool is_catalogue_hash(std::string_view word) noexcept {
  return word.size() == 16 &&
         std::ranges::all_of(word, [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
}

std::string write_catalogue(const std::vector<OfferedService>& services, const Value& failed_services) {
  std::vector<const OfferedService*> ordered;
  for (const OfferedService& service : services) ordered.push_back(&service);
  std::ranges::sort(ordered, {}, &OfferedService::name);
  Value list = Value::array();
  for (const OfferedService* service : ordered) {
    std::vector<const OfferedMethod*> methods;
    for (const OfferedMethod& method : service->methods) methods.push_back(&method);
    std::ranges::sort(methods, {}, &OfferedMethod::name);
    Value all = Value::array();
    for (const OfferedMethod* method : methods) all.push_back(method_value(*method));
    Value row{{"name", service->name}, {"version", service->version}, {"methods", std::move(all)}};
    if (service->is_program) row.set("kind", "program");
    if (service->has_page) row.set("ui", true);
    list.push_back(std::move(row));
  }
  Value document{{"v", 1}, {"services", std::move(list)}};
  if (failed_services.size() > 0) document.set("failed", failed_services);
  return canonical_json(std::move(document));
}

Result<CatalogueDocumentPtr> read_catalogue(std::string_view text) {
  if (text.size() > max_catalogue_size)
    return fail(Errc::too_large, "the description of a service is over 1 MiB");
  const Result<Value> root = json::parse(text, limits);
  if (!root) return fail(root.error());
  if ((*root)["v"] != Value(1))
    return invalid_catalogue("the description of a service has an unknown format version");
  const Value& services = (*root)["services"];
  if (!services.is_array() || services.size() > max_services)
    return invalid_catalogue("invalid list of services");
  auto document = std::make_shared<CatalogueDocument>();
  document->hash = catalogue_hash(text);
  std::size_t methods = 0;
  for (const Value& service_value : services.as_array()) {
    methods += service_value["methods"].size();
    if (methods > max_methods) return invalid_catalogue("more than 10,000 methods");
    auto service = read_service(service_value);
    if (!service) return fail(std::move(service.error()));
    document->services.push_back(*std::move(service));
  }
  if (auto once = sort_by_name(document->services); !once) return fail(std::move(once.error()));
  document->failed_services = read_failed_services((*root)["failed"]);
  document->unhealthy_services = read_failed_services((*root)["unhealthy"], max_services);
  if ((*root)["programs"].is_object()) document->programs = json::dump((*root)["programs"]);
  document->text = std::make_shared<const std::string>(text);
  document->weight = weight_of(*document, text.size());
  return document;
}

std::string join_catalogues(const std::vector<CatalogueDocumentPtr>& parts, const Value& failed_services,
                            const Value& unhealthy_services, const Value& programs) {
  constexpr std::string_view begin = R"({"services":[)", end = R"(],"v":1})";
  std::string text = "{";
  if (failed_services.size() > 0) text += "\"failed\":" + canonical_json(failed_services) + ',';
  if (programs.is_object()) text += "\"programs\":" + canonical_json(programs) + ',';
  text += begin.substr(1);
  std::string tail(end);
  if (unhealthy_services.size() > 0) tail.insert(1, ",\"unhealthy\":" + canonical_json(unhealthy_services));
  std::size_t services = 0, methods = 0;
  for (const CatalogueDocumentPtr& part : parts) {
    std::string_view written = *part->text;
    written = written.substr(begin.size(), written.size() - begin.size() - end.size());
    services += part->services.size();
    for (const OfferedService& service : part->services) methods += service.methods.size();
    if (services > max_services || methods > max_methods ||
        text.size() + 1 + written.size() + tail.size() > max_catalogue_size)
      break;
    if (text.back() != '[') text += ',';
    text += written;
  }
  return text.append(tail);
}

std::string write_catalogue_index(const std::vector<CatalogueDocumentPtr>& parts,
                                  const Value& failed_services, std::vector<std::string> starting_services,
                                  const Value& unhealthy_services, const Value& programs,
                                  const std::vector<std::string>& moving_services,
                                  const std::vector<std::string>& stopping_services,
                                  const Value& idle_services) {
  Value documents = Value::object();
  for (const CatalogueDocumentPtr& part : parts)
    documents.make_object().emplace_back(part->services.at(0).name, part->hash);
  Value index{{"documents", std::move(documents)}, {"v", 2}};
  if (failed_services.size() > 0) index.set("failed", failed_services);
  if (unhealthy_services.size() > 0) index.set("unhealthy", unhealthy_services);
  if (idle_services.size() > 0) index.set("idle", idle_services);
  if (programs.is_object()) index.set("programs", programs);
  if (!moving_services.empty()) index.set("moving", string_array(moving_services));
  if (!stopping_services.empty()) index.set("stopping", string_array(stopping_services));
  starting_services.resize(std::min(starting_services.size(), CatalogueIndex::max_services - parts.size()));
  if (!starting_services.empty()) index.set("starting", string_array(starting_services));
  return canonical_json(std::move(index));
}

bool is_catalogue_index(std::string_view text) noexcept { return text.starts_with(R"({"documents":)"); }

Result<CatalogueIndex> read_catalogue_index(std::string_view text) {
  if (text.size() > max_catalogue_size) return fail(Errc::too_large, "the list of services is over 1 MiB");
  const Result<Value> root = json::parse(text, limits);
  if (!root) return fail(root.error());
  const Value& documents = (*root)["documents"];
  if ((*root)["v"] != Value(2) || !documents.is_object())
    return invalid_catalogue("the list of services has an unknown format version");
  if (documents.size() > CatalogueIndex::max_services)
    return invalid_catalogue("the list of services has more than 10,000 services");
  CatalogueIndex index;
  for (const auto& [name, hash] : documents.as_object()) {
    if (!is_service_name(name)) return invalid_catalogue("a service in the list has an invalid name");
    if (!hash.is_string() || !is_catalogue_hash(hash.as_string()))
      return invalid_catalogue("the checksum of service " + name + " is malformed");
    index.documents.emplace_back(name, hash.as_string());
  }
  std::ranges::sort(index.documents);
  const auto name_of = &std::pair<std::string, std::string>::first;
  if (std::ranges::adjacent_find(index.documents, {}, name_of) != index.documents.end())
    return invalid_catalogue("a service is listed twice");
  index.failed_services = read_failed_services((*root)["failed"]);
  index.unhealthy_services = read_failed_services((*root)["unhealthy"], max_services);
  index.starting_services = read_service_names((*root)["starting"]);
  index.moving_services = read_service_names((*root)["moving"]);
  index.stopping_services = read_service_names((*root)["stopping"]);
  if ((*root)["programs"].is_object()) index.programs = json::dump((*root)["programs"]);
  return index;
}

}  // namespace p2p
