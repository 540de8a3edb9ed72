#include "testing/cluster/disk.hpp"

#include <cstdlib>
#include <fstream>
#include <stdexcept>
#include <vector>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"

namespace p2p::sim {
namespace {

namespace fs = std::filesystem;

/// The content of each file at its last sync. This is the one global of the simulation, because fsync has no other way to it.
class SyncedFiles {
 public:
  static SyncedFiles& all() {
    static SyncedFiles files;
    return files;
  }

  void remember_present_content(const fs::path& file) {
    if (Known* const known = find_or_add(file)) known->content = content_of(known->file.get());
  }
  void remember(const fs::path& file, const std::string& content) {
    if (Known* const known = find_or_add(file)) known->content = content;
  }
  [[nodiscard]] std::string synced_content(const fs::path& file) const {
    struct stat facts{};
    const auto known = ::stat(file.c_str(), &facts) == 0 ? files_.find(facts.st_ino) : files_.end();
    return known == files_.end() ? "" : known->second.content;
  }

  static std::string content_of(int file) {
    struct stat facts{};
    if (::fstat(file, &facts) != 0) throw std::runtime_error("a file of the simulated disk cannot be read");
    return read_at(file, 0, static_cast<std::size_t>(facts.st_size), "simulated disk").value();
  }

 private:
  struct Known {
    UniqueFd file;  // keeps another file from getting the same inode
    std::string content;
  };

  /// Null unless it is a regular file.
  Known* find_or_add(const fs::path& file) {
    struct stat facts{};
    if (::stat(file.c_str(), &facts) != 0 || !S_ISREG(facts.st_mode)) return nullptr;
    if (const auto known = files_.find(facts.st_ino); known != files_.end()) return &known->second;
    if (files_.size() >= forget_at_) forget_removed_files();
    return &(files_[facts.st_ino] = {UniqueFd(::open(file.c_str(), O_RDONLY | O_CLOEXEC)), {}});
  }

  void forget_removed_files() {
    constexpr std::size_t most_removed_files = 100;
    std::erase_if(files_, [](const auto& each) {
      struct stat facts{};
      return ::fstat(each.second.file.get(), &facts) != 0 || facts.st_nlink == 0;
    });
    forget_at_ = files_.size() + most_removed_files;
  }

  std::map<ino_t, Known> files_;
  std::size_t forget_at_ = 0;
};

fs::path path_of_descriptor(int file) { return "/proc/self/fd/" + std::to_string(file); }

Disk::Entry read_entry(const fs::directory_entry& found) {
  const fs::file_status status = found.symlink_status();
  Disk::Entry entry{.type = status.type(), .mode = status.permissions()};
  if (entry.type == fs::file_type::symlink) entry.content = fs::read_symlink(found);
  if (entry.type != fs::file_type::regular) return entry;
  entry.content = SyncedFiles::content_of(UniqueFd(::open(found.path().c_str(), O_RDONLY | O_CLOEXEC)).get());
  entry.synced = SyncedFiles::all().synced_content(found);
  return entry;
}

void create_entry(const fs::path& path, const Disk::Entry& entry) {
  if (entry.type == fs::file_type::symlink) return fs::create_symlink(entry.content, path);
  if (entry.type == fs::file_type::directory)
    fs::create_directory(path);
  else if (!(std::ofstream(path, std::ios::binary) << entry.content << std::flush))
    throw std::runtime_error(path.native() + " cannot be written");
  fs::permissions(path, entry.mode);
}

}  // namespace

Disk::Disk() {
  const bool has_memory_folder = ::access("/dev/shm", W_OK) == 0;
  std::string name = (has_memory_folder ? "/dev/shm" : fs::temp_directory_path()) / "p2p_disk_XXXXXX";
  if (::mkdtemp(name.data()) == nullptr) throw std::runtime_error(name + " cannot be created");
  path_ = name;
}

Disk::~Disk() {
  std::error_code ignored;
  fs::remove_all(path_, ignored);
}

Disk::Image Disk::image() const {
  Image image;
  for (const fs::directory_entry& found : fs::recursive_directory_iterator(path_))
    image.emplace(found.path().lexically_relative(path_), read_entry(found));
  return image;
}

Disk::Image Disk::image_after_power_cut() const {
  Image left = image();
  for (auto& [name, entry] : left)
    if (entry.type == fs::file_type::regular) entry.content = entry.synced;
  return left;
}

void Disk::restore(const Image& wanted) const {
  for (const auto& [name, entry] : image()) {
    const auto kept = wanted.find(name);
    if (kept == wanted.end() || kept->second.type != entry.type || kept->second.content != entry.content)
      fs::remove_all(path_ / name);
  }
  for (const auto& [name, entry] : wanted) {
    if (!fs::exists(fs::symlink_status(path_ / name))) create_entry(path_ / name, entry);
    if (entry.type == fs::file_type::regular) SyncedFiles::all().remember(path_ / name, entry.synced);
  }
}

}  // namespace p2p::sim

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): they replace those of the C library
extern "C" int fsync(int file) {
  p2p::sim::SyncedFiles::all().remember_present_content(p2p::sim::path_of_descriptor(file));
  return 0;
}

extern "C" int fdatasync(int file) { return fsync(file); }

/// Callers only need what lies below the folder.
extern "C" int syncfs(int folder) noexcept {
  for (const auto& found :
       std::filesystem::recursive_directory_iterator(p2p::sim::path_of_descriptor(folder)))
    p2p::sim::SyncedFiles::all().remember_present_content(found);
  return 0;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
