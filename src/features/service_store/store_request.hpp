// A request to a service's store, and the errors that it can meet on its way.
//
// No I/O. Threads: any.
#pragma once

#include "database/store_rows.hpp"

namespace p2p {

inline constexpr std::size_t max_store_value_bytes = std::size_t{256} << 10;
/// In a value, and in a page. It leaves room for the messages in which they return.
inline constexpr std::size_t max_store_json_values = 90'000;

/// The store with the Idempotency-Keys of the cluster. It has the name of the built-in service, which no other service can have.
inline constexpr std::string_view key_store = "system";

[[nodiscard]] bool is_store_key(std::string_view text);

struct StoreChange {
  std::string key{};
  std::string value{};                   ///< as JSON; empty: the key is deleted
  std::optional<std::string> version{};  ///< as in StoreRequest
};

struct StoreRequest {
  /// `list`, `show` and `erase` are for administrators; without a key, the last two concern all entries. `list` and `show`
  /// give a StoreKeyList, and `erase` the number of keys.
  ///
  /// `key_order` carries a KeyOrder in `value` to the KeyRegister. Like a read, it is safe to repeat.
  enum class Verb { get, put, remove, keys, scan, write, list, show, erase, key_order };
  /// The methods of `_node`, in the order of Verb.
  static constexpr std::string_view methods[] = {"store_get",  "store_put",  "store_delete",
                                                 "store_keys", "store_scan", "store_write"};

  Verb verb = Verb::get;
  std::string store{};                   ///< the service's folder
  std::string key{};                     ///< or the prefix
  std::string value{};                   ///< as JSON
  std::optional<std::string> version{};  ///< that the entry must have; empty: it must be absent
  std::string node{};         ///< of the copy that asks; empty for an administrator, and for KeyRegister
  std::uint64_t epoch = 0;    ///< of that copy, as its node knows it
  std::string new_version{};  ///< of all keys that it puts
  std::string after{};        ///< for `scan`, `list` and `show`
  std::size_t limit = 0;      ///< likewise; 0: all entries, or an error if they are too many
  std::vector<StoreChange> changes{};  ///< of `write`

  [[nodiscard]] static Result<StoreRequest> read(std::string_view method, const Value& params);
  /// Between nodes. It lacks `node`, which the certificate gives.
  [[nodiscard]] Value message() const;
  [[nodiscard]] static Result<StoreRequest> read_message(const Value& message);
  [[nodiscard]] bool is_write() const {
    return verb == Verb::put || verb == Verb::remove || verb == Verb::write || verb == Verb::erase;
  }
  [[nodiscard]] bool empties_store() const { return verb == Verb::erase && key.empty(); }
  /// Of its keys and values.
  [[nodiscard]] std::size_t bytes() const;
  /// An empty key stands for all.
  [[nodiscard]] std::vector<std::string> written_keys() const;
};

/// forbidden unless the copy that asks is the one that is `placed` on its node.
[[nodiscard]] Result<void> check_store_epoch(const StoreRequest& request,
                                             std::optional<std::uint64_t> placed);

/// The request had no effect, and may be sent again.
[[nodiscard]] Error store_not_reached(const std::string& why);
[[nodiscard]] inline bool may_resend_to_store(const Error& error) {
  return error.detail()["reason"] == Value("no_writer");
}
/// The request was under way when `why` happened, so the outcome of a write is unknown.
[[nodiscard]] Error store_response_lost(bool is_write, const std::string& why);

}  // namespace p2p
