#include "hosting/folder/open_beneath.hpp"

#include <cerrno>
#include <filesystem>
#include <system_error>

#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace p2p {
namespace {

/// For kernels before 5.6 and sandboxes without openat2: opens the path one component at a time.
UniqueFd open_by_parts(int folder, const std::string& relative, int flags) {
  UniqueFd at(::openat(folder, ".", O_PATH | O_DIRECTORY | O_CLOEXEC));
  for (std::size_t begin = 0; at;) {
    const auto slash = relative.find('/', begin);
    const std::string part = relative.substr(begin, slash - begin);
    if (part == ".." || part.empty()) {
      errno = EXDEV;
      return {};
    }
    if (slash == relative.npos)
      return UniqueFd(::openat(at.get(), part.c_str(), flags | O_NOFOLLOW | O_CLOEXEC));
    at = UniqueFd(::openat(at.get(), part.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    begin = slash + 1;
  }
  return {};
}

}  // namespace

UniqueFd open_folder(const std::string& path) {
  return UniqueFd(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

UniqueFd open_beneath(const UniqueFd& folder, const std::string& relative, int flags) {
  open_how how{};
  how.flags = static_cast<std::uint64_t>(static_cast<unsigned>(flags | O_CLOEXEC));
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS;
  const long fd = ::syscall(__NR_openat2, folder.get(), relative.c_str(), &how, sizeof how);
  if (fd < 0 && (errno == ENOSYS || errno == EPERM)) return open_by_parts(folder.get(), relative, flags);
  return UniqueFd(static_cast<int>(fd));
}

LinkTarget follow_links(const UniqueFd& folder, const std::string& relative) {
  namespace fs = std::filesystem;
  std::error_code error, ignored;
  const fs::path root = "/proc/self/fd/" + std::to_string(folder.get());
  const std::string below = fs::canonical(root, error).string() + '/';
  const std::string path = error ? std::string() : fs::canonical(root / relative, error).string();
  if (error) return {fs::read_symlink(root / relative, ignored).string(), {}, error.value()};
  return {path, path.starts_with(below) ? path.substr(below.size()) : std::string(), 0};
}

UniqueFd open_following(const UniqueFd& folder, const std::string& relative, int flags) {
  UniqueFd file = open_beneath(folder, relative, flags);
  if (file || (errno != ELOOP && errno != ENOTDIR)) return file;  // ENOTDIR: O_DIRECTORY, and a link is none
  const LinkTarget target = follow_links(folder, relative);
  errno = target.error != 0 ? target.error : EXDEV;
  return target.inside.empty() ? UniqueFd() : open_beneath(folder, target.inside, flags);
}

}  // namespace p2p
