#include "net/loop/detached_thread.hpp"

#include <cstdio>
#include <cstdlib>
#include <thread>

#include <gtest/gtest.h>
#include <unistd.h>

namespace p2p {
namespace {

/// Ends like a main() that returns 3. The status is 4 if the exit handlers, and so the static destructors, are run.
[[noreturn]] void return_from_main() {
  (void)std::atexit([] { std::_Exit(4); });
  std::exit(exit_status_of_main(3));  // NOLINT(concurrency-mt-unsafe): this is what is tested
}

void end_beside_a_thread_that_hangs() {
  run_detached([] {
    for (;;) ::pause();
  });
  FILE* const buffered = ::fdopen(::dup(STDERR_FILENO), "w");
  (void)std::fputs("the last output", buffered);
  return_from_main();
}

void end_after_the_thread() {
  run_detached([] {});
  while (running_detached_threads > 0) std::this_thread::yield();
  return_from_main();
}

TEST(DetachedThreadDeathTest, StaticObjectsAreKeptForAThreadThatStillRuns) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(end_beside_a_thread_that_hangs(), testing::ExitedWithCode(3), "the last output");
}

TEST(DetachedThreadDeathTest, TheExitIsOrdinaryOnceTheThreadHasEnded) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(end_after_the_thread(), testing::ExitedWithCode(4), "");
}

}  // namespace
}  // namespace p2p
