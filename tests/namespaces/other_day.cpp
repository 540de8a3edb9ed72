// Preloaded (LD_PRELOAD), it lets a program live two days ahead by the wall clock, or DAYS_AHEAD, which may be negative.
// With DAYS_AHEAD_FILE the number is read from that file each time, so a test can change the clock of a running program.
// There it may also be seconds, as in "90s".
// The clock that measures spans is left alone. Not libfaketime: that shifts absolute timers of that other clock too, and
// Asio's then never fire.
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

namespace {
time_t seconds_in(const char* path) {
  char text[16] = {};
  const int file = ::open(path, O_RDONLY | O_CLOEXEC);
  const bool is_read = file >= 0 && ::read(file, text, sizeof text - 1) > 0;
  if (file >= 0) ::close(file);
  char* unit = text;
  const time_t number = is_read ? ::strtol(text, &unit, 10) : 0;
  return *unit == 's' ? number : number * 24 * 3600;
}

time_t ahead() {
  static const char* const days = ::getenv("DAYS_AHEAD");
  static const char* const file = ::getenv("DAYS_AHEAD_FILE");
  if (file != nullptr) return seconds_in(file);
  return (days == nullptr ? 2 : ::atoi(days)) * 24 * 3600;
}
}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const long failed = ::syscall(SYS_clock_gettime, clock, now);
  if (failed == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec += ahead();
  return static_cast<int>(failed);
}

int gettimeofday(timeval* now, void*) noexcept {
  timespec exact{};
  clock_gettime(CLOCK_REALTIME, &exact);
  *now = {exact.tv_sec, exact.tv_nsec / 1000};
  return 0;
}

time_t time(time_t* there) noexcept {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  if (there != nullptr) *there = now.tv_sec;
  return now.tv_sec;
}

}  // extern "C"
