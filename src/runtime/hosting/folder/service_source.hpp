// Determines from the file names what kind of program a service folder contains: C++ sources, a compiled
// library, Python, a program in another language, or nothing.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "hosting/hosting_result.hpp"

namespace p2p {

struct ServiceSource {
  enum class Kind {
    none,
    sources,
    library,
    python,   ///< a main.py
    nodejs,   ///< `nodejs` in service.toml
    command,  ///< the `command` in service.toml
    program   ///< [program] in service.toml
  };
  Kind kind = Kind::none;
  std::vector<std::string>
      files;  ///< the *.cpp files, sorted, without those in subfolders (helper_sources.hpp); or the *.so
};

/// The Node.js SDK runs the one that exists.
inline constexpr std::string_view nodejs_main_files[] = {"main.js", "main.mjs", "main.cjs", "main.ts",
                                                         "main.mts"};

inline constexpr std::size_t max_sources = 64;

/// Only files directly in the folder count, and no hidden ones. If there are several programs, it is an error
/// unless `entry` in service.toml names one.
[[nodiscard]] HostingResult<ServiceSource> detect_source(const std::string& folder,
                                                         const std::vector<std::string>& files,
                                                         const std::string& entry = {});

/// What to append to "there is nothing to run" if the folder has a main file for Node.js; otherwise empty.
[[nodiscard]] std::string nodejs_advice(const std::vector<std::string>& files);

/// Why a service with more than `max_sources` files is refused.
[[nodiscard]] FailureReason too_many_sources(const std::string& folder, std::size_t count);

/// Whether the file is part of a program, by its extension. Other files, such as logs, may be written all the
/// time without a reload.
[[nodiscard]] bool is_program_file(std::string_view name);

}  // namespace p2p
