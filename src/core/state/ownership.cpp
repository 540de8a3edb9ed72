#include "state/ownership.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <string_view>

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/processes/user_name.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

std::unexpected<Error> refuse(const std::string& path, const std::string& reason,
                              const std::string& command) {
  return fail(Errc::unavailable, path + ": " + reason + "; run: " + command, {{"hint", command}});
}

std::string octal(mode_t mode) {
  char text[8] = {};
  std::snprintf(text, sizeof text, "%04o", static_cast<unsigned>(mode));
  return text;
}

Result<void> check_owner(const struct stat& facts, const std::string& path) {
  const uid_t uid = ::geteuid();
  if (facts.st_uid == uid) return {};
  return refuse(path,
                "belongs to " + user_in_words(facts.st_uid) + ", the node runs as " + user_in_words(uid),
                "chown " + name_of_uid(uid) + " " + shell_quote(path));
}

Result<void> check_kind(const struct stat& facts, const std::string& path, bool fits, const char* expected) {
  if (S_ISLNK(facts.st_mode)) return refuse(path, "is a symbolic link", "rm " + shell_quote(path));
  if (!fits)
    return refuse(path, std::string("is not a ") + expected,
                  "mv " + shell_quote(path) + " " + shell_quote(path + ".old"));
  return {};
}

constexpr int max_depth = 3;  // nodes/<port>/<file>
constexpr std::array unchecked_folders = std::to_array<std::string_view>({"build", "venv", "data", "run"});

struct CloseFolder {
  void operator()(DIR* folder) const noexcept { ::closedir(folder); }
};
using Folder = std::unique_ptr<DIR, CloseFolder>;

Result<void> scan(int folder, const fs::path& path, int depth);

Result<void> scan_entry(int folder, const std::string& name, const fs::path& path, int depth) {
  struct stat facts{};
  if (::fstatat(folder, name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) {
    if (errno == ENOENT) return {};  // another node has just renamed or removed it
    return system_failure(path.native(), "stat");
  }
  if (!S_ISDIR(facts.st_mode)) return check_file(facts, path.native());
  if (auto checked = check_directory(facts, path.native()); !checked) return checked;
  if (depth >= max_depth || std::ranges::find(unchecked_folders, name) != unchecked_folders.end()) return {};
  const UniqueFd next(::openat(folder, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (!next) return system_failure(path.native(), "open");
  return scan(next.get(), path, depth + 1);
}

Result<void> scan(int folder, const fs::path& path, int depth) {
  UniqueFd directory(::openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory) return system_failure(path.native(), "open");
  const Folder entries(::fdopendir(directory.get()));
  if (!entries) return system_failure(path.native(), "readdir");
  (void)directory.release();  // `entries` closes it
  while (const dirent* entry =
             ::readdir(entries.get())) {  // NOLINT(concurrency-mt-unsafe): a stream of its own
    const std::string name = entry->d_name;
    if (name == "." || name == "..") continue;
    if (name == "lost+found" && depth == 1) continue;  // of root, when the directory is a file system
    if (auto checked = scan_entry(folder, name, path / name, depth); !checked) return checked;
  }
  return {};
}

}  // namespace

std::string shell_quote(const std::string& text) {
  constexpr const char* plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./+,:@";
  if (!text.empty() && text.front() != '-' && text.find_first_not_of(plain) == std::string_view::npos)
    return text;
  std::string quoted = "'";
  for (const char c : text) c == '\'' ? quoted += "'\\''" : quoted += c;
  return quoted + "'";
}

Result<void> check_directory(const struct stat& facts, const std::string& path) {
  if (auto kind = check_kind(facts, path, S_ISDIR(facts.st_mode), "directory"); !kind) return kind;
  if (auto owner = check_owner(facts, path); !owner) return owner;
  const mode_t mode = facts.st_mode & 07777;
  if ((mode & ~mode_t{S_ISGID}) == 0700) return {};  // a volume of Kubernetes hands down its S_ISGID
  return refuse(path, "has mode " + octal(mode) + ", must be 0700", "chmod 700 " + shell_quote(path));
}

Result<void> check_file(const struct stat& facts, const std::string& path) {
  if (auto kind = check_kind(facts, path, S_ISREG(facts.st_mode), "regular file"); !kind) return kind;
  if (auto owner = check_owner(facts, path); !owner) return owner;
  const mode_t mode = facts.st_mode & 07777;
  if ((mode & ~mode_t{0600}) == 0 && (mode & 0400) != 0) return {};
  return refuse(path, "has mode " + octal(mode) + ", must be 0600", "chmod 600 " + shell_quote(path));
}

Result<void> scan_state(int folder, const fs::path& path) { return scan(folder, path, 1); }

}  // namespace p2p
