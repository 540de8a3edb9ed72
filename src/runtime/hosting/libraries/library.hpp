// Loads the library of a service into this process, checks it, and unloads it.
//
// Loading runs the library's static initializers, which cannot be avoided. That is why only trusted users may
// be able to write to the services folder (folder_check.hpp).
//
// Threads: the main loop's.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "framework/service_instance.hpp"
#include "hosting/hosting_result.hpp"

namespace p2p {

/// Whether the bytes are a complete ELF library for this machine. Loading a truncated library would crash the
/// process, because the loader maps pages beyond the end of the file.
[[nodiscard]] bool is_complete_library(std::string_view bytes);

/// What is wrong with a library's entry; empty when it is fine. If `entry` has another ABI version, only its
/// first two members are read.
[[nodiscard]] std::string entry_problem(const PluginEntry& entry);

/// A warning when `compiler` (its __VERSION__) is known to miscompile services; otherwise empty.
[[nodiscard]] std::string compiler_warning(std::string_view compiler);

struct LoadedService {
  std::unique_ptr<ServiceInstance> instance;
  std::string warning;  ///< empty: none
};

/// Loads the file `copy` and takes ownership: it is deleted when the library is unloaded, or at once when
/// loading fails. `folder`: name of the service if it declares none; `shown`: name of the file in messages;
/// `hash`: digest of the content.
[[nodiscard]] HostingResult<LoadedService> load_library(const std::string& copy, const std::string& folder,
                                                        const std::string& shown, std::string hash);

/// Creates the service's object, or returns the exception of its constructor. `service_name` is not set yet.
[[nodiscard]] HostingResult<BaseService*> create_object(const PluginEntry& entry);

}  // namespace p2p
