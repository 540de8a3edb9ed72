// VarRollout: decides the next step of the running change from what its machines report. It remembers only times, so a new
// writer continues with a new object, and watches the current batch afresh.
//
// Pure. Threads: one.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "base/time/clock.hpp"
#include "vars/var_table.hpp"

namespace p2p {

struct VarProgress {
  enum class Kind { off, busy, fine, failed };
  Kind kind = Kind::busy;
  std::string note{};
  std::string instance{};                  ///< of its node, if known
  std::optional<bool> may_read{};          ///< a changed variable; unknown without a report
  std::chrono::milliseconds extra_time{};  ///< that its programs may need beyond `time_to_apply`
  bool stops_first = false;  ///< a program runs with the value, and has to stop before it can take another
  bool is_about_service = false;  ///< the note is about a service that tries the value, not about the machine
  std::string proxy_failure{};    ///< as in ProgramListings, if the value has given a program a new port
};

class VarRollout {
 public:
  static constexpr std::chrono::seconds time_to_apply{120};
  using Look = std::function<VarProgress(const std::string& machine)>;

  /// The machines whose reports `advance` needs. About the others it only needs to know whether they are off.
  [[nodiscard]] static std::vector<std::string> watched(const VarChange& change);
  /// All batches have passed, and `advance` needs the waiting machines' reports, since a copy may have moved there.
  [[nodiscard]] bool seeks_readers() const { return seeks_since_.has_value(); }
  /// The first machine that has kept the present step waiting for some seconds, and why; usually empty.
  [[nodiscard]] const std::string& waits_for() const { return waits_for_; }
  /// Returns whether it has changed the table, which must have a running change.
  [[nodiscard]] bool advance(VarTable& table, const Look& look, Instant now);

 private:
  [[nodiscard]] bool try_batch(VarTable& table, const Look& look, Instant now);
  [[nodiscard]] bool start_batch(VarTable& table, const Look& look, Instant now);
  [[nodiscard]] bool settle(VarChange& change, const Look& look, Instant now);

  [[nodiscard]] bool is_overdue(const VarProgress& progress, Instant::duration waited);
  void note_wait(const std::string& machine, const VarProgress& progress, Instant now);

  std::uint64_t version_ = 0;  // of the table whose step is being watched
  Instant began_{};
  std::chrono::milliseconds extra_time_{};  // the longest so far, since a report may be missed
  std::optional<Instant> seeks_since_;
  std::map<std::string, Instant> fine_since_;
  std::string waits_for_;
};

}  // namespace p2p
