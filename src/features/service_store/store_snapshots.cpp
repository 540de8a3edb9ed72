#include "service_store/store_snapshots.hpp"

#include "base/threads/pool_job.hpp"
#include "database/store_snapshot.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds snapshot_space_retry{5};

/// A snapshot costs the whole store, so a full one gets one every five minutes.
std::chrono::seconds snapshot_interval(const StoreSize& size) {
  return std::chrono::seconds(60 + 240 * size.bytes / store_size_limit.bytes);
}

}  // namespace

void StoreSnapshots::tick() {
  if (is_writing_ || node_.is_stopping) return;
  for (const auto& [name, state] : databases_.states()) {
    const Last& last = last_[name];
    if (!state || state->head == last.state.head) continue;
    const bool was_emptied =
        state->size.keys == 0 && state->forgotten == state->number && last.error.empty();  // by `store rm`
    const auto interval = last.lacked_space ? snapshot_space_retry : snapshot_interval(state->size);
    if (was_emptied || !last.tried_at || node_.clock.now() - *last.tried_at >= interval)
      return write(name, *state);
  }
}

void StoreSnapshots::write(const std::string& name, const StoreState& state) {
  is_writing_ = true;
  run_on_pool(
      node_.loop, alive_, [&folder = node_.state, name] { return write_store_snapshot(folder, name); },
      [this, name, state](const Result<void>& written) {
        is_writing_ = false;
        last_[name] = {written ? state : StoreState(), node_.clock.now(),
                       written ? "" : written.error().message(),
                       !written && written.error().detail()["reason"] == Value("disk_full")};
        if (!written && is_store_damage(written.error()))  // so that it is no longer served or copied
          databases_.run(
              name, [](StoreDatabase& database) { return database.check(); }, [](const Result<void>&) {});
        tick();
      });
}

std::vector<FeatureProblem> StoreSnapshots::problems() const {
  std::vector<FeatureProblem> all;
  for (const auto& [name, state] : databases_.states()) {
    if (!state) continue;
    if (const auto last = last_.find(name); last != last_.end() && !last->second.error.empty())
      all.push_back(make_problem(ProblemCode::store_failing,
                                 {"the snapshot of a store cannot be saved: " + last->second.error}));
    const std::string file = store_fallback_file(name);
    if (const Result<Secret> notice = node_.state.read(file))
      all.push_back(make_problem(ProblemCode::store_from_snapshot,
                                 {name, std::string(notice->reveal()) + "; check the data, and then delete " +
                                            (node_.state.path() / file).native()}));
  }
  return all;
}

}  // namespace p2p
