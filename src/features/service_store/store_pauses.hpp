// StorePauses: keeps the writer's rounds away from a store while something else changes it, such as a merge or a move into etcd.
// Requests wait meanwhile.
//
//   pauses.pause("notes", [](StorePauses::Pause pause) { ... });   // rounds resume when the last copy of `pause` is gone
//
// Threads: the main loop. A Pause may be dropped on any thread, and may outlive this object.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace p2p {

class StorePauses {
 public:
  using Pause = std::shared_ptr<const void>;
  using Paused = std::move_only_function<void(Pause)>;

  /// `then` runs as soon as no round is under way, possibly inside this call. An empty name stands for all stores.
  /// Pauses do not exclude each other.
  void pause(const std::string& store, Paused then) {
    const auto held = std::make_shared<const std::string>(store);
    std::erase_if(held_, [](const auto& each) { return each.expired(); });
    held_.push_back(held);
    if (!is_in_round_) return then(held);
    waiting_.emplace_back(held, std::move(then));
  }

  [[nodiscard]] bool is_paused(const std::string& store) const {
    for (const auto& each : held_)
      if (const auto name = each.lock(); name && (name->empty() || *name == store)) return true;
    return false;
  }

  /// For StoreWriter. The conversion of a store counts as a round.
  [[nodiscard]] bool is_in_round() const { return is_in_round_; }
  void begin_round() { is_in_round_ = true; }
  void end_round() {
    is_in_round_ = false;
    for (auto& [held, then] : std::exchange(waiting_, {})) then(std::move(held));
  }

 private:
  std::vector<std::weak_ptr<const std::string>> held_;
  std::vector<std::pair<Pause, Paused>> waiting_;
  bool is_in_round_ = false;
};

}  // namespace p2p
