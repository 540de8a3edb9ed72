#include "gossip/stream_framer.hpp"

#include <random>

#include <gtest/gtest.h>

#include "gossip/codec.hpp"
#include "gossip/message_test_kit.hpp"
#include "gossip/vectors_kit_test.hpp"

namespace p2p::gossip {
namespace {

/// Byte by byte: before the end it always needs more, but never more than the message has.
void expect_framed(const Bytes& message, const std::string& what) {
  StreamFramer framer;
  const Bytes more = message + "more";
  for (std::size_t size = 0; size < message.size(); ++size) {
    const auto needed = framer.message_size(std::string_view(more).substr(0, size));
    ASSERT_TRUE(needed) << what << " after " << size << ": " << needed.error().message();
    ASSERT_GT(*needed, size) << what;
    ASSERT_LE(*needed, message.size()) << what;
  }
  EXPECT_EQ(framer.message_size(message).value(), message.size()) << what;
  EXPECT_EQ(framer.message_size(more).value(), message.size()) << what;
  EXPECT_EQ(StreamFramer().message_size(more).value(), message.size()) << what << " at once";
}

TEST(StreamFramer, finds_the_end_of_recorded_streams_of_agents) {
  std::size_t streams = 0;
  for (const auto& vector : test_vectors::all()) {
    if (!vector.stream) continue;
    ++streams;
    expect_framed(vector.wire, vector.id);
    expect_framed(vector.plaintext, vector.id);
    expect_framed(vector.decompressed, vector.id);
  }
  EXPECT_EQ(streams, 5U);
}

TEST(StreamFramer, finds_the_end_of_every_message_type) {
  std::mt19937_64 random(3);
  int framed = 0;
  while (framed < 200) {
    const Message message = test_messages::any_message(random);
    const Bytes bytes = encode_stream(message);
    if (!decode_stream(bytes)) continue;  // one of datagrams
    expect_framed(bytes, "message " + std::to_string(bytes.front()));
    ++framed;
  }
}

std::string framer_refusal(std::string_view so_far, std::size_t limit = stream_limit) {
  StreamFramer framer(limit);
  const auto needed = framer.message_size(so_far);
  EXPECT_EQ(framer.message_size(so_far).has_value(), needed.has_value());
  return needed ? "needs " + std::to_string(*needed) : needed.error().message();
}

TEST(StreamFramer, an_encrypted_message_starts_with_its_length) {
  using namespace std::string_view_literals;
  EXPECT_EQ(framer_refusal("\x0a"), "needs 5");
  EXPECT_EQ(framer_refusal("\x0a\x00\x00\x01"sv), "needs 5");
  EXPECT_EQ(framer_refusal("\x0a\x00\x00\x01\x00"sv), "needs 261");
  EXPECT_EQ(framer_refusal("\x0a\x00\x40\x00\x00"sv), "needs 4194309");
  EXPECT_EQ(framer_refusal("\x0a\x00\x40\x00\x01"sv),
            "an encrypted gossip message exceeds the limit of 4194304 bytes");
  EXPECT_EQ(framer_refusal("\x0a\xff\xff\xff\xff"sv),
            "an encrypted gossip message exceeds the limit of 4194304 bytes");
}

TEST(StreamFramer, a_length_over_the_limit_is_refused_before_the_content_arrives) {
  using namespace std::string_view_literals;
  EXPECT_EQ(framer_refusal("\x09\x81\xa3"
                           "Buf\xda\x00\x58"sv,
                           100),
            "needs 97");
  EXPECT_EQ(framer_refusal("\x09\x81\xa3"
                           "Buf\xda\x00\x5c"sv,
                           100),
            "a gossip message received over TCP exceeds the limit of 100 bytes");
  EXPECT_EQ(framer_refusal("\x09\xdf\xff\xff\xff\xff"sv),
            "a gossip message received over TCP exceeds the limit of 4194304 bytes");
  EXPECT_EQ(framer_refusal("\x06\x81\xacUserStateLen\xcf\xff\xff\xff\xff\xff\xff\xff\xff"sv),
            "a gossip message received over TCP exceeds the limit of 4194304 bytes");
  EXPECT_EQ(framer_refusal("\x08\x81\xaaUserMsgLen\xcf\xff\xff\xff\xff\xff\xff\xff\xff"sv),
            "a gossip message received over TCP exceeds the limit of 4194304 bytes");
  EXPECT_EQ(framer_refusal("\x06\x81\xa5Nodes\xce\xff\xff\xff\xff"sv),
            "a number in the gossip message is out of range");
}

TEST(StreamFramer, an_unknown_message_type_is_refused_at_once) {
  EXPECT_EQ(framer_refusal(""), "needs 1");
  EXPECT_EQ(framer_refusal("\x04"), "a TCP connection carried a gossip message of the unexpected type 4");
  EXPECT_EQ(framer_refusal("\xf4"), "a TCP connection carried a gossip message of the unexpected type 244");
  EXPECT_EQ(framer_refusal("GET /"), "a TCP connection carried a gossip message of the unexpected type 71");
  EXPECT_EQ(framer_refusal("\x02\xc1"), "the gossip message has an invalid MessagePack type");
}

}  // namespace
}  // namespace p2p::gossip
