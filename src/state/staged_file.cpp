#include "state/staged_file.hpp"

#include <cstdio>
#include <utility>

#include <fcntl.h>
#include <unistd.h>

#include "state/file_io.hpp"

namespace p2p {

Result<StagedFile> StagedFile::write(int folder, std::filesystem::path path, std::string_view bytes) {
  UniqueFd own(::fcntl(folder, F_DUPFD_CLOEXEC, 0));
  if (!own) return system_failure(path.native(), "open");
  StagedFile staged(std::move(own), std::move(path));
  const std::string& name = staged.path_.native();
  // O_TRUNC overwrites what a killed process has left.
  const UniqueFd file(::openat(folder, staged.temporary_name().c_str(),
                               O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file) return system_failure(name, "open");
  if (auto written = write_all(file.get(), bytes, name); !written) return fail(std::move(written.error()));
  if (auto synced = sync_file(file.get(), name); !synced) return fail(std::move(synced.error()));
  return staged;
}

StagedFile::~StagedFile() {
  if (folder_) ::unlinkat(folder_.get(), temporary_name().c_str(), 0);
}

Result<void> StagedFile::publish() {
  if (::renameat(folder_.get(), temporary_name().c_str(), folder_.get(), path_.filename().c_str()) != 0)
    return system_failure(path_.native(), "rename");
  const UniqueFd folder = std::move(folder_);
  return sync_file(folder.get(), path_.native());
}

}  // namespace p2p
