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

ArchiveFile::ArchiveFile(std::string bytes) {
  state_->size = bytes.size();
  state_->reader = [bytes = std::move(bytes)](std::uint64_t offset, std::size_t max_bytes) {
    return bytes.substr(offset, max_bytes);
  };
}

ArchiveFile::ArchiveFile(UniqueFd file) {
  if (struct stat facts{}; ::fstat(file.get(), &facts) == 0)
    state_->size = static_cast<std::uint64_t>(facts.st_size);
  state_->reader = [file = std::make_shared<const UniqueFd>(std::move(file))](std::uint64_t offset,
                                                                              std::size_t max_bytes) {
    return read_at(file->get(), offset, max_bytes, "package");
  };
}

ArchiveFile::ArchiveFile(std::uint64_t size, Reader reader) {
  state_->size = size;
  state_->reader = std::move(reader);
}

Result<std::string> ArchiveFile::read(std::uint64_t offset, std::size_t max_bytes) const {
  if (offset >= size()) return std::string();
  return state_->reader(offset, std::min<std::uint64_t>(max_bytes, size() - offset));
}

std::shared_ptr<const PackageListing> ArchiveFile::known_listing() const {
  const std::scoped_lock lock(state_->mutex);
  return state_->listing;
}

void ArchiveFile::remember(std::shared_ptr<const PackageListing> listing) const {
  const std::scoped_lock lock(state_->mutex);
  state_->listing = std::move(listing);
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
