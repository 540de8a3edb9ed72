#include "service_layer/http/writer_forwarding.hpp"

#include <fmt/format.h>

#include "base/secrets/digest.hpp"
#include "fleet/availability.hpp"
#include "model/previous_release.hpp"
#include "model/rights.hpp"
#include "net/http_client/http_client_connection.hpp"
#include "service_layer/http/query.hpp"

namespace p2p {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds time_to_find_writer{4000}, writer_connect_timeout{800}, writer_check_pause{50};
/// A change waits for all nodes to confirm it, and a deployment for the copies of its package.
constexpr milliseconds longest_change{180'000};
/// A writer that has handed over still responds to the requests that it has begun.
constexpr milliseconds time_for_former_writer{2000};
constexpr std::size_t max_forwarded_response = std::size_t{32} << 20;

std::string text_or_none(const Value& value) { return value.is_string() ? value.as_string() : std::string(); }
std::int64_t number_or_zero(const Value& value) {
  return value.kind() == Value::Kind::integer ? value.as_int() : 0;
}

Value caller_document(const Caller& caller) {
  Value scopes = Value::array();
  for (const Scope& scope : caller.scopes) scopes.push_back(scope.text);
  return {{"subject", caller.subject},
          {"role", role_name(caller.role)},
          {"jti", caller.jti},
          {"amr", caller.amr},
          {"scopes", std::move(scopes)},
          {"user_id", caller.user_id},
          {"credential", caller.credential ? caller.credential->to_value() : Value()}};
}

CallerPtr caller_of_document(const Value& document) {
  if (!document.is_object()) return nullptr;
  auto caller = std::make_shared<Caller>();
  caller->subject = text_or_none(document["subject"]);
  caller->role = role_of(text_or_none(document["role"]));
  caller->jti = text_or_none(document["jti"]);
  caller->amr = text_or_none(document["amr"]);
  for (std::size_t i = 0; i < document["scopes"].size(); ++i)
    caller->scopes.push_back({text_or_none(document["scopes"][i])});
  caller->user_id = number_or_zero(document["user_id"]);
  caller->credential = TokenOrigin::read(document["credential"]);
  caller->expires = WallTime::max();
  return caller;
}

/// All that the writer would know of the client if it were connected itself.
Value client_document(const Request& request) {
  const HttpRequest& http = request.http;
  Value client{{"address", http.client->address_text()}, {"port", http.client->port}};
  if (request.caller != nullptr) client.set("caller", caller_document(*request.caller));
  if (http.relayed != Relayed::no) client.set("relayed", true);
  if (http.local_peer != nullptr) client.set("uid", http.local_peer->uid);
  if (http.tls != nullptr)
    client.set(
        "certificate",
        Value{{"uri", http.tls->uri},
              {"serial", base64url(http.tls->serial)},
              {"valid_until",
               std::chrono::floor<std::chrono::seconds>(http.tls->valid_until.time_since_epoch()).count()}});
  return client;
}

/// One request on its way to the writer. Its timer and its pending request keep it alive.
class Forwarding : public std::enable_shared_from_this<Forwarding> {
 public:
  Forwarding(ApiContext& api, const Request& request, HttpExchange& exchange, RouteHandler handler)
      : api_(api),
        copy_(request),
        exchange_(exchange),
        handler_(std::move(handler)),
        store_(api.node.leadership().store()),
        deadline_(api.clock.now() + time_to_find_writer) {}

  void attempt() {
    if (!store_.is_shared() || api_.node.leadership().check_may_write())
      return handler_(api_, copy_.request, exchange_);
    if (store_.is_down() || api_.clock.now() >= deadline_)
      return respond_error(api_, copy_.request, exchange_, store_.refusal());
    writer_ = store_.writer();
    writer_.empty() || writer_ == api_.settings.self.node_id ? after(writer_check_pause, &Forwarding::attempt)
                                                             : send();
  }

 private:
  void after(milliseconds pause, void (Forwarding::*step)()) {
    Executor& loop = api_.node.peers().loop();
    loop.cancel(timer_);
    timer_ = loop.post_at(api_.clock.now() + pause, [self = shared_from_this(), step] {
      self->timer_ = 0;
      (self.get()->*step)();
    });
  }

  /// An earlier release ignores parameters that it lacks in a forwarded request, and would make the change. With three
  /// coordinators, even one that is too old for the cluster can be the writer, because etcd elects it.
  [[nodiscard]] Result<void> check_writer_knows_query() const {
    const ClusterViewPtr view = api_.node.peers().members();
    const ClusterMember* const writer = view->find(writer_);
    if (writer != nullptr && !is_previous_release(writer->level())) return {};
    if (writer != nullptr && is_too_old(writer->level()))
      return fail(Errc::conflict, fmt::format("the writer {} runs a release before {}; nothing was changed",
                                              writer_, previous_release));
    const Result<Query> query = Query::parse(copy_.request.http.query, copy_.request.route->query);
    if (!query) return fail(query.error());
    for (const char* name : {"accept", "if_version"})
      if (query->has(name))
        return fail(
            Errc::conflict,
            fmt::format("{}: the writer {} runs an earlier release, which lacks it; nothing was changed",
                        name, writer_));
    if (writer == nullptr && (query->has("dry_run") || query->has("keep_available")))
      return fail(Errc::conflict,
                  fmt::format("the release of the writer {} is not known yet; nothing was changed", writer_));
    return {};
  }

  void send() {
    const Request& request = copy_.request;
    if (auto known = check_writer_knows_query(); !known)
      return respond_error(api_, request, exchange_, known.error());
    const std::string headers =
        fmt::format("{}: {}\r\ntraceparent: 00-{}-{:016x}-{:02x}\r\n", forwarded_client_header,
                    base64url(json::dump(client_document(request))), trace_text(request.trace), request.span,
                    request.trace_flags);
    fetch_ =
        store_.send_to(writer_,
                       {.target = std::string(request.http.target),
                        .json = std::string(request.http.body),
                        .headers = headers,
                        .body_limit = max_forwarded_response,
                        .timeout = longest_change,
                        .method = request.http.method == "HEAD" ? "GET" : std::string(request.http.method),
                        .connect_timeout = writer_connect_timeout},
                       [self = shared_from_this()](Result<HttpFetchResponse> response) {
                         self->on_response(std::move(response));
                       });
    writer_seen_at_ = api_.clock.now();
    after(writer_check_pause, &Forwarding::watch_writer);
  }

  /// A writer that is frozen or cut off would never respond.
  void watch_writer() {
    if (!store_.is_shared() || store_.writer() == writer_) writer_seen_at_ = api_.clock.now();
    if (api_.clock.now() - writer_seen_at_ < time_for_former_writer)
      return after(writer_check_pause, &Forwarding::watch_writer);
    fetch_.cancel();
    report_unknown("it has stopped responding");
  }

  void on_response(Result<HttpFetchResponse> response) {
    api_.node.peers().loop().cancel(std::exchange(timer_, 0));
    const bool was_not_handled =
        response ? response->status == 503 &&
                       json::parse(response->body).value_or(Value())["reason"] == Value("not_the_writer")
                 : response.error().detail()["sent"] == Value(false);
    if (was_not_handled) return after(writer_check_pause, &Forwarding::attempt);
    if (!response) return report_unknown("its response was lost (" + response.error().message() + ')');
    if (response->status >= 400) return relay(*response);
    // The client's next request may read the change from this node.
    store_.catch_up([self = shared_from_this(), kept = *std::move(response)](bool) { self->relay(kept); });
  }

  void relay(const HttpFetchResponse& response) {
    const HttpResponseHead head{response.status, response.fields};
    std::string headers;
    for (const char* name : {"retry-after", "www-authenticate", "x-trace-id"})
      if (const std::string_view value = head.field(name); !value.empty())
        headers += fmt::format("{}: {}\r\n", name, value);
    const Request& request = copy_.request;
    record_response(api_, request.route, response.status, request.trace, request.route->pattern,
                    request.started);
    exchange_.respond({.status = response.status,
                       .content_type = head.field("content-type"),
                       .headers = headers,
                       .body = response.body});
  }

  void report_unknown(const std::string& why) {
    respond_error(
        api_, copy_.request, exchange_,
        Error(Errc::unavailable,
              fmt::format("outcome unknown: the request was passed to the writer {}, but {}", writer_, why),
              Value{{"reason", "outcome_unknown"},
                    {"sent", true},
                    {"hint", "check whether the change has taken effect before you repeat it"}}));
  }

  ApiContext& api_;
  const WholeRequestCopy copy_;
  HttpExchange& exchange_;
  const RouteHandler handler_;
  ControlStore& store_;
  const Instant deadline_;
  std::string writer_;
  Instant writer_seen_at_{};
  HttpFetch fetch_;
  Executor::TimerId timer_ = 0;
};

Result<void> check_forwarder(const ApiContext& api, const Request& request) {
  const Result<CallerPtr> sender =
      request.http.tls == nullptr
          ? fail(Errc::unauthenticated, "")
          : api.settings.identify_peer(*request.http.tls, {.accepts_returning = true});
  if (!sender || !(*sender)->has_scope("admin:access") || request.http.tls->is_expired)
    return fail(Errc::forbidden,
                std::string(forwarded_client_header) + ": only a coordinator may send this header");
  // The sender may still take this node for the writer, and looks for the right one after this error.
  if (!api.node.leadership().check_may_write() || !api.node.leadership().store().confirm_writer())
    return fail(Errc::unavailable, "this node is not the writer", Value{{"reason", "not_the_writer"}});
  return {};
}

/// The sender's table may be older than this node's.
Result<void> check_forwarded_caller(const ApiContext& api, const Request& request) {
  const RoutePolicy& policy = request.route->policy;
  if (needs_no_token(policy, api.settings.loopback)) return {};
  if (request.caller == nullptr || api.runner.revocations().is_revoked(*request.caller))
    return fail(Errc::unauthenticated, "revoked");
  return check_access(policy, *request.caller,
                      policy.rules == 0 ? Actions{} : api.runner.rights().actions_held(*request.caller));
}

}  // namespace

RouteHandler on_the_writer(RouteHandler handler) {
  return [handler = std::move(handler)](ApiContext& api, const Request& request, HttpExchange& exchange) {
    const bool was_forwarded = request.http.has_header(forwarded_client_header);
    if (was_forwarded || !api.node.leadership().store().is_shared()) return handler(api, request, exchange);
    std::make_shared<Forwarding>(api, request, exchange, handler)->attempt();
  };
}

void run_forwarded(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (auto allowed = check_forwarder(api, request); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  const Value client = json::parse(from_base64url(request.http.header(forwarded_client_header)).value_or(""))
                           .value_or(Value());
  const Result<Endpoint> address = Endpoint::parse(
      text_or_none(client["address"]), static_cast<std::uint16_t>(number_or_zero(client["port"])));
  if (!address)
    return respond_error(
        api, request, exchange,
        Error(Errc::invalid_request, std::string(forwarded_client_header) + ": invalid value"));
  const Value& certificate = client["certificate"];
  const LocalPeer process{.uid = static_cast<uid_t>(number_or_zero(client["uid"]))};
  const TlsPeer tls{.uri = text_or_none(certificate["uri"]),
                    .valid_until = WallTime(std::chrono::seconds(number_or_zero(certificate["valid_until"]))),
                    .serial = from_base64url(text_or_none(certificate["serial"])).value_or("")};
  HttpRequest http = request.http;
  http.client = &*address;
  http.relayed =
      client["relayed"] == Value(true) ? Relayed::user : Relayed::no;  // guests were checked by the sender
  http.local_peer = client["uid"].is_null() ? nullptr : &process;
  http.tls = certificate.is_null() ? nullptr : &tls;
  Request own = request.with_http(http);
  own.caller = caller_of_document(client["caller"]);
  if (auto allowed = check_forwarded_caller(api, own); !allowed)
    return respond_error(api, own, exchange, allowed.error());
  own.route->handler(api, own, exchange);
}

}  // namespace p2p
