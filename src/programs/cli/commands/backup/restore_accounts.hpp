// AccountRestore: gives the services with their own accounts the data that an archive has for them. It needs root.
//
// Root only stops the units, and provides each account and its empty folder. All work inside that folder is done as the account,
// with the RestoreFolder of `service restore`. So files get their owner from the kernel, and the replaced data is set aside.
//
// Threads:  one, since the user belongs to the whole process.
// Lifetime: destroying it deletes what has been unpacked and not put in place.
#pragma once

#include <string>
#include <vector>

#include "cli/commands/backup/contents.hpp"
#include "data_archive/restore_folder.hpp"
#include "launcher/launch_request.hpp"

namespace p2p::backup {

class AccountRestore {
 public:
  AccountRestore() = default;
  AccountRestore(const AccountRestore&) = delete;
  AccountRestore& operator=(const AccountRestore&) = delete;
  ~AccountRestore();

  /// Reads the archive again. It stops the programs whose data will be replaced, but changes no data yet. Data that the backup has
  /// only in part never replaces data on the disk, so such accounts are taken out of `contents`.
  [[nodiscard]] Result<void> unpack(int archive, Contents& contents);
  [[nodiscard]] Result<void> put_in_place();

  std::vector<std::string> stopped;   ///< services
  std::vector<std::string> replaced;  ///< the folders that have the former data

 private:
  struct Account {
    std::string path;
    launcher::UserIds user;
    UniqueFd data;  // only root can reach `path`
    RestoreFolder folder;
    UniqueFd incoming{};
  };

  [[nodiscard]] Result<void> prepare(const launcher::Request& service, const Tree& tree);

  std::vector<Account> accounts_;
};

}  // namespace p2p::backup
