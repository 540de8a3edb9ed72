// InstallationLoad: whether the files that a deployment has put into a folder have been loaded already.
//
//   1. A deployment exchanges the folder, and then needs seconds to delete the old one. On a shared services folder,
//      another node may have made the exchange.
//   2. The folder's watcher notices the new files, and loads them (`note_load`).
//   3. The deployment reports that it has finished (`claim`). The load of step 2 is the one that it waits for.
//
// The watcher ignores files that are not code, and services with reload = "manual". Step 3 then finds no load, and causes one.
//
// Pure. Threads: one.
#pragma once

#include <string>
#include <utility>

namespace p2p {

class InstallationLoad {
 public:
  /// `installation` is as in FolderListing. Only its first load counts.
  void note_load(const std::string& installation) {
    if (std::exchange(installation_, installation) != installation) is_unclaimed_ = true;
  }
  /// The loads so far no longer count, because they were cancelled or the files are about to change.
  void forget() { *this = {}; }
  /// Whether a load has begun that no deployment has waited for yet. If not, the caller begins one.
  [[nodiscard]] bool claim(const std::string& installation) {
    const bool is_same = std::exchange(installation_, installation) == installation;
    return std::exchange(is_unclaimed_, false) && is_same;
  }

 private:
  std::string installation_;
  bool is_unclaimed_ = false;
};

}  // namespace p2p
