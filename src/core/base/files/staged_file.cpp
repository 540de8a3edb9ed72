#include "base/files/staged_file.hpp"

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"

namespace p2p {

Result<void> write_atomically(const std::filesystem::path& path, std::string_view bytes,
                              const WriteOptions& options) {
  Result<StagedFile> staged = StagedFile::create(path, options);
  if (!staged) return fail(std::move(staged.error()));
  if (auto written = write_all(staged->descriptor(), bytes, path.native()); !written) return written;
  return staged->publish();
}

StagedFile::StagedFile(UniqueFd folder, std::filesystem::path path, std::string temporary,
                       const WriteOptions& options)
    : folder_(std::move(folder)),
      path_(std::move(path)),
      temporary_(std::move(temporary)),
      options_(options) {}

Result<StagedFile> StagedFile::create(const std::filesystem::path& path, const WriteOptions& options) {
  const std::filesystem::path parent = path.has_parent_path() ? path.parent_path() : ".";
  UniqueFd folder(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const bool is_unreadable = !folder && errno == EACCES;  // it may still be writable, but cannot be synced
  if (is_unreadable) folder.reset(::open(parent.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  std::string temporary = path.native() + ".partial-XXXXXX";
  UniqueFd file(folder ? ::mkostemp(temporary.data(), O_CLOEXEC) : -1);
  if (!file) return system_failure(path.native(), "open");
  StagedFile staged(std::move(folder), path, std::filesystem::path(temporary).filename(), options);
  staged.file_ = std::move(file);
  staged.can_sync_folder_ = !is_unreadable;
  if (options.mode && ::fchmod(staged.descriptor(), *options.mode) != 0)
    return system_failure(path.native(), "chmod");
  return staged;
}

Result<StagedFile> StagedFile::write(int folder, const std::filesystem::path& path, std::string_view bytes) {
  UniqueFd own(::fcntl(folder, F_DUPFD_CLOEXEC, 0));
  if (!own) return system_failure(path.native(), "open");
  StagedFile staged(std::move(own), path, "." + path.filename().native() + ".new", {});
  staged.file_.reset(::openat(folder, staged.temporary_.c_str(),
                              O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!staged.file_) return system_failure(path.native(), "open");
  Result<void> done = write_all(staged.descriptor(), bytes, path.native());
  if (done) done = staged.close_file();
  if (!done) return fail(std::move(done.error()));
  return staged;
}

StagedFile::~StagedFile() {
  if (folder_) ::unlinkat(folder_.get(), temporary_.c_str(), 0);
}

Result<void> StagedFile::close_file() {
  if (options_.modified) {
    const std::array times{*options_.modified, *options_.modified};
    if (::futimens(file_.get(), times.data()) != 0) return system_failure(path_.native(), "utime");
  }
  const UniqueFd file = std::move(file_);
  return options_.is_durable ? sync_file(file.get(), path_.native()) : Result<void>();
}

Result<void> StagedFile::rename_file() {
  const int folder = folder_.get();
  const std::string name = path_.filename();
  const unsigned flags = options_.may_replace ? 0 : RENAME_NOREPLACE;
  if (::renameat2(folder, temporary_.c_str(), folder, name.c_str(), flags) == 0) return {};
  // NFS has no RENAME_NOREPLACE.
  if (flags != 0 && errno == EINVAL && ::linkat(folder, temporary_.c_str(), folder, name.c_str(), 0) == 0) {
    ::unlinkat(folder, temporary_.c_str(), 0);
    return {};
  }
  if (flags != 0 && errno == EEXIST) return fail(Errc::conflict, path_.native() + " already exists");
  return system_failure(path_.native(), "rename");
}

Result<void> StagedFile::publish() {
  Result<void> done = file_ ? close_file() : Result<void>();
  if (done) done = rename_file();
  if (!done) return done;
  const UniqueFd folder = std::move(folder_);
  return options_.is_durable && can_sync_folder_ ? sync_file(folder.get(), path_.native()) : done;
}

}  // namespace p2p
