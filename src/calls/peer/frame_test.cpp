#include "peer/frame.hpp"

#include <gtest/gtest.h>
#include <p2p/detail/attachment.hpp>

namespace p2p {
namespace {

std::string written(FrameType type, std::uint32_t call, std::string_view body) {
  std::string out;
  {
    const FrameWriter writer(out, type, call);
    out += body;
  }
  return out;
}

std::string call_body() {
  CallFrame call;
  call.options.timeout_ns = 30'000'000'000;
  call.caller = 255;
  call.options.depth = 3;
  call.options.is_retry = call.options.wants_progress = true;
  call.options.trace = {0x0123456789abcdef, 0xfedcba9876543210};
  call.options.span = 0x77;
  call.path = "system/ping";
  call.params = R"({"a":1})";
  std::string out;
  call.write(out);
  return out;
}

TEST(Frame, survives_a_round_trip) {
  const std::string bytes = written(FrameType::item, 0xfffffffe, "[1]") + written(FrameType::ping, 0, "");
  const auto first = read_frame(bytes);
  ASSERT_TRUE(first && *first);
  EXPECT_EQ((*first)->type, FrameType::item);
  EXPECT_EQ((*first)->id, 0xfffffffeU);
  EXPECT_EQ((*first)->body, "[1]");
  const auto second = read_frame(std::string_view(bytes).substr((*first)->size));
  ASSERT_TRUE(second && *second);
  EXPECT_EQ((*second)->type, FrameType::ping);
  EXPECT_EQ((*second)->body, "");
  EXPECT_EQ((*first)->size + (*second)->size, bytes.size());
}

TEST(Frame, a_truncated_frame_waits_for_the_rest) {
  const std::string bytes = written(FrameType::result, 7, "12345");
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const auto read = read_frame(std::string_view(bytes).substr(0, size));
    ASSERT_TRUE(read.has_value()) << size;
    EXPECT_FALSE(read->has_value()) << size;
  }
}

TEST(Frame, an_invalid_length_is_refused_before_the_body_arrives) {
  const auto of_length = [](std::uint32_t length) {
    std::string bytes;
    put_u32(bytes, length);
    return read_frame(bytes);
  };
  EXPECT_FALSE(of_length(0));
  EXPECT_FALSE(of_length(4)) << "no room for type and call";
  EXPECT_TRUE(of_length(5));
  EXPECT_TRUE(of_length(max_frame_size));
  EXPECT_FALSE(of_length(max_frame_size + 1));
  EXPECT_FALSE(of_length(0xffffffff));
}

TEST(Frame, a_discarded_frame_leaves_the_output_unchanged) {
  std::string out = "before";
  {
    FrameWriter writer(out, FrameType::result, 1);
    out += "12345";
    EXPECT_EQ(writer.body_size(), 5U);
    writer.discard();
  }
  EXPECT_EQ(out, "before");
}

TEST(CallFrame, survives_a_round_trip) {
  const std::string body = call_body();
  const auto call = CallFrame::read(body);
  ASSERT_TRUE(call);
  EXPECT_EQ(call->options.timeout_ns, 30'000'000'000);
  EXPECT_EQ(call->caller, 255);
  EXPECT_EQ(call->options.depth, 3);
  EXPECT_TRUE(call->options.is_retry && call->options.wants_progress);
  EXPECT_FALSE(call->options.wants_items);
  EXPECT_EQ(call->options.trace, (TraceId{0x0123456789abcdef, 0xfedcba9876543210}));
  EXPECT_EQ(call->options.span, 0x77U);
  EXPECT_EQ(call->path, "system/ping");
  EXPECT_EQ(call->params, R"({"a":1})");
}

TEST(CallFrame, the_trace_context_travels_if_it_says_more_than_sampled) {
  CallFrame call;
  call.path = "a/b";
  std::string usual, full;
  call.write(usual);
  EXPECT_EQ(usual.size(), 34U + 4U);
  call.options.trace_flags = 0;
  call.options.trace_state = std::make_shared<const std::string>("a=1,b=2");
  call.write(full);
  const auto read = CallFrame::read(full);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->options.trace_flags, 0);
  ASSERT_NE(read->options.trace_state, nullptr);
  EXPECT_EQ(*read->options.trace_state, "a=1,b=2");
  EXPECT_EQ(read->path, "a/b");
  EXPECT_EQ(CallFrame::read(usual)->options.trace_flags, 1);
}

TEST(CallFrame, a_frame_that_ends_before_its_path_is_refused) {
  const std::string body = call_body();
  const std::size_t path_end = body.find("system/ping") + 11;
  for (std::size_t size = 0; size < path_end; ++size)
    EXPECT_FALSE(CallFrame::read(std::string_view(body).substr(0, size))) << size;
  const auto bare = CallFrame::read(std::string_view(body).substr(0, path_end));
  ASSERT_TRUE(bare);
  EXPECT_EQ(bare->params, "");
}

TEST(CallFrame, unknown_extensions_are_skipped_and_their_length_checked) {
  std::string body = call_body();
  body[33] = 3;
  body.insert(34, "new");
  const auto call = CallFrame::read(body);
  ASSERT_TRUE(call);
  EXPECT_EQ(call->path, "system/ping");
  body[32] = body[33] = '\xff';
  EXPECT_FALSE(CallFrame::read(body));
}

TEST(ResultFrame, has_the_age_of_a_cached_result_and_the_duration_of_the_call) {
  std::string body;
  ResultFrame::write_head(body, 70'000'500'000, 9);
  body += "{}";
  const auto result = ResultFrame::read(body);
  ASSERT_TRUE(result);
  EXPECT_EQ(result->age_ns(), 70'000'000'000) << "kept so long ago, in whole milliseconds";
  EXPECT_EQ(result->json, "{}");
  EXPECT_FALSE(ResultFrame::read(std::string_view(body).substr(0, 4)));
  std::string fresh;
  ResultFrame::write_head(fresh, -1, 12'345'678);
  EXPECT_EQ(ResultFrame::read(fresh)->age_ns(), -1);
  EXPECT_EQ(ResultFrame::read(fresh)->age_or_duration, 12'345U) << "microseconds that it took";
  EXPECT_FALSE(read_u32("123"));
}

TEST(Frame, an_attachment_arrives_byte_for_byte_and_a_cut_one_is_refused) {
  Value document{{"next", 3}};
  detail::attach(document, std::string("\xFF\0\n", 3));
  std::string body;
  write_document(document, body);
  EXPECT_EQ(read_document(body, {}), document);
  for (std::size_t size = 1; size < body.size() - 3; ++size)
    EXPECT_FALSE(read_document(body.substr(0, size), {}));
}

}  // namespace
}  // namespace p2p
