#include "tests/simulation/services/boot_clock.hpp"

#include <ctime>

#include <sys/syscall.h>
#include <unistd.h>

namespace p2p::sim {
namespace {

thread_local const Clock* boot_clock_of_thread = nullptr;

timespec simulated_boot_time() {
  if (boot_clock_of_thread == nullptr) return {};
  const auto since_boot = std::chrono::nanoseconds(boot_clock_of_thread->now().time_since_epoch()).count();
  return {since_boot / std::nano::den, since_boot % std::nano::den};
}

}  // namespace

BootClock::BootClock(const Clock& clock) { boot_clock_of_thread = &clock; }

BootClock::~BootClock() { boot_clock_of_thread = nullptr; }

}  // namespace p2p::sim

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): it replaces that of the C library
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  if (clock != CLOCK_BOOTTIME) return static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
  *time = p2p::sim::simulated_boot_time();
  return 0;
}
