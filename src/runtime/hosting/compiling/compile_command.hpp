// The command lines that compile a service's sources into a library.
//
// They run in a private copy of the services folder, so the paths in diagnostics are relative to it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "framework/service_settings.hpp"

namespace p2p {

struct CompileSetup {
  std::string compiler = "clang++-19";
  std::string sdk_include;  ///< folder of p2p/service.hpp
  std::string sdk_library;  ///< path of libp2psdk.so
  /// Flags of the node's own build that a library in the same process needs too: -fsanitize=...
  std::vector<std::string> extra_flags;
  /// The section [build] of the service's service.toml; `include` has the paths for the compiler.
  ServiceSettings::Build build;
  std::string services_dir;  ///< the original folder, for debuggers
};

/// -fsanitize=... when this program was built with it.
[[nodiscard]] std::vector<std::string> flags_of_this_program();

/// All flags except paths; they are part of the build key.
[[nodiscard]] std::vector<std::string> compile_flags(const CompileSetup& setup);

/// Files in the build folder that the commands use.
inline constexpr std::string_view version_script_name = "p2p_plugin.map";
inline constexpr std::string_view version_script = "{ global: p2p_plugin_v1; local: *; };\n";
inline constexpr std::string_view library_name = "service.so";
/// The dependency file of the source with this number.
[[nodiscard]] std::string dependency_name(std::size_t source);

using Arguments = std::vector<std::string>;
/// A single command for one source file; for several, one command for each and one to link. `sources`:
/// "my_service/main.cpp". The output is written to `work`.
[[nodiscard]] std::vector<Arguments> compile_commands(const CompileSetup& setup,
                                                      const std::vector<std::string>& sources,
                                                      const std::string& work);

/// The SDK's header as precompiled for all services (sdk_header.hpp): its folder in build/, what every path into that
/// contains, and the file that sdk_header_command writes to `work`.
inline constexpr std::string_view sdk_header_folder = ".sdk", sdk_header_mark = "/.sdk/",
                                  sdk_header_name = "sdk.pch";
[[nodiscard]] Arguments sdk_header_command(const CompileSetup& setup, const std::string& source,
                                           const std::string& work);
/// The same command, with this precompiled header.
[[nodiscard]] Arguments with_sdk_header(Arguments command, const std::string& header);

/// The command for the log, quoted so that it can be pasted into a shell.
[[nodiscard]] std::string shell_line(const Arguments& arguments);

}  // namespace p2p
