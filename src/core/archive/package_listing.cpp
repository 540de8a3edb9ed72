// An archive is checked as a whole before anything is made of it: nothing lies below a file or a symbolic link, and no name
// occurs twice.
#include "archive/package_listing.hpp"

#include <algorithm>
#include <filesystem>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "archive/package_reader.hpp"
#include "base/memory/returned_memory.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

class PackageLister {
 public:
  PackageLister(const ArchiveFile& archive, FileHashes hashes) : reader_(archive), hashes_(hashes) {
    entries_[""] = {};
  }

  Result<PackageListing> list() {
    for (;;) {
      const Result<bool> has_entry = reader_.next();
      if (!has_entry) return fail(has_entry.error());
      if (!*has_entry) break;
      if (auto taken = take(reader_.name(), reader_.entry()); !taken) return fail(taken.error());
    }
    PackageListing listing{.entries = {}, .files = {}, .unpacked_bytes = size_, .hashes = hashes_};
    listing.entries.reserve(entries_.size());
    for (auto& [name, found] : entries_) {
      if (found.entry.type == S_IFREG) listing.files.push_back({listing.entries.size(), found.position});
      listing.entries.push_back(std::move(found.entry));
    }
    std::ranges::sort(listing.files, {}, &PackageListing::File::position);
    if (listing.entries.size() > small_package_files) count_large_buffer_freed();
    return listing;
  }

 private:
  struct Found {
    PackageEntry entry;
    std::uint64_t position = 0;
  };

  Result<void> take(const std::string& name, archive_entry* from) {
    if (libarchive.entry_hardlink(from) != nullptr) return bad_package(name, "is a hard link");
    PackageEntry entry{.path = name,
                       .type = libarchive.entry_filetype(from),
                       .mode = package_mode(libarchive.entry_mode(from))};
    if (entry.type == S_IFREG) {
      entry.size = static_cast<std::size_t>(libarchive.entry_size(from));
      if (auto read = read_content(entry); !read) return read;
    } else if (entry.type == S_IFLNK) {
      const char* const target = libarchive.entry_symlink(from);
      entry.content = target == nullptr ? "" : target;
      if (entry.content.empty()) return bad_package(name, "is a symbolic link with an empty target");
      if (entry.content.starts_with('/'))
        return bad_package(name,
                           "is a symbolic link to an absolute path, outside the service's folder; use a "
                           "relative link, or replace it with a copy");
      if (entry.content.size() > max_package_path)
        return bad_package(name, fmt::format("is a symbolic link whose target path is longer than {} bytes",
                                             max_package_path));
    } else if (entry.type != S_IFDIR) {
      return bad_package(name, "is neither a file, a folder nor a symbolic link");
    }
    // Folders that the archive does not list are created too, so they count.
    for (auto slash = name.find('/'); slash != name.npos; slash = name.find('/', slash + 1))
      if (auto added = add({.path = name.substr(0, slash)}, false); !added) return added;
    return add(entry, true);
  }

  Result<void> read_content(PackageEntry& entry) {
    // A sparse file is larger than its place in the archive.
    if (entry.size > max_package_bytes - size_)
      return bad_package("the archive", "expands to more than 1 GiB");
    size_ += entry.size;
    Sha256 sum;
    const Result<void> read = reader_.each_piece([&](std::string_view piece) -> Result<void> {
      if (hashes_ == FileHashes::included) sum.add(piece);
      return {};
    });
    if (hashes_ == FileHashes::included) entry.content = as_text(sum.finish());
    return read;
  }

  Result<void> add(const PackageEntry& entry, bool is_listed) {
    const auto [known, is_new] = entries_.try_emplace(entry.path, entry, reader_.position());
    if (!is_new && (known->second.entry.type != S_IFDIR || entry.type != S_IFDIR))
      return bad_package(entry.path, known->second.entry.type == S_IFDIR || entry.type == S_IFDIR
                                         ? "is in the archive both as a folder and as a file or link"
                                         : "is in the archive twice");
    if (is_listed) known->second.entry.mode = entry.mode;
    if (is_new) names_ += entry.path.size() + (entry.type == S_IFLNK ? entry.content.size() : 0);
    if (names_ > max_package_names)
      return bad_package("the archive", "contains more than 40 MiB of file names");
    if (entries_.size() - 1 > max_package_files)
      return bad_package("the archive", fmt::format("contains more than {} files", max_package_files));
    return {};
  }

  PackageReader reader_;
  std::map<std::string, Found> entries_;
  FileHashes hashes_;
  std::size_t size_ = 0, names_ = 0;
};

/// The entry that `path` leads to; null when there is none.
const PackageEntry* resolve_entry(const std::vector<PackageEntry>& entries, std::string path) {
  constexpr int most_links = 40;  // as in Linux
  for (int links = 0; links <= most_links; ++links) {
    const auto found = std::ranges::find_if(entries, [&](const PackageEntry& entry) {
      return entry.path == path || (entry.type == S_IFLNK && path.starts_with(entry.path + '/'));
    });
    if (found == entries.end()) break;
    if (found->type != S_IFLNK) return &*found;
    const std::string target = found->content + path.substr(found->path.size());
    path = (fs::path(found->path).parent_path() / target).lexically_normal();
  }
  return nullptr;
}

}  // namespace

Result<std::shared_ptr<const PackageListing>> listing_of(const ArchiveFile& archive, FileHashes hashes) {
  if (auto known = archive.known_listing(); known && known->hashes >= hashes) return known;
  if (auto loaded = load_libarchive(); !loaded) return fail(loaded.error());
  Result<PackageListing> listed = PackageLister(archive, hashes).list();
  if (!listed) return fail(listed.error());
  auto listing = std::make_shared<const PackageListing>(*std::move(listed));
  archive.remember(listing);
  return listing;
}

Result<std::string> hash_and_list(const ArchiveFile& archive, FileHashes hashes) {
  Sha256 sum;
  std::uint64_t hashed = 0;
  const ArchiveFile hashing(archive.size(), [&](std::uint64_t offset, std::size_t max_bytes) {
    Result<std::string> piece = archive.read(offset, max_bytes);
    if (piece && offset == hashed) {
      sum.add(*piece);
      hashed += piece->size();
    }
    return piece;
  });
  if (const auto listing = listing_of(hashing, hashes)) archive.remember(*listing);
  for (;;) {  // what follows the last entry, or the first error
    const Result<std::string> rest = hashing.read(hashed, package_piece);
    if (!rest) return fail(rest.error());
    if (rest->empty()) return hex(as_text(sum.finish()));
  }
}

Result<std::vector<PackageEntry>> list_package(const ArchiveFile& archive) {
  const auto listing = listing_of(archive, FileHashes::included);
  if (!listing) return fail(listing.error());
  return (*listing)->entries;
}

Result<bool> is_large_package(const ArchiveFile& archive) {
  if (archive.size() > small_package_bytes) return true;
  const auto listing = listing_of(archive, FileHashes::omitted);
  if (!listing) return fail(listing.error());
  return (*listing)->entries.size() - 1 > small_package_files ||
         (*listing)->unpacked_bytes > small_package_bytes;
}

Result<std::string> read_package_file(const ArchiveFile& archive, const std::string& path,
                                      std::size_t max_bytes) {
  const auto listed = listing_of(archive, FileHashes::omitted);
  if (!listed) return fail(listed.error());
  const PackageListing& listing = **listed;
  const PackageEntry* const entry = resolve_entry(listing.entries, path);
  const auto file = std::ranges::find_if(
      listing.files, [&](const PackageListing::File& each) { return &listing.entries[each.entry] == entry; });
  if (file == listing.files.end()) return fail(Errc::not_found, "package: no file " + path);
  if (entry->size > max_bytes) return fail(Errc::too_large, "package: " + path + " is too large");
  PackageReader reader(archive, file->position);
  if (auto found = reader.advance_to(*entry); !found) return fail(found.error());
  std::string content;
  const Result<void> read = reader.each_piece([&](std::string_view piece) {
    content += piece;
    return Result<void>();
  });
  if (!read) return fail(read.error());
  return content;
}

}  // namespace p2p
