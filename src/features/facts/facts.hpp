// Facts: the feature. Every node collects its machine's facts and reports them to the coordinator, which stores them and
// answers the questions of all nodes (docs/adr/0035-the-coordinator-keeps-the-facts.md).
//
// Threads: the main loop; answers are computed on the pool.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "facts/collection.hpp"
#include "facts/fact_copies.hpp"
#include "facts/fact_query.hpp"
#include "facts/fact_reporter.hpp"
#include "facts/fact_store.hpp"
#include "feature/fact_source.hpp"
#include "feature/feature.hpp"

namespace p2p {

class Facts final : public Feature, public FactSource {
 public:
  explicit Facts(NodeContext& node);

  /// Answers a FactQuery, here or on the coordinator. Without a coordinator only this machine's facts are known, and
  /// conditions on other machines are refused.
  void ask(Value question, NodeDone done);
  /// Has these nodes collect and report their facts now. `done` gets the response of POST /cluster/facts/refresh.
  void refresh(std::vector<std::string> nodes, NodeDone done);

  void tick() override;
  void cluster_changed(const ClusterViewPtr& view, std::span<const std::string_view> events) override;
  [[nodiscard]] std::vector<FeatureProblem> problems() const override;
  void begin_stop() override { collection_.stop(); }
  void finish(Job done) override { save(std::move(done)); }

  [[nodiscard]] std::string reboot_reason() const override;
  [[nodiscard]] std::string kernel_warning() const override;
  void refresh_facts(Job done) override;
  void match_facts(const std::vector<std::string>& conditions, NodeDone done) override;

 private:
  void collect_when_due(Instant now);
  void own_facts_changed();
  void send_report(Value report, NodeDone done);
  void take_report(const std::string& from, const Value& report, NodeDone reply);
  [[nodiscard]] std::vector<std::string> other_running_coordinators() const;
  [[nodiscard]] bool belongs(const std::string& id) const;
  void refresh_own(NodeDone done);
  /// Drops the facts of forgotten machines, and writes the others.
  void save(Job done);

  /// Those that the question names, or all; without their facts.
  [[nodiscard]] std::vector<QueriedMachine> machines_in(const Value& question) const;
  void answer_from_store(const Value& question, NodeDone done);
  void answer_alone(const Value& question, const std::string& why, NodeDone done);
  void answer(const Value& question, std::vector<QueriedMachine> machines, NodeDone done);
  [[nodiscard]] bool is_keeper() const { return keeper_ == node_.facts.node_id; }

  NodeContext& node_;
  Collection collection_;
  FactReporter reporter_;
  FactStore store_;
  FactCopies copies_;
  std::uint64_t reported_version_ = 0;  // of this machine's last report
  std::vector<std::string> copied_with_;
  std::string keeper_, keeper_instance_;  // the coordinator that keeps the facts; empty: none is alive
  std::string seen_activity_, collected_activity_;  // package_activity_stamp at the last tick and round
  Value logged_failures_;
  Instant next_round_{}, next_save_{};
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

/// GET /cluster/facts, GET /cluster/facts/keys and POST /cluster/facts/refresh.
[[nodiscard]] std::vector<Route> fact_routes(Facts& facts);

}  // namespace p2p
