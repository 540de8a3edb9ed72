#include "hosting/accounts/account_package.hpp"

#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "archive/package.hpp"
#include "base/files/file_io.hpp"
#include "base/secrets/digest.hpp"
#include "hosting/compiling/compile_command.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

struct StoredArchive {
  std::shared_ptr<const UniqueFd> file;
  std::vector<std::string> left_out;
};

/// Packs `folder` into a file on the disk of `place`.
HostingResult<StoredArchive> store_archive(const std::string& folder, const std::string& place,
                                           std::vector<PackageEntry>* entries = nullptr) {
  const Result<UniqueFd> file = create_unnamed_file(place);
  if (!file) return failed_step("load", file.error().message());
  Result<void> written;
  const auto write = [&](std::string_view piece, std::size_t expected) {
    if (expected > small_package_bytes) written = check_room_for_package(place, piece.size());
    if (written) written = write_all(file->get(), piece, place);
    return written;
  };
  Result<Package> package = pack_folder(folder, write, entries);
  if (!package) return failed_step(written ? "folder" : "load", package.error().message());
  // Read-only, so that a service cannot change the files of its next start.
  UniqueFd reader(::open(fmt::format("/proc/self/fd/{}", file->get()).c_str(), O_RDONLY | O_CLOEXEC));
  if (!reader) return failed_step("load", system_failure(place, "open").error().message());
  return StoredArchive{std::make_shared<const UniqueFd>(std::move(reader)), std::move(package->left_out)};
}

/// Also finds links that .deployignore names, which would still reach the compiler.
HostingResult<void> check_links_stay_inside(const fs::path& folder, const FolderListing& listing) {
  std::error_code error;
  const std::string root = fs::canonical(folder, error).native() + '/';
  for (const std::string& file : listing.files)
    if (!fs::canonical(folder / file, error).native().starts_with(root))
      return failed_step("folder",
                         "leads out of the service's folder, which is all that its account gets; replace the "
                         "symbolic link with a copy",
                         listing.name + '/' + file);
  return {};
}

}  // namespace

std::string digest_of_entries(const std::vector<PackageEntry>& entries) {
  Sha256 digest;
  for (const PackageEntry& entry : entries)
    if (entry.path != service_toml_name)
      digest.add(fmt::format("{}{}{} {}{}", entry.path, '\0', entry.mode, entry.content, '\0'));
  return hex(as_text(digest.finish()));
}

HostingResult<AccountPackage> pack_service(const AccountPolicy& policy, const std::string& services_dir,
                                           const FolderListing& listing) {
  const std::string folder = services_dir + '/' + listing.name;
  if (auto checked = check_links_stay_inside(folder, listing); !checked) return failed_step(checked.error());
  std::vector<PackageEntry> entries;
  auto package = store_archive(folder, policy.folder, &entries);
  if (!package) return failed_step(package.error());
  std::erase_if(package->left_out, [](const std::string& path) { return path.ends_with("__pycache__/"); });
  if (listing.has_page())
    std::erase_if(entries, [](const PackageEntry& entry) { return entry.path.starts_with("ui/"); });
  return AccountPackage{{policy.port, listing.name, {{listing.name, package->file}}},
                        digest_of_entries(entries),
                        std::move(package->left_out)};
}

HostingResult<AccountSpec::Archive> pack_archive(std::string name, const std::string& folder) {
  const auto archive = store_archive(folder, folder);
  if (!archive) return failed_step("load", archive.error().message);
  return AccountSpec::Archive{std::move(name), archive->file};
}

HostingResult<AccountSpec::Archive> pack_library(const std::string& library) {
  const fs::path folder = library + ".pack";
  std::error_code error;
  fs::create_directory(folder, error);
  if (!error) fs::rename(library, folder / library_name, error);
  auto archive = error ? failed_step("load", "the state directory cannot be written: " + error.message())
                       : pack_archive(library_archive, folder);
  fs::remove_all(folder, error);
  fs::remove(library, error);
  return archive;
}

}  // namespace p2p
