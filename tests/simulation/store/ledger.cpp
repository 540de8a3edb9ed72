#include "tests/simulation/store/ledger.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace p2p::sim {
namespace {

/// A write with an unknown outcome may be on its way for that long, and overtake one from another node.
constexpr std::chrono::seconds longest_unknown_write{60};

}  // namespace

std::string text_of(const Content& content) { return content ? std::to_string(*content) : "absent"; }

bool Ledger::Entry::allows(const Content& found) const {
  return found == confirmed.content || std::ranges::count(unknown, found, &Write::content) > 0;
}

void Ledger::confirm(const StoreKey& key, Write write) {
  Entry& entry = entries_[key];
  write.confirmed_after = last_number_;
  entry.confirmed = write;
  entry.promise = Promise::survives;
  entry.is_left_over = false;
  std::erase_if(entry.unknown,
                [&](const Write& each) { return each.sent_at + longest_unknown_write < write.sent_at; });
}

void Ledger::doubt(const StoreKey& key, const Write& write) { entries_[key].unknown.push_back(write); }

void Ledger::check_read(const StoreKey& key, const Content& found) {
  const Entry& entry = entries_[key];
  if (entry.promise == Promise::survives && !entry.allows(found)) fail_at(key, found, "");
}

/// A key may be absent because the replica is older than the key. So only a later put in the store proves a deletion.
bool Ledger::has_write(const SavedStores& saved, const StoreKey& key, const Write& write) {
  const auto found = saved.find(key);
  if (found != saved.end()) return found->second == write.content;
  return !write.content && std::ranges::any_of(saved, [&](const auto& other) {
    return other.first.store == key.store && other.second > write.confirmed_after;
  });
}

void Ledger::go_back(const SavedStores& writers, const SavedStores& standbys) {
  for (auto& [key, entry] : entries_) {
    if (has_write(writers, key, entry.confirmed)) continue;
    const bool is_on_standby = !entry.is_left_over && has_write(standbys, key, entry.confirmed);
    entry.promise = is_on_standby ? Promise::survives_or_is_reported : Promise::none;
  }
}

void Ledger::recover(const std::string& survivor, const SavedStores& saved) {
  for (auto& [key, entry] : entries_) {
    if (entry.confirmed.standby == survivor)
      history_.count("a recovery kept a write that the standby had confirmed");
    else if (!has_write(saved, key, entry.confirmed))
      entry.promise = Promise::none;
  }
}

void Ledger::settle(const StoreKey& key, const Content& found,
                    const std::set<std::pair<std::string, Content>>& superseded) {
  check_read(key, found);
  Entry& entry = entries_[key];
  if (entry.promise == Promise::survives_or_is_reported) {
    if (entry.allows(found))
      history_.count("the standby returned a write");
    else if (superseded.contains({key.text(), entry.confirmed.content}))
      history_.count("a write was reported as superseded");
    else
      fail_at(key, found, ", which the standby had, and which is not reported as superseded");
  }
  if (found != entry.confirmed.content) entry.is_left_over = true;
  entry.confirmed = {found, history_.clock.now(), last_number_};
  entry.unknown.clear();
  entry.promise = Promise::survives;
}

void Ledger::fail_at(const StoreKey& key, const Content& found, std::string_view remark) {
  history_.fail(fmt::format("{} is {}, but its last confirmed write made it {}{}", key.text(), text_of(found),
                            text_of(entries_[key].confirmed.content), remark));
}

}  // namespace p2p::sim
