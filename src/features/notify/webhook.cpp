#include "notify/webhook.hpp"

#include <algorithm>
#include <array>

#include <p2p/detail/base64.hpp>

#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/trimmed.hpp"
#include "notify/short_answer.hpp"
#include "service_layer/http/query.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_webhook_url = 2048;

std::chrono::seconds pause_asked_by(const OutsideResponse& response) {
  using std::chrono::seconds;
  seconds pause(response.status == 429 ? 60 : 0);
  const Value of_telegram = json::parse(response.body).value_or(Value())["parameters"]["retry_after"];
  if (of_telegram.kind() == Value::Kind::integer) pause = seconds(of_telegram.as_int());
  return std::clamp<seconds>(response.retry_after.value_or(pause), {}, std::chrono::hours(1));
}

}  // namespace

Result<Webhook> Webhook::parse(std::string_view url, MessageFormat format) {
  const auto invalid = [](const std::string& text) { return fail(Errc::invalid_params, "url: " + text); };
  url = trimmed(url, " \t\r\n");
  if (url.size() > max_webhook_url ||
      std::ranges::any_of(url, [](char c) { return c <= ' ' || c > '~' || c == '#'; }))
    return invalid("expected one line of up to 2048 ASCII characters; percent-encode spaces, # and others");
  const std::string scheme = lower_case(url.substr(0, 8));
  Webhook hook{.is_https = scheme == "https://", .format = format};
  if (!hook.is_https && !scheme.starts_with("http://"))
    return invalid("it must begin with https:// or http://");
  url.remove_prefix(url.find('/') + 2);
  std::string_view host = url.substr(0, url.find_first_of("/?"));
  hook.target = url.substr(host.size());
  if (!hook.target.starts_with('/')) hook.target.insert(0, "/");
  if (const Result<HttpProxy> login = HttpProxy::parse(host);
      login && host.contains('@')) {  // the same syntax
    hook.login = login->credentials;
    host.remove_prefix(host.rfind('@') + 1);
  }
  const Result<HostPort> server = split_host_port(host, hook.is_https ? 443 : 80);
  if (!server || !host.contains(server->host)) return invalid("the host or the port is invalid");
  hook.server = *server;

  const std::string path = hook.target.substr(0, hook.target.find('?'));
  if (format == MessageFormat::ntfy && path.ends_with('/'))
    return invalid("for ntfy, it must end with the topic");
  if (format != MessageFormat::json) return hook;
  if (!path.contains("/bot") || !lower_case(path).ends_with("/sendmessage")) return hook;
  constexpr std::string_view names[] = {"chat_id", "message_thread_id", "disable_notification"};
  const Result<Query> query = Query::parse(trimmed(hook.target.substr(path.size()), "?"), names);
  if (!query || query->get("chat_id").empty())
    return invalid(
        "Telegram needs ?chat_id=ID, and only message_thread_id and disable_notification may follow");
  for (const std::string_view name : names)
    if (query->has(name)) hook.telegram.set(name, json::parse(query->get(name)).value_or(query->get(name)));
  hook.target = path;
  return hook;
}

OutsideRequest Webhook::request_for(const Value& message) const {
  FormattedMessage formatted =
      telegram.is_null() ? format_message(format, message) : telegram_message(telegram, message);
  OutsideRequest request{.server = server,
                         .is_https = is_https,
                         .target = target,
                         .headers = formatted.headers + "User-Agent: p2p_admin\r\n"};
  if (!login.empty()) request.headers += "Authorization: Basic " + detail::to_base64(login) + "\r\n";
  if (format != MessageFormat::get) request.body = std::move(formatted.body);
  // Otherwise Discord reports success before it has saved the message.
  if (format == MessageFormat::discord && !target.contains("wait="))
    request.target += target.contains('?') ? "&wait=true" : "?wait=true";
  return request;
}

DeliveryOutcome Webhook::outcome_of(const Result<OutsideResponse>& response) const {
  if (!response) return {.result = fail(Errc::method_failed, response.error().message())};
  const std::string chat = telegram.is_null() ? "" : json::dump(telegram["chat_id"]);
  const std::array secrets{server.host, target, login, std::string(trimmed(chat, "\"@"))};
  DeliveryOutcome outcome{.status = response->status, .answer = short_answer(*response, secrets)};
  if (outcome.status / 100 == 2) return outcome;
  std::string text = "the receiver responded with HTTP status " + std::to_string(outcome.status);
  if (outcome.status / 100 == 3) text += "; redirects are not followed, so set the final URL";
  if (outcome.status == 400 && format == MessageFormat::json && telegram.is_null())
    text += "; it may need another --format";
  outcome.result = fail(Errc::method_failed, text);
  outcome.retry_after = pause_asked_by(*response);
  return outcome;
}

void Webhook::send(OutsideHttp& http, const ProxyRules& proxies, const Value& message,
                   DeliveryDone done) const {
  OutsideRequest request = request_for(message);
  request.proxies = proxies;
  http.send(std::move(request),
            [hook = *this, done = std::move(done)](const Result<OutsideResponse>& response) {
              done(hook.outcome_of(response));
            });
}

}  // namespace p2p
