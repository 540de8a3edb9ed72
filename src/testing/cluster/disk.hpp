// Disk: a real folder that stands for the disk of a simulated machine, and knows what a power cut would leave of it.
//
// A program that uses it gets its own fsync, fdatasync and syncfs, which SQLite calls too. They wait for nothing, and only
// remember the content of the file. After a power cut, a file has that content, or is empty if it was never synced.
//
// Limits: creating, renaming and removing a file are durable at once, so a missing sync of a directory goes unnoticed.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <string>

namespace p2p::sim {

class Disk {
 public:
  struct Entry {
    std::filesystem::file_type type = std::filesystem::file_type::regular;
    std::filesystem::perms mode = std::filesystem::perms::none;
    std::string content{};  ///< of a file, or the target of a link
    std::string synced{};
  };
  /// By their paths in the folder.
  using Image = std::map<std::string, Entry>;

  /// Creates an empty folder, and the destructor removes it.
  Disk();
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;
  ~Disk();

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }
  [[nodiscard]] Image image() const;
  [[nodiscard]] Image image_after_power_cut() const;
  /// Makes the folder equal to `wanted`. Files that are equal already keep their identity and their times.
  void restore(const Image& wanted) const;

 private:
  std::filesystem::path path_;
};

}  // namespace p2p::sim
