#include "base/json/json_repeated_keys.hpp"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <vector>

namespace p2p::json {
namespace {

// Up to this size each member is compared with each other, which is faster than sorting.
constexpr std::size_t max_unsorted_members = 32;

constexpr std::size_t npos = static_cast<std::size_t>(-1);

// Of two members with the same name the earlier keeps its position and gets the later's value; the later is
// marked for removal.
void replace(Object& members, std::size_t earlier, std::size_t later, std::vector<bool>& removed) {
  if (removed.empty()) removed.resize(members.size());
  members[earlier].second = std::move(members[later].second);
  removed[later] = true;
}

std::size_t earlier_of_same_name(const Object& members, std::size_t later) {
  for (std::size_t i = 0; i < later; ++i) {
    if (members[i].first == members[later].first) return i;
  }
  return npos;
}

void find_repeated_of_few(Object& members, std::vector<bool>& removed) {
  for (std::size_t i = 1; i < members.size(); ++i) {
    const std::size_t earlier = earlier_of_same_name(members, i);
    if (earlier != npos) replace(members, earlier, i, removed);
  }
}

// Sorted rather than hashed, so that a sender cannot choose keys that make it slow. Compared by length first.
void find_repeated_of_many(Object& members, std::vector<bool>& removed) {
  const auto key = [&](std::uint32_t i) -> const std::string& { return members[i].first; };
  std::vector<std::uint32_t> order(members.size());
  std::iota(order.begin(), order.end(), 0u);
  std::ranges::sort(order, [&](std::uint32_t a, std::uint32_t b) {
    if (key(a).size() != key(b).size()) return key(a).size() < key(b).size();
    const int side = key(a).compare(key(b));
    return side != 0 ? side < 0 : a < b;
  });
  for (std::size_t i = 1, first = 0; i < order.size(); ++i) {
    if (key(order[i]) == key(order[first])) {
      replace(members, order[first], order[i], removed);
    } else {
      first = i;
    }
  }
}

void drop(Object& members, const std::vector<bool>& removed) {
  std::size_t count = 0;
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (removed[i]) continue;
    if (count != i) members[count] = std::move(members[i]);
    ++count;
  }
  members.resize(count);
}

}  // namespace

void drop_repeated_keys(Object& members) {
  std::vector<bool> removed;  // allocates only when a key was repeated
  if (members.size() <= max_unsorted_members) {
    find_repeated_of_few(members, removed);
  } else {
    find_repeated_of_many(members, removed);
  }
  if (!removed.empty()) drop(members, removed);
}

}  // namespace p2p::json
