#include "archive/archive_file.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/files/file_io.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {

std::uint64_t ArchiveFile::size() const {
  if (bytes_) return bytes_->size();
  struct stat facts{};
  return ::fstat(file_->get(), &facts) == 0 ? static_cast<std::uint64_t>(facts.st_size) : 0;
}

Result<std::string> ArchiveFile::read(std::uint64_t offset, std::size_t max_bytes) const {
  if (file_) return read_at(file_->get(), offset, max_bytes, "package");
  return bytes_->substr(std::min(offset, size()), max_bytes);
}

Result<std::string> sha256_of_file(int file, std::uint64_t size, std::string_view path) {
  constexpr std::uint64_t step = std::uint64_t{64} * 1024;
  Sha256 sum;
  for (std::uint64_t offset = 0; offset < size; offset += step) {
    const Result<std::string> piece = read_at(file, offset, std::min(step, size - offset), path);
    if (!piece) return fail(piece.error());
    sum.add(*piece);
  }
  return std::string(as_text(sum.finish()));
}

Result<UniqueFd> create_unnamed_file(const std::string& folder) {
  std::string path = folder + "/.archive-XXXXXX";
  UniqueFd file(::mkostemp(path.data(), O_CLOEXEC));
  if (!file || ::unlink(path.c_str()) != 0) return system_failure(folder, "creating a file");
  return file;
}

Result<void> check_room_for_package(const std::string& folder, std::uint64_t bytes) {
  constexpr std::uint64_t reserve = std::uint64_t{64} << 20;
  struct statvfs disk{};
  const bool is_known = ::statvfs(folder.c_str(), &disk) == 0 && disk.f_blocks > 0;
  if (!is_known || disk.f_bavail * disk.f_frsize >= bytes + reserve) return {};
  errno = ENOSPC;
  return system_failure(folder, "storing a large package");
}

}  // namespace p2p
