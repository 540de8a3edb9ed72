#include "hosting/folder/snapshot.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <system_error>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hosting/folder/folder_check.hpp"
#include "hosting/folder/open_beneath.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

bool is_header(std::string_view name) {
  return name.ends_with(".hpp") || name.ends_with(".h") || name.ends_with(".hh") || name.ends_with(".hxx");
}

/// The kernel refuses a read lease on a file that is open for writing. A granted lease is released at once.
/// If another process opens the file meanwhile, we get a signal: SIGURG, which is ignored, instead of the
/// default SIGIO, which would end the process.
bool is_open_for_writing(const UniqueFd& file) {
  if (::fcntl(file.get(), F_SETSIG, SIGURG) != 0) return false;
  if (::fcntl(file.get(), F_SETLEASE, F_RDLCK) != 0) return errno == EAGAIN;
  ::fcntl(file.get(), F_SETLEASE, F_UNLCK);
  return false;
}

/// Reads to the end, or one byte beyond `limit`; false with errno.
bool read_all(const UniqueFd& file, std::size_t expected, std::size_t limit, std::string& bytes) {
  bytes.resize(std::min(expected, limit) + 1);
  for (std::size_t have = 0;;) {
    const ssize_t got = ::read(file.get(), bytes.data() + have, bytes.size() - have);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return false;
    have += static_cast<std::size_t>(got);
    if (got == 0 || have > limit) {
      bytes.resize(have);
      return true;
    }
    if (have == bytes.size()) bytes.resize(std::min(2 * have, limit + 1));
  }
}

}  // namespace

HostingResult<void> Snapshot::read(const UniqueFd& services, const std::string& shown,
                                   const std::string& path, std::size_t limit) {
  const UniqueFd file = open_following(services, path, O_RDONLY | O_NONBLOCK);
  struct stat facts{};
  if (!file || ::fstat(file.get(), &facts) != 0)
    return failed_step("folder",
                       errno == EXDEV ? "is a symbolic link that leads out of the services folder; replace "
                                        "the link with a copy of the file"
                                      : std::generic_category().message(errno),
                       path);
  if (std::string problem = permission_problem(facts, shown + '/' + path, ::geteuid()); !problem.empty())
    return failed_step("folder", std::move(problem), path);
  being_written_ = being_written_ || (is_program_file(path) && is_open_for_writing(file));
  File read{path, {}};
  if (!S_ISREG(facts.st_mode) || !read_all(file, static_cast<std::size_t>(facts.st_size), limit, read.bytes))
    return failed_step("folder", "cannot be read: " + std::generic_category().message(errno), path);
  if (read.bytes.size() > limit)
    return failed_step("folder", "is larger than " + std::to_string(limit / 1024 / 1024) + " MiB", path);
  size_ += read.bytes.size();
  if (size_ > total_limit)
    return failed_step("folder",
                       "the service's files are larger than 64 MiB in total, which is the limit; move large "
                       "files out of the service's folder",
                       path);
  files_.push_back(std::move(read));
  return {};
}

void Snapshot::read_shared_headers(const UniqueFd& services, const std::string& shown,
                                   const std::string& own_folder) {
  // Only folders of services can have headers for others.
  std::error_code error;
  std::vector<std::string> headers;
  for (fs::directory_iterator it(shown, error), end; !error && it != end; it.increment(error)) {
    const std::string name = it->path().filename().string();
    const FolderName kind = classify_folder_name(name);
    if (name == own_folder || (kind != FolderName::service && kind != FolderName::builtin)) continue;
    std::error_code inside_error;
    for (fs::directory_iterator in(it->path(), inside_error), last; !inside_error && in != last;
         in.increment(inside_error))
      if (std::string file = in->path().filename().string(); is_header(file) && !file.starts_with('.'))
        headers.push_back(name + '/' + file);
    if (headers.size() > FolderListing::max_files) break;
  }
  std::sort(headers.begin(), headers.end());
  for (const std::string& header : headers) (void)read(services, shown, header, source_limit);
}

HostingResult<Snapshot> Snapshot::of_sources(const std::string& services_folder, const FolderListing& listing,
                                             Snapshot files_so_far) {
  const UniqueFd services = open_folder(services_folder);
  for (const std::string& file : listing.files) {
    const std::string path = listing.name + '/' + file;
    if (files_so_far.find(path) != nullptr) continue;
    if (auto done = files_so_far.read(services, services_folder, path, source_limit); !done)
      return failed_step(std::move(done.error()));
  }
  files_so_far.read_shared_headers(services, services_folder, listing.name);
  return files_so_far;
}

HostingResult<Snapshot> Snapshot::of_file(const std::string& services_folder, const FolderListing& listing,
                                          const std::string& file, Snapshot files_so_far, std::size_t limit) {
  if (files_so_far.find(listing.name + '/' + file) != nullptr) return files_so_far;
  const UniqueFd services = open_folder(services_folder);
  if (auto done = files_so_far.read(services, services_folder, listing.name + '/' + file, limit); !done)
    return failed_step(std::move(done.error()));
  return files_so_far;
}

const Snapshot::File* Snapshot::find(std::string_view path) const {
  const auto found =
      std::find_if(files_.begin(), files_.end(), [&](const File& file) { return file.path == path; });
  return found == files_.end() ? nullptr : &*found;
}

HostingResult<void> Snapshot::write_to(const std::string& folder) const {
  for (const File& file : files_) {
    const fs::path path = fs::path(folder) / file.path;
    std::error_code error;
    fs::create_directories(path.parent_path(), error);
    if (auto done = write_private(path.string(), file.bytes); !done) return done;
  }
  return {};
}

HostingResult<void> write_private(const std::string& path, std::string_view bytes) {
  const UniqueFd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0700));
  if (!file)
    return failed_step("load",
                       "the state directory cannot be written: " + std::generic_category().message(errno));
  while (!bytes.empty()) {
    const ssize_t put = ::write(file.get(), bytes.data(), bytes.size());
    if (put < 0 && errno == EINTR) continue;
    if (put <= 0)
      return failed_step("load",
                         "the state directory cannot be written: " + std::generic_category().message(errno));
    bytes.remove_prefix(static_cast<std::size_t>(put));
  }
  return {};
}

}  // namespace p2p
