// AuditCopies: each coordinator copies the audit records of the others into audit-copies/NODE.jsonl of its state directory, so that
// the record of a change outlives the disk of the coordinator that made it.
//
// Threads:  the main loop; files are used on the pool.
// Lifetime: the context outlives it.
// Limits:   a copy is a few seconds behind. It begins with the last `first_records`, and when it reaches `max_bytes`, it replaces
//           NODE.jsonl.1.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "feature/feature.hpp"

namespace p2p {

class AuditCopies {
 public:
  static constexpr std::uint64_t first_records = 10'000, max_bytes = 64'000'000;

  /// Registers its route.
  explicit AuditCopies(NodeContext& node);

  /// Call it once a second.
  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;
  /// The bytes that this process has copied.
  [[nodiscard]] std::uint64_t appended() const { return appended_; }
  /// The size of all copies. It blocks.
  [[nodiscard]] static std::uint64_t bytes_in(const StateDir& state);

 private:
  struct Copy {
    std::optional<std::uint64_t>
        last{};  ///< the number of its last record; none until the file has been read
    bool is_busy = false;
    std::string write_error{};
  };

  void send_records(const PeerCall& call, NodeDone reply);
  void request(const std::string& node);
  void append(const std::string& node, const Value& response);

  NodeContext& node_;
  std::map<std::string, Copy> copies_;
  std::uint64_t appended_ = 0;
  Instant ask_at_{};
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
