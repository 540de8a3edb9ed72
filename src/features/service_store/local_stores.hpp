// LocalStores: the stores in local mode, where every node uses the files. The lock of their folder orders the changes of a document,
// including its conversion, and SQLite those of a database. A store is converted at a write.
//
// Threads: the main loop; all files are used on the thread of the databases.
#pragma once

#include "database/store_databases.hpp"
#include "service_store/store_backend.hpp"
#include "service_store/store_survey.hpp"

namespace p2p {

class LocalStores final : public StoreBackend {
 public:
  LocalStores(ClusterContext& node, StoreDatabases& databases);

  void run(StoreRequests requests, Ended done) override;
  void list(Listed done) override;
  [[nodiscard]] StoreList summaries() const override { return survey_.list; }
  void tick() override;
  [[nodiscard]] std::vector<FeatureProblem> problems() const override;

 private:
  ClusterContext& node_;
  StoreDatabases& databases_;
  StoreSurvey survey_;
  Instant survey_at_ = Instant::max();
  std::map<std::string, std::string> failures_;  // by store, until its next commit
};

}  // namespace p2p
