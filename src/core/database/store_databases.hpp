// StoreDatabases: runs work on the stores' databases, in order, outside the loop.
//
//   databases.run("shop", [](StoreDatabase& store) { return store.find("a"); }, [](Result<StoreRow> row) { ... });
//
// Threads:  the main loop, where `done` runs too, never inside the call. `work` must own what it uses.
// Lifetime: the destructor waits for the running work, and drops the rest. No `done` runs afterwards.
#pragma once

#include "base/threads/work_queue.hpp"
#include "database/store_folder.hpp"

namespace p2p {

class StoreDatabases {
 public:
  StoreDatabases(Executor& loop, const StateDir& state, std::unique_ptr<WorkQueue> work)
      : loop_(loop), state_(state), folder_(state, loop.clock()), work_(std::move(work)) {}

  /// Checks all files, and fills `states`. It blocks, and must precede all work. Without databases it does not load SQLite.
  [[nodiscard]] Result<void> load();
  /// Each store that has a file, as of the last work that used it. Current when that work's `done` runs.
  [[nodiscard]] const StoreStates& states() const { return states_; }
  [[nodiscard]] StoreSize size_of_others(std::string_view name) const;
  [[nodiscard]] bool is_idle() const { return unfinished_ == 0; }

  /// `work(StoreDatabase&)` returns a Result. `done` gets that, or the error of opening the store.
  template <class Work, class Done>
  void run(std::string name, Work work, Done done) {
    run_on_folder(
        [name = std::move(name),
         work = std::move(work)](StoreFolder& folder) mutable -> std::invoke_result_t<Work&, StoreDatabase&> {
          const Result<StoreDatabase*> database = folder.open(name);
          if (!database) return fail(database.error());
          return work(**database);
        },
        std::move(done));
  }

  /// `done` gets what `work(StoreFolder&)` returns.
  template <class Work, class Done>
  void run_on_folder(Work work, Done done) {
    push([work = std::move(work), done = std::move(done)](StoreFolder& folder) mutable -> Job {
      return [result = work(folder), done = std::move(done)]() mutable { done(std::move(result)); };
    });
  }

 private:
  using Step = std::move_only_function<Job(StoreFolder&)>;

  void push(Step step);
  void remember(StoreStates states);

  Executor& loop_;
  const StateDir& state_;
  StoreFolder folder_;  // only the work uses it
  StoreStates states_;
  std::size_t unfinished_ = 0;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
  const std::unique_ptr<WorkQueue> work_;  // last, so that its work has ended before the others are destroyed
};

}  // namespace p2p
