#include "cli/commands/deploy/folder_commit.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <optional>
#include <ranges>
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
#include "deploy/routes/deployment_request.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds longest_git_run{30};
constexpr std::size_t max_git_output = std::size_t{64} << 20, max_submodule_depth = 8;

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

/// Its output. Exit status 1 is no error: it means that a query has found nothing.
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

/// Of an output with -z.
std::vector<std::string_view> git_records(const std::string& output) {
  std::vector<std::string_view> records;
  for (const auto record : std::views::split(output, '\0'))
    if (!record.empty()) records.emplace_back(record.begin(), record.end());
  return records;
}

/// `git status` would pass changed files through the commands of filters.
Result<std::vector<std::string>> options_without_filters(const Clock& clock,
                                                         const std::filesystem::path& folder) {
  const Result<std::string> keys =
      run_git(clock, folder, {"config", "-z", "--name-only", "--get-regexp", "^filter\\."});
  if (!keys) return fail(keys.error());
  std::vector<std::string> options;
  for (const std::string_view key : git_records(*keys)) {
    if (key.contains('=')) return fail(Errc::invalid_params, "git has a filter with '=' in its name");
    options.insert(options.end(), {"-c", std::string(key) + '='});
  }
  return options;
}

bool is_left_out_path(const std::vector<std::string>& sorted, const std::string& path) {
  for (std::size_t end = path.find('/'); end != path.npos; end = path.find('/', end + 1))
    if (std::ranges::binary_search(sorted, path.substr(0, end + 1))) return true;
  return std::ranges::binary_search(sorted, path) || std::ranges::binary_search(sorted, path + '/');
}

/// Of `folder / inner`. `inner` is empty, or the path of a submodule with a final '/'.
Result<bool> has_uncommitted_files(const Clock& clock, const std::filesystem::path& folder,
                                   const std::string& inner, const std::vector<std::string>& left_out,
                                   std::size_t depth) {
  if (depth > max_submodule_depth) return fail(Errc::too_large, "its submodules are nested too deeply");
  const std::filesystem::path here = folder / inner;
  const Result<std::string> prefix = run_git(clock, here, {"rev-parse", "--show-prefix"});
  if (!prefix) return fail(prefix.error());
  Result<std::vector<std::string>> words = options_without_filters(clock, here);
  if (!words) return fail(words.error());
  // A submodule has filters of its own, so it is read below.
  words->insert(words->end(), {"status", "--porcelain", "-z", "--no-renames", "--untracked-files=all",
                               "--ignore-submodules=dirty", "--", "."});
  const Result<std::string> changes = run_git(clock, here, *words);
  if (!changes) return fail(changes.error());
  const std::size_t path_start = prefix->size() + 2;  // "XY ", and the prefix without its newline
  for (const std::string_view change : git_records(*changes))
    if (change.size() <= path_start ||
        !is_left_out_path(left_out, inner + std::string(change.substr(path_start))))
      return true;
  const Result<std::string> files = run_git(clock, here, {"ls-files", "-z", "-v", "--stage"});
  if (!files) return fail(files.error());
  for (const std::string_view file : git_records(*files)) {  // "H MODE HASH STAGE\tPATH"
    const bool is_watched = file.starts_with("H "), is_submodule = file.substr(1).starts_with(" 160000 ");
    if (is_watched && !is_submodule) continue;
    const std::string path = inner + std::string(file.substr(file.find('\t') + 1));
    if (is_left_out_path(left_out, path)) continue;
    if (!is_watched) return true;  // after --assume-unchanged or --skip-worktree, git hides its changes
    if (std::error_code error; !std::filesystem::exists(folder / path / ".git", error)) continue;
    if (Result<bool> found = has_uncommitted_files(clock, folder, path + '/', left_out, depth + 1);
        !found || *found)
      return found;
  }
  return false;
}

bool is_below_checkout(std::filesystem::path folder) {
  for (std::error_code error; !std::filesystem::exists(folder / ".git", error); folder = folder.parent_path())
    if (folder == folder.parent_path()) return false;
  return true;
}

struct FolderCommit {
  std::string hash;
  bool is_dirty = false;  ///< a file that belongs in the package is changed, deleted or untracked
};

/// None if the folder is in no checkout, or if the commit has none of its files. `file` is that of --file, or empty.
Result<std::optional<FolderCommit>> read_folder_commit(const Clock& clock,
                                                       const std::filesystem::path& folder,
                                                       std::vector<std::string> left_out,
                                                       const std::string& file) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(folder, error);
  if (error || !is_below_checkout(real)) return std::nullopt;
  const Result<std::string> head =
      run_git(clock, real, {"rev-parse", "--verify", "--quiet", "HEAD^{commit}"});
  if (!head) return fail(head.error());
  const std::string hash = first_line(*head);
  if (!is_commit_hash(hash)) return std::nullopt;  // nothing has been committed yet
  const Result<std::string> committed = run_git(clock, real, {"ls-tree", "--name-only", hash});
  if (!committed) return fail(committed.error());
  if (committed->empty()) return std::nullopt;
  // The file of --file is packed even if .deployignore lists it or its folder.
  std::erase_if(left_out, [&](const std::string& path) {
    return path == file || (path.ends_with('/') && file.starts_with(path));
  });
  std::ranges::sort(left_out);
  const Result<bool> is_dirty = has_uncommitted_files(clock, real, "", left_out, 0);
  if (!is_dirty) return fail(is_dirty.error());
  return FolderCommit{hash, *is_dirty};
}

}  // namespace

void add_folder_commit(CliContext& cli, const std::filesystem::path& folder,
                       const std::vector<std::string>& left_out, Value& body) {
  const auto commit =
      read_folder_commit(cli.clock, folder, left_out, string_or_empty(std::as_const(body)["file"]));
  if (!commit)
    return cli.terminal.note(fmt::format("{}: its git commit is not recorded: {}\n",
                                         cell_text(std::as_const(body)["service"]),
                                         cell_text(Value(commit.error().message()))));
  const auto& known = *commit;
  if (!known) return;
  body.set("commit", known->hash);
  if (known->is_dirty) body.set("commit_is_dirty", true);
}

}  // namespace p2p
