// BuildStore: the directory `build/` in the state directory, with a folder for each service:
//
//   build/my_service/<key>.so           a compiled library, named by the key of its build
//   build/my_service/<key>.d            the list of files it was compiled from
//   build/my_service/<key>.log          the output of the compiler
//   build/my_service/work-<pid>-<n>     the folder of a running build
//   build/my_service/run-<pid>-<n>.so   the copy of a library that process <pid> has loaded
//   build/my_service/loading            the mark of a library that is being loaded (LoadMark)
//   build/.sdk/                         the SDK's header, precompiled for all services (sdk_header.hpp)
//
// The last three libraries of each service are kept. A loaded copy gets a new name each time, because the
// dynamic loader identifies libraries by name and inode. Files of processes that have ended are removed.
//
// All nodes of a user share the directory. Files are therefore created atomically by rename, and may
// disappear at any time.
//
// Threads: any; used on the pool.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "hosting/compiling/build_key.hpp"
#include "hosting/folder/snapshot.hpp"
#include "hosting/hosting_result.hpp"

namespace p2p {

/// Of the disk with the state directory. One with less counts as full.
inline constexpr std::uint64_t room_for_build = 16 * 1024 * 1024;

/// The dependencies that the compiler has written for a build, also for one that failed: sorted, without
/// duplicates.
[[nodiscard]] std::vector<std::string> read_dependencies(const std::string& work, std::size_t sources);

class BuildStore {
 public:
  static constexpr std::size_t max_kept = 3;  ///< libraries kept for each service

  explicit BuildStore(std::string state_dir);

  struct Built {
    std::string key;
    std::string path;                       ///< of the library
    std::vector<std::string> dependencies;  ///< the files it was compiled from
  };
  /// The library of an earlier build with the same inputs, if there is one.
  [[nodiscard]] std::optional<Built> find(const std::string& service, const BuildInputs& base,
                                          const std::vector<std::string>& sources,
                                          const Snapshot& snapshot) const;

  /// Creates a new folder for a build.
  [[nodiscard]] HostingResult<std::string> create_work_folder(const std::string& service,
                                                              std::uint64_t number) const;
  /// Moves the compiled library from `work` into the store.
  [[nodiscard]] HostingResult<Built> store_library(const std::string& service, const BuildInputs& base,
                                                   const std::vector<std::string>& sources,
                                                   const Snapshot& snapshot, const std::string& work) const;
  /// Writes the log of a build and returns its path relative to the state directory.
  [[nodiscard]] std::string write_log(const std::string& service, const std::string& key,
                                      const std::string& text) const;
  void remove_work_folder(const std::string& work) const;

  /// Creates a copy of the library for loading.
  [[nodiscard]] HostingResult<std::string> copy_to_run(const std::string& service, std::uint64_t number,
                                                       const std::string& library) const;
  [[nodiscard]] HostingResult<std::string> write_to_run(const std::string& service, std::uint64_t number,
                                                        std::string_view bytes) const;

  /// Removes the files of processes that have ended.
  void remove_leftovers() const;

  /// Removes the builds of services that were neither built nor loaded for `unused_for`. A removed service
  /// that returns later is compiled again.
  static constexpr std::chrono::hours unused_for{7 * 24};
  void remove_unused(std::filesystem::file_time_type now) const;

  /// The folder with the builds of a service.
  [[nodiscard]] std::string folder(const std::string& service) const { return root_ + '/' + service; }

 private:
  [[nodiscard]] std::string run_name(const std::string& service, std::uint64_t number) const;
  void remove_old(const std::string& service) const;

  std::string state_dir_, root_;
};

/// A file that exists while a library is being loaded. Loading runs code of the service, which may crash or
/// hang the node. A node that finds the mark of a process that has ended does not load the same version
/// again, so that it does not crash at every start.
///
/// Threads: the loop's own. Lifetime: while the library is being loaded.
class LoadMark {
 public:
  /// Creates the mark in `folder`, unless an ended process has left one for the same `content`.
  LoadMark(const std::string& folder, const std::string& content);
  LoadMark(const LoadMark&) = delete;
  LoadMark& operator=(const LoadMark&) = delete;
  /// Removes any mark, to try again.
  static void remove(const std::string& folder);
  /// Removes its own mark.
  ~LoadMark();

  /// Whether a node has ended while it was loading this content.
  [[nodiscard]] bool crashed_before() const noexcept { return crashed_before_; }

 private:
  std::string path_;
  bool crashed_before_ = false;
};

}  // namespace p2p
