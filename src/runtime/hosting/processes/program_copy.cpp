#include "hosting/processes/program_copy.hpp"

#include <filesystem>

#include <fcntl.h>

#include "archive/package.hpp"
#include "hosting/processes/discard_work_folder.hpp"
#include "launcher/written_files.hpp"

namespace p2p {
namespace {

/// Gives `copy` a link to each entry of `folder` that it lacks. Compiled Python files might be those of another version.
void link_missing_entries(const std::filesystem::path& folder, const std::filesystem::path& copy,
                          std::error_code& error) {
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    const std::filesystem::path name = at->path().filename();
    const std::filesystem::file_status saved = std::filesystem::symlink_status(copy / name, error);
    error.clear();
    if (std::filesystem::is_directory(saved))
      link_missing_entries(at->path(), copy / name, error);
    else if (!std::filesystem::exists(saved) && name != "__pycache__")
      std::filesystem::create_symlink(at->path(), copy / name, error);
    if (error) return;
  }
}

}  // namespace

ProgramCopy::~ProgramCopy() { discard_work_folder(work_); }

HostingResult<void> ProgramCopy::unpack(const AccountPackage& package) {
  const auto& [name, file] = package.spec.archives.front();
  directory_ = work_ + "/files/" + name;
  left_out_ = package.left_out;
  std::error_code error;
  std::filesystem::create_directories(directory_, error);
  if (error) return failed_step("load", "the state directory cannot be written: " + error.message());
  const ArchiveFile archive(UniqueFd(::fcntl(file->get(), F_DUPFD_CLOEXEC, 0)));
  const std::int64_t began = launcher::begin_unpacking(directory_);
  if (const auto unpacked = unpack_package(archive, directory_); !unpacked)
    return failed_step("load", unpacked.error().message());
  launcher::end_unpacking(directory_, began);
  return {};
}

HostingResult<void> ProgramCopy::save_code(const Snapshot& code, const std::filesystem::path& folder) {
  directory_ = work_ + "/files/" + folder.filename().string();
  std::error_code error;
  std::filesystem::create_directories(directory_, error);
  if (error) return failed_step("load", "the state directory cannot be written: " + error.message());
  const std::int64_t began = launcher::begin_unpacking(directory_);
  if (auto written = code.write_to(work_ + "/files"); !written) return written;
  link_missing_entries(folder, directory_, error);
  if (error) return failed_step("load", "its code cannot be saved: " + error.message());
  launcher::end_unpacking(directory_, began);
  return {};
}

}  // namespace p2p
