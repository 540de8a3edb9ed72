#include "facts/collection.hpp"

#include <algorithm>
#include <condition_variable>
#include <exception>
#include <iterator>
#include <mutex>
#include <utility>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/memory/returned_memory.hpp"
#include "net/loop/detached_thread.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds slow_collector{200};
constexpr std::chrono::milliseconds wait_for_collectors{300};  // long enough to kill a program

Result<FactSetPtr> run_collector(Collector& collector, const CollectOrder& order,
                                 const FactSetPtr& previous) {
  try {
    Result<Collected> found = collector.collect(order);
    if (!found) return fail(std::move(found.error()));
    if (found->is_unchanged) return previous;
    return collected_set(*std::move(found), *(previous == nullptr ? FactSet::empty() : previous));
  } catch (const std::exception& error) {  // no memory, descriptors or threads are left
    return fail(Errc::overloaded, error.what());
  }
}

}  // namespace

/// What the threads share with the collection, which they may outlive.
struct Collection::Mailbox {
  std::atomic<bool> is_stopping = false;  // set under the mutex; the loop must not be used afterwards
  std::mutex mutex;
  std::condition_variable ended;
  std::size_t threads = 0;
};

Result<FactSetPtr> collected_set(Collected found, const FactSet& previous) {
  for (const auto& [group, reason] : found.stale) {
    found.facts[MachineFacts::stale_mark + group] = reason;
    for (std::size_t i = previous.lower_bound(group);
         i < previous.size() && previous[i].key.starts_with(group); ++i)
      if (is_in_group(previous[i].key, group)) found.facts.emplace(previous[i].key, previous[i].value());
  }
  return FactSet::make(found.facts);
}

Collection::Collection(Executor& loop, std::vector<Collector> collectors, std::function<void()> changed)
    : loop_(loop), changed_(std::move(changed)), mailbox_(std::make_shared<Mailbox>()) {
  for (Collector& collector : collectors)
    slots_.push_back({std::make_shared<Collector>(std::move(collector))});
}

void Collection::start_from(const FactSet& last_known) {
  for (Slot& slot : slots_) {
    if (slot.collector->is_for_packages) continue;
    slot.failure = not_collected_yet;
    Collected nothing;
    for (const std::string& group : slot.collector->groups) nothing.stale[group] = slot.failure;
    slot.set = collected_set(std::move(nothing), last_known).value_or(nullptr);
  }
}

Collection::~Collection() {
  stop();
  std::unique_lock lock(mailbox_->mutex);
  mailbox_->ended.wait_for(lock, wait_for_collectors, [this] { return mailbox_->threads == 0; });
}

void Collection::stop() {
  const std::lock_guard lock(mailbox_->mutex);
  mailbox_->is_stopping = true;
}

bool Collection::collect() {
  if (round_.is_running) return false;
  begin_round(false);
  return true;
}

void Collection::refresh(Job done) {
  refreshes_.push_back(std::move(done));
  if (!round_.is_running) begin_round(true);
}

void Collection::begin_round(bool is_forced) {
  if (mailbox_->is_stopping) return;
  round_ = {.is_running = true, .is_forced = is_forced, .waiting = std::exchange(refreshes_, {})};
  proceed();
}

void Collection::proceed() {
  loop_.cancel(round_.slow_timer);
  while (round_.next < slots_.size()) {
    const std::size_t index = round_.next++;
    if (slots_[index].state == State::idle) start(index);
    if (slots_[index].state != State::running) continue;
    round_.slow_timer = loop_.post_at(loop_.clock().now() + slow_collector, [this, box = mailbox_] {
      if (!box->is_stopping) proceed();
    });
    return;
  }
  if (std::ranges::none_of(slots_, [this](const Slot& slot) {
        return slot.state == State::running && (round_.is_forced || !slot.collector->is_background);
      }))
    end_round();
}

void Collection::start(std::size_t index) {
  Slot& slot = slots_[index];
  const bool is_forced = round_.is_forced || slot.set == nullptr || !slot.failure.empty();
  const std::lock_guard lock(mailbox_->mutex);
  try {
    run_detached([this, &loop = loop_, box = mailbox_, collector = slot.collector, previous = slot.set,
                  is_forced, is_requested = round_.is_forced, index] {
      Result<FactSetPtr> result =
          run_collector(*collector, {is_forced, box->is_stopping, is_requested}, previous);
      if (is_forced || result.value_or(previous) != previous) trim_own_heap();
      const std::lock_guard ending(box->mutex);
      if (!box->is_stopping)
        loop.post([this, box, index, result = std::move(result)] {
          if (!box->is_stopping) take_result(index, result);
        });
      --box->threads;
      box->ended.notify_all();
    });
  } catch (const std::exception& error) {
    slot.failure = std::string("no thread can be started: ") + error.what();
    return;
  }
  ++mailbox_->threads;
  slot.state = State::running;
  slot.limit_timer =
      loop_.post_at(loop_.clock().now() + Collector::time_limit, [this, box = mailbox_, index] {
        if (box->is_stopping) return;
        slots_[index].state = State::overdue;
        slots_[index].failure = fmt::format(
            "collecting these facts took longer than {} s; check whether the machine is overloaded or a file "
            "system hangs",
            Collector::time_limit.count());
        round_.is_running ? proceed() : publish();
      });
}

void Collection::take_result(std::size_t index, const Result<FactSetPtr>& result) {
  Slot& slot = slots_[index];
  loop_.cancel(slot.limit_timer);
  slot.state = State::idle;
  slot.failure = result ? "" : result.error().message();
  if (result) slot.set = *result;
  round_.is_running ? proceed() : publish();
}

void Collection::end_round() {
  std::vector<Job> waiting = std::exchange(round_, {}).waiting;
  publish();
  for (Job& done : waiting) done();
  if (!refreshes_.empty() && !round_.is_running) begin_round(true);
}

Result<FactSetPtr> Collection::general_part() const {
  std::vector<std::string> lines;
  for (const Slot& slot : slots_) {
    if (slot.set != nullptr && !slot.collector->is_for_packages)
      std::ranges::move(FactSet().changes_to(*slot.set), std::back_inserter(lines));
    if (slot.failure.empty()) continue;
    for (const std::string& group : slot.collector->groups)
      lines.push_back(MachineFacts::stale_mark + group + '\t' + json::dump(slot.failure));
  }
  return FactSet().changed_by(std::vector<std::string_view>(lines.begin(), lines.end()));
}

void Collection::publish() {
  Result<FactSetPtr> general = general_part();
  while (!general) {  // together they are too large
    Slot& largest = *std::ranges::max_element(slots_, {}, [](const Slot& slot) {
      return slot.set == nullptr || slot.collector->is_for_packages ? 0 : slot.set->text().size();
    });
    if (std::exchange(largest.set, nullptr) == nullptr) return;
    largest.failure = general.error().message();
    general = general_part();
  }
  bool has_changed = false;
  const auto replace = [&](FactSetPtr& part, const FactSetPtr& set) {
    has_changed = has_changed || part == nullptr || part->digest() != set->digest();
    part = set;
  };
  replace(facts_.parts[MachineFacts::general], *general);
  for (const Slot& slot : slots_)
    if (slot.collector->is_for_packages && slot.set != nullptr)
      replace(facts_.parts[MachineFacts::packages], slot.set);
  if (has_changed) changed_();
}

}  // namespace p2p
