// ClusterStores: the stores on a cluster's writer. A round goes to a document, to a database, or to etcd and then the database.
// Once the state's format may be raised, it converts all documents; a new store is converted at its first write.
//
// Threads: the main loop.
#pragma once

#include "service_store/etcd_entries.hpp"
#include "service_store/standby/standby_link.hpp"
#include "service_store/store_backend.hpp"
#include "service_store/store_files.hpp"

namespace p2p {

class ClusterStores final : public StoreBackend {
 public:
  ClusterStores(ClusterContext& node, StoreFiles& files, StoreDatabases& databases, StorePauses& pauses,
                EtcdEntries& etcd, StandbyLink& standby);

  [[nodiscard]] Result<void> admit(const StoreRequest& request) const override;
  [[nodiscard]] bool is_busy(const std::string& name) const override;
  void run(StoreRequests requests, Ended done) override;
  [[nodiscard]] bool is_preparing() const override { return is_preparing_; }
  [[nodiscard]] bool prepare_fallback() override;
  void end_fallback() override { files_.end_fallback(); }
  void list(Listed done) override { list_after("", std::move(done)); }
  [[nodiscard]] StoreList summaries() const override;
  void tick() override;
  [[nodiscard]] std::vector<FeatureProblem> problems() const override;

 private:
  using Written = ControlStore::Written;
  struct Failure {
    std::string why;
    Instant retry_at;
  };
  static constexpr std::chrono::seconds retry_pause{5};

  void run_on_document(const StoreRequests& requests, Ended done);
  void run_on_database(StoreRequests requests, Ended done);
  void run_in_etcd(StoreRequests requests, Ended done);
  void catch_up(const std::string& name, Ended done);
  void list_after(const std::string& last, Listed done);
  void probe_disk(const std::string& name);
  [[nodiscard]] Result<void> leave_etcd();

  // cluster_stores_conversion.cpp
  [[nodiscard]] StoreReplica document(const std::string& name) const;
  /// Empty if the store can be converted now.
  [[nodiscard]] std::string conversion_obstacle(const std::string& name) const;
  void convert_next();
  /// After a failure, the document still serves.
  void convert(const std::string& name, Job done);
  /// Empties the store if the round meets damage.
  [[nodiscard]] Ended repairing(const std::string& name, Ended done);
  void install_database(const std::string& name, StoreReplica content, Written done);
  void commit_marker(const std::string& name, Written done);

  ClusterContext& node_;
  ControlStore& control_;
  StoreFiles& files_;
  StoreDatabases& databases_;
  StorePauses& pauses_;
  EtcdEntries& etcd_;
  StandbyLink& standby_;
  std::shared_ptr<WriterRun> run_;  // belongs to the thread of the databases
  std::map<std::string, Failure> unconverted_, unwritable_;
  std::set<std::string> catching_up_;
  std::map<std::string, Error> not_caught_up_;  // until the next round or tick
  Instant held_until_{};
  bool is_preparing_ = false;
};

}  // namespace p2p
