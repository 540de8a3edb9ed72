#include "hosting/processes/program_copy.hpp"

#include <filesystem>

#include <fcntl.h>

#include "archive/package.hpp"
#include "hosting/folder/remove_tree.hpp"

namespace p2p {

ProgramCopy::~ProgramCopy() {
  std::error_code ignored;  // BuildStore::remove_leftovers tries again
  remove_tree(work_, ignored);
}

HostingResult<void> ProgramCopy::unpack(const AccountPackage& package) {
  const auto& [name, file] = package.spec.archives.front();
  directory_ = work_ + "/files/" + name;
  left_out_ = package.left_out;
  std::error_code error;
  std::filesystem::create_directories(directory_, error);
  if (error) return failed_step("load", "the state directory cannot be written: " + error.message());
  const ArchiveFile archive(UniqueFd(::fcntl(file->get(), F_DUPFD_CLOEXEC, 0)));
  if (const auto unpacked = unpack_package(archive, directory_); !unpacked)
    return failed_step("load", unpacked.error().message());
  return {};
}

}  // namespace p2p
