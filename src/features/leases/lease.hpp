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

namespace p2p {

using LeaseTime = std::chrono::nanoseconds;
/// The difference of the last two allows for clocks that run at different rates, and for the time that killing takes.
inline constexpr std::chrono::seconds lease_renewal{5}, lease_length{30}, lease_wait{40};

struct LeaseRequest {
  enum class Kind { acquire, renew, release };
  Kind kind = Kind::acquire;
  std::int64_t tenure = 0;  ///< grows each time that the holder loses or releases the lease
  std::string term{};       ///< of the table whose grant the holder has accepted last
};

/// Lasts for one term of one writer, and is never saved.
class LeaseTable {
 public:
  using IsInherited = std::function<bool(const std::string& service)>;
  /// `is_inherited`: whether an earlier writer may have granted that lease.
  LeaseTable(std::string term, LeaseTime now, IsInherited is_inherited)
      : term_(std::move(term)), began_(now), is_inherited_(std::move(is_inherited)) {}

  /// Whether the lease is granted. The writer must have confirmed its term after the request arrived.
  [[nodiscard]] bool decide(const std::string& service, const std::string& holder,
                            const LeaseRequest& request, bool is_placed, LeaseTime now);
  [[nodiscard]] const std::string& term() const noexcept { return term_; }

 private:
  struct Lease {
    std::string holder;
    std::int64_t tenure = 0;
    LeaseTime until{};
    bool is_certain = false;  // no grant of an earlier writer is in use
  };
  std::string term_;
  LeaseTime began_;
  IsInherited is_inherited_;
  std::map<std::string, Lease> leases_;
};

class LeaseHolder {
 public:
  /// Tenures start from the time, so that they also grow across restarts of the node.
  explicit LeaseHolder(LeaseTime now) : tenure_(now.count()) {}

  /// What to send now; call it once a second. `is_needed` must stay true until the service's processes have ended.
  [[nodiscard]] std::optional<LeaseRequest> next(bool is_needed, LeaseTime now);
  /// The writer has responded. `term` is empty unless it has granted the lease.
  void on_response(const LeaseRequest& request, LeaseTime sent, const std::string& term, LeaseTime now);
  /// The service may run before this time.
  [[nodiscard]] LeaseTime deadline() const noexcept { return deadline_; }
  /// Whether there is nothing left to release.
  [[nodiscard]] bool is_idle(LeaseTime now) const noexcept { return now >= reserved_until_; }

 private:
  void end_tenure();

  std::int64_t tenure_;
  std::string term_;
  LeaseTime deadline_{}, reserved_until_{};
  bool is_needed_ = false;
};

}  // namespace p2p
