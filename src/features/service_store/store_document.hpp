// The document that holds one service's store, and what requests do to it:
//
//   {"format": 1, "entries": {"KEY": ["VERSION", VALUE]}}
//
// No I/O. Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace p2p {

/// Each commit reads and writes a whole document, and every coordinator has all of them in memory.
inline constexpr std::size_t max_store_bytes = std::size_t{256} << 10,
                             max_bytes_of_stores = std::size_t{16} << 20;
inline constexpr std::string_view empty_store = R"({"format":1,"entries":{}})";

[[nodiscard]] bool is_store_key(std::string_view text);

struct StoreRequest {
  /// The last three are for administrators; without a key, `show` and `erase` concern all entries. `list` and `show`
  /// give a StoreKeyList, and `erase` the number of keys.
  enum class Verb { get, put, remove, keys, list, show, erase };
  /// The methods of `_node`, in the order of Verb.
  static constexpr std::string_view methods[] = {"store_get", "store_put", "store_delete", "store_keys"};

  Verb verb = Verb::get;
  std::string store{};                   ///< the service's folder
  std::string key{};                     ///< or the prefix
  std::string value{};                   ///< as JSON
  std::optional<std::string> version{};  ///< that the entry must have; empty: it must be absent
  std::string node{};                    ///< of the copy that asks; empty for an administrator
  std::uint64_t epoch = 0;               ///< of that copy, as its node knows it
  std::string new_version{};

  [[nodiscard]] static Result<StoreRequest> read(std::string_view method, const Value& params);
  /// Between nodes. It lacks `node`, which the certificate gives.
  [[nodiscard]] Value message() const;
  [[nodiscard]] static Result<StoreRequest> read_message(const Value& message);
  [[nodiscard]] bool is_write() const {
    return verb == Verb::put || verb == Verb::remove || verb == Verb::erase;
  }
};

struct StoreRound {
  std::vector<Result<Value>> results;  ///< one for each request; they count only when `text` is committed
  std::optional<std::string> text{};   ///< none: unchanged
};

/// Applies the requests in their order. `other_bytes`: the size of all other stores.
[[nodiscard]] StoreRound apply_to_store(std::string_view text, std::span<const StoreRequest> requests,
                                        std::size_t other_bytes);
/// None if the text is damaged, or has a newer format.
[[nodiscard]] std::optional<std::size_t> count_store_keys(std::string_view text);
[[nodiscard]] Error damaged_store(const std::string& name);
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
