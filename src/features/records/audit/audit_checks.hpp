// AuditChecks: verifies this node's audit log against what its witnesses remember, records that an administrator has
// acknowledged its faults, and is the witness of other nodes.
//
// Threads:  the main loop, except for `verify`. Files are read and written on the pool.
// Lifetime: everything that `Parts` refers to outlives it, and it outlives the pool.
#pragma once

#include <deque>
#include <functional>
#include <string>

#include "audit/node_audit.hpp"
#include "model/documents/document.hpp"
#include "records/audit/audit_witnesses.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// How far the witnesses confirm the end of the log.
struct AuditCoverage {
  std::vector<std::string> witnesses{};
  bool knows_earlier_installation = false;
  std::string unchecked{};
  static const DocumentType document;
};

struct AcknowledgedFaults {
  std::string node_id{};
  std::vector<std::string> faults{};
  bool has_more = false;
  AuditCoverage coverage{};
  static const DocumentType document;
};

class AuditChecks {
 public:
  using Done = std::function<void(Result<Value>)>;
  using Acknowledged = std::function<void(const Result<AcknowledgedFaults>&)>;

  struct Parts {
    Executor& executor;
    const StateDir& state;
    NodeAudit& audit;
    AuditWitnesses& witnesses;
    Peers& peers;
    std::string folder;  ///< in the state directory, for the heads of other nodes
  };

  explicit AuditChecks(Parts parts) : parts_(std::move(parts)) {}
  AuditChecks(const AuditChecks&) = delete;
  AuditChecks& operator=(const AuditChecks&) = delete;
  ~AuditChecks() = default;

  /// The result of system.verify_audit: AuditVerdict::document, with `witnesses`, and `unchecked` if they could not confirm
  /// the end of the log. On a thread of the pool, which it blocks.
  [[nodiscard]] Result<Value> verify();

  /// Remembers the head that `node` reports. `done` gets all heads of that node once they are on disk.
  void witness(const std::string& node, const Value& report, const Done& done);
  /// Verifies this node's log, and records `event` with the faults that it has found.
  void acknowledge(AuditEvent event, std::string reason, Acknowledged done);
  /// What `acknowledge` would report. It records nothing.
  void find_faults(Acknowledged done);

 private:
  /// Each node has one report under way, unless it has given up waiting for the response.
  static constexpr std::size_t max_waiting_reports = 4096;
  static constexpr int max_waiting_per_node = 2;
  struct WaitingReport {
    std::string node;
    AuditReport report;
    Done done;
  };

  using Verified = std::function<void(const AuditTestimony&, const Result<AuditVerdict>&)>;

  void verify_later(Verified done);
  [[nodiscard]] AcknowledgedFaults faults_of(const AuditTestimony& testimony,
                                             const AuditVerdict& verdict) const;
  void store_next_report();
  void finish_report(const Result<AuditHeads>& heads);
  void record_acknowledgement(AuditEvent event, const std::string& reason, const AuditTestimony& testimony,
                              const Result<AuditVerdict>& verdict, Acknowledged done);

  Parts parts_;
  /// The first is being stored. After a command on the whole fleet, they would otherwise occupy all threads of the pool.
  std::deque<WaitingReport> reports_;
};

}  // namespace p2p
