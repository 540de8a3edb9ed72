#include "files/source_tree.hpp"

#include <algorithm>
#include <cerrno>

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>
#include <sys/xattr.h>

#include "files/file_attributes.hpp"
#include "files/file_names.hpp"
#include "files/piece_reader.hpp"

namespace p2p {
namespace {

/// Sorted, last first.
Result<std::vector<std::string>> names_in_folder(ConfinedFolder& root, const std::string& path) {
  const Result<int> folder = root.folder(path);
  if (!folder) return fail(folder.error());
  const std::string shown = root.full_path(path);
  UniqueFd fd(::openat(*folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const auto close = [](DIR* open) { ::closedir(open); };
  const std::unique_ptr<DIR, decltype(close)> listing(fd ? ::fdopendir(fd.get()) : nullptr);
  if (!listing) return file_failure(shown, "reading the folder");
  (void)fd.release();
  std::vector<std::string> names;
  while (true) {
    errno = 0;
    const dirent* const entry = ::readdir(listing.get());  // NOLINT(concurrency-mt-unsafe): its own stream
    if (entry == nullptr) break;
    if (is_path_below(entry->d_name)) names.emplace_back(entry->d_name);
  }
  if (errno != 0) return file_failure(shown, "reading the folder");
  std::ranges::sort(names, std::greater());
  return names;
}

/// As with cp(1), these are not copied: the copy may have another owner, whose rights they would give away.
std::string special_bits_text(mode_t mode) {
  std::vector<std::string_view> names;
  if ((mode & S_ISUID) != 0) names.emplace_back("set-user-ID");
  if ((mode & S_ISGID) != 0) names.emplace_back("set-group-ID");
  if ((mode & S_ISVTX) != 0) names.emplace_back("sticky");
  if (names.empty()) return {};
  return fmt::format("without the {} {} of its source", fmt::join(names, " and "),
                     names.size() == 1 ? "bit" : "bits");
}

/// The offer of a file or folder.
Result<CopyMessage> offer_of_source(const struct stat& facts, std::string path, std::string_view shown) {
  CopyMessage offer{.op = CopyMessage::Op::folder,
                    .path = std::move(path),
                    .text = special_bits_text(facts.st_mode),
                    .mode = facts.st_mode & 0777};
  if (const std::string source(shown); ::listxattr(source.c_str(), nullptr, 0) > 0)
    for (const auto& [name, what] : {std::pair{acl_xattr, "ACL"}, {capability_xattr, "capabilities"}})
      if (has_xattr(source, name))
        offer.text += fmt::format("{}without the {} of its source", offer.text.empty() ? "" : ", ", what);
  if (S_ISDIR(facts.st_mode)) return offer;
  if (!S_ISREG(facts.st_mode))
    return fail(Errc::invalid_params, shown_bytes(shown) + ": not copied, because it is a " +
                                          (S_ISSOCK(facts.st_mode)   ? "socket"
                                           : S_ISFIFO(facts.st_mode) ? "named pipe"
                                                                     : "device"));
  offer.op = CopyMessage::Op::file;
  // Files in /proc and /sys occupy no blocks, and claim to be empty or to have the size of a page.
  if (facts.st_size != 0 && (facts.st_blocks != 0 || facts.st_size != ::getpagesize()))
    offer.size = size_of_file(facts);
  offer.is_sparse = has_holes(facts);
  return offer;
}

Result<CopyMessage> offer_of_link(int folder, const std::string& name, std::string path,
                                  std::string_view shown) {
  std::string target(max_copied_path, '\0');
  const ssize_t size = ::readlinkat(folder, name.c_str(), target.data(), target.size());
  if (size < 0) return file_failure(shown, "reading the link");
  target.resize(static_cast<std::size_t>(size));
  return CopyMessage{.op = CopyMessage::Op::link, .path = std::move(path), .text = std::move(target)};
}

}  // namespace

Result<OpenedFile> SourceEntry::open() const {
  if (root) return root->open_file(source.path);
  if (source.input < 0) return open_regular_file(AT_FDCWD, source.path, 0, source.path);
  OpenedFile file{UniqueFd(::fcntl(source.input, F_DUPFD_CLOEXEC, 0))};
  if (!file.fd || ::fstat(file.fd.get(), &file.facts) != 0) return file_failure(source.path, "reading");
  return file;
}

std::optional<SourceEntry> SourceTree::next() {
  while (!levels_.empty() || !sources_.empty()) {
    Result<std::optional<SourceEntry>> entry;
    if (levels_.empty()) {
      const CopySource source = std::move(sources_.back());
      sources_.pop_back();
      entry = enter_source(source);
    } else if (Level& level = levels_.back(); level.names.empty()) {
      levels_.pop_back();
    } else {
      const std::string path = joined_path(level.path, level.names.back());
      level.names.pop_back();
      entry = enter_name(path);
    }
    if (entry && *entry)
      if (auto unique = check_unique(**entry); !unique) entry = fail(unique.error());
    if (!entry) return SourceEntry{{.op = CopyMessage::Op::problem, .text = entry.error().message()}};
    if (*entry) return *std::move(entry);
  }
  return std::nullopt;
}

Result<std::optional<SourceEntry>> SourceTree::enter_source(const CopySource& source) {
  struct stat facts{};
  if (source.input >= 0) {
    SourceEntry entry{{.op = CopyMessage::Op::file, .path = source.path, .mode = 0666}, source};
    if (source.is_spooled && ::fstat(source.input, &facts) == 0) entry.offer.size = size_of_file(facts);
    return entry;
  }
  if (::stat(source.path.c_str(), &facts) != 0) {
    auto missing = file_failure(source.path, "reading");
    if (!has_wildcard(name_of_path(source.path)) || ::lstat(source.path.c_str(), &facts) == 0) return missing;
    if (auto expanded = expand_glob(source.path); !expanded) return fail(expanded.error());
    return std::nullopt;
  }
  root_name_ = means_contents(source.path) ? "" : name_of_path(source.path);
  Result<CopyMessage> offer = offer_of_source(facts, root_name_, source.path);
  if (!offer) return fail(offer.error());
  if (!S_ISDIR(facts.st_mode)) return SourceEntry{*std::move(offer), source};
  Result<ConfinedFolder> root = ConfinedFolder::open(source.path);
  if (!root) return fail(root.error());
  root_ = std::make_shared<ConfinedFolder>(*std::move(root));
  if (auto entered = enter_folder(""); !entered) return fail(entered.error());
  return SourceEntry{*std::move(offer)};
}

Result<void> SourceTree::check_unique(const SourceEntry& entry) {
  if (!may_collide_ || entry.offer.op == CopyMessage::Op::folder || offered_.insert(entry.offer.path).second)
    return {};
  return fail(Errc::conflict,
              shown_bytes(entry.shown()) + ": not copied, because an earlier source has the same target");
}

Result<void> SourceTree::expand_glob(const std::string& path) {
  Result<ConfinedFolder> parent = ConfinedFolder::open(parent_of_path(path));
  auto names = parent ? names_in_folder(*parent, "") : fail(parent.error());
  if (!names) return fail(names.error());
  const std::string glob = name_of_path(path);
  std::erase_if(*names, [&](const std::string& name) {
    return ::fnmatch(glob.c_str(), name.c_str(), FNM_PERIOD) != 0;
  });
  if (names->empty()) return fail(Errc::not_found, shown_bytes(path) + ": no file matches");
  for (const std::string& name : *names) sources_.push_back({parent->full_path(name)});
  return {};
}

Result<std::optional<SourceEntry>> SourceTree::enter_name(const std::string& path) {
  const std::string name = name_of_path(path), shown = root_->full_path(path),
                    copied = joined_path(root_name_, path);
  if (copied.size() > max_copied_path)
    return fail(Errc::too_large, shown_bytes(shown) + ": the path is too long");
  const Result<int> folder = root_->folder(parent_of_path(path));
  if (!folder) return fail(folder.error());
  struct stat facts{};
  if (::fstatat(*folder, name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0)
    return file_failure(shown, "reading");
  Result<CopyMessage> offer = S_ISLNK(facts.st_mode) ? offer_of_link(*folder, name, copied, shown)
                                                     : offer_of_source(facts, copied, shown);
  if (!offer) return fail(offer.error());
  if (S_ISDIR(facts.st_mode))
    if (auto entered = enter_folder(path); !entered) return fail(entered.error());
  return SourceEntry{*std::move(offer), {path}, root_};
}

Result<void> SourceTree::enter_folder(const std::string& path) {
  auto names = names_in_folder(*root_, path);
  if (!names) return fail(names.error());
  levels_.push_back({path, *std::move(names)});
  return {};
}

}  // namespace p2p
