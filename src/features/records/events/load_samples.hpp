// LoadSamples: the load of the nodes for the event `samples` of GET /events, read every two seconds while a
// stream wants it. Only the newest sample is stored, so a slow client misses some and costs no memory.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/threads/executor.hpp"
#include "service_layer/lists/node_filter.hpp"
#include "service_layer/node_view.hpp"

namespace p2p {

class LoadSamples {
 public:
  static constexpr std::chrono::seconds interval{2};
  /// The second sample comes sooner: the first one only begins to request the figures of other nodes.
  static constexpr std::chrono::milliseconds first_interval{300};

  using Read = std::function<std::vector<NodeLoad>()>;

  /// `on_sample` is called for each new one.
  LoadSamples(Executor& executor, Read read, std::function<void()> on_sample)
      : executor_(executor), read_(std::move(read)), on_sample_(std::move(on_sample)) {}
  LoadSamples(const LoadSamples&) = delete;
  LoadSamples& operator=(const LoadSamples&) = delete;
  ~LoadSamples() { executor_.cancel(timer_); }

  /// Whether a stream wants samples.
  void set_wanted(bool wanted);

  /// Of the newest sample; 0: there is none.
  [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
  /// Appends the event with the newest sample of these nodes.
  void append(const NodeFilter& filter, std::string& text) const;

 private:
  void take(std::chrono::milliseconds next);

  Executor& executor_;
  const Read read_;
  const std::function<void()> on_sample_;
  std::vector<NodeLoad> newest_;
  WallTime taken_at_{};
  std::uint64_t number_ = 0;
  Executor::TimerId timer_ = 0;
};

}  // namespace p2p
