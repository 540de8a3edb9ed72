#include "client/method_call.hpp"

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "client/response_error.hpp"
#include "model/may_have_run.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

constexpr std::string_view lines_type = "application/x-ndjson";
constexpr std::chrono::milliseconds max_timeout{600'000}, response_margin{250};

Result<ClientRequest> call_request(P2PClient& client, const MethodCall& call) {
  const Result<MethodPath> path = MethodPath::parse(call.method);
  if (!path)
    return fail(Error(Errc::invalid_params, "'" + call.method + "' is not the name of a method")
                    .with("hint", "write service.method; 'p2p_admin methods' lists them"));
  Value envelope{{"params", call.params}, {"id", 1}};
  if (!call.target.empty()) envelope.set("target", call.target);
  // A request cannot ask for more, so only the method's own limit applies then. That is longer in a debugger.
  if (const auto left = client.time_left(); left && *left <= max_timeout)
    envelope.set("timeout_ms", left->count());
  ClientRequest request{.method = "POST", .target = "/rpc/" + path->text(), .body = json::dump(envelope)};
  if (call.no_cache) request.headers += "Cache-Control: no-cache\r\n";
  if (call.on_item) request.headers += fmt::format("Accept: {}, application/json;q=0.5\r\n", lines_type);
  return request;
}

/// While it lives, the client waits a little longer than the node, so that the node's error arrives.
class LongerWait {
 public:
  explicit LongerWait(P2PClient& client) : client_(client), is_limited_(client.time_left().has_value()) {
    if (is_limited_) client_.set_timeout(*client_.time_left() + response_margin);
  }
  LongerWait(const LongerWait&) = delete;
  LongerWait& operator=(const LongerWait&) = delete;
  ~LongerWait() {
    if (is_limited_)
      client_.set_timeout(std::max(*client_.time_left() - response_margin, std::chrono::milliseconds(1)));
  }

 private:
  P2PClient& client_;
  const bool is_limited_;
};

/// The lines of a streamed result: items, progress, and the envelope that ends it.
class StreamedCall {
 public:
  explicit StreamedCall(const MethodCall& call) : call_(call) {}

  bool handle_line(std::string_view line) {
    Result<Value> read = parse_response_body(line);
    if (!read) fault_ = read.error();
    if (!read) return false;
    if (const Value* item = read->find("item")) return call_.on_item(*item);
    if (const Value* progress = read->find("progress")) {
      if (call_.on_progress) call_.on_progress(*progress);
      return true;
    }
    envelope_ = *std::move(read);
    return true;
  }
  /// The final response. If it is missing, the connection was interrupted.
  [[nodiscard]] Result<Value> end(int status, const std::string& address) const {
    if (fault_) return fail(*fault_);
    if (!envelope_)
      return fail(Errc::node_unreachable, address + " closed the connection before the end of the response");
    if ((*envelope_)["error"].is_object()) return fail(parse_error_document((*envelope_)["error"], status));
    return *envelope_;
  }

 private:
  const MethodCall& call_;
  std::optional<Error> fault_;
  std::optional<Value> envelope_;
};

/// After a refusal: when the call may be repeated. nullopt: it may have run, or the refusal will not pass so soon.
std::optional<std::chrono::milliseconds> pause_before_repetition(const Error& error) {
  constexpr double longest_s = 5;
  const Value& after = error.detail()["retry_after"];
  const bool is_number = after.kind() == Value::Kind::integer || after.kind() == Value::Kind::real;
  const bool may_pass = error.code() == Errc::overloaded || error.code() == Errc::unavailable;
  if (!may_pass || may_have_run(error) != false || !is_number || after.as_double() > longest_s)
    return std::nullopt;
  return std::chrono::milliseconds(static_cast<std::int64_t>(after.as_double() * 1000));
}

Result<CallOutcome> call_once(P2PClient& client, const MethodCall& call) {
  if (auto token = client.authorization(); !token)
    return fail(token.error());  // not included in the measured time
  const Result<ClientRequest> request = call_request(client, call);
  if (!request) return fail(request.error());
  StreamedCall streamed(call);
  const LongerWait wait(client);
  const Clock& clock = client.loop().clock();
  const Instant sent_at = clock.now();
  const Result<ClientResponse> response =
      call.on_item ? client.stream(*request, lines_type,
                                   [&](std::string_view line) { return streamed.handle_line(line); })
                   : client.send(*request);
  if (!response) return fail(response.error());
  const bool was_stream =
      call.on_item && response->status < 400 && response->field("content-type").starts_with(lines_type);
  Result<Value> envelope = was_stream ? streamed.end(response->status, client.address())
                                      : parse_response(*response, client.address());
  if (!envelope) return fail(envelope.error());
  CallOutcome outcome;
  outcome.took = clock.now() - sent_at;
  outcome.result = (*envelope)["result"];
  outcome.node = response->field("x-p2p-node");
  outcome.path = response->field("x-p2p-path");
  outcome.trace_id = response->field("x-trace-id");
  outcome.age = response->field("age");
  outcome.reported_failure =
      response->field("p2p-outcome") == "failed" || (*envelope)["outcome"] == Value("failed");
  outcome.streamed =
      was_stream && outcome.result.is_null();  // other methods have their result in the response
  return outcome;
}

}  // namespace

Result<CallOutcome> call_method(P2PClient& client, const MethodCall& call) {
  constexpr int most_attempts = 3;
  for (int attempt = 1;; ++attempt) {
    Result<CallOutcome> outcome = call_once(client, call);
    if (outcome || attempt == most_attempts) return outcome;
    const auto pause = pause_before_repetition(outcome.error());
    const auto left = client.time_left();
    if (!pause || (left && *left <= *pause) || !client.wait(*pause)) return outcome;
  }
}

}  // namespace p2p
