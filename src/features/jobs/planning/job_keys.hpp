// JobKeys: which job each idempotency key has started. A key is claimed before its job is saved, so a crash in between leaves a
// key without a job, and never two jobs. Claims are kept in a file, and by three or more coordinators in their store.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it. After its destruction no callback runs.
// Limits:   a claim is kept for `lifetime`, and while its job is stored.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/time/clock.hpp"
#include "fleet/control_store.hpp"
#include "state/state_dir.hpp"

namespace p2p {

class JobKeys {
 public:
  static constexpr std::chrono::hours lifetime{24};
  static constexpr std::size_t max_claims = 4000;  ///< each claim rewrites their file

  struct Claim {
    std::string job;
    std::string request;  ///< a hash
  };
  using Found = std::function<void(Result<std::optional<Claim>>)>;

  /// `file`: in the state directory.
  JobKeys(const StateDir& state, std::string file, ControlStore& store, const Clock& clock,
          std::function<bool(const std::string& job)> is_stored);

  /// `key`: a hash of the user and the key. In both, `done` may run inside the call.
  void find(const std::string& key, Found done);
  /// `done` gets the claim that holds, which may be that of another coordinator.
  void claim(const std::string& key, const Claim& claim, const Found& done);
  /// The job could not be saved. If this fails too, the key stays used.
  void release(const std::string& key);
  /// The jobs whose keys begin with `prefix`, and were claimed within `lifetime`. Call it after `find`.
  [[nodiscard]] std::set<std::string> recent_jobs(const std::string& prefix) const;
  /// Call it once a second.
  void tick();

 private:
  [[nodiscard]] Value lookup(const std::string& key) const;
  [[nodiscard]] bool is_recent(const Value& claim) const;
  [[nodiscard]] bool has_expired(const Value& claim) const;
  [[nodiscard]] Result<void> load();
  [[nodiscard]] Result<void> save(const std::string& key, Value claim);

  const StateDir& state_;
  const std::string file_;
  ControlStore& store_;
  const Clock& clock_;
  const std::function<bool(const std::string&)> is_stored_;
  Value own_;  // the file's claims by key; null until it is read
  Instant next_sweep_{};
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
