// DeadlineWheel: a timer wheel for the deadlines of running calls. Adding and removing an entry takes a few
// instructions. Expired entries are found in slots of 20 ms, so a deadline is noticed up to 20 ms late.
//
// Does no I/O and has no clock: `advance(now)` returns what has expired. Entries are embedded in the calls.
//
// Threads: one loop.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace p2p {

class DeadlineWheel {
 public:
  static constexpr std::int64_t slot_ns = 20'000'000;

  struct Entry {
    std::int64_t deadline_ns = 0;
    Entry* next = nullptr;
    Entry** previous_link = nullptr;  ///< the pointer that points to this entry; null: not in the wheel
    [[nodiscard]] bool linked() const noexcept { return previous_link != nullptr; }
  };

  void add(Entry& entry, std::int64_t deadline_ns) noexcept {
    entry.deadline_ns = deadline_ns;
    // an expired deadline goes to the slot that is swept next
    const std::int64_t tick = deadline_ns / slot_ns;
    link(entry, &slots_[static_cast<std::size_t>(tick > last_tick_ ? tick : last_tick_) % slots_.size()]);
  }
  void remove(Entry& entry) noexcept {
    if (entry.previous_link == nullptr) return;
    *entry.previous_link = entry.next;
    if (entry.next != nullptr) entry.next->previous_link = entry.previous_link;
    entry.previous_link = nullptr;
    --count_;
  }
  /// Calls `visit(entry)` for each entry. `visit` may remove the entry it is given, but no other.
  template <class F>
  void each(F visit) {
    for (Entry* entry : slots_)
      while (entry != nullptr) {
        Entry* next = entry->next;
        visit(*entry);
        entry = next;
      }
  }
  [[nodiscard]] bool empty() const noexcept { return count_ == 0; }

  /// Removes the entries that have expired at `now_ns` and calls `on_expired(entry)` for each, the earliest
  /// first. `on_expired` may add and remove entries; what it adds is looked at in the next call, even if it
  /// has expired already, so this always ends.
  template <class F>
  void advance(std::int64_t now_ns, F on_expired) {
    const std::int64_t last = now_ns / slot_ns;
    const auto turn = static_cast<std::int64_t>(slots_.size());
    if (last - last_tick_ >= turn) last_tick_ = last - turn + 1;
    Entry* due = nullptr;
    for (std::int64_t tick = last; tick >= last_tick_; --tick)
      sweep(static_cast<std::size_t>(tick) % slots_.size(), now_ns, due);
    last_tick_ = last;
    while (due != nullptr) {
      Entry& entry = *due;
      remove(entry);
      on_expired(entry);
    }
  }

 private:
  void link(Entry& entry, Entry** head) noexcept {
    entry.next = *head;
    entry.previous_link = head;
    if (entry.next != nullptr) entry.next->previous_link = &entry.next;
    *head = &entry;
    ++count_;
  }
  /// Moves expired entries to the list `due`.
  void sweep(std::size_t slot, std::int64_t now_ns, Entry*& due) noexcept {
    for (Entry* entry = slots_[slot]; entry != nullptr;) {
      Entry* next = entry->next;
      if (entry->deadline_ns <= now_ns) {  // else it belongs to a later turn of the wheel; a turn takes 10 s
        remove(*entry);
        link(*entry, &due);
      }
      entry = next;
    }
  }

  std::array<Entry*, 512> slots_{};
  std::size_t count_ = 0;
  std::int64_t last_tick_ = 0;  // the tick swept last
};

}  // namespace p2p
