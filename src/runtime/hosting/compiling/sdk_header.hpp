// The SDK's header, read by the compiler once for all services (a "precompiled header"). It takes more than half of the
// time of a small service. In the state directory:
//
//   build/.sdk/<key>.hpp      what is precompiled; <key> is made of compiler, flags and SDK
//   build/.sdk/<key>.d        the name of the result, and size and time of each header in it
//   build/.sdk/<digest>.pch   the result, named by its content
//
// It is used only where a service means the same with it, see SdkHeaderUse. What is missing, old or damaged is not found
// and made again. All nodes of a user share the folder; each file appears whole, by rename.
//
// Threads: any; used on the pool. The values are immutable.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "hosting/compiling/build_store.hpp"
#include "hosting/compiling/compile_command.hpp"

namespace p2p {

struct SdkHeader {
  std::string key, file;
  /// The names by which a service could include its files: "p2p/service.hpp", "bits/types.h", "types.h".
  std::set<std::string, std::less<>> names;

  /// Whether one of the services' own files would be included instead of one of these.
  [[nodiscard]] bool is_hidden_by(const Snapshot& files) const;
};

/// Which sources of a build can use the header: those that include it before anything else.
struct SdkHeaderUse {
  std::string key;                         ///< of the header that fits; empty: none does
  std::vector<bool> sources;               ///< for each source of the build
  std::shared_ptr<const SdkHeader> found;  ///< null: it has to be made first
};

/// Whether `#include <p2p/service.hpp>` is the first thing in the source after comments.
[[nodiscard]] bool begins_with_sdk_header(std::string_view source);

/// Nothing for services with flags or include folders of their own.
[[nodiscard]] SdkHeaderUse sdk_header_for(const BuildStore& store, const CompileSetup& setup,
                                          const BuildInputs& base, const std::vector<std::string>& sources,
                                          const Snapshot& snapshot);

/// Null when it is missing, damaged, or older than one of the headers in it.
[[nodiscard]] std::shared_ptr<const SdkHeader> find_sdk_header(const BuildStore& store,
                                                               const std::string& key);

/// Writes what is to be precompiled and returns its path.
[[nodiscard]] HostingResult<std::string> write_sdk_header_source(const BuildStore& store,
                                                                 const std::string& key);
/// Takes over what sdk_header_command has written to `work`. Null when that is not complete.
[[nodiscard]] std::shared_ptr<const SdkHeader> keep_sdk_header(const BuildStore& store,
                                                               const std::string& key,
                                                               const std::string& work);

}  // namespace p2p
