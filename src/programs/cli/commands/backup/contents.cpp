#include "cli/commands/backup/contents.hpp"

#include <algorithm>
#include <array>
#include <ranges>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "cli/commands/backup/layout.hpp"
#include "cli/output/cells.hpp"
#include "launcher/account_files.hpp"
#include "launcher/data_folder.hpp"

namespace p2p::backup {
namespace {

using Type = Entry::Type;

/// The folder of the archive that is the state directory.
Result<std::string> state_prefix(const std::vector<Entry>& all) {
  constexpr std::string_view sign = "cluster.json";
  std::set<std::string> prefixes;
  const std::string of_accounts = '/' + std::string(accounts_folder) + '/';
  for (const Entry& entry : all)
    if (const std::string path = '/' + entry.name;
        path.ends_with('/' + std::string(sign)) && !path.contains(of_accounts))
      prefixes.insert(entry.name.substr(0, entry.name.size() - sign.size()));
  if (prefixes.empty())
    return fail(Errc::invalid_params,
                "the archive contains no p2p_admin state directory: it has no cluster.json; use an archive "
                "made by 'p2p_admin backup'");
  // Services and their settings may have a file of that name too, and `earlier` has the keys of other clusters.
  const auto has_key = [&all](const std::string& prefix) {
    return std::ranges::find(all, prefix + "cluster.key", &Entry::name) != all.end();
  };
  constexpr std::size_t max_candidates = 1000;
  std::string found;
  bool is_found = false;
  for (const std::string& prefix : prefixes | std::views::take(max_candidates)) {
    if ((is_found && prefix.starts_with(found)) || ('/' + prefix).contains("/earlier/") || !has_key(prefix))
      continue;
    if (is_found)
      return bad_entry(
          prefix,
          "is a second state directory, and only one can be restored; unpack the one you need with tar");
    found = prefix;
    is_found = true;
  }
  if (!is_found)
    return fail(Errc::invalid_params, "the archive is incomplete: it has no cluster.key; use another backup");
  return found;
}

/// Adds the entry and its folders. No entry lies below a file or a link, so unpacking never follows one.
Result<void> add_entry(Tree& contents, const std::string& name, Entry entry) {
  for (auto slash = name.find('/'); slash != name.npos; slash = name.find('/', slash + 1)) {
    const auto folder =
        contents.entries.try_emplace(name.substr(0, slash), Entry{.name = {}, .type = Type::folder});
    if (folder.first->second.type != Type::folder)
      return bad_entry(entry.name, "has a path that goes through '" +
                                       shown_name(contents.prefix + folder.first->first) +
                                       "', which is not a folder; use an archive made by 'p2p_admin backup'");
  }
  if (contents.entries.size() > max_entries)
    return bad_entry(entry.name,
                     "exceeds the limit of " + std::to_string(max_entries) +
                         " files and folders in a backup; check that you chose the right archive");
  const auto [known, is_new] = contents.entries.try_emplace(name, entry);
  if (!is_new && (known->second.type != Type::folder || entry.type != Type::folder))
    return bad_entry(entry.name, "appears twice; use an archive made by 'p2p_admin backup'");
  if (entry.type != Type::folder) ++contents.files;
  contents.bytes += entry.size;
  return {};
}

Result<void> take_entry(Contents& contents, Entry entry) {
  const std::string name = entry.name.substr(contents.prefix.size());
  if (name.starts_with(lost_folder)) contents.lost.insert(name.substr(lost_folder.size()));
  if (name.starts_with(torn_folder) && launcher::parse_folder_name(name.substr(torn_folder.size())))
    contents.torn.insert(name.substr(torn_folder.size()));
  const Part part = part_of(name);
  if (name.empty() || part == Part::left_out) return {};
  if (entry.type == Type::file || entry.type == Type::folder)
    return add_entry(contents, name, std::move(entry));
  if (part != Part::service_data)
    return bad_entry(entry.name,
                     "is a link or a special file, which only a service's data folder may contain; use an "
                     "archive made by 'p2p_admin backup'");
  if (entry.type == Type::hard_link) {
    entry.target =
        entry.target.starts_with(contents.prefix) ? entry.target.substr(contents.prefix.size()) : "";
    const auto original = contents.entries.find(entry.target);
    if (original == contents.entries.end() || original->second.type != Type::file ||
        part_of(entry.target) != Part::service_data)
      return bad_entry(entry.name,
                       "is a hard link to something other than a service's data file; use an archive made by "
                       "'p2p_admin backup'");
  } else if (entry.type == Type::special || !is_link_within_service(name, entry.target)) {
    contents.skipped_files.insert(name);
    return {};
  }
  return add_entry(contents, name, std::move(entry));
}

/// `path`: of the entry below the accounts' folder, and so it starts with NAME@PORT.
Result<void> take_account_entry(Contents& contents, const std::string& path, Entry entry) {
  const std::string account = path.substr(0, path.find('/'));
  const std::string name = path.substr(std::min(path.size(), account.size() + 1));
  Tree& tree = contents.accounts[account];
  tree.prefix = entry.name.substr(0, entry.name.size() - path.size()) + account + '/';
  if (name.empty() && entry.type != Type::folder)
    return bad_entry(entry.name, "is not a folder; use an archive made by 'p2p_admin backup'");
  if (name.empty() || !launcher::is_data(name.substr(0, name.find('/')))) return {};
  if (entry.type == Type::hard_link) {
    entry.target = entry.target.starts_with(tree.prefix) ? entry.target.substr(tree.prefix.size()) : "";
    const auto original = tree.entries.find(entry.target);
    if (original == tree.entries.end() || original->second.type != Type::file)
      return bad_entry(
          entry.name,
          "is a hard link to something other than a file of the same service; use an archive made by "
          "'p2p_admin backup'");
  } else if (entry.type == Type::special ||
             (entry.type == Type::symbolic_link && !is_link_within_data(name, entry.target))) {
    contents.skipped_files.insert(launcher::state_root + ('/' + path));
    return {};
  }
  return add_entry(tree, name, std::move(entry));
}

/// Nothing unless the entry belongs to the folder of an account. Otherwise, its `path` as above.
std::optional<std::string> path_in_accounts(const Contents& contents, const Entry& entry) {
  if (contents.prefix.empty()) return std::nullopt;
  const std::string parent =
      contents.prefix.substr(0, contents.prefix.rfind('/', contents.prefix.size() - 2) + 1);
  const std::string prefix = parent + std::string(accounts_folder) + '/';
  if (!entry.name.starts_with(prefix)) return std::nullopt;
  std::string path = entry.name.substr(prefix.size());
  if (!launcher::parse_folder_name(path.substr(0, path.find('/')))) return std::nullopt;
  return path;
}

Result<void> unpack_folders(const Destination& destination) {
  const launcher::ActingAs acting(destination.account);
  for (const auto& [name, entry] :
       destination.tree->entries)  // sorted, so each folder comes before its entries
    if (entry.type == Type::folder && ::mkdir((destination.folder / name).c_str(), 0700) != 0)
      return system_failure((destination.folder / name).native(), "mkdir");
  return {};
}

Result<void> unpack_file(const Entry& entry, const std::string& path, const CopyContent& copy, bool may_run) {
  const UniqueFd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file) return system_failure(path, "open");
  if (auto copied = copy(file.get(), path); !copied) return copied;
  const timespec modified{entry.modified, 0};
  const std::array<timespec, 2> times{modified, modified};
  if (::fchmod(file.get(), may_run && (entry.mode & S_IXUSR) != 0 ? 0700 : 0600) != 0 ||
      ::futimens(file.get(), times.data()) != 0)
    return system_failure(path, "chmod");
  return {};
}

Result<void> unpack_links(const Destination& destination) {
  const launcher::ActingAs acting(destination.account);
  const std::filesystem::path& folder = destination.folder;
  for (const auto& [name, entry] : destination.tree->entries) {
    const std::string path = folder / name;
    if ((entry.type == Type::symbolic_link && ::symlink(entry.target.c_str(), path.c_str()) != 0) ||
        (entry.type == Type::hard_link && ::link((folder / entry.target).c_str(), path.c_str()) != 0))
      return system_failure(path, "link");
  }
  return {};
}

}  // namespace

Result<Contents> read_contents(int archive) {
  std::vector<Entry> all;
  const Result<void> read = read_archive(archive, [&all](const Entry& entry, const CopyContent&) {
    all.push_back(entry);
    return Result<void>();
  });
  if (!read) return fail(read.error());
  Result<std::string> prefix = state_prefix(all);
  if (!prefix) return fail(std::move(prefix.error()));
  Contents contents;
  contents.prefix = *std::move(prefix);
  for (Entry& entry : all) {
    if (entry.name.starts_with(contents.prefix)) {
      if (auto taken = take_entry(contents, std::move(entry)); !taken) return fail(std::move(taken.error()));
    } else if (const std::optional<std::string> path = path_in_accounts(contents, entry)) {
      if (auto taken = take_account_entry(contents, *path, std::move(entry)); !taken)
        return fail(std::move(taken.error()));
    } else if (entry.type != Type::folder) {
      if (contents.prefix.starts_with(entry.name + '/'))
        return bad_entry(entry.name,
                         "is not a folder, but the path of the state directory goes through it; use an "
                         "archive made by 'p2p_admin backup'");
      contents.outside.insert(entry.name.substr(0, entry.name.find('/', entry.name.find('/') + 1)));
    }
  }
  for (const std::string& name : contents.skipped_files)
    if (contents.entries.contains(name))
      return bad_entry(name,
                       "is a link or a special file, but the archive also uses it as a folder; use an "
                       "archive made by 'p2p_admin backup'");
  return contents;
}

std::size_t Contents::all_files() const {
  std::size_t count = files;
  for (const auto& [name, tree] : accounts) count += tree.files;
  return count;
}

std::uint64_t Contents::all_bytes() const {
  std::uint64_t count = bytes;
  for (const auto& [name, tree] : accounts) count += tree.bytes;
  return count;
}

Result<void> unpack_trees(int archive, const std::vector<Destination>& destinations) {
  std::size_t missing = 0;
  for (const Destination& destination : destinations) {
    if (auto made = unpack_folders(destination); !made) return made;
    for (const auto& [name, entry] : destination.tree->entries)
      if (entry.type == Type::file) ++missing;
  }
  ::lseek(archive, 0, SEEK_SET);
  const Result<void> read =
      read_archive(archive, [&](const Entry& entry, const CopyContent& copy) -> Result<void> {
        const auto to = std::ranges::find_if(
            destinations, [&](const Destination& each) { return entry.name.starts_with(each.tree->prefix); });
        if (entry.type != Type::file || to == destinations.end()) return {};
        const auto known = to->tree->entries.find(entry.name.substr(to->tree->prefix.size()));
        if (known == to->tree->entries.end() || known->second.type != Type::file ||
            known->second.size != entry.size)
          return {};
        --missing;
        const launcher::ActingAs acting(to->account);
        return unpack_file(entry, to->folder / known->first, copy,
                           to->account.has_value() || part_of(known->first) == Part::service_data);
      });
  if (!read) return read;
  if (missing != 0)
    return fail(Errc::invalid_params,
                "the archive has changed while it was read; try again when nothing is writing to it");
  for (const Destination& destination : destinations)
    if (auto linked = unpack_links(destination); !linked) return linked;
  return {};
}

Result<void> check_room(const std::filesystem::path& folder, std::uint64_t bytes,
                        const std::string& subject) {
  std::error_code error;
  const std::uintmax_t room = std::filesystem::space(folder, error).available;
  if (error || bytes <= room) return {};
  return fail(
      Errc::unavailable,
      fmt::format("{}: the archive needs {}, but only {} are free; free some disk space and try again",
                  subject, text_of_bytes(static_cast<double>(bytes)),
                  text_of_bytes(static_cast<double>(room))));
}

}  // namespace p2p::backup
