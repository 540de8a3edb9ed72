#include "host/lingering_work.hpp"

#include <utility>

#include "registry/call_record.hpp"

namespace p2p {

void LingeringWork::note_cancellation(std::int64_t id, const Context& context, Instant now) {
  std::shared_ptr<ConcurrencySlot> slot = ConcurrencySlot::of(context);
  if (slot == nullptr) return;
  const auto& record = *static_cast<const CallRecord*>(context.owner);
  if (record.in_limiter) work_.try_emplace(id, Work{std::move(slot), record.method->name, now});
}

void LingeringWork::note_continuation(std::int64_t id, const Context* context, Instant now) {
  if (context != nullptr) note_cancellation(id, *context, now);
  if (const auto found = work_.find(id); found != work_.end()) found->second.outlives_response = true;
}

void LingeringWork::note_response(std::int64_t id) {
  if (const auto found = work_.find(id); found != work_.end() && !found->second.outlives_response)
    work_.erase(found);
}

void LingeringWork::note_end(std::int64_t id) { work_.erase(id); }

std::vector<std::string> LingeringWork::take_overdue(Instant time) {
  std::vector<std::string> methods;
  for (auto& [id, work] : work_) {
    if (work.since >= time) continue;
    methods.push_back(work.method);
    work.since = Instant::max();
  }
  return methods;
}

}  // namespace p2p
