#include "host/line_pipe.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>
#include <unistd.h>

namespace p2p {
namespace {

TEST(LinePipe, gives_whole_lines_and_at_the_end_the_rest) {
  const SystemClock clock;
  Loop loop(clock, nullptr);
  std::vector<std::string> lines;
  LinePipe pipe(loop, [&](std::string_view line) { lines.emplace_back(line); });
  UniqueFd write_end = pipe.take_write_end();
  const auto print = [&](std::string_view text) {
    ASSERT_EQ(::write(write_end.get(), text.data(), text.size()), static_cast<ssize_t>(text.size()));
    for (int i = 0; i < 100; ++i) loop.poll();
  };
  print("one\ntwo\nthr");
  EXPECT_EQ(lines, (std::vector<std::string>{"one", "two"}));
  print("ee\n" + std::string(20'000, 'x') + "\nlast");
  write_end.reset();
  pipe.finish();
  ASSERT_EQ(lines.size(), 5U);
  EXPECT_EQ(lines[2], "three");
  EXPECT_EQ(lines[3].size(), LinePipe::max_line_length);
  EXPECT_EQ(lines[4], "last");
}

}  // namespace
}  // namespace p2p
