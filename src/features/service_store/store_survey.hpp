// StoreSurvey: the sizes of a node's stores in both forms, and what `status` says about them.
//
// No I/O. Threads: any.
#pragma once

#include "database/store_folder.hpp"
#include "service_store/store_files.hpp"
#include "service_store/store_responses.hpp"

namespace p2p {

struct StoreSurvey {
  StoreList list{};
  std::vector<FeatureProblem> unreadable{};
};

/// A database counts only if its store has the marker.
[[nodiscard]] StoreSurvey survey_stores(const StoreFiles::Replicas& documents, const StoreStates& databases);
/// What to report after a round has failed with `error`. Empty for damage, which a survey finds.
[[nodiscard]] std::string store_write_failure(const Error& error);
/// For stores that are full or nearly so, alone or together.
[[nodiscard]] std::vector<FeatureProblem> store_size_warnings(const StoreList& list);

}  // namespace p2p
