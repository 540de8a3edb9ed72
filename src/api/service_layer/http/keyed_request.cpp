#include "service_layer/http/keyed_request.hpp"

#include "auth/bearer.hpp"
#include "service_layer/http/gzip.hpp"
#include "service_layer/http/key_claims.hpp"

namespace p2p {
namespace {

Digest keyed_request_digest(const Request& request) {
  Sha256 digest;
  for (const auto part : {request.http.target, request.headers.target, request.headers.timeout,
                          request.headers.accept, request.http.body})
    digest.add(std::to_string(part.size())).add(":").add(part);
  return digest.add(as_text(rights_digest(*request.caller))).finish();
}

std::string token_of_request(const ApiContext& api, const Request& request) {
  if (!request.headers.authorization.empty())
    return std::string(bearer_token(request.headers.authorization).value_or(""));
  const std::string_view cookie = find_session(request.headers.cookie, api.settings.port).value_or("");
  return api.settings.sessions->token_of(cookie).value_or("");
}

bool names_own_method(ApiContext& api, const Request& request) {
  const auto& [first, second] = request.path_params;
  const Result<MethodPath> path = second.empty() ? MethodPath::parse(first) : MethodPath{first, second};
  return path && api.rpc.find_public(*path) != nullptr;
}

/// The exchange of a request whose key is new to this node. From the handler's start, it keeps itself alive until its
/// response has ended.
class ClaimedExchange final : public HttpExchange, public std::enable_shared_from_this<ClaimedExchange> {
 public:
  /// `recorder` is from Idempotency.
  ClaimedExchange(ApiContext& api, KeyClaims* claims, HttpExchange& recorder)
      : api_(api), claims_(claims), recorder_(recorder) {}

  void start(const Request& request, const Digest& digest) {
    if (claims_ == nullptr) return run(request);
    const std::string token = token_of_request(api_, request);
    const bool is_own_token =
        token.substr(0, token.find('.')) == api_.authenticator.keys().signing().header();
    claims_->claim({*request.caller, token, is_own_token, request.headers.idempotency_key, digest},
                   [self = shared_from_this(), copy = std::make_unique<WholeRequestCopy>(request)](
                       const Result<KeyClaims::Verdict>& verdict) { self->follow(verdict, copy->request); });
  }

  void respond(const HttpResponse& response) override {
    const std::shared_ptr<ClaimedExchange> self = std::move(self_);
    HttpResponse marked = response;
    marked.asks_to_repeat = marked.asks_to_repeat || state_ == State::claiming ||
                            (state_ == State::routing && response.status == 404);
    if (!claim_) return recorder_.respond(marked);
    Job send = [self,
                kept = KeptResponse{response.status, std::string(response.content_type),
                                    std::string(response.headers), std::string(response.body)},
                asks_to_repeat = marked.asks_to_repeat] {
      HttpResponse delayed = kept.view();
      delayed.asks_to_repeat = asks_to_repeat;
      self->recorder_.respond(delayed);
    };
    if (!is_final_response(marked)) return claims_->release(*claim_, std::move(send));
    claims_->finish(*claim_, &response, std::move(send));
  }
  void end() override { end_stream(&HttpExchange::end); }
  void abort_stream() override { end_stream(&HttpExchange::abort_stream); }

  void set_extra_headers(std::string_view lines) override { recorder_.set_extra_headers(lines); }
  void set_listener(HttpExchangeListener* listener) override { recorder_.set_listener(listener); }
  void begin(const HttpResponse& response) override { recorder_.begin(response); }
  void send(std::string_view piece) override { recorder_.send(piece); }
  [[nodiscard]] std::size_t queued() const override { return recorder_.queued(); }
  void on_writable(Job job) override { recorder_.on_writable(std::move(job)); }
  void upgrade(std::string_view headers, RawConnectionHandler take) override {
    recorder_.upgrade(headers, std::move(take));
  }

 private:
  /// `routing`: inside the handler of a request that no method of this node serves. A 404 at that point says that nothing has run,
  /// and another node may know the service already.
  enum class State : std::uint8_t { claiming, routing, running };

  void follow(const Result<KeyClaims::Verdict>& verdict, const Request& request) {
    const LogScope scope({request.trace, request.span});
    if (!verdict) {
      if (verdict.error().code() == Errc::overloaded) ++api_.limit_hits.idempotency_keys;
      return respond_error(api_, request, *this, verdict.error());
    }
    if (const std::optional<KeptResponse>& replay = verdict->replay) {
      record_response(api_, request.route, replay->status, request.trace, "again", request.started);
      return respond(replay->view());
    }
    claim_ = verdict->claim;
    run(request);
  }

  void run(const Request& request) {
    self_ = shared_from_this();
    state_ = names_own_method(api_, request) ? State::running : State::routing;
    request.route->handler(api_, request, *this);
    state_ = State::running;
  }

  void end_stream(void (HttpExchange::*how)()) {
    const std::shared_ptr<ClaimedExchange> self = std::move(self_);
    if (claim_) claims_->finish(*claim_, nullptr, [] {});
    (recorder_.*how)();
  }

  ApiContext& api_;
  KeyClaims* const claims_;
  HttpExchange& recorder_;
  std::shared_ptr<ClaimedExchange> self_;
  std::optional<std::uint64_t> claim_;
  State state_ = State::claiming;
};

}  // namespace

void run_keyed_request(ApiContext& api, KeyClaims* claims, const Request& request, HttpExchange& exchange) {
  const std::string_view key = request.headers.idempotency_key;
  if (request.headers.idempotency_key_repeated)
    return respond_error(api, request, exchange,
                         Error(Errc::invalid_request, "Idempotency-Key: sent more than once"));
  if (!Idempotency::is_key(key))
    return respond_error(
        api, request, exchange,
        Error(Errc::invalid_request, "Idempotency-Key: expected 1 to 64 visible ASCII characters"));
  const Digest digest = keyed_request_digest(request);
  const bool gzip_accepted = accepts_gzip(request.headers.accept_encoding);
  const auto outcome = api.idempotency.begin(request.caller->subject, key, digest, exchange, gzip_accepted);
  if (outcome.recorder != nullptr) {
    Request plain = request;  // not compressed: the kept response must suit all clients
    plain.headers.accept_encoding = {};
    return std::make_shared<ClaimedExchange>(api, claims, *outcome.recorder)->start(plain, digest);
  }
  if (outcome.replay == nullptr && outcome.error.code() == Errc::overloaded)
    ++api.limit_hits.idempotency_keys;
  if (outcome.replay == nullptr) return respond_error(api, request, exchange, outcome.error);
  record_response(api, request.route, outcome.replay->status, request.trace, "again", request.started);
  respond_maybe_gzipped(exchange, gzip_accepted, *outcome.replay);
}

}  // namespace p2p
