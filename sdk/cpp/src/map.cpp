// Several coroutines share the State. One takes the items and gives each to a node (`feed`), one looks the nodes up again
// (`watch`), and each item has its own (`work`). They run in Contexts of their own, copies of the reader's, because a Context
// can wait for one thing only. What one of them changes wakes those that wait for a Change.
#include <algorithm>
#include <limits>
#include <list>
#include <map>
#include <set>
#include <vector>

#include <p2p/map.hpp>

namespace p2p::detail {
namespace {

constexpr int attempts = 3;  // for an item
constexpr Duration look_up_after = 1_s;
constexpr Duration pause = 1_s;  // without items for a node that took none
constexpr int patience = 10;     // look-ups without any node until the mapping fails
constexpr std::size_t most_unread =
    64;  // results that wait to be read or for one before them, beside items that run
constexpr std::size_t most_unreported = 256;  // calls in one report to the node

/// Tells the node how calls have ended, so that its explanation leaves out broken copies.
struct ReportCall : ExplainCall {
  ReportCall(BaseService& caller, const detail::CallNames& names, Value report)
      : ExplainCall(caller, detail::CallNames(names)) {
    pending_.arguments = std::move(report);
  }
};

/// A method that refuses an item itself throws one of these codes, without `sent`.
bool has_not_run(const Error& error) {
  const Value& sent = error.detail()["sent"];
  if (sent.kind() == Value::Kind::boolean) return sent == Value(false);
  return error.code() == Errc::overloaded || error.code() == Errc::draining;
}

/// Whether another node would respond the same.
bool is_final(const Error& error) {
  const Errc code = error.code();
  return code == Errc::invalid_request || code == Errc::invalid_params || code == Errc::unauthenticated ||
         code == Errc::forbidden || code == Errc::too_large;
}

}  // namespace

struct SharedWork::State {
  /// A coroutine that no other one awaits.
  struct Job : Completion {
    Job(State& all, Task<> work) : state(all), context(all.context), task(std::move(work)) {
      done = [](Completion* ended) noexcept {
        State& owner = static_cast<Job*>(ended)->state;
        if (static_cast<Job*>(ended)->is_item)
          owner.items_running.remove_if([&](const Job& job) { return &job == ended; });
        owner.notify();
      };
    }
    void start() {
      task.handle().promise().context = &context;
      task.handle().promise().completion = this;
      task.handle().resume();
    }
    State& state;
    Context context;
    Task<> task;
    bool is_item = false;
  };

  /// Waits until another coroutine has changed something.
  class Change {
   public:
    explicit Change(State& state) : state_(state) {}
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;
    ~Change() {
      std::erase(state_.waiting, &waiting_);
      if (waiting_.timer != 0) state_.service.runtime().forget(waiting_);
    }
    [[nodiscard]] bool await_ready() const noexcept { return false; }
    template <class P>
    bool await_suspend(std::coroutine_handle<P> self) {
      if (!bind(waiting_, self)) return false;
      state_.waiting.push_back(&waiting_);
      state_.service.runtime().wait(waiting_, std::numeric_limits<std::int64_t>::max());
      return true;
    }
    void await_resume() const { throw_if_stopped(waiting_.stopped); }

   private:
    State& state_;
    Waiting waiting_;
  };

  State(BaseService& caller, CallNames&& method, Stream<Value> source, CallOptions call_options)
      : service(caller),
        names(std::move(method)),
        items(std::move(source)),
        options(call_options),
        is_idempotent(call_options.idempotent) {}

  /// Resumes them in a later turn of the loop: the caller is in the middle of something.
  void notify() {
    for (Waiting* one : std::exchange(waiting, {})) one->interrupt(*one);
  }

  void start_item(Task<> work) {
    Job& job = items_running.emplace_back(*this, std::move(work));
    job.is_item = true;
    job.start();
  }

  [[nodiscard]] std::string path() const {
    return std::string(names.service.view()) + '/' + std::string(names.method.view());
  }

  Task<> look_up() {
    Value calls{{"ended", std::exchange(unreported, Value::array())},
                {"more", !feeder || !feeder->task.done()}};
    const Value found = co_await ReportCall(service, names, std::move(calls));
    is_expected = found["expected"] == Value(true);
    update_trials(found);
    nodes.clear();
    for (const Value& row : found["candidates"].as_array()) nodes.push_back(row["node_id"].as_string());
    is_idempotent = is_idempotent || found["idempotent"] == Value(true);
    notify();
  }

  Task<> report() {
    try {
      if (unreported.size() > 0) co_await look_up();
    } catch (const Error&) {
      co_return;  // it must not cost a result; `watch` throws an error that lasts
    }
  }

  void update_trials(const Value& found) {
    if (!found["trials"].is_array()) return;
    for (const Value& node : found["trials"].as_array()) trials.insert(node.as_string());
    std::erase_if(trials, [&](const std::string& node) {
      return std::ranges::none_of(found["excluded"].as_array(), [&](const Value& row) {
        return row["node_id"] == Value(node) && row["reason"] == Value("failing");
      });
    });
  }

  /// The node with the fewest items; empty when none has room.
  [[nodiscard]] std::string free_node(const std::set<std::string>& tried = {}) {
    const std::string* best = nullptr;
    for (const std::string& node : nodes)
      if (!tried.contains(node) && !paused.contains(node) && running[node] < per_node &&
          (best == nullptr || running[node] < running[*best]))
        best = &node;
    return best == nullptr ? std::string() : *best;
  }

  Task<> feed() {
    for (std::size_t index = 0;; ++index) {
      while (unread >= most_unread + per_node * nodes.size() || free_node().empty()) co_await Change(*this);
      std::optional<Value> item = co_await items.next();
      if (!item) co_return;
      ++unread;
      std::string node = free_node();
      for (; node.empty(); node = free_node()) co_await Change(*this);  // the item may have taken long
      const auto trial =
          std::ranges::find_if(trials, [&](const std::string& one) { return running[one] == 0; });
      if (trial != trials.end()) node = trials.extract(trial).value();
      ++running[node];
      start_item(work(index, std::move(*item), std::move(node)));
    }
  }

  Task<> watch() {
    for (int without = 0; without < patience; without = nodes.empty() ? without + 1 : 0) {
      co_await Sleep(service.runtime(), look_up_after);
      co_await look_up();
    }
    throw Error(Errc::unavailable, "no node offers " + path() + " any more");
  }

  Task<> work(std::size_t index, Value item, std::string node) {
    if (!item.is_object()) item = Value::array({std::move(item)});
    std::set<std::string> tried;
    ItemAnswer answer;
    for (int attempt = 1;; ++attempt) {
      answer = co_await run(index, item, node);
      const bool not_run = answer.error && has_not_run(*answer.error);
      if (answer.success || is_final(*answer.error) || attempt == attempts || !(is_idempotent || not_run))
        break;
      if (not_run)
        pause_node(node);
      else
        tried.insert(node);
      const auto is_left = [&](const std::string& one) { return !tried.contains(one); };
      for (node.clear(); std::ranges::any_of(nodes, is_left); co_await Change(*this))
        if (node = free_node(tried); !node.empty()) break;
      if (node.empty()) break;
      ++running[node];
    }
    answers.emplace(index, std::move(answer));
  }

  Task<ItemAnswer> run(std::size_t index, Value arguments, std::string node) {
    ItemAnswer answer{.index = index, .node_id = node, .result = {}, .error = {}};
    Call call(service, CallNames{names.service, names.method, node}, std::move(arguments), options);
    std::expected<Value, Error> result = co_await call.outcome();
    std::string outcome = call.reported_failure() ? "failed" : "ok";
    if (result) {
      answer.success = !call.reported_failure();
      answer.result = *std::move(result);
      if (!answer.success) answer.error.emplace(Errc::method_failed, path() + " reported a failure");
    } else {
      outcome = errc_name(result.error().code());
      answer.error = std::move(result.error());
    }
    unreported.push_back(Value{{"node_id", node}, {"outcome", outcome}});
    // A failure or a trial is reported before its node has room again, since that decides whether it gets more.
    if (!answer.success || std::ranges::count(nodes, node) == 0 || unreported.size() >= most_unreported)
      co_await report();
    --running[node];
    notify();
    co_return answer;
  }

  void pause_node(const std::string& node) {
    if (paused.insert(node).second) start_item(resume_node(node));
  }
  Task<> resume_node(std::string node) {
    co_await Sleep(service.runtime(), pause);
    paused.erase(node);
  }

  BaseService& service;
  const CallNames names;
  Stream<Value> items;
  const CallOptions options;
  bool is_idempotent, ordered = true;
  std::size_t per_node = 2;

  Context context;  // of the reader
  std::vector<std::string> nodes;
  std::map<std::string, std::size_t> running;  // items by node
  std::set<std::string> paused;
  std::set<std::string> trials;               // skipped nodes that get one item
  Value unreported = Value::array();          // calls that have ended
  bool is_expected = false;                   // there is no node, but one may follow
  std::map<std::size_t, ItemAnswer> answers;  // not yet read
  std::size_t unread = 0, position = 0;       // items whose result was not read; results read
  std::vector<Waiting*> waiting;
  std::list<Job> items_running;
  std::optional<Job> feeder, watcher;
};

SharedWork::SharedWork(BaseService& caller, CallNames&& names, Stream<Value> items, CallOptions options)
    : state_(std::make_unique<State>(caller, std::move(names), std::move(items), options)) {}
SharedWork::SharedWork(SharedWork&&) noexcept = default;
SharedWork::~SharedWork() = default;

void SharedWork::set_ordered(bool ordered) { state_->ordered = ordered; }
void SharedWork::set_per_node(std::size_t items) { state_->per_node = std::max<std::size_t>(1, items); }

Task<std::optional<ItemAnswer>> SharedWork::next() {
  State& state = *state_;
  if (!state.feeder) {
    const Context& reader = co_await this_call();
    state.context = reader;
    state.context.waiting = nullptr;
    state.context.listener = nullptr;
    co_await state.look_up();
    if (state.is_expected)
      throw Error(Errc::unavailable, "no copy can run " + state.path() + " at the moment; try again",
                  Value{{"retry_after", 1}, {"sent", false}});
    if (state.nodes.empty()) throw Error(Errc::method_not_found, "no node offers " + state.path());
    state.feeder.emplace(state, state.feed()).start();
    state.watcher.emplace(state, state.watch()).start();
  }
  for (;;) {
    const auto found = state.ordered ? state.answers.find(state.position) : state.answers.begin();
    if (found != state.answers.end()) {
      ItemAnswer answer = std::move(found->second);
      state.answers.erase(found);
      ++state.position;
      --state.unread;
      state.notify();
      co_return answer;
    }
    if (state.watcher->task.done()) state.watcher->task.handle().promise().take();  // throws
    if (state.feeder->task.done() && state.unread == 0) {
      co_await state.report();
      state.feeder->task.handle().promise().take();  // throws what the items have thrown
      co_return std::nullopt;
    }
    co_await State::Change(state);
  }
}

}  // namespace p2p::detail
