#include "base/memory/returned_memory.hpp"

#include <atomic>
#include <cstdlib>
#include <mutex>
#include <utility>

#include <malloc.h>

namespace p2p {
namespace {

struct HeapSizes {
  int mapped_from;  // bytes of a block
  int kept_at_end;  // free bytes at the end of a heap
};
constexpr HeapSizes quiet_heap{.mapped_from = 1 << 20, .kept_at_end = 2 << 20};
constexpr HeapSizes busy_heap{.mapped_from = 8 << 20, .kept_at_end = 24 << 20};

constexpr unsigned busy_from = 16;      // large buffers in a second; one call frees three to six
constexpr unsigned max_untrimmed = 10;  // seconds

constinit std::atomic<bool> is_managed = false;
constinit std::atomic<unsigned> freed_this_second = 0, trims = 0;

constinit std::mutex sizes_mutex;
constinit HeapSizes sizes_in_use = quiet_heap;  // guarded by sizes_mutex

void use_sizes(const HeapSizes& sizes) noexcept {
  const std::lock_guard lock(sizes_mutex);
  sizes_in_use = sizes;
  ::mallopt(M_MMAP_THRESHOLD, sizes.mapped_from);
  ::mallopt(M_TRIM_THRESHOLD, sizes.kept_at_end);
}

}  // namespace

void return_freed_memory() noexcept {
  use_sizes(quiet_heap);
  is_managed = true;
}

void count_large_buffer_freed() noexcept {
  if (freed_this_second.fetch_add(1, std::memory_order_relaxed) + 1 == busy_from && is_managed)
    use_sizes(busy_heap);
}

void trim_heap_when_quiet() noexcept {
  static unsigned untrimmed = 0;  // seconds with large buffers
  const unsigned freed = freed_this_second.exchange(0, std::memory_order_relaxed);
  if (freed > 0 ? ++untrimmed < max_untrimmed : untrimmed == 0) return;
  untrimmed = freed > 0 ? 1 : 0;
  if (freed < busy_from && is_managed) use_sizes(quiet_heap);
  ::malloc_trim(0);
  trims.fetch_add(1, std::memory_order_relaxed);
}

/// malloc_trim shortens only the main thread's heap. glibc looks at the end of another one when a block of 64 KiB or
/// more is freed there.
void trim_own_heap() noexcept {
  if (!is_managed) return;
  constexpr std::size_t noticed = std::size_t{64} * 1024;
  const std::lock_guard lock(sizes_mutex);
  ::mallopt(M_TRIM_THRESHOLD, 0);
  void* volatile block = std::malloc(noticed);  // volatile: the pair must not be optimised away
  std::free(block);
  ::mallopt(M_TRIM_THRESHOLD, sizes_in_use.kept_at_end);
}

void trim_own_heap_when_due() noexcept {
  thread_local unsigned trims_seen = 0;
  const unsigned now = trims.load(std::memory_order_relaxed);
  if (std::exchange(trims_seen, now) != now) trim_own_heap();
}

}  // namespace p2p
