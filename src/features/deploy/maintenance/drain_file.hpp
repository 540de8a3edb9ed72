// DrainFile: the record of an operator's drain, by which the node is drained again after a restart.
//
// Threads:  the main loop, which waits for the disk.
// Lifetime: the state directory outlives it.
#pragma once

#include <optional>
#include <string>

#include "model/risk.hpp"
#include "state/state_dir.hpp"

namespace p2p {

class DrainFile {
 public:
  struct Record {
    bool is_complete = false;  ///< the node refuses calls; otherwise the drain must continue first
    Acceptance accept{};

    bool operator==(const Record&) const = default;
  };

  /// `home`: the node's folder in the state directory. A file that cannot be read counts as a drain that must continue.
  DrainFile(const StateDir& state, const std::string& home);

  [[nodiscard]] const std::optional<Record>& saved() const noexcept { return saved_; }
  /// Without a record, it deletes the file. It does nothing if `record` is saved already.
  [[nodiscard]] Result<void> save(const std::optional<Record>& record);

 private:
  [[nodiscard]] Result<void> remove() const;

  const StateDir& state_;
  const std::string name_;
  std::optional<Record> saved_;
};

}  // namespace p2p
