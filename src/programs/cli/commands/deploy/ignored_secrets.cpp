#include "cli/commands/deploy/ignored_secrets.hpp"

#include <string>
#include <system_error>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/secret_files.hpp"
#include "cli/commands/deploy/git_command.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_named_secrets = 10;

std::string advice_on_secret(const std::filesystem::path& folder, const std::string& path) {
  return fmt::format("in {}, add the line /{} to leave the file out, or !/{} to deploy it",
                     (folder / ".deployignore").string(), path, path);
}

}  // namespace

Result<void> check_ignored_secrets(const Clock& clock, const std::filesystem::path& folder) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(folder, error);
  if (error || !std::filesystem::is_directory(real, error)) return {};  // packing reports it
  const Result<std::vector<std::string>> paths = find_secret_files(folder);
  if (!paths) return fail(paths.error());
  std::vector<std::string> ignored;
  for (const std::string& path : *paths) {
    if (ignored.size() == max_named_secrets) {
      ignored.emplace_back("perhaps more");
      break;
    }
    // Git runs in the file's own folder, which may belong to a submodule.
    const std::filesystem::path file = real / path;
    if (!is_below_checkout(file.parent_path())) continue;
    const Result<std::string> found =
        run_git(clock, file.parent_path(), {"check-ignore", "--", "./" + file.filename().string()});
    if (!found)
      return fail(
          Errc::invalid_params,
          fmt::format("{}: {} looks like a secret, and git cannot tell whether it ignores it ({}); {}",
                      folder.string(), path, found.error().message(), advice_on_secret(folder, path)));
    if (!found->empty()) ignored.push_back(path);
  }
  if (ignored.empty()) return {};
  return fail(Errc::invalid_params,
              fmt::format("{}: the package would contain secrets that git ignores: {}; {}", folder.string(),
                          fmt::join(ignored, ", "), advice_on_secret(folder, ignored.front())));
}

}  // namespace p2p
