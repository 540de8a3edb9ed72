// Leftovers: finds what a command or shell in a service's environment has left behind, and what therefore is lost when its task
// ends: files in the task's temporary folders, and processes in the background.
//
// Create it before the command starts, and call `warnings` when the command has ended.
//
// Threads:  one at a time. Both calls read whole folders.
// Lifetime: the service's environment outlives it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "channel/service_environment.hpp"

namespace p2p {

class Leftovers {
 public:
  explicit Leftovers(const ServiceEnvironment& service);

  /// For the user, without secrets. `processes`: the names of those that the caller has already ended.
  [[nodiscard]] std::vector<std::string> warnings(std::vector<std::string> processes = {}) const;

 private:
  const ServiceEnvironment& service_;
  std::map<std::string, std::string> files_;  // by path: a stamp that changes when the file is written
};

}  // namespace p2p
