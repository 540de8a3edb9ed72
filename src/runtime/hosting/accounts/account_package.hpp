// The files that a service under its own account gets, as archives: its unit cannot see the services folder.
//
// Threads: any; run on the pool.
#pragma once

#include <string>
#include <vector>

#include "archive/package.hpp"
#include "host/account_process.hpp"
#include "hosting/accounts/account_choice.hpp"
#include "hosting/folder/folder_listing.hpp"

namespace p2p {

/// For pip, compilers and tar, which need more than the service itself may use. Compiler limits their time and memory.
inline constexpr ProcessSettings::Limits limits_of_tools{
    .memory_mib = 0, .processes = 0, .tasks = 4096, .open_files = 0};
/// The archive with the library of a C++ service. No service can have this name.
inline constexpr const char* library_archive = "_library";

struct AccountPackage {
  AccountSpec spec;  ///< its first archive is the service's folder, under that folder's name
  std::string
      digest;  ///< changes with every file except service.toml and the page, which the node reads itself
  std::vector<std::string> left_out;
};

[[nodiscard]] HostingResult<AccountPackage> pack_service(const AccountPolicy& policy,
                                                         const std::string& services_dir,
                                                         const FolderListing& listing);

/// The `digest` of a package with these entries.
[[nodiscard]] std::string digest_of_entries(const std::vector<PackageEntry>& entries);

/// The archive is kept on the disk of `folder`, for as long as it is open.
[[nodiscard]] HostingResult<AccountSpec::Archive> pack_archive(std::string name, const std::string& folder);
/// Moves a staged library into an archive.
[[nodiscard]] HostingResult<AccountSpec::Archive> pack_library(const std::string& library);

}  // namespace p2p
