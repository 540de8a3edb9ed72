// FolderWatch: reports changes in the services folder, by inotify. It only reports the folder; a listing then
// finds out what has changed. Changes that inotify misses (network file systems, overflows) are found by the
// next scan.
//
// Threads: the loop's own.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/log/log.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {

class FolderWatch {
 public:
  static constexpr std::size_t max_watches = 8000;
  /// After this time without events, a file that is still open for writing counts as complete.
  static constexpr std::chrono::seconds writing_limit{10};

  struct Hooks {
    /// Something changed in this folder. `list_soon`: the folder itself was created or removed, or a library
    /// was closed, which is complete then. After other changes more are likely to follow.
    std::function<void(const std::string& folder, bool list_soon)> changed;
    /// Anything may have changed: events were lost, or the services folder itself was created, removed or
    /// replaced.
    std::function<void()> rescan_needed;
  };

  FolderWatch(Loop& loop, Log& log, std::string services_folder, Hooks hooks);
  FolderWatch(const FolderWatch&) = delete;
  FolderWatch& operator=(const FolderWatch&) = delete;

  /// Watches the services folder and what leads there: folders and symbolic links above it, which may be missing.
  /// Call it before each scan.
  void watch_root();
  /// Watches these folders of a service ("" and "util"). Returns true when one is new: earlier changes in it
  /// may have been missed.
  bool watch_service(const std::string& folder, const std::vector<std::string>& inside);
  /// Whether a file in the folder is being written.
  [[nodiscard]] bool is_being_written(const std::string& folder);

 private:
  struct Watched {
    std::string folder;  ///< empty: the services folder
    std::string inside;
    bool above = false;                ///< a folder above the services folder
    std::set<std::string> names = {};  ///< the names in it that lead to the services folder
  };
  struct Change {
    std::uint32_t mask;
    std::string name;
  };

  void read_events();
  void handle_event(int watch, const Change& change);
  void watch_above();
  void handle_root_event(const Change& change);
  void handle_service_event(const Watched& at, const Change& change);
  void track_writing(const Watched& at, const Change& change);
  int add(const std::string& path, Watched watched, std::uint32_t mask);
  void remove_watches(const std::string& folder);

  Loop& loop_;
  Log& log_;
  std::string services_folder_;
  Hooks hooks_;
  UniqueFd inotify_;
  std::map<int, Watched> watches_;
  std::map<std::string, std::map<std::string, Instant>> writing_;  // folder -> file -> time of the last event
  int root_ = -1;
  bool full_ = false;
  std::unique_ptr<FdWatch> readable_;
};

}  // namespace p2p
