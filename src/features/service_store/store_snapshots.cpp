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
  fall_back_where_needed();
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

/// Each snapshot is tried once, so one that an administrator copies from another coordinator is used too.
void StoreSnapshots::fall_back_where_needed() {
  const StoreStates& states = databases_.states();
  for (const auto& [name, state] : states) tried_snapshots_.try_emplace(name);
  for (auto& [name, tried] : tried_snapshots_) {
    if (const auto found = states.find(name);
        found != states.end() && (found->second || !is_store_damage(found->second.error()))) {
      tried.reset();
      continue;
    }
    const auto written_at = store_snapshot_time(node_.state, name);
    if (!written_at || written_at == tried || !backend_.prepare_fallback()) continue;
    tried = written_at;
    databases_.run_on_folder(
        [&state = node_.state, name](StoreFolder& folder) { return check_or_fall_back(state, folder, name); },
        [this](const Result<bool>& has_fallen_back) {
          backend_.end_fallback();
          if (!has_fallen_back) node_.log.error("Store", "{}", has_fallen_back.error().message());
        });
  }
}

void StoreSnapshots::write(const std::string& name, const StoreState& state) {
  is_writing_ = true;
  run_on_pool(
      node_.loop, alive_, [&folder = node_.state, name] { return write_store_snapshot(folder, name); },
      [this, name, state](const Result<void>& written) {
        if (!written) return finish_write(name, state, written);
        // A copy of the database without its WAL passes every check, so the file alone must not be far behind.
        databases_.run_on_folder([name](StoreFolder& folder) { return folder.checkpoint(name); },
                                 std::bind_front(&StoreSnapshots::finish_write, this, name, state));
      });
}

void StoreSnapshots::finish_write(const std::string& name, const StoreState& state,
                                  const Result<void>& written) {
  is_writing_ = false;
  last_[name] = {written ? state : StoreState(), node_.clock.now(), written ? "" : written.error().message(),
                 !written && written.error().detail()["reason"] == Value("disk_full")};
  if (!written && is_store_damage(written.error()))  // so that it is no longer served or copied
    databases_.run(
        name, [](StoreDatabase& database) { return database.check(); }, [](const Result<void>&) {});
  tick();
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
