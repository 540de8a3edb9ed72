// The rules of an Idempotency-Key in a cluster: the orders that nodes send to the writer, the record that it keeps, and what an order
// does to a record. Every order may arrive twice. docs/protocol/store.md has the formats.
//
// No I/O. Threads: any.
#pragma once

#include <variant>

#include "service_layer/http/idempotency.hpp"
#include "service_layer/http/key_claims.hpp"

namespace p2p {

/// A node renews the claims of its running requests. Without that, their outcome counts as unknown.
inline constexpr std::chrono::seconds key_renewal_interval{30}, key_lease{90};
/// Of a sealed response: the largest body, its headers, and their encoding.
inline constexpr std::size_t max_sealed_response = Idempotency::max_response_bytes * 3 / 2;

/// A key's id begins with its *share*, which names whose limits it counts against.
inline constexpr std::size_t key_share_length = 12, key_hash_length = 22;
[[nodiscard]] std::string key_share_of_user(std::string_view subject);
/// For the tokens that a worker has signed itself. They are valid only there, and it can give them any subject.
[[nodiscard]] std::string key_share_of_worker(std::string_view node);
[[nodiscard]] std::string key_hash(const Digest& digest);

[[nodiscard]] std::string_view key_refusal_name(KeyRefusal refusal);
[[nodiscard]] std::optional<KeyRefusal> key_refusal_of(const Value& name);

struct KeyOrder {
  enum class Kind : std::uint8_t { claim, renew, finish, release };

  Kind kind = Kind::claim;
  std::string id{};
  std::string attempt{};  ///< random; the same in all orders of one request
  std::string node{};     ///< not in the message: the sender's certificate gives it
  // Of a claim:
  std::string instance{};           ///< one start of the node
  std::string request{}, rights{};  ///< hashes
  std::string token{};              ///< with which a worker shows that the user has called it
  // Of `finish`:
  std::string response{};                    ///< sealed
  KeyRefusal missing = KeyRefusal::no_room;  ///< why there is no response

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static Result<KeyOrder> read(std::string_view text, std::string node);
};

/// The value of a key in the store. The rows with the later parts of a large response have only `until` and `response`.
struct KeyRecord {
  WallTime until{};
  std::string request{};
  std::string node{}, instance{}, attempt{};  ///< while the request runs
  std::string response{};                     ///< its first part
  std::size_t parts = 0;                      ///< those that follow
  KeyRefusal missing = KeyRefusal::no_room;

  [[nodiscard]] bool is_running() const { return !attempt.empty(); }
  [[nodiscard]] std::string text() const;
  /// What is invalid counts as expired.
  [[nodiscard]] static KeyRecord read(const Value& value);
  bool operator==(const KeyRecord&) const = default;
};

enum class KeyAction : std::uint8_t { nothing, replay, remove };
/// A record is to be stored. Unless the step is a refusal or a replay, a claim is granted.
using KeyStep = std::variant<KeyAction, KeyRefusal, KeyRecord>;

/// `is_holder_lost`: the process that runs the record's request is known to have ended, or to be unreachable.
[[nodiscard]] KeyStep next_key_step(const KeyOrder& order, const std::optional<KeyRecord>& record,
                                    bool is_holder_lost, WallTime now);

}  // namespace p2p
