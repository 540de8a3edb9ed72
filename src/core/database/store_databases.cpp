#include "database/store_databases.hpp"

#include "database/store_snapshot.hpp"

namespace p2p {

Result<void> StoreDatabases::load() {
  const auto names = expected_store_databases(state_);
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    (void)check_or_fall_back(state_, folder_, name);  // its state has the error
    remember(folder_.take_states());
  }
  return {};
}

void StoreDatabases::remember(StoreStates states) {
  for (auto& [name, state] : states) {
    if (!state && state.error().code() == Errc::not_found)
      states_.erase(name);
    else
      states_.insert_or_assign(name, std::move(state));
  }
}

StoreSize StoreDatabases::size_of_others(std::string_view name) const {
  StoreSize sum;
  for (const auto& [other, state] : states_)
    if (state && other != name) sum = {sum.keys + state->size.keys, sum.bytes + state->size.bytes};
  return sum;
}

void StoreDatabases::push(Step step) {
  ++unfinished_;
  work_->push([this, step = std::move(step)]() mutable {
    Job done = step(folder_);
    // The step returns too, so that what it has captured is destroyed on the loop.
    loop_.post([this, alive = std::weak_ptr(alive_), step = std::move(step), done = std::move(done),
                states = folder_.take_states()]() mutable {
      if (alive.expired()) return;
      --unfinished_;
      remember(std::move(states));
      done();
    });
  });
}

}  // namespace p2p
