#include "notify/webhook.hpp"

#include <algorithm>
#include <charconv>

#include <p2p/detail/base64.hpp>

#include "base/json.hpp"
#include "base/lower_case.hpp"
#include "base/trimmed.hpp"
#include "net/dial_host.hpp"
#include "net/http_client_connection.hpp"
#include "net/http_fetch.hpp"
#include "service_layer/http/query.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_webhook_url = 2048;
constexpr std::chrono::seconds webhook_timeout{15};

void replace_each(std::string& text, std::string_view from, std::string_view to) {
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
}

/// The body is not shown, because error pages repeat the path.
Result<void> webhook_outcome(const Result<HttpFetchResponse>& response, const HostPort& server) {
  if (!response) {
    std::string text = response.error().message();
    replace_each(text, server.text(), server.host);
    replace_each(text, server.host, "the receiver");
    return fail(Errc::method_failed, text);
  }
  if (response->status / 100 == 2) return {};
  const Value of_telegram = json::parse(response->body).value_or(Value())["parameters"]["retry_after"];
  std::int64_t pause = of_telegram.kind() == Value::Kind::integer ? of_telegram.as_int()
                       : response->status == 429                  ? 60
                                                                  : 0;
  const std::string_view header = HttpResponseHead{response->status, response->fields}.field("retry-after");
  std::from_chars(header.data(), header.data() + header.size(), pause);
  return fail(Errc::method_failed,
              "the receiver responded with HTTP status " + std::to_string(response->status) +
                  (response->status / 100 == 3 ? "; redirects are not followed, so set the final URL" : ""),
              Value{{"retry_after", std::clamp<std::int64_t>(pause, 0, 3600)}});
}

}  // namespace

Result<Webhook> Webhook::parse(std::string_view url) {
  const auto invalid = [](const std::string& text) { return fail(Errc::invalid_params, "url: " + text); };
  url = trimmed(url, " \t\r\n");
  if (url.size() > max_webhook_url ||
      std::ranges::any_of(url, [](char c) { return c <= ' ' || c > '~' || c == '#'; }))
    return invalid("expected one line of up to 2048 ASCII characters; percent-encode spaces, # and others");
  const std::string scheme = lower_case(url.substr(0, 8));
  Webhook hook{.is_https = scheme == "https://"};
  if (!hook.is_https && !scheme.starts_with("http://"))
    return invalid("it must begin with https:// or http://");
  url.remove_prefix(url.find('/') + 2);
  std::string_view host = url.substr(0, url.find_first_of("/?"));
  hook.target = url.substr(host.size());
  if (!hook.target.starts_with('/')) hook.target.insert(0, "/");
  if (const Result<HttpProxy> login = HttpProxy::parse(host);
      login && host.contains('@')) {  // the same syntax
    hook.headers = "Authorization: Basic " + detail::to_base64(login->credentials) + "\r\n";
    host.remove_prefix(host.rfind('@') + 1);
  }
  const Result<HostPort> server = split_host_port(host, hook.is_https ? 443 : 80);
  if (!server || !host.contains(server->host)) return invalid("the host or the port is invalid");
  hook.server = *server;

  const std::string path = hook.target.substr(0, hook.target.find('?'));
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

std::string inert_chat_text(std::string text) {
  // Slack's escapes would stay visible in Mattermost. U+200B is a space without width.
  for (const auto& [from, to] :
       {std::pair{"<", "‹"}, {">", "›"}, {"`", "'"}, {"@", "@\u200B"}, {"://", ":\u200B//"}})
    replace_each(text, from, to);
  return text;
}

Value Webhook::body_of(Value message) const {
  const std::string text = message["text"].as_string();
  if (telegram.is_null())
    return message.set("text", "```\n" + inert_chat_text(text) + "\n```")
        .set("parse", "none")
        .set("unfurl_links", false);
  int utf16_length = 0;
  for (const char c : text)
    if (const auto byte = static_cast<unsigned char>(c); (byte & 0xC0U) != 0x80)
      utf16_length += byte >= 0xF0 ? 2 : 1;
  const Value block{{"type", "pre"}, {"offset", 0}, {"length", utf16_length}};
  return Value(telegram).set("text", text).set("entities", Array(1, block));
}

void Webhook::post(Loop& loop, const ProxyRules& proxies, TlsClientPtr& tls, const Value& message,
                   const DeliveryDone& done) const {
  if (is_https && tls == nullptr) {
    const Result<TlsClientPtr> made = TlsClient::make({.server_name = server.host});
    if (!made) return done(webhook_outcome(fail(made.error()), server));
    tls = *made;
  }
  ServerAddress address = dial_host(server, is_https ? proxies.proxy_for(server) : std::nullopt);
  address.tls = tls;
  address.hello = {};
  if (server.port == (is_https ? 443 : 80)) address.name.resize(address.name.rfind(':'));
  http_fetch(loop, address,
             {.target = target,
              .json = json::dump(body_of(message)),
              .headers = headers + "User-Agent: p2p_admin\r\n",
              .timeout = webhook_timeout},
             [done, at = server](const Result<HttpFetchResponse>& response) {
               done(webhook_outcome(response, at));
             });
}

}  // namespace p2p
