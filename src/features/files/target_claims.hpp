// TargetClaims: what one copy puts into each file. Through links, several targets can lead to one file, and a later one
// must not undo an earlier one. Threads: any.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <tuple>

#include "files/existing_entry.hpp"

namespace p2p {

class TargetClaims {
 public:
  struct Claim {
    std::string shown;     ///< the target, before links were followed
    std::string contents;  ///< equal for equal entries; empty when unknown
    mode_t mode = 0;       ///< that it gives to a new file
    bool is_new = false;
  };

  /// Fails when another target has claimed `entry` for a different result.
  [[nodiscard]] Result<void> add(const ExistingEntry& entry, bool includes_hard_links, const Claim& claim);

 private:
  using Key = std::tuple<dev_t, ino_t, std::string>;  // a file, or a folder and a path in it
  std::mutex mutex_;
  std::map<Key, Claim> claims_;
};

}  // namespace p2p
