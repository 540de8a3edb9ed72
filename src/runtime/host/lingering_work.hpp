// LingeringWork: work in a service's process that still counts against max_concurrency, although the node's side of its
// call has ended. A cancelled `invoke` counts until the process responds. If the process has sent `$/continues`, it counts
// until `$/ended` instead (docs/protocol/service-host.md).
//
// Threads: the home loop.
// Limits:  one entry for each call that its method's limit has admitted; calls of other methods are ignored.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/time/clock.hpp"
#include "registry/concurrency_slot.hpp"

namespace p2p {

class LingeringWork {
 public:
  void note_cancellation(std::int64_t id, const Context& context, Instant now);
  /// `context` is null if the node no longer waits for the response.
  void note_continuation(std::int64_t id, const Context* context, Instant now);
  void note_response(std::int64_t id);
  void note_end(std::int64_t id);
  /// The process has ended.
  void clear() { work_.clear(); }

  /// The methods of the work that has lingered since before `time`. Each piece of work is returned once.
  [[nodiscard]] std::vector<std::string> take_overdue(Instant time);

 private:
  struct Work {
    std::shared_ptr<ConcurrencySlot> slot;
    std::string method;
    Instant since;
    bool outlives_response = false;
  };

  std::map<std::int64_t, Work> work_;  // by the id of `invoke`
};

}  // namespace p2p
