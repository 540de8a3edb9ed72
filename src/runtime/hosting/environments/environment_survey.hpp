// Reads what EnvironmentNeeds decides by, and the records of the nodes that share a state directory.
//
// Threads: any; run on the pool.
#pragma once

#include "hosting/accounts/account_choice.hpp"
#include "hosting/environments/environment_needs.hpp"

namespace p2p {

struct EnvironmentPlaces {
  std::string services_dir;
  std::string root;         ///< the folder `venv` in the state directory
  std::string search_path;  ///< PATH for finding python
  AccountPolicy accounts;
};

/// `changed`: the folders to read; none: all.
[[nodiscard]] EnvironmentSurvey survey_environments(const EnvironmentPlaces& places,
                                                    const std::optional<std::set<std::string>>& changed);

/// That of this node; none if it is missing or damaged.
[[nodiscard]] std::optional<EnvironmentRecord> read_environment_record(const EnvironmentPlaces& places);
[[nodiscard]] Result<void> write_environment_record(const EnvironmentPlaces& places, const std::string& text);

/// Of the other nodes that have used the state directory, whether they run or not.
struct NeighbourNeeds {
  std::set<std::string> names{};
  std::string unrecorded{};  ///< the folder of one whose needs are not known
};
[[nodiscard]] NeighbourNeeds read_neighbour_needs(const EnvironmentPlaces& places);

}  // namespace p2p
