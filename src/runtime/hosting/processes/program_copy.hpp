// ProgramCopy: the private copy of its folder in which a program runs under the node's account, as it would in a unit.
// The old version thus keeps its files during an update, and what a program writes there is not a new version.
// A script runs from its folder instead, and uses its copy only when its successor has failed.
//
// Threads:  any; creating and destroying it block.
// Lifetime: destroying it sets aside the files that the program has written, and deletes the others.
#pragma once

#include <filesystem>
#include <string>

#include "hosting/accounts/account_package.hpp"
#include "hosting/folder/snapshot.hpp"

namespace p2p {

class ProgramCopy {
 public:
  /// Takes over the folder `work`.
  explicit ProgramCopy(std::string work) : work_(std::move(work)) {}
  ProgramCopy(const ProgramCopy&) = delete;
  ProgramCopy& operator=(const ProgramCopy&) = delete;
  ~ProgramCopy();

  [[nodiscard]] HostingResult<void> unpack(const AccountPackage& package);
  /// For a script: saves its `code`, and links to everything else in its `folder`, such as node_modules.
  [[nodiscard]] HostingResult<void> save_code(const Snapshot& code, const std::filesystem::path& folder);
  [[nodiscard]] const std::string& directory() const noexcept { return directory_; }
  /// As in Package.
  [[nodiscard]] const std::vector<std::string>& left_out() const noexcept { return left_out_; }

 private:
  std::string work_, directory_;
  std::vector<std::string> left_out_;
};

}  // namespace p2p
