// KeyIndex: what the writer knows of the rows in the store of keys, without their responses. It counts them against the limits, finds
// the expired ones, and saves a read before each write. It may be incomplete or out of date: every write is conditional on the row's
// version, so that never lets a request run twice.
//
// No I/O. Threads: one at a time.
#pragma once

#include <map>
#include <set>
#include <tuple>
#include <vector>

#include "service_store/request_keys/key_rules.hpp"

namespace p2p {

struct KeyRow {
  std::optional<KeyRecord> record{};  ///< none: there is no such row
  std::string version{};
};

class KeyIndex {
 public:
  /// Idempotency::max_bytes in base64.
  static constexpr std::size_t max_bytes = std::size_t{22} << 20;
  static constexpr std::size_t max_displaced = 64;  ///< by one response; each costs a write

  /// Part `number` of a response, from 1 on.
  [[nodiscard]] static std::string part_name(const std::string& id, std::size_t number);
  [[nodiscard]] static bool is_part(std::string_view name) { return name.contains('/'); }

  [[nodiscard]] KeyRow find(const std::string& name) const;
  /// Returns the size of the response that the row had. `bytes` replaces the size of the row's own.
  std::size_t note(const std::string& name, KeyRow row, std::optional<std::size_t> bytes = {});

  /// `overloaded` if there is no room for this key.
  [[nodiscard]] Result<void> check_room(const std::string& id, WallTime now) const;
  /// The rows of the same share that must give up their responses for this one, the largest and then the oldest first. None if there
  /// is no room even so.
  [[nodiscard]] std::optional<std::vector<std::string>> displaced_by(const std::string& id,
                                                                     std::size_t bytes) const;
  [[nodiscard]] std::vector<std::string> expired(WallTime now, std::size_t most) const;

 private:
  struct Entry {
    KeyRecord record;
    std::string version;
    std::size_t bytes;
  };
  using Entries = std::map<std::string, Entry>;
  struct Usage {
    std::size_t keys = 0, bytes = 0;
    std::set<std::pair<WallTime, std::string_view>> rows;  // the names are those in entries_
  };
  struct Share : Usage {
    std::set<std::tuple<int, WallTime, std::string_view>> responses;  // in the order of `displaced_by`
  };

  void add(const Entries::value_type& row);
  void remove(const Entries::value_type& row);

  Entries entries_;
  Usage all_;
  std::map<std::string, Share> shares_;  // only those with rows
};

}  // namespace p2p
