// CopySpread: decides when each node of a copy starts, and where it gets the files. The client sends them to the first
// nodes, and each node that has them serves a few others, so that no machine sends many copies.
//
// No I/O. Threads: one at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

namespace p2p {

class CopySpread {
 public:
  /// Each costs the client a thread and about 2 MiB.
  static constexpr std::size_t max_running = 16;
  /// How many copies the client and a node send. The client sends more only when no node can.
  static constexpr std::size_t client_copies = 2, node_copies = 3;

  struct Step {
    std::size_t node = 0;
    std::optional<std::size_t> source{};  ///< none: the client
  };

  /// Nodes start in the order of their numbers. Without `passes_on`, the client sends to all.
  /// With a `batch`, each group of so many nodes waits until the previous one has finished.
  CopySpread(std::size_t nodes, bool passes_on, std::size_t batch = 0)
      : copies_left_(nodes), passes_on_(passes_on), batch_(batch) {}

  [[nodiscard]] bool begins_batch(std::size_t node) const noexcept {
    return batch_ > 0 && node % batch_ == 0;
  }
  /// None when all have started, or when one has to finish first.
  [[nodiscard]] std::optional<Step> next();
  /// `can_serve`: the node has all files now. `used_source`: it has needed data from its source, or could not get it.
  void finish(const Step& step, bool can_serve, bool used_source);

 private:
  std::vector<std::size_t> copies_left_;  // for each node
  const bool passes_on_;
  const std::size_t batch_;
  std::size_t started_ = 0, running_ = 0, client_sent_ = 0;
};

}  // namespace p2p
