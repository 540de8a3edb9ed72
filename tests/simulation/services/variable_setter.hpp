// VariableSetter: the administrator who sets the variable GREETING and the secret TOKEN of the service `shop`, follows each change
// as `var set` does, and checks that what was reported is true.
#pragma once

#include "tests/simulation/services/host.hpp"
#include "tests/simulation/services/reply.hpp"

namespace p2p::sim {

class VariableSetter {
 public:
  explicit VariableSetter(World& world) : world_(world) {}

  /// Sets a random value, unless a change is in progress.
  void change_something();
  /// From now on, it only sets a good value where a bad or an unknown one is stored.
  void wind_down() { is_winding_down_ = true; }
  void tick();

  [[nodiscard]] bool is_idle() const { return !change_ && name_to_set().empty(); }
  /// How the values of the copies differ from the stored ones; empty if they do not.
  [[nodiscard]] std::string difference() const;
  /// Checks that no node has logged a secret.
  void check_logs() const;

 private:
  struct Change {
    std::string name, value;
    Instant began{}, next_look{};
    std::string id{};  // once the writer has accepted it
  };

  /// Empty if no value has to be set.
  [[nodiscard]] std::string name_to_set() const;
  void set(const std::string& name, std::string_view prefix);
  void take(Change& change, const Result<VarChangePage>& page);
  void conclude(const Change& change, const VarChange& ended);

  World& world_;
  std::map<std::string, Change> stored_;  // by name; without those whose last change has an unknown outcome
  std::optional<Change> change_;
  Reply<VarChangePage> page_;
  Instant next_try_{};
  int values_ = 0;
  bool is_winding_down_ = false;
};

}  // namespace p2p::sim
