// TaskPlan: the files, account and packages of a task in a service's environment. It is read from the service's folder, so
// it does not depend on a running copy.
//
// Threads: any; run on the pool.
#pragma once

#include <optional>
#include <string>

#include "hosting/accounts/account_package.hpp"
#include "hosting/processes/python_environment.hpp"

namespace p2p {

struct TaskSource {
  std::string service{};      ///< the name of its folder among the services
  std::string name{};         ///< as in DataPlace; empty if it is not known
  std::string files{};        ///< the path of the version's folder
  bool is_installed = false;  ///< that folder is the one among the services
  bool needs_only_data = false;
  AccountPolicy accounts{};
  std::string search_path{}, environments{};  ///< as in ExaminationRequest
  /// With `needs_only_data`, for a machine that lacks the files.
  Result<Isolation> deployed_isolation = fail(Errc::not_found, "it is not installed");
};

struct TaskPlan {
  bool has_own_account = false;
  std::string name{};            ///< as in DataPlace
  bool is_name_guessed = false;  ///< the service may read another data folder
  ServiceSettings settings{};    ///< without the values of its variables
  ServiceSource::Kind kind = ServiceSource::Kind::none;
  AccountSpec files{};      ///< it has no archive with `needs_only_data` or `directory`
  std::string directory{};  ///< of a task that uses the service's folder itself, and no copy
  std::optional<PythonEnvironment> environment{};
  bool needs_pip = false;
  /// With `needs_only_data`, those of the version that uses the data; none if this machine has none, or cannot read them.
  std::optional<ServiceSettings> installed{};
};

/// service_not_found if the folder has no service.
[[nodiscard]] Result<TaskPlan> plan_task(TaskSource source);

}  // namespace p2p
