// What a document takes from the heap once the thread has handled one like it.
#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "bench/allocations.hpp"

namespace p2p {
namespace {

std::uint64_t taken_to_pass_on(std::size_t levels) {
  Value rows;
  for (int i = 0; i < 120; ++i)
    rows.push_back(Value{{"id", i}, {"name", "web"}, {"tags", Value::array({"a", "b"})}});
  const std::string text = json::dump(std::exchange(rows, {}));
  std::string out;
  const auto pass_on = [&] {
    out.clear();
    json::write(json::parse(text, {}, levels).value(), out);
  };
  for (int i = 0; i < 3; ++i) pass_on();
  allocations::count_here(true);
  const std::uint64_t before = allocations::taken();
  pass_on();
  const std::uint64_t taken = allocations::taken() - before;
  allocations::count_here(false);
  EXPECT_EQ(out, text);
  return taken;
}

TEST(DocumentAllocations, one_that_stays_text_takes_two) { EXPECT_EQ(taken_to_pass_on(json::no_levels), 2U); }

TEST(DocumentAllocations, one_that_is_built_takes_only_its_long_arrays) {
  EXPECT_EQ(taken_to_pass_on(json::all_levels), 1U);
}

}  // namespace
}  // namespace p2p
