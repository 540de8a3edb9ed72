#include "hosting/accounts/account_build.hpp"

#include <filesystem>

#include <fmt/format.h>

#include "archive/package.hpp"
#include "base/files/read_text.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

std::string build_script(const std::vector<Arguments>& commands) {
  std::string script = "exec 2>/dev/null\ncd work/source";
  for (std::size_t i = 0; i < commands.size(); ++i)
    script += fmt::format(" &&\n{} >../output-{} 2>&1", shell_line(commands[i]), i);
  return script + fmt::format(R"(
code=$?
cd .. && tar --ignore-failed-read -cf - output-* depends-* {}
[ $code -le 128 ] || kill -$((code - 128)) $$
exit $code
)",
                              library_name);
}

bool others_may_read(const fs::path& path) {
  std::error_code error;
  return (fs::status(path, error).permissions() & fs::perms::others_read) != fs::perms::none;
}

/// Whether the unit could read the file itself.
bool is_public_file(const fs::path& path, const fs::path& services_dir) {
  std::error_code error;
  const fs::path file = fs::canonical(path, error);
  if (error || !others_may_read(file)) return false;
  for (fs::path folder = file.parent_path(); folder != "/"; folder = folder.parent_path()) {
    const bool is_hidden =
        folder == "/proc" || folder == "/etc/p2p_admin" || fs::equivalent(folder, services_dir, error);
    if (is_hidden || (fs::status(folder, error).permissions() & fs::perms::others_exec) == fs::perms::none)
      return false;
  }
  return true;
}

/// The headers of other services are their public interfaces, unless their modes say otherwise.
HostingResult<void> remove_private_headers(const PreparedBuild& build) {
  for (const Snapshot::File& file : build.snapshot.files()) {
    const fs::path original = fs::path(build.services_dir) / file.path;
    if (file.path.starts_with(build.folder + '/') ||
        (others_may_read(original) && others_may_read(original.parent_path())))
      continue;
    std::error_code error;
    fs::remove(build.work + "/source/" + file.path, error);
    if (error) return failed_step("compile", error.message(), file.path);
  }
  return {};
}

/// The unit has written the archive, so only expected names are taken from it.
std::string receive_results(const PreparedBuild& build, const ArchiveFile& archive,
                            std::size_t& commands_run) {
  std::vector<std::string> names{std::string(library_name)};
  for (std::size_t i = 0; i < build.commands.size(); ++i)
    names.insert(names.end(), {fmt::format("output-{}", i), dependency_name(i)});
  for (const std::string& name : names) {
    const Result<std::string> bytes = read_package_file(archive, name, small_package_bytes);
    if (!bytes && bytes.error().code() == Errc::not_found) continue;
    if (!bytes)
      return "the compiler's results are incomplete or larger than 64 MiB: " + bytes.error().message();
    if (auto written = write_private(build.work + '/' + name, *bytes); !written)
      return written.error().message;
    if (name.starts_with("output-")) ++commands_run;
  }
  // The node is about to hash these files, and shows the digest.
  for (const std::string& path : read_dependencies(build.work, build.sources.size()))
    if (path.starts_with('/') && !is_public_file(path, build.services_dir))
      return path +
             " is private, so a service with its own account cannot include it; copy it into the service's "
             "folder";
  return {};
}

}  // namespace

HostingResult<CompileTask> account_build_task(const PreparedBuild& build, AccountSpec account) {
  if (auto removed = remove_private_headers(build); !removed) return failed_step(removed.error());
  if (auto written = write_private(build.work + "/build.sh", build_script(build.commands)); !written)
    return failed_step(written.error());
  const auto archive = pack_archive("work", build.work);
  if (!archive) return failed_step(archive.error());
  account.archives = {*archive};
  return CompileTask{.service = build.folder,
                     .commands = {{"sh", "work/build.sh"}},
                     .directory = {},
                     .work = build.work,
                     .account = std::move(account)};
}

CompileResult receive_account_build(const PreparedBuild& build, CompileResult end) {
  const std::string output = build.work + "/output-0";
  const ArchiveFile archive = read_text(output, small_package_bytes);
  std::error_code ignored;
  fs::remove(output, ignored);
  end.commands_run = 0;
  std::string error = receive_results(build, archive, end.commands_run);
  if (end.error.empty()) end.error = std::move(error);
  return end;
}

}  // namespace p2p
