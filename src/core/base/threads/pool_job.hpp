// run_on_pool: runs `work` on a thread of the pool, where it may block, and then `done` with its result on the
// loop. `done` is not called when `alive` has expired, so it may refer to the owner of `alive`. When the pool is
// full, it tries again every 50 ms.
#pragma once

#include <chrono>
#include <memory>
#include <utility>

#include "base/threads/executor.hpp"

namespace p2p {

template <class Work, class Done>
void run_on_pool(Executor& loop, std::weak_ptr<const void> alive, Work work, Done done) {
  struct Functions {
    Work work;
    Done done;
  };
  constexpr std::chrono::milliseconds pause{50};
  auto functions = std::make_shared<Functions>(Functions{std::move(work), std::move(done)});
  const bool accepted = loop.run_blocking([&loop, alive, functions] {
    auto result = functions->work();
    loop.post([alive, functions, result = std::move(result)]() mutable {
      if (!alive.expired()) functions->done(std::move(result));
    });
  });
  if (accepted) return;
  loop.post_at(loop.clock().now() + pause, [&loop, alive, functions] {
    if (!alive.expired()) run_on_pool(loop, alive, std::move(functions->work), std::move(functions->done));
  });
}

}  // namespace p2p
