#include "net/loop/fd_watch.hpp"

#include <memory>

#include <gtest/gtest.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"

namespace p2p {
namespace {

class FdWatchTest : public testing::Test {
 protected:
  FdWatchTest() {
    int ends[2] = {-1, -1};
    EXPECT_EQ(::pipe(ends), 0);
    read_.reset(ends[0]);
    write_.reset(ends[1]);
  }
  void put() { EXPECT_EQ(::write(write_.get(), "x", 1), 1); }
  void take() {
    char byte = 0;
    EXPECT_EQ(::read(read_.get(), &byte, 1), 1);
  }

  SystemClock clock_;
  Loop loop_{clock_, nullptr};
  UniqueFd read_, write_;
};

TEST_F(FdWatchTest, calls_back_as_long_as_data_can_be_read) {
  int calls = 0;
  FdWatch watch(loop_, read_.get(), [&] {
    take();
    ++calls;
  });
  loop_.poll();
  EXPECT_EQ(calls, 0);
  put();
  put();
  for (int i = 0; i < 4; ++i) loop_.poll();
  EXPECT_EQ(calls, 2);
  put();
  for (int i = 0; i < 4; ++i) loop_.poll();
  EXPECT_EQ(calls, 3);
}

TEST_F(FdWatchTest, calls_back_at_the_end_of_the_stream) {
  int calls = 0;
  FdWatch watch(loop_, read_.get(), [&] { ++calls; });
  write_.reset();
  loop_.poll();
  EXPECT_GE(calls, 1);
}

TEST_F(FdWatchTest, does_not_call_back_after_its_destruction_and_leaves_the_descriptor_open) {
  int calls = 0;
  auto watch = std::make_unique<FdWatch>(loop_, read_.get(), [&] { ++calls; });
  put();
  watch.reset();
  for (int i = 0; i < 4; ++i) loop_.poll();
  EXPECT_EQ(calls, 0);
  take();
}

TEST_F(FdWatchTest, can_be_destroyed_in_its_own_callback) {
  int calls = 0;
  std::unique_ptr<FdWatch> watch;
  watch = std::make_unique<FdWatch>(loop_, read_.get(), [&] {
    ++calls;
    watch.reset();
    ++calls;
  });
  put();
  for (int i = 0; i < 4; ++i) loop_.poll();
  EXPECT_EQ(calls, 2);
}

}  // namespace
}  // namespace p2p
