// Finds the .cpp files in subfolders that belong to a service: those beside a header that it includes, and those
// in a folder `src` that are named like one ("include/text.hpp", "src/text.cpp"). Others, such as tests, examples
// or the output of a build, are not compiled.
//
// A file that another one includes is left out, since it is compiled with that one; so is one with an
// EXPORT_SERVICE of its own.
#pragma once

#include <string>
#include <vector>

#include "hosting/folder/snapshot.hpp"

namespace p2p {

/// `sources` ("my_service/main.cpp") and the files that they need, sorted. `include`: the folders in which the
/// compiler looks for headers, relative to the services folder.
[[nodiscard]] std::vector<std::string> with_helper_sources(const Snapshot& files, const std::string& folder,
                                                           std::vector<std::string> sources,
                                                           const std::vector<std::string>& include);

}  // namespace p2p
