// Idempotency: a request with an Idempotency-Key runs only once. Its response is kept for 10 minutes and sent
// again when the same subject repeats the request with the same key. A different request with the key is a
// conflict, and so is a repetition while the first request still runs.
//
// One subject may use at most a quarter of all keys and bytes. When its bytes are used up, its oldest
// responses are dropped, but their keys stay, so that nothing runs twice. When its keys are used up, it must
// wait until the oldest is 10 minutes old.
//
// A request with a key runs to its end even when the client disconnects: the client will repeat it to get the
// response. Refusals of requests that have not run are not kept, because the client is expected to try again.
//
// Threads: its own loop.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/secrets/digest.hpp"
#include "base/time/clock.hpp"
#include "net/http_server/http_server.hpp"

namespace p2p {

class Idempotency {
 public:
  static constexpr std::chrono::minutes kept_for{10};
  /// Further keys are refused: dropping one could run its request twice.
  static constexpr std::size_t max_keys = 40'000;
  static constexpr std::size_t max_bytes = 16 * 1024 * 1024;  ///< of all kept responses
  static constexpr std::size_t subject_fraction = 4;  ///< one subject may use 1/4 of the keys and bytes
  /// bytes; a larger response is not kept, and a repetition is a conflict that says so
  static constexpr std::size_t max_response_bytes = 1024 * 1024;

  explicit Idempotency(const Clock& clock);
  Idempotency(const Idempotency&) = delete;
  Idempotency& operator=(const Idempotency&) = delete;
  ~Idempotency();

  struct Outcome {
    /// The first request: handle it and respond on this exchange, which keeps the response ...
    HttpExchange* recorder = nullptr;
    /// ... or a repetition: send this response; valid until the next call ...
    const HttpResponse* replay = nullptr;
    Error error{Errc::conflict, ""};  ///< ... or, when both are null, this error
  };
  /// `request` is a digest of everything that a repetition must have in common. Respond to
  /// `Outcome::recorder` without compression: it compresses for `exchange` as `gzip_accepted` says, and keeps
  /// the response uncompressed, since the next client may not accept gzip.
  [[nodiscard]] Outcome begin(std::string_view subject, std::string_view key, const Digest& request,
                              HttpExchange& exchange, bool gzip_accepted);

  /// Whether it is a valid key: 1 to 64 visible ASCII characters.
  [[nodiscard]] static bool is_key(std::string_view text) noexcept;
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }

 private:
  class Entry;
  /// What one subject uses.
  struct Usage {
    std::size_t keys = 0, bytes = 0;
    std::list<Entry*> completed;  // requests that have ended, oldest first
  };
  using Usages = std::map<std::string, Usage, std::less<>>;
  using Entries = std::map<std::string, std::unique_ptr<Entry>, std::less<>>;

  void forget_old();
  void forget(Entry& entry);
  [[nodiscard]] Error limit_reached(const std::list<Entry*>& oldest) const;

  const Clock& clock_;
  Usages usages_;  // only subjects with keys; outlives the entries, which refer to it
  Entries entries_;
  std::list<Entry*> completed_;  // requests that have ended, oldest first
  std::size_t bytes_ = 0;
  HttpResponse replayed_;
};

}  // namespace p2p
