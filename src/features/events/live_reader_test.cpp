#include "events/live_reader.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

struct LiveReading : testing::Test {
  LiveReading() {
    reader.handlers = {
        {"node:dead", "dead"}, {"node:*", "any"}, {"service:failed", "any"}, {"shop.sold", "sold"}};
  }
  void publish(const char* change, EventTopic topic = EventTopic::nodes) {
    events.publish(topic, Value{{"change", change}}, NodeRow(), {});
  }
  std::string read() {
    std::string all;
    while (const auto next = reader.next(events)) all += next->method + '(' + next->name + ") ";
    return all;
  }
  LiveEvents events{"run", 4};
  LiveReader reader;
};

TEST_F(LiveReading, each_handler_gets_one_reset_and_then_its_events_in_order) {
  publish("dead");
  EXPECT_EQ(read(), "any(reset) dead(reset) ");
  publish("suspected");
  publish("loaded", EventTopic::services);
  publish("dead");
  publish("failed", EventTopic::services);
  EXPECT_EQ(read(), "any(node:suspected) dead(node:dead) any(service:failed) ");
}

TEST_F(LiveReading, a_reader_that_has_missed_an_event_gets_reset_instead_of_the_rest) {
  read();
  for (int i = 0; i < 5; ++i) publish("dead");
  EXPECT_TRUE(reader.has_overflowed(events));
  EXPECT_EQ(read(), "any(reset) dead(reset) ");
  publish("left");
  EXPECT_EQ(read(), "any(node:left) ");
}

}  // namespace
}  // namespace p2p
