#include "base/memory/memory_budget.hpp"

#include <array>
#include <cstdlib>
#include <new>
#include <string>

namespace p2p {
namespace {

constexpr std::uint64_t copies = 4;  // of a message that passes through, at most

/// In parts, because a large allocation that fails would take it whole and leave nothing for the small ones after it.
constexpr std::size_t reserve_part = std::size_t{256} * 1024;
std::array<std::atomic<void*>, 16> reserve;

/// Runs when an allocation fails, which is then tried again.
void free_part_of_reserve() {
  for (std::atomic<void*>& part : reserve)
    if (void* kept = part.exchange(nullptr)) return std::free(kept);  // NOLINT: from malloc
  throw std::bad_alloc();
}

std::string budget_size_text(std::size_t bytes) {
  return bytes < (std::size_t{1} << 20) ? std::to_string(bytes >> 10) + " KiB"
                                        : std::to_string(bytes >> 20) + " MiB";
}

}  // namespace

MemoryBudget& MemoryBudget::process() noexcept {
  static constinit MemoryBudget budget;
  return budget;
}

void MemoryBudget::set_free_memory(std::uint64_t free) noexcept { set_limit((waiting() + free) / copies); }

void MemoryBudget::set_limit(std::size_t limit) noexcept {
  limit_.store(limit, std::memory_order_relaxed);
  const std::size_t highest = highest_limit_.load(std::memory_order_relaxed);
  if (highest == unlimited || highest < limit) highest_limit_.store(limit, std::memory_order_relaxed);
}

Error MemoryBudget::refuse(std::size_t message) {
  count_refusal();
  if (can_fit(message))
    return {
        Errc::overloaded,
        "not enough memory for a message of " + budget_size_text(message) + " at the moment; try again later",
        Value{{"retry_after", 1}, {"reason", "memory"}}};
  return {Errc::too_large,
          "a message of " + budget_size_text(message) +
              " does not fit into the memory of this process, which has room for " +
              budget_size_text(highest_limit_.load(std::memory_order_relaxed)),
          Value{{"reason", "memory"}}};
}

Error out_of_memory() {
  MemoryBudget::process().count_refusal();
  return {Errc::overloaded,
          "the node ran out of memory during the call; try again later, or with less data at once",
          Value{{"retry_after", 1}, {"reason", "memory"}}};
}

Error result_without_memory(const Error& why) {
  return Error(why.code(), "the method has run, but its result cannot be delivered: " + why.message(),
               why.detail())
      .with("sent", true);
}

void keep_memory_reserve() noexcept {
  std::set_new_handler(&free_part_of_reserve);
  for (std::atomic<void*>& part : reserve)
    if (part.load() == nullptr)
      part.store(std::malloc(reserve_part));  // NOLINT: null is fine, unlike an exception
}

}  // namespace p2p
