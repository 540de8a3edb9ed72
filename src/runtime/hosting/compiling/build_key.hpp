// The key of a build: SHA-256 over everything that determines the compiler's output. Equal keys mean equal
// libraries, so a restart of the node compiles only what has changed.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/secrets/digest.hpp"
#include "hosting/folder/snapshot.hpp"
#include "hosting/hosting_result.hpp"

namespace p2p {

/// The inputs that all builds of a node have in common.
struct BuildInputs {
  std::string compiler;  ///< output of `--version`
  std::vector<std::string> flags;
  std::string sdk;  ///< digest of the SDK's headers
};

/// The prerequisites of a makefile rule as the compiler writes it with -MD: sorted, without duplicates.
[[nodiscard]] std::vector<std::string> parse_dependencies(std::string_view rule);

inline constexpr std::size_t max_dependency_size = 64 * 1024 * 1024;     ///< bytes of one system header
inline constexpr std::size_t max_dependencies_size = 512 * 1024 * 1024;  ///< bytes of all system headers

/// 64 hexadecimal digits, over the contents of `dependencies`. Relative names are files of the snapshot,
/// absolute ones system headers. Fails when one of them was removed, is not a regular file, or is too large.
[[nodiscard]] HostingResult<std::string> build_key(const BuildInputs& base,
                                                   const std::vector<std::string>& sources,
                                                   const Snapshot& snapshot,
                                                   const std::vector<std::string>& dependencies);
/// The key over the whole snapshot, for a build whose dependencies are not known yet.
[[nodiscard]] std::string snapshot_key(const BuildInputs& base, const Snapshot& snapshot);

/// A digest over the names and contents of all files below `folder`.
[[nodiscard]] std::string digest_of_tree(const std::string& folder);

}  // namespace p2p
