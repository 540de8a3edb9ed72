// The one definition of a ready copy. The copy's node applies it, and reports the result to all who ask.
//
// Pure. Threads: any.
#pragma once

namespace p2p {

enum class Readiness {
  ready,
  starting,
  warming_up,  ///< within its health.warm_up
  blocked,     ///< it has long been waiting for another service
  lacks_lease,
  lacks_variable,
  lacks_store,
  unhealthy,
  failed,
  disabled,
  on_hold  ///< a backup or restore keeps it stopped; it then starts by itself
};

struct CopyFacts {
  bool runs = false, is_disabled = false, is_blocked = false, awaits_lease = false, lacks_variable = false;
  bool has_failed = false;  ///< in its last start, even if another one is under way
  bool has_passed_check = true, is_warming_up = false, is_unhealthy = false, is_cut_off_from_store = false;
  bool is_on_hold = false;
};

[[nodiscard]] constexpr Readiness readiness_of(const CopyFacts& copy) {
  if (copy.is_disabled) return Readiness::disabled;
  if (copy.is_on_hold) return Readiness::on_hold;
  if (copy.lacks_variable) return Readiness::lacks_variable;
  if (copy.awaits_lease) return Readiness::lacks_lease;
  if (!copy.runs && copy.has_failed) return Readiness::failed;
  if (!copy.runs && copy.is_blocked) return Readiness::blocked;
  if (!copy.runs) return copy.is_warming_up ? Readiness::warming_up : Readiness::starting;
  if (copy.is_cut_off_from_store) return Readiness::lacks_store;
  if (copy.is_warming_up) return Readiness::warming_up;
  if (copy.is_unhealthy) return Readiness::unhealthy;
  return copy.has_passed_check ? Readiness::ready : Readiness::starting;
}

/// Whether such a copy should become ready without help.
[[nodiscard]] constexpr bool is_on_its_way(Readiness readiness) {
  return readiness == Readiness::starting || readiness == Readiness::warming_up ||
         readiness == Readiness::lacks_lease || readiness == Readiness::on_hold;
}

}  // namespace p2p
