#include "model/trace_context.hpp"

#include <string>

#include <gtest/gtest.h>

namespace p2p {
namespace {

const std::string good = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

TEST(Traceparent, has_the_trace_id_and_the_parent_span) {
  const auto parent = read_traceparent(good);
  ASSERT_TRUE(parent);
  EXPECT_EQ(trace_text(parent->trace), "4bf92f3577b34da6a3ce929d0e0e4736");
  EXPECT_EQ(parent->span, 0x00f067aa0ba902b7U);
  EXPECT_TRUE(parent->is_sampled());
}

TEST(Traceparent, a_later_version_may_be_longer_and_version_0_may_not) {
  EXPECT_FALSE(read_traceparent(good + "-more"));
  std::string later = good + "-more";
  later[1] = '1';
  EXPECT_TRUE(read_traceparent(later));
}

TEST(Traceparent, a_malformed_one_is_ignored) {
  for (const char* text : {"", "00", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7", "nonsense"})
    EXPECT_FALSE(read_traceparent(text)) << text;
  for (const std::size_t place : {0u, 2u, 3u, 18u, 19u, 34u, 35u, 36u, 52u, 53u}) {
    std::string broken = good;
    broken[place] = 'g';
    EXPECT_FALSE(read_traceparent(broken)) << broken;
  }
}

TEST(Traceparent, upper_case_is_refused) {
  EXPECT_FALSE(read_traceparent("00-4BF92F3577B34DA6A3CE929D0E0E4736-00F067AA0BA902B7-01"));
}

TEST(Traceparent, version_ff_and_ids_of_zeros_are_refused) {
  EXPECT_FALSE(read_traceparent("ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"));
  EXPECT_FALSE(read_traceparent("00-00000000000000000000000000000000-00f067aa0ba902b7-01"));
  EXPECT_FALSE(read_traceparent("00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01"));
}

TEST(Traceparent, says_whether_the_trace_is_sampled) {
  EXPECT_EQ(read_traceparent(good.substr(0, 53) + "00")->flags, 0);
  EXPECT_EQ(read_traceparent(good.substr(0, 53) + "03")->flags, 3);
  EXPECT_EQ(read_traceparent(good.substr(0, 53) + "fe")->flags, 2) << "bits without a meaning are dropped";
}

TEST(Tracestate, is_a_list_of_keys_and_values) {
  for (const char* text : {"rojo=00f067aa0ba902b7", "a=1,b=2", "a=1, ,tenant@vendor=x y", "a="})
    EXPECT_TRUE(is_tracestate(text)) << text;
  for (const char* text : {"", "a", "=1", "a=1,b", "a=\x01", "a=\xc3\xa9"})
    EXPECT_FALSE(is_tracestate(text)) << text;
}

TEST(Tracestate, has_at_most_512_bytes_and_32_members) {
  EXPECT_TRUE(is_tracestate("a=" + std::string(510, 'x')));
  EXPECT_FALSE(is_tracestate("a=" + std::string(511, 'x')));
  std::string members = "a=1";
  for (int i = 1; i < 32; ++i) members += ",a=1";
  EXPECT_TRUE(is_tracestate(members));
  EXPECT_FALSE(is_tracestate(members + ",a=1"));
}

}  // namespace
}  // namespace p2p
