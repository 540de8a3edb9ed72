// EtcdKeySpace: the keys of a simulated etcd. It answers the requests of etcd's JSON gateway that the product sends.
// tests/simulation/etcd_contract_test.py runs the same cases against it and against the real etcd.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "base/result.hpp"

namespace p2p::sim {

class EtcdKeySpace {
 public:
  /// `path` follows /v3/. It throws for a path or a condition that it does not know.
  [[nodiscard]] Result<Value> answer(std::string_view path, const Value& request);
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

 private:
  struct Version {
    std::uint64_t revision = 0;
    std::optional<std::string> value;  ///< none: the key was deleted
  };
  using Keys = std::map<std::string, std::vector<Version>>;

  [[nodiscard]] Result<Value> transact(const Value& request);
  [[nodiscard]] Result<Value> run_alone(const std::string& kind, const Value& request);
  [[nodiscard]] Result<Value> compact(const Value& request);
  [[nodiscard]] Result<void> check_revisions(const Array& operations) const;
  [[nodiscard]] bool holds(const Value& condition) const;
  [[nodiscard]] Value read_range(const Value& request) const;
  /// Returns the number of deleted keys.
  std::size_t delete_range(const Value& request);
  [[nodiscard]] Value header() const;

  /// The keys of a request that exist at `revision`.
  [[nodiscard]] std::vector<std::pair<std::string, Version>> select(const Value& request,
                                                                    std::uint64_t revision) const;

  Keys keys_;
  std::uint64_t revision_ = 1, compacted_ = 0;
};

}  // namespace p2p::sim
