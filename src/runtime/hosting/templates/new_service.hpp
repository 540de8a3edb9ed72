// Creates the folder of a new service. It is written under a hidden name, which nodes ignore, and renamed
// when it is complete, so a running node never loads half of it. An existing folder is never changed.
//
// Threads: any; blocks while writing to the disk.
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"
#include "hosting/templates/service_template.hpp"

namespace p2p {

struct NewService {
  std::string folder;                 ///< "services/hello"
  std::vector<std::string> files;     ///< "services/hello/main.cpp", ...
  bool created_services_dir = false;  ///< the services folder was created too
  std::string warning;                ///< why a node would not load the service; empty: it would
};

/// Errors have a `hint`: invalid_params for an invalid name, conflict when the folder exists, not_found when
/// the parent of the services folder does not exist, forbidden when it is not writable.
[[nodiscard]] Result<NewService> make_service(const std::string& services_dir, const std::string& name,
                                              const std::vector<TemplateFile>& files);

/// Suggests a valid name: "My Service" gives "my_service"; may be empty.
[[nodiscard]] std::string suggest_service_name(std::string_view invalid_name);

}  // namespace p2p
