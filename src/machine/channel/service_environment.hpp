// ServiceEnvironment: what a task knows about the service in whose environment it runs (docs/protocol/runner.md#tasks).
//
// Threads: `enter_service` needs the only one; `limit_reason` any.
#pragma once

#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "channel/login_user.hpp"

namespace p2p {

/// Takes the place of the account in the arguments of a task.
inline constexpr std::string_view in_service_flag = "--in-service";

struct ServiceEnvironment {
  std::string name{};
  std::vector<std::string> secrets{};  ///< the values of its secret variables, for masking
  /// Those that are deleted when the task ends, beginning with the copy of the service's folder.
  std::vector<std::string> temporary_folders{};
  UniqueFd document{};
  std::size_t document_size = 0;

  /// "used too much memory: ...", once the runner has killed the task's commands; otherwise empty.
  [[nodiscard]] std::string limit_reason() const;
};

/// Reads the runner's document from descriptor 3. It gives the service's variables to this process and to `user`, and the
/// service's limit of open files to `user`.
[[nodiscard]] Result<ServiceEnvironment> enter_service(LoginUser& user);

}  // namespace p2p
