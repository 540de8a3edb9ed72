// The lease of an exclusive service: the writer's LeaseTable, and a node's LeaseHolder. Messages may be lost, repeated and
// delayed, and each side has its own clock. docs/reference/exclusive-services.md describes the protocol.
//
// Pure. Threads: any.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "model/failover.hpp"

namespace p2p {

using LeaseTime = std::chrono::nanoseconds;

struct LeaseRequest {
  enum class Kind { acquire, renew, release };
  Kind kind = Kind::acquire;
  std::int64_t tenure = 0;  ///< grows each time that the holder loses or releases the lease
  std::string term{};       ///< the writer's term in the last grant that the holder has accepted
};

/// The writer's response.
struct LeaseGrant {
  std::string term{};  ///< empty: the request was refused
  std::chrono::milliseconds length = lease_length(default_failover);
};

/// Lasts for one term of one writer, and is never saved.
class LeaseTable {
 public:
  using IsInherited = std::function<bool(const std::string& service)>;
  /// `is_inherited`: whether an earlier writer may have granted that lease.
  /// `elections_since`: from then on, every writer has known its predecessor's settings. `now` if this one was not elected.
  LeaseTable(std::string term, LeaseTime now, LeaseTime elections_since, IsInherited is_inherited)
      : term_(std::move(term)),
        began_(now),
        elections_since_(elections_since),
        is_inherited_(std::move(is_inherited)) {}

  /// Whether the lease is granted. The writer must have confirmed its term after the request arrived.
  [[nodiscard]] bool decide(const std::string& service, const std::string& holder,
                            const LeaseRequest& request, bool is_placed, LeaseTime now,
                            Failover failover = {});
  [[nodiscard]] const std::string& term() const noexcept { return term_; }

 private:
  struct Lease {
    std::string holder;
    std::int64_t tenure = 0;
    LeaseTime until{};
    bool is_certain = false;  // no grant of an earlier writer is in use
  };
  std::string term_;
  LeaseTime began_, elections_since_;
  IsInherited is_inherited_;
  std::map<std::string, Lease> leases_;
};

class LeaseHolder {
 public:
  /// Tenures start from the time, so that they also grow across restarts of the node.
  explicit LeaseHolder(LeaseTime now) : tenure_(now.count()) {}

  /// What to send now; call it once a second. `is_needed` must stay true until the service's processes have ended.
  [[nodiscard]] std::optional<LeaseRequest> next(bool is_needed, LeaseTime now);
  /// The writer has responded.
  void on_response(const LeaseRequest& request, LeaseTime sent, const LeaseGrant& grant, LeaseTime now);
  /// The service may run before this time.
  [[nodiscard]] LeaseTime deadline() const noexcept { return deadline_; }
  /// The length of the last grant.
  [[nodiscard]] std::chrono::milliseconds length() const noexcept { return length_; }
  [[nodiscard]] std::chrono::milliseconds renewal_interval() const noexcept { return length_ / 6; }
  /// Whether there is nothing left to release.
  [[nodiscard]] bool is_idle(LeaseTime now) const noexcept { return now >= reserved_until_; }

 private:
  void end_tenure();

  std::int64_t tenure_;
  std::string term_;
  LeaseTime deadline_{}, reserved_until_{}, renewed_at_{};
  std::chrono::milliseconds length_ = lease_length(default_failover);
  bool is_needed_ = false;
};

}  // namespace p2p
