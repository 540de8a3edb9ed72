#include "service_layer/mcp/route_call.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace p2p::mcp {
namespace {

std::string parameter_text(const Value& value) {
  return value.is_string() ? value.as_string() : json::dump(value);
}

std::string escaped_for_url(std::string_view text) {
  std::string escaped;
  for (const char c : text)
    escaped += c > ' ' && c <= '~' && !std::string_view("%&+/?#").contains(c)
                   ? std::string(1, c)
                   : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  return escaped;
}

/// The texts of the HTTP request for a tool's arguments.
struct RouteInput {
  RouteInput(const Route& route, const Value& arguments) : path(route.pattern) {
    Value members = Value::object();
    for (const auto& [name, value] : arguments.as_object()) {
      if (route.pattern.contains('{' + name + '}')) continue;
      if (std::ranges::count(route.query, name) > 0)
        add_to_query(name, value);
      else
        members.set(name, value);
    }
    if (members.size() > 0 || route.verb == "POST") body = json::dump(members);
    fill_path(arguments);
    target = query.empty() ? path : path + '?' + query;
  }

  void add_to_query(const std::string& name, const Value& value) {
    if (value.is_null()) return;
    for (const Value& each : value.is_array() ? value.as_array() : Array(1, value))
      query += (query.empty() ? "" : "&") + name + '=' + escaped_for_url(parameter_text(each));
  }

  void fill_path(const Value& arguments) {
    std::size_t open = 0;
    for (std::string& part : path_params) {
      open = path.find('{', open);
      if (open == std::string::npos) return;
      const std::size_t length = path.find('}', open) - open + 1;
      part = escaped_for_url(parameter_text(arguments[path.substr(open + 1, length - 2)]));
      path.replace(open, length, part);
      open += part.size();
    }
  }

  std::string path, query, target, body;
  std::array<std::string, 2> path_params;
};

/// Other headers, such as Accept, are about the message to /mcp.
bool identifies_client(const HttpField& field) {
  using enum KnownHeader;
  return std::ranges::count(std::array{authorization, cookie, host, origin, sec_fetch_site, x_p2p_csrf},
                            field.known) > 0;
}

bool is_refused_for_risks(const Value& problem) {
  return problem["reason"] == Value("risk") && problem["risks"].is_array();
}

/// The route's own message says "repeat with --accept", which an assistant would simply do.
std::string question_about_risks(const Array& risks) {
  Array names;
  std::string texts;
  for (const Value& risk : risks) {
    if (std::ranges::count(names, risk["accept"]) == 0) names.push_back(risk["accept"]);
    texts += (texts.empty() ? "" : "; ") + risk["text"].get<std::string>();
  }
  return fmt::format(
      "Refused, and nothing was changed. Do not accept a risk yourself: ask the user, and only if they "
      "agree, repeat the call with \"accept\": {}. Tell them what would happen: {}.",
      json::dump(Value(std::move(names))), texts);
}

}  // namespace

const Route* route_of_operation(const ApiContext& api, std::string_view operation) {
  const auto found =
      std::ranges::find(api.routes, operation, [](const Route& route) { return route.doc.id; });
  return found == api.routes.end() ? nullptr : &*found;
}

Result<void> check_policy(const ApiContext& api, const RoutePolicy& policy, const Caller& caller) {
  return check_access(policy, caller, api.runner.rights().actions_held(caller));
}

std::string problem_message(const Value& problem) {
  if (is_refused_for_risks(problem)) return question_about_risks(problem["risks"].as_array());
  std::string text = problem["detail"].is_string() ? problem["detail"].as_string() : json::dump(problem);
  if (problem["hint"].is_string()) text += "\n" + problem["hint"].as_string();
  return text;
}

RouteCall::RouteCall(ApiContext& api, const Request& request, McpReply reply)
    : api_(api), original_(request), reply_(std::move(reply)) {
  reply_.set_listener(this);
}

void RouteCall::request(std::string_view operation, const Value& arguments, Step done, Step failed) {
  const Route* const route = route_of_operation(api_, operation);
  if (route == nullptr) return finish({fmt::format("{}: this node has no such operation", operation), true});
  self_ = shared_from_this();
  done_ = std::move(done);
  failed_ = std::move(failed);
  run_handler(*route, arguments);
}

void RouteCall::run_handler(const Route& route, const Value& arguments) {
  const RouteInput input(route, arguments);
  HttpRequest http = original_.request.http;
  std::vector<HttpField> fields;
  std::ranges::copy_if(http.fields, std::back_inserter(fields), &identifies_client);
  http.fields = fields;
  http.method = route.verb;
  http.target = input.target;
  http.path = input.path;
  http.query = input.query;
  http.body = input.body;
  Request inner = original_.request.with_http(http);
  inner.headers = RequestHeaders::read(fields);
  inner.route = &route;
  inner.path_params = {input.path_params[0], input.path_params[1]};
  const LogScope scope({inner.trace, inner.span});
  if (api_.runner.revocations().is_revoked(*inner.caller))
    return respond_error(api_, inner, *this, Error(Errc::unauthenticated, "revoked"));
  if (const auto allowed = check_policy(api_, route.policy, *inner.caller); !allowed)
    return respond_error(api_, inner, *this, allowed.error());
  route.handler(api_, inner, *this);
}

/// The next step waits for a later turn, because the handler still uses the buffers for responses.
void RouteCall::respond(const HttpResponse& response) {
  handler_listener_ = nullptr;
  Result<Value> parsed =
      response.body.empty() ? Value::object() : json::parse(response.body, json::no_limits);
  const bool is_ok = parsed && response.status < 400;
  Value document = parsed ? *std::move(parsed)
                          : Value{{"detail", "the request was handled, but its response cannot be read: " +
                                                 parsed.error().message()}};
  if (!is_ok && is_refused_for_risks(document))
    std::erase_if(document.make_object(), [](const Member& member) { return member.first == "detail"; });
  Step next = is_ok ? done_ : failed_;
  done_ = failed_ = nullptr;
  loop().post([self = std::move(self_), next = std::move(next), document = std::move(document)]() mutable {
    next ? next(std::move(document)) : self->finish({problem_message(document), true}, document);
  });
}

void RouteCall::finish(const Verdict& verdict, Value document) {
  Object& members = document.make_object();
  if (!verdict.summary.empty()) members.insert(members.begin(), {"summary", verdict.summary});
  reply_.send_tool_result(McpReply::Content::object, json::dump(document), {}, verdict.is_error);
}

void RouteCall::on_client_disconnected() {
  should_stop_ = true;
  if (handler_listener_ != nullptr) std::exchange(handler_listener_, nullptr)->on_client_disconnected();
}

void RouteCall::on_server_stopping() {
  should_stop_ = true;
  if (handler_listener_ != nullptr) handler_listener_->on_server_stopping();
}

}  // namespace p2p::mcp
