// The description of a service for lint. To get it the library must be loaded, which runs the author's code:
// it may crash, hang or print. lint therefore does it in a child process, `p2p_admin __describe`, which calls
// `describe_to_file`.
//
// Threads: the only one of that process.
#pragma once

#include <string>

#include "framework/service_instance.hpp"
#include "host/declared_service.hpp"

namespace p2p {

/// An object with the service's name, info and methods (options and schemas), or with `error`, why a node
/// would not register it. The service is not initialized, so only what its constructor has set is known.
[[nodiscard]] Value describe(ServiceInstance& instance);
/// The same for a service in a separate process.
[[nodiscard]] Value describe(const DeclaredService& declared);
/// The same for `system`, a name that other services may not have.
[[nodiscard]] Value describe_builtin(ServiceInstance& instance);

struct DescribeRequest {
  std::string file;    ///< the library; it is deleted afterwards
  std::string folder;  ///< name of the service if it declares none
  std::string shown;   ///< name of the file in messages
  std::string result;  ///< file to create with the description as JSON
};
/// Loads the library, writes the description and unloads it. Exceptions of the service are written as
/// `error`. Returns false when the result could not be written.
[[nodiscard]] bool describe_to_file(const DescribeRequest& request);

}  // namespace p2p
