#include "config/guarded_file.hpp"

#include <cerrno>
#include <optional>
#include <system_error>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/read_only_mount.hpp"
#include "base/files/unique_fd.hpp"
#include "base/processes/user_name.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

std::unexpected<Error> refuse_file(std::string what) { return fail(Errc::invalid_params, std::move(what)); }
std::unexpected<Error> refuse_file(const std::string& what, int number) {
  return refuse_file(what + ": " + std::generic_category().message(number));
}

struct Risk {
  std::string what, command;  ///< the command removes it
};

std::optional<Risk> find_risk(const struct stat& facts, const std::string& path, Guard guard) {
  const uid_t uid = ::geteuid();
  if (facts.st_uid != uid && facts.st_uid != 0)
    return Risk{"belongs to " + user_in_words(facts.st_uid) + ", who can change it",
                "chown " + name_of_uid(uid) + ' ' + shell_quote(path)};
  if ((facts.st_mode & 0022) != 0)
    return Risk{"other users can change it", "chmod go-w " + shell_quote(path)};
  if (guard == Guard::secret && (facts.st_mode & 0007) != 0)
    return Risk{"every user can read this secret", "chmod 600 " + shell_quote(path)};
  return std::nullopt;
}

}  // namespace

bool is_mounted_secret(int file, const struct stat& facts) {
  const bool is_trusted = facts.st_uid == 0 || facts.st_uid == ::geteuid();
  return (is_trusted && (facts.st_mode & 0222) == 0) || is_on_read_only_mount(file);
}

Result<GuardedFile> read_guarded(const std::string& path, Guard guard, std::size_t limit) {
  // O_NONBLOCK: opening a named pipe without a writer would block forever.
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
  if (file.get() < 0) {
    if (errno == ENOENT || errno == ENOTDIR) return fail(Errc::not_found, "the file does not exist");
    return refuse_file("cannot be read", errno);
  }
  struct stat facts{};
  if (::fstat(file.get(), &facts) != 0) return refuse_file("cannot be checked", errno);
  if (!S_ISREG(facts.st_mode)) return refuse_file("is not a regular file");
  const bool is_mounted = is_mounted_secret(file.get(), facts);
  const std::optional<Risk> risk = find_risk(facts, path, guard);
  if (risk && !is_mounted) return refuse_file(risk->what + "; run: " + risk->command);
  if (facts.st_size > static_cast<off_t>(limit))
    return refuse_file("is over " + std::to_string(limit) + " bytes: too large");
  GuardedFile read{.text = std::string(limit + 1, '\0'),
                   .is_world_readable = (facts.st_mode & 0004) != 0,
                   .is_mounted = is_mounted,
                   .warning = risk ? risk->what : ""};
  std::size_t size = 0;
  while (size < read.text.size()) {
    const ssize_t count = ::read(file.get(), read.text.data() + size, read.text.size() - size);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return refuse_file("cannot be read", errno);
    if (count == 0) break;
    size += static_cast<std::size_t>(count);
  }
  if (size > limit) return refuse_file("is over " + std::to_string(limit) + " bytes: too large");
  read.text.resize(size);
  return read;
}

}  // namespace p2p
