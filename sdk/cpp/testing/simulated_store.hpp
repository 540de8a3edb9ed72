// The kit's store: each request takes the parameters of its method of `_node`, and throws Error. Limits and errors
// follow src/features/service_store, which tests/api/store_kits_test.py checks.
#pragma once

#include <map>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <p2p/error.hpp>

namespace p2p::detail {

inline void require_valid(bool is_valid, const std::string& message) {
  if (!is_valid) throw Error(Errc::invalid_params, message);
}

class SimulatedStore {
 public:
  Value get(const Value& params);
  Value keys(const Value& params);
  Value scan(const Value& params);
  Value put(const Value& params);
  Value remove(const Value& params);
  Value write(const Value& params);

  [[nodiscard]] Value values() const;
  void set_values(const Value& values);
  void fail_next(std::string_view reason, int times, bool applied);

 private:
  struct Entry {
    std::string version, json;  ///< empty: absent
  };
  struct Change {
    std::string key, json;  ///< no JSON: a deletion
    std::optional<std::string> version;
  };

  static Change read_change(bool is_put, const Value& params);
  [[nodiscard]] Entry find(const std::string& key) const;
  /// Both return the new versions. Only `commit` meets injected failures.
  Value commit(const std::vector<Change>& changes, bool names_conflict = false);
  Value apply(const std::vector<Change>& changes, bool names_conflict = false);
  void fail_if(bool applies);

  std::map<std::string, Entry> entries_;
  std::size_t bytes_ = 0;
  std::mt19937 random_{std::random_device()()};
  std::string reason_;
  int failures_left_ = 0;
  bool is_applied_ = false;
};

}  // namespace p2p::detail
