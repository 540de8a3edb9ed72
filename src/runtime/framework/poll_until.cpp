#include "framework/poll_until.hpp"

#include <chrono>
#include <utility>

namespace p2p {
namespace {

constexpr std::chrono::milliseconds condition_poll_interval{20};

}  // namespace

void poll_until(Executor& executor, std::function<bool()> condition, Job then) {
  if (condition()) return then();
  executor.post_at(executor.clock().now() + condition_poll_interval,
                   [&executor, condition = std::move(condition), then = std::move(then)]() mutable {
                     poll_until(executor, std::move(condition), std::move(then));
                   });
}

}  // namespace p2p
