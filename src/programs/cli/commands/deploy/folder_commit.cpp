#include "cli/commands/deploy/folder_commit.hpp"

#include <algorithm>
#include <optional>
#include <ranges>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "cli/commands/deploy/git_command.hpp"
#include "deploy/routes/deployment_request.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_submodule_depth = 8;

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
