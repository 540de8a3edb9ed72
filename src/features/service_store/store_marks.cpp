#include "service_store/store_marks.hpp"

#include <utility>

namespace p2p {

void StoreMarks::tick() {
  constexpr std::chrono::milliseconds shortest_interval{900};  // ticks are a second apart, but not exactly
  if (node_.clock.now() < next_sync_) return;
  bool is_due = !error_.empty();
  for (const auto& [name, state] : databases_.states())
    if (state && std::exchange(numbers_[name], state->number) != state->number) is_due = true;
  if (!is_due) return;
  next_sync_ = Instant::max();
  databases_.run_on_folder([](StoreFolder& folder) { return folder.sync_marks(); },
                           [this, next = node_.clock.now() + shortest_interval](const Result<void>& synced) {
                             error_ = synced ? "" : synced.error().message();
                             next_sync_ = next;
                           });
}

std::vector<FeatureProblem> StoreMarks::problems() const {
  std::vector<FeatureProblem> all;
  if (!error_.empty())
    all.push_back(make_problem(ProblemCode::store_failing,
                               {"the mark of a store's last write cannot be saved: " + error_}));
  for (const auto& [name, state] : databases_.states()) {
    const std::string file = store_loss_file(name);
    if (const Result<Secret> notice = node_.state.read(file))
      all.push_back(make_problem(ProblemCode::store_lost_writes,
                                 {name, std::string(notice->reveal()) + "; check the data, and then delete " +
                                            (node_.state.path() / file).native()}));
  }
  return all;
}

}  // namespace p2p
