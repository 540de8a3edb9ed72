#include "deploy/machine/folder_content.hpp"

#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/folder_cursor.hpp"
#include "archive/package_listing.hpp"
#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/files/unique_fd.hpp"
#include "base/secrets/digest.hpp"
#include "deploy/plans/program_facts.hpp"
#include "hosting/accounts/account_package.hpp"

namespace p2p {
namespace {

/// syncfs also waits for what other programs write, but more files than this would take longer one by one.
constexpr std::size_t max_single_syncs = 1000;

FolderContent content_with(const std::filesystem::path& folder, std::vector<PackageEntry> entries) {
  Sha256 digest;
  for (const PackageEntry& entry : entries)
    digest.add(fmt::format("{}{}{} {} {} {}", entry.path, '\0', entry.type, entry.mode, entry.content.size(),
                           entry.content));
  FolderContent content{.files = hex(as_text(digest.finish()))};
  if (is_program_folder(folder)) content.program_digest = digest_of_entries(entries);
  content.entries = std::move(entries);
  return content;
}

/// `written`: its files that are not links to synced ones.
Result<void> sync_unpacked(const std::filesystem::path& folder, std::span<const PackageEntry> entries,
                           const std::vector<std::string>& written) {
  if (written.size() > max_single_syncs) {
    const UniqueFd open(::open(folder.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    if (!open || ::syncfs(open.get()) != 0) return system_failure(folder.native(), "sync");
    return {};
  }
  for (const std::string& path : written)
    if (auto synced = sync_path(folder / path); !synced) return synced;
  for (const PackageEntry& entry : entries)
    if (auto synced = entry.type == S_IFDIR ? sync_path(folder / entry.path) : Result<void>(); !synced)
      return synced;
  return {};
}

}  // namespace

bool is_program_folder(const std::filesystem::path& folder) {
  const std::filesystem::path settings = folder / "service.toml";
  std::error_code error;
  return std::filesystem::is_regular_file(settings, error) &&
         ProgramFacts::of(read_text(settings)).has_value();
}

FolderContent pack_content(const std::filesystem::path& folder) {
  std::vector<PackageEntry> entries;
  if (const Result<Package> packed = pack_folder(folder, {}, &entries)) {
    FolderContent content = content_with(folder, std::move(entries));
    content.hash = packed->hash;
    return content;
  }
  struct stat facts{};
  if (::lstat(folder.c_str(), &facts) != 0) return {};
  return {hex(as_text(sha256("inode " + std::to_string(facts.st_ino))))};
}

FolderContent list_content(const std::filesystem::path& folder, std::span<const PackageEntry> known) {
  Result<std::vector<PackageEntry>> entries = list_folder_entries(folder, known);
  return entries ? content_with(folder, *std::move(entries)) : FolderContent();
}

std::string stamp_of_entries(const std::filesystem::path& folder, std::span<const PackageEntry> entries) {
  Sha256 digest;
  FolderCursor cursor(folder);
  for (const PackageEntry& entry : entries) {
    struct stat facts{};
    const auto [parent, name] = cursor.find(entry.path);
    (void)::fstatat(parent, name, &facts, AT_SYMLINK_NOFOLLOW);
    digest.add(fmt::format("{} {} {} {}.{}\n", facts.st_ino, facts.st_mode, facts.st_size,
                           facts.st_mtim.tv_sec, facts.st_mtim.tv_nsec));
  }
  return std::string(as_text(digest.finish()));
}

Result<FolderContent> unpack_durably(const ArchiveFile& archive, const std::filesystem::path& folder,
                                     const EarlierFiles& earlier) {
  const auto listing = listing_of(archive, FileHashes::included);
  if (!listing) return fail(listing.error());
  if (::mkdir(folder.c_str(), 0700) != 0) return system_failure(folder.native(), "mkdir");
  const Result<std::vector<std::string>> written = unpack_changes(archive, folder, earlier);
  if (!written) return fail(written.error());
  if (auto synced = sync_unpacked(folder, (*listing)->entries, *written); !synced)
    return fail(synced.error());
  // Not simply the listing: an archive from another tool may have files that `pack_folder` leaves out.
  return list_content(folder, (*listing)->entries);
}

Result<void> sync_path(const std::filesystem::path& path) {
  const UniqueFd open(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!open) return system_failure(path.native(), "open");
  return sync_file(open.get(), path.native());
}

}  // namespace p2p
