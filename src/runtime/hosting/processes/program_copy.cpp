#include "hosting/processes/program_copy.hpp"

#include <filesystem>

#include <fcntl.h>

#include "archive/package.hpp"
#include "hosting/processes/discard_work_folder.hpp"
#include "launcher/written_files.hpp"

namespace p2p {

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

}  // namespace p2p
