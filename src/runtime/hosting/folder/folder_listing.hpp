// FolderListing: the files in the folder of one service, without their contents: names, whether their
// permissions are safe, and a stamp that changes with any file. Made at every scan and after every change,
// with a few system calls per file.
//
// Hidden files, __pycache__, node_modules and virtual environments of Python are ignored. Symbolic links count as what
// they lead to, which must be in the services folder.
//
// The folder of a [program] may be as large as a package. Only its top level is named in `files`, and only there are
// links followed; the others are checked when it is packed.
//
// Threads: any; made on the pool.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <unistd.h>

#include "base/files/unique_fd.hpp"
#include "base/time/clock.hpp"
#include "hosting/folder/service_source.hpp"

namespace p2p {

struct FolderListing {
  static constexpr std::size_t max_files = 1000;
  static constexpr int max_levels = 8;
  /// Each takes an inotify watch. Changes in the others are found by the periodic scan.
  static constexpr std::size_t max_program_folders = 200;

  std::string name;
  bool exists = false;
  bool unknown = false;              ///< the services folder could not be opened
  bool is_program = false;           ///< its service.toml has [program]
  bool is_being_installed = false;   ///< see running_installation.hpp
  bool cannot_open = false;          ///< the folder cannot be opened; `problem` says why
  std::vector<std::string> files;    ///< "main.cpp", "util/text.hpp"; sorted
  std::vector<std::string> folders;  ///< "" for itself, "util"
  std::set<std::string> linked;      ///< other folders of the services folder to which links lead
  std::string stamp;                 ///< unchanged as long as no file changes
  std::uint64_t inode = 0;           ///< stays when the folder gets another name; 0: a link
  std::string
      installation;     ///< differs for each version that a deployment installs; empty: it has no mark of one
  std::string package;  ///< the hash of the package that a deployment has installed; empty: none has
  WallTime newest{};    ///< time of the last change, by the file system's clock
  std::optional<FailureReason> problem;

  /// Whether the folder contains a program, even if its permissions are wrong.
  [[nodiscard]] bool has_program() const;
  [[nodiscard]] bool has(std::string_view file) const;
  /// Whether the service brings a page for browsers (service_page.hpp).
  [[nodiscard]] bool has_page() const { return has("ui/index.html"); }
  /// Whether a compiled library is the only file to load. It is complete after a single change, so it can be
  /// loaded sooner. False when there is a service.toml as well.
  [[nodiscard]] bool is_single_library() const;
};

/// `shown`: the path of the services folder as in the settings, for messages; `us`: the node's user.
[[nodiscard]] FolderListing list_folder(const UniqueFd& services, const std::string& name,
                                        const std::string& shown, uid_t us = ::geteuid());

struct ServicesListing {
  static constexpr std::size_t max_folders = 1000;

  bool exists = false;
  std::string unreadable;                  ///< why an existing folder cannot be read
  std::vector<FolderListing> folders;      ///< with a valid name for a service
  std::vector<std::string> invalid_names;  ///< folders with a program but an invalid name
  std::vector<std::string> stray_files;    ///< main.py and the like outside any service's folder
  bool builtin_ignored = false, too_many = false;
};

/// Lists all services in the services folder. When it is a symbolic link whose target is missing, as one above it may
/// be, it counts as unreadable: a release is about to come or was removed by mistake.
[[nodiscard]] ServicesListing list_services(const std::string& folder, uid_t us = ::geteuid());
/// Lists one service. `problem` is also set when the permissions of the services folder or its parents are
/// unsafe.
[[nodiscard]] FolderListing list_service(const std::string& services_folder, const std::string& name);

}  // namespace p2p
