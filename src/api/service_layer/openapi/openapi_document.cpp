#include "service_layer/openapi/openapi_document.hpp"

#include <map>

#include "auth/policy.hpp"
#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "service_layer/openapi/openapi_method.hpp"
#include "service_layer/openapi/openapi_route.hpp"

namespace p2p {
namespace {

class Operations {
 public:
  /// Where to append the operation. Those of one path must follow each other.
  std::string& add(std::string_view path, std::string_view verb) {
    if (path == path_) {
      text_ += ',';
    } else {
      text_ += path_.empty() ? "" : "},";
      json::write_string(path, text_);
      text_ += ":{";
    }
    path_ = path;
    json::write_string(lower_case(verb), text_);
    return text_ += ':';
  }
  [[nodiscard]] std::size_t size() const noexcept { return text_.size(); }
  [[nodiscard]] std::string take() { return std::move(path_.empty() ? text_ : text_ += '}'); }

 private:
  std::string text_, path_;
};

/// The names of the `#/components/KIND/NAME` that a text refers to.
std::set<std::string> names_in(std::string_view text, std::string_view kind) {
  const std::string start = "\"#/components/" + std::string(kind) + '/';
  std::set<std::string> names;
  for (auto at = text.find(start); at != text.npos; at = text.find(start, at)) {
    at += start.size();
    names.emplace(text.substr(at, text.find('"', at) - at));
  }
  return names;
}

/// Those that the operations refer to, and the schemas that these refer to.
Value components(const OpenApiRequest& request, const ApiTexts& texts, std::string_view operations) {
  Value responses = Value::object(), parameters = Value::object();
  for (const std::string& name : names_in(operations, "responses")) responses.set(name, error_response(name));
  for (const std::string& name : names_in(operations, "parameters"))
    parameters.set(name, texts.parameters[name]);
  std::map<std::string, Value> schemas;
  std::set<std::string> wanted = names_in(operations, "schemas");
  wanted.merge(names_in(json::dump(responses), "schemas"));
  while (!wanted.empty()) {
    const std::string name = *wanted.begin();
    wanted.erase(wanted.begin());
    if (!schemas.try_emplace(name, texts.schemas[name]).second) continue;
    wanted.merge(names_in(json::dump(schemas[name]), "schemas"));
  }
  Value all_schemas = Value::object();
  for (auto& [name, schema] : schemas) all_schemas.set(name, std::move(schema));
  const Value bearer{
      {"type", "http"}, {"scheme", "bearer"}, {"description", "An access token from POST /auth/token"}};
  const Value session{{"type", "apiKey"},
                      {"in", "cookie"},
                      {"name", "p2p_session_" + std::to_string(request.port)},
                      {"description",
                       "The cookie from POST /auth/session, for browsers. Requests that change something "
                       "must also send the header `X-P2P-CSRF: 1`"}};
  return Value{{"schemas", std::move(all_schemas)},
               {"responses", std::move(responses)},
               {"parameters", std::move(parameters)},
               {"securitySchemes", Value{{"bearer", bearer}, {"session", session}}}};
}

/// A service my_shop with the method buy, and a service my with the method shop_buy, must not get one id.
std::string unique_id(const Value& method, std::set<std::string>& ids) {
  std::string id = method["service"].as_string() + '_' + method["name"].as_string();
  while (!ids.insert(id).second) id += '_';
  return id;
}

Value info(const OpenApiRequest& request, std::size_t left_out) {
  std::string text =
      "Routes of this node, and every method that the cluster's services offer. Get a token from `POST "
      "/auth/token` "
      "and send it as `Authorization: Bearer TOKEN`.";
  if (left_out > 0)
    text += "\n\n" + std::to_string(left_out) +
            " of the methods did not fit into one document and were omitted: `GET "
            "/openapi.json?service=NAME` returns the methods of one service.";
  return Value{{"title", "p2p_admin"},
               {"version", request.version},
               {"description", std::move(text)},
               {"license", Value{{"name", "Apache License 2.0"}, {"identifier", "Apache-2.0"}}}};
}

void add_routes(const OpenApiRequest& request, const ApiTexts& texts, Operations& operations) {
  std::map<std::string_view, std::vector<const Route*>> by_path;
  for (const Route& route : request.routes)
    if (!route.doc.id.empty()) by_path[route.pattern].push_back(&route);
  for (const auto& [path, routes] : by_path)
    for (const Route* route : routes)
      if (const auto operation = describe_route(*route, texts, request.is_loopback))
        json::write(*operation, operations.add(path, route->verb));
}

/// Adds a tag for each service. Returns how many methods were left out.
std::size_t add_methods(const OpenApiRequest& request, Operations& operations, Value& tags) {
  std::set<std::string> ids;
  std::string service;
  std::size_t added = 0;
  for (const std::string& path : request.methods) {
    if (operations.size() >= request.max_bytes) return request.methods.size() - added;
    ++added;
    const Value method = request.describe(path);
    if (method.is_null()) continue;
    write_method(method, unique_id(method, ids), operations.add("/rpc/" + path, "POST"));
    if (service == method["service"].as_string()) continue;
    service = method["service"].as_string();
    tags.push_back(Value{{"name", service}, {"description", "Methods of the service " + service}});
  }
  return 0;
}

}  // namespace

std::string write_openapi(const OpenApiRequest& request) {
  const ApiTexts texts = ApiTexts::read(request.routes);
  Operations operations;
  Value tags = request.routes.empty() ? Value::array() : texts.tags;
  add_routes(request, texts, operations);
  const std::size_t left_out = add_methods(request, operations, tags);
  const std::string paths = operations.take();
  return R"({"openapi":"3.1.0","info":)" + json::dump(info(request, left_out)) +
         R"(,"servers":[{"url":"/","description":"This node"}],"tags":)" + json::dump(tags) +
         R"(,"paths":{)" + paths + R"(},"components":)" + json::dump(components(request, texts, paths)) + '}';
}

}  // namespace p2p
