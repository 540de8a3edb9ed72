// AccountRecord: the file nodes/PORT/accounts/FOLDER, which says that the service's data is in its own account.
//
// Its first line is that account's data folder. Its second is the name of the service, or empty until the service has started.
// Release 1.5.0 wrote no second line, because it required the name of the folder.
//
// Threads: any; it uses the disk.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "hosting/accounts/account_choice.hpp"

namespace p2p {

class AccountRecord {
 public:
  static constexpr std::string_view folder_name = "accounts";

  /// `name`: of the service, if it is known.
  AccountRecord(AccountPolicy policy, std::string folder, std::string name = {})
      : policy_(std::move(policy)), folder_(std::move(folder)), name_(std::move(name)) {}

  [[nodiscard]] std::string path() const { return directory() + '/' + folder_; }
  /// Also true if that cannot be determined.
  [[nodiscard]] bool exists() const;
  /// The name with which the service has first started under its account; empty if it has not.
  [[nodiscard]] std::string first_name() const;
  [[nodiscard]] std::string own_data() const;
  /// The data folder under the node's account, which has the name of the service.
  [[nodiscard]] std::string old_data() const;

  /// A text that identifies the unfinished copy, and stays the same until `write`.
  [[nodiscard]] Result<std::string> begin_copy() const;
  [[nodiscard]] bool is_copying() const;
  [[nodiscard]] Result<void> write() const;
  /// The service has given up its account. The file becomes FOLDER.former, so that `backup` still finds the data.
  /// With `copy`, the data has returned to the node's account, and the next `begin_copy` gives that text.
  [[nodiscard]] Result<void> retire(const std::string& copy = {}) const;

 private:
  [[nodiscard]] std::string directory() const { return policy_.folder + '/' + std::string(folder_name); }
  [[nodiscard]] std::string copy_path() const { return directory() + "/." + folder_ + ".copy"; }

  AccountPolicy policy_;
  std::string folder_, name_;
};

/// Also true for a folder that cannot be read.
[[nodiscard]] bool has_data(const std::string& folder);

}  // namespace p2p
