// KeyClaims: where a node claims an Idempotency-Key for the whole cluster before it runs the request. The feature `service_store`
// implements it. Idempotency has the same rules for one node, and shares the functions below.
//
// Threads: the main loop. Each callback runs once, in bounded time, and possibly inside the call.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/secrets/digest.hpp"
#include "model/caller.hpp"
#include "net/http_server/http_server.hpp"

namespace p2p {

/// Why a request with a used key neither runs nor gets the first response.
enum class KeyRefusal : std::uint8_t {
  other_request,
  running,
  outcome_unknown,
  streamed,
  too_large,
  no_room
};
[[nodiscard]] Error key_refusal_error(KeyRefusal refusal);
/// `oldest_expires_in`: the time until there is room again.
[[nodiscard]] Error too_many_keys(std::chrono::nanoseconds oldest_expires_in);

/// Whether a repetition must not run the request again.
[[nodiscard]] bool is_final_response(const HttpResponse& response);
/// A replay checks no rights of the method, so the user's token with fewer rights must not get the response.
[[nodiscard]] Digest rights_digest(const Caller& caller);

inline constexpr std::string_view replayed_header = "Idempotency-Replayed: true\r\n";

struct KeptResponse {
  int status = 200;
  std::string content_type{}, headers{}, body{};

  [[nodiscard]] HttpResponse view() const {
    return {.status = status, .content_type = content_type, .headers = headers, .body = body};
  }
};

class KeyClaims {
 public:
  /// Valid during the call.
  struct Wanted {
    const Caller& caller;
    std::string_view token;
    bool is_own_token;  ///< this node has signed it
    std::string_view key;
    Digest request;  ///< of everything that a repetition must have in common
  };
  /// Without a `replay`, the request is to run.
  struct Verdict {
    std::optional<std::uint64_t> claim{};  ///< none: keys stay with each node
    std::optional<KeptResponse> replay{};
  };
  using Decided = std::move_only_function<void(Result<Verdict>)>;

  /// After an error, the request must not run.
  virtual void claim(const Wanted& wanted, Decided done) = 0;
  /// Each claim ends with one of these two. `done` runs when the other nodes can know of it or, if the writer is away, a moment
  /// later; the attempts then continue. `response` is null if it was streamed.
  virtual void finish(std::uint64_t claim, const HttpResponse* response, Job done) = 0;
  /// The request has not run, so its key is free again.
  virtual void release(std::uint64_t claim, Job done) = 0;

 protected:
  ~KeyClaims() = default;
};

}  // namespace p2p
