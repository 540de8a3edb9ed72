#include "cli/commands/deploy/git_command.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"
#include "base/processes/spawn.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds longest_git_run{30};
constexpr std::size_t max_git_output = std::size_t{64} << 20;

/// A hook of git passes on variables such as GIT_DIR, which name its own repository and not the folder's.
std::vector<std::string> git_environment() {
  // A partial clone would fetch missing objects, with a command that its configuration chooses.
  std::vector<std::string> all{"GIT_OPTIONAL_LOCKS=0", "GIT_NO_LAZY_FETCH=1", "GIT_ALLOW_PROTOCOL=none"};
  for (char** each = environ; *each != nullptr; ++each)
    if (const std::string_view entry(*each); !entry.starts_with("GIT_") || entry.starts_with("GIT_CONFIG_"))
      all.emplace_back(entry);
  return all;
}

Result<std::string> read_git_output(const Clock& clock, int from) {
  const auto deadline = clock.now() + longest_git_run;
  std::string text;
  for (std::array<char, 16384> piece{}; text.size() <= max_git_output;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - clock.now());
    if (left.count() <= 0)
      return fail(Errc::unavailable, fmt::format("git has not finished in {} s", longest_git_run.count()));
    pollfd waiting{.fd = from, .events = POLLIN, .revents = 0};
    if (::poll(&waiting, 1, static_cast<int>(left.count())) <= 0) continue;
    const ssize_t size = ::read(from, piece.data(), piece.size());
    if (size == 0) return text;
    if (size < 0 && errno != EINTR) return fail(Errc::unavailable, "the output of git cannot be read");
    if (size > 0) text.append(piece.data(), static_cast<std::size_t>(size));
  }
  return fail(Errc::too_large, fmt::format("git has printed more than {} MiB", max_git_output >> 20));
}

}  // namespace

Result<std::string> run_git(const Clock& clock, const std::filesystem::path& folder,
                            const std::vector<std::string>& words) {
  std::vector<std::string> arguments{
      "git", "-C", folder.string(), "-c", "core.fsmonitor=", "-c", "core.hooksPath=/dev/null"};
  arguments.insert(arguments.end(), words.begin(), words.end());
  std::array<int, 2> ends{-1, -1};
  const UniqueFd errors(::memfd_create("git-errors", MFD_CLOEXEC));
  if (!errors || ::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(Errc::unavailable, "cannot run git: " + std::generic_category().message(errno));
  const UniqueFd output(ends[0]);
  const auto pid = spawn_program({.arguments = std::move(arguments),
                                  .environment = git_environment(),
                                  .searches_path = true,
                                  .streams = {-1, ends[1], errors.get()}});
  ::close(ends[1]);
  if (!pid && pid.error().number == ENOENT) return fail(Errc::not_found, "git is not installed");
  if (!pid)
    return fail(Errc::unavailable, "cannot run git: " + std::generic_category().message(pid.error().number));
  Result<std::string> text = read_git_output(clock, output.get());
  if (!text) ::kill(-*pid, SIGKILL);
  int status = -1;
  while (::waitpid(*pid, &status, 0) < 0 && errno == EINTR) {
  }
  if (!text || (WIFEXITED(status) && WEXITSTATUS(status) <= 1)) return text;
  std::array<char, 300> said{};
  const ssize_t size = std::max<ssize_t>(::pread(errors.get(), said.data(), said.size(), 0), 0);
  return fail(Errc::unavailable,
              "git has failed: " + first_line({said.data(), static_cast<std::size_t>(size)}));
}

bool is_below_checkout(std::filesystem::path folder) {
  for (std::error_code error; !std::filesystem::exists(folder / ".git", error); folder = folder.parent_path())
    if (folder == folder.parent_path()) return false;
  return true;
}

}  // namespace p2p
