// Reservations: the writer's list of the machines that planned work is taking down. A claim is checked and recorded in one
// step, so two claims cannot each count on the other's copy. Work that waits holds no reservation, which rules out deadlocks.
//
// Nothing is saved: jobs repeat their claims every second, and a new writer waits for that.
//
// Pure. Threads: the caller's.
#pragma once

#include "deploy/table/fleet.hpp"
#include "fleet/availability.hpp"
#include "fleet/reservation.hpp"

namespace p2p {

class Reservations {
 public:
  /// How long a claim lasts unless it is repeated. That of a job outlasts its takeover by another coordinator. That of a drain
  /// is needed only until reports and gossip show the drain.
  static constexpr std::chrono::seconds job_claim_time{30}, drain_claim_time{10};
  /// How long a copy that a command stops counts as unknown. By then no report from before the command is used.
  static constexpr std::chrono::seconds change_claim_time{6};

  enum class Authority {
    writer,
    new_writer,  ///< it may not have heard of all claims yet
    none         ///< the node that asks decides by itself
  };

  /// `from`: the node that asks.
  [[nodiscard]] Clearances decide(const std::string& from, const ReservationRequest& request,
                                  Availability copies, Authority authority, Instant now);
  /// Sets FleetNode::claim.
  void mark(FleetNodes& fleet, Instant now) const;
  /// Takes the copies on reserved machines out of those that remain, for plans and changes.
  void mark(Availability& copies, Instant now) const;

 private:
  struct Entry {
    std::string job;      // empty: a drain
    std::string machine;  // the claim's own node
    bool is_down = false, is_one_batch = false, has_stopped = false, asks_itself = false;
    Instant until{};
    bool accepts_all_outages = true;
  };

  void expire(Instant now);
  [[nodiscard]] FleetNode::Claim claim_of(const Entry& entry) const;
  void mark_changing(Availability& copies) const;
  [[nodiscard]] Clearances decide_change(const ReservationRequest& request, Availability copies,
                                         Authority authority, Instant now);
  void record(const ReservationRequest& request, const MachineClaim& claim, bool was_down, Instant now);
  [[nodiscard]] std::set<std::string> withdraw(const std::string& from, const ReservationRequest& request);
  [[nodiscard]] bool is_down(const std::string& node, const Entry& own) const;
  [[nodiscard]] std::optional<ServiceLoss> last_loss(const ReservationRequest& request,
                                                     const MachineClaim& claim, const ServiceCopies& service,
                                                     bool stops_writer) const;
  void judge(const ReservationRequest& request, const MachineClaim& claim, Availability& copies,
             Clearance& clearance) const;
  [[nodiscard]] Entry work_behind(const ReservationRequest& request, const MachineClaim& claim) const;
  [[nodiscard]] std::optional<Clearance> awaited_work(const std::string& node, const Entry& own) const;
  [[nodiscard]] bool is_needed_as_spare(const std::string& node, const ServiceCopies& service,
                                        const std::optional<std::string>& job) const;
  [[nodiscard]] Clearance prospect(const ServiceCopies& service, const MachineClaim& claim,
                                   const Entry& own) const;

  std::multimap<std::string, Entry> entries_;                              // by node
  std::map<std::pair<std::string, std::string>, Instant> changing_until_;  // by service and node
};

}  // namespace p2p
