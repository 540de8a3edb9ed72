// InheritedFaults: faults that release 1.5.0 only warned about, and that a node may have brought through its upgrade. They
// stay warnings, so that the upgrade restarts nothing and pages nobody (docs/adr/0103-harm-fails-the-check.md).
//
// An entry belongs to the version that is first seen with it, and ends when the fault has been absent for `end_after`.
// The file has a line "FAULT NAME VERSION" for each; the version is "?" until it is known.
//
// Pure. Threads: the main loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time/clock.hpp"

namespace p2p {

class InheritedFaults {
 public:
  enum class Fault : std::uint8_t { check, task, method, store };
  static constexpr std::chrono::minutes end_after{10};

  /// `save` gets the text of the file after each change.
  InheritedFaults(std::string_view text, std::function<void(const std::string&)> save);
  /// The text of the file for a node that has these services when it is upgraded.
  [[nodiscard]] static std::string text_for(const std::vector<std::string>& folders);

  /// `name`: of the service's folder, or of the store.
  void add(Fault fault, const std::string& name);
  /// Call it regularly with what is running. `version` is one word.
  void observe(Fault fault, const std::string& name, const std::string& version, bool is_present,
               Instant now);
  /// Ends the entries of services that have not run since the upgrade, so that a later version inherits nothing.
  void forget_unseen();

  /// Whether the version that was observed last has inherited the fault.
  [[nodiscard]] bool covers(Fault fault, const std::string& name) const;
  [[nodiscard]] std::vector<std::string> names(Fault fault) const;
  [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }

 private:
  struct Entry {
    std::string version;
    bool is_current = true;
    std::optional<Instant> absent_since{};
  };

  void save() const;

  std::map<std::pair<Fault, std::string>, Entry> entries_;
  std::function<void(const std::string&)> save_;
};

}  // namespace p2p
