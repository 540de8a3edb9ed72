#include "service_layer/http/key_claims.hpp"

#include <utility>

namespace p2p {
namespace {

Error response_not_kept(const std::string& why) {
  return {Errc::conflict, "Idempotency-Key: the request with this key has run, but " + why +
                              "; with a new key, the request would run a second time"};
}

}  // namespace

Error key_refusal_error(KeyRefusal refusal) {
  switch (refusal) {
    case KeyRefusal::other_request:
      return {Errc::conflict, "Idempotency-Key: it was already used for a different request",
              Value{{"hint", "use a new key for each request"}}};
    case KeyRefusal::running:
      return {Errc::conflict,
              "Idempotency-Key: the first request with this key is still running; repeat the request in a "
              "second to get its response",
              Value{{"retry_after", 1}}};
    case KeyRefusal::outcome_unknown:
      return {Errc::conflict,
              "Idempotency-Key: outcome unknown: the node that accepted the first request with this key has "
              "stopped or is unreachable, and has reported no response; check whether the request has taken "
              "effect before you send it with a new key",
              Value{{"reason", "outcome_unknown"}}};
    case KeyRefusal::streamed:
      return response_not_kept("its response was streamed, and streams are not kept");
    case KeyRefusal::too_large: return response_not_kept("its response was too large to be kept");
    case KeyRefusal::no_room: return response_not_kept("there was no memory left to keep its response");
  }
  std::unreachable();
}

Error too_many_keys(std::chrono::nanoseconds oldest_expires_in) {
  return {
      Errc::overloaded,
      "Idempotency-Key: the request was refused because too many keys were used in the last 10 minutes, by "
      "you or by all users together; try again after the time in the Retry-After header",
      Value{{"retry_after", std::chrono::ceil<std::chrono::seconds>(oldest_expires_in).count()},
            {"reason", "too_many_keys"},
            {"sent", false}}};
}

/// The body of a refusal says whether the request may have run (src/core/model/may_have_run.hpp); within a text, the quotes would
/// be escaped.
bool is_final_response(const HttpResponse& response) {
  if (response.asks_to_repeat) return false;
  switch (response.status) {
    case 429: return false;
    case 503: return response.body.contains(R"("sent":true)");
    case 404:
      return !response.body.contains(R"("code":"service_not_found")") ||
             !response.body.contains(R"("sent":false)");
    case 502:
    case 504: return !response.body.contains(R"("sent":false)");
    default: return true;
  }
}

Digest rights_digest(const Caller& caller) {
  Sha256 rights;
  rights.add(role_name(caller.role)).add(std::to_string(caller.user_id));
  for (const Scope& scope : caller.scopes) rights.add(" ").add(scope.text);
  return rights.finish();
}

}  // namespace p2p
