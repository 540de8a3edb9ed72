// Which invalid messages are rejected, and which invalid parts are only skipped.
#include <gtest/gtest.h>

#include "gossip/codec.hpp"
#include "gossip/message_test_kit.hpp"
#include "gossip/vectors_kit_test.hpp"

namespace p2p::gossip {
namespace {

using namespace std::string_view_literals;
using namespace test_messages;

std::string datagram_refusal(std::string_view datagram) {
  const auto parts = decode_packet(datagram);
  return parts ? "accepted" : parts.error().message();
}
std::string stream_refusal(std::string_view stream) {
  const auto message = decode_stream(stream);
  return message ? "accepted" : message.error().message();
}

/// An Alive message with invalid fields.
struct Fields {
  Bytes name = "n", address = Bytes("\x0a\0\0\x01"sv), meta = {},
        versions = Bytes("\x01\x05\x02\x02\x05\x05");
  std::uint64_t port = 8001, incarnation = 1;
  bool versions_as_list = false;

  void write(MsgpackWriter& out, std::string_view name_key) const {
    out.map(6);
    out.key(name_key).raw(name);
    out.key("Addr").raw(address);
    out.key("Meta").raw(meta);
    out.key("Port").number(port);
    out.key("Incarnation").number(incarnation);
    out.key("Vsn");
    if (!versions_as_list) return out.raw(versions);
    out.array(versions.size());
    for (const char version : versions) out.number(static_cast<unsigned char>(version));
  }
  [[nodiscard]] Bytes alive() const {
    Bytes bytes("\x04");
    MsgpackWriter out(bytes);
    write(out, "Node");
    return bytes;
  }
};

Bytes push_pull(std::uint64_t sent, const std::vector<Fields>& nodes, std::uint64_t announced_state = 0,
                std::string_view state = {}) {
  Bytes bytes("\x06");
  MsgpackWriter out(bytes);
  out.map(2);
  out.key("Nodes").number(sent);
  out.key("UserStateLen").number(announced_state);
  for (const Fields& node : nodes) node.write(out, "Name");
  return bytes.append(state);
}

TEST(CodecLimits, valid_messages_are_accepted) {
  EXPECT_EQ(datagram_refusal(Fields{}.alive()), "accepted");
  EXPECT_EQ(datagram_refusal(Fields{.name = Bytes(255, 'n'), .meta = Bytes(512, 'm')}.alive()), "accepted");
  EXPECT_EQ(datagram_refusal(Fields{.versions = Bytes("\x01\x05\x02\x02\x05\x05\x09")}.alive()), "accepted");
  EXPECT_EQ(datagram_refusal(Fields{.versions_as_list = true}.alive()), "accepted");
}

TEST(CodecLimits, an_announcement_with_too_few_versions_is_refused) {
  for (std::size_t size = 0; size < 6; ++size) {
    const Bytes few = Fields{}.versions.substr(0, size);
    EXPECT_EQ(datagram_refusal(Fields{.versions = few}.alive()),
              "alive: malformed gossip message: its list of protocol versions (Vsn) is incomplete");
    EXPECT_EQ(datagram_refusal(Fields{.versions = few, .versions_as_list = true}.alive()),
              "alive: malformed gossip message: its list of protocol versions (Vsn) is incomplete");
  }
}

TEST(CodecLimits, invalid_version_ranges_are_refused) {
  for (const auto& versions : {Bytes("\0\x05\x02\x02\x05\x05"sv), Bytes("\x01\0\x02\x02\x05\x05"sv),
                               Bytes("\x03\x02\x02\x02\x05\x05"sv)})
    EXPECT_EQ(datagram_refusal(Fields{.versions = versions}.alive()),
              "alive: malformed gossip message: its range of protocol versions (Vsn) is invalid");
}

TEST(CodecLimits, names_tags_addresses_and_numbers_have_their_bounds) {
  EXPECT_EQ(datagram_refusal(Fields{.name = ""}.alive()),
            "alive: malformed gossip message: a node name in it is empty");
  EXPECT_EQ(datagram_refusal(Fields{.name = Bytes(256, 'n')}.alive()),
            "alive: malformed gossip message: a node name in it is over 255 bytes");
  EXPECT_EQ(datagram_refusal(Fields{.meta = Bytes(513, 'm')}.alive()),
            "alive: malformed gossip message: a node's tags in it exceed 512 bytes");
  EXPECT_EQ(datagram_refusal(Fields{.port = 65'536}.alive()),
            "alive: malformed gossip message: a node's port in it is over 65535");
  EXPECT_EQ(datagram_refusal(Fields{.incarnation = 1ULL << 32}.alive()),
            "alive: malformed gossip message: its field Incarnation exceeds 32 bits");
  for (const std::size_t size : {0U, 3U, 5U, 15U, 17U})
    EXPECT_EQ(datagram_refusal(Fields{.address = Bytes(size, '\x01')}.alive()),
              "alive: an address in the gossip message is neither IPv4 nor IPv6");
  EXPECT_EQ(datagram_refusal(encode(Suspect{.incarnation = 1, .node = Bytes(256, 'n'), .from = "f"})),
            "suspect: a string is too long");
  EXPECT_EQ(
      datagram_refusal(encode(Ping{.seq = 1, .node = "n", .source = {}, .source_node = Bytes(256, 'n')})),
      "ping: a string is too long");
}

TEST(CodecLimits, an_invalid_record_in_a_push_pull_is_skipped) {
  const Bytes stream = push_pull(
      4, {Fields{.name = "a"}, Fields{.versions = "\x01"}, Fields{.address = "xx"}, Fields{.name = "b"}});
  SkippedParts left_out;
  const auto message = decode_stream(stream, stream_limit, &left_out);
  ASSERT_TRUE(message) << message.error().message();
  const auto& nodes = std::get<PushPull>(*message).nodes;
  ASSERT_EQ(nodes.size(), 2U);
  EXPECT_EQ(nodes[0].info->name, "a");
  EXPECT_EQ(nodes[1].info->name, "b");
  EXPECT_EQ(left_out.invalid, 2U);
}

TEST(CodecLimits, a_push_pull_shorter_than_announced_is_refused) {
  EXPECT_EQ(stream_refusal(push_pull(1, {Fields{}}, 2, "ab")), "accepted");
  EXPECT_EQ(stream_refusal(push_pull(2, {Fields{}})), "pushPull: it ends too early");
  EXPECT_EQ(stream_refusal(push_pull(1, {Fields{}}, 3, "ab")), "pushPull: it ends too early");
  EXPECT_EQ(stream_refusal(push_pull(0, {}, ~0ULL)), "pushPull: it ends too early");
  EXPECT_EQ(stream_refusal(push_pull(65'536, {})), "pushPull: it ends too early");
  EXPECT_EQ(stream_refusal(push_pull(65'537, {})),
            "pushPull: a number in the gossip message is out of range");
  EXPECT_EQ(stream_refusal(Bytes("\x06\x81\xa5Nodes\xff")),
            "pushPull: a number in the gossip message is out of range");
  EXPECT_EQ(stream_refusal(Bytes("\x08\x81\xaaUserMsgLen\x05"
                                 "abcd")),
            "user: it ends too early");
}

TEST(CodecLimits, a_truncated_compound_delivers_its_complete_parts) {
  const std::vector<Message> parts{Nack{1}, Nack{2}, Nack{3}};
  const Bytes packet = encode_packet(parts);
  SkippedParts left_out;
  const auto read = decode_packet(std::string_view(packet).substr(0, packet.size() - 1), &left_out);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->size(), 2U);
  EXPECT_EQ(left_out.truncated, 1U);
  EXPECT_EQ(left_out.invalid, 0U);
  EXPECT_EQ(datagram_refusal(std::string_view(packet).substr(0, 9)),
            "malformed gossip packet: its list of messages ends too early");
  EXPECT_EQ(datagram_refusal(std::string_view(packet).substr(0, 7)),
            "malformed gossip packet: its list of messages ends too early");
  EXPECT_EQ(datagram_refusal(Bytes("\x07\x00"sv)), "malformed gossip packet: its list of messages is empty");
}

TEST(CodecLimits, an_invalid_part_of_a_compound_is_skipped) {
  const Bytes bytes = Bytes("\x07\x03\x00\x02\x00\x02\x00\x02"sv) + "\x0b\x80" + "\x63\x80" + "\x0b\x80";
  SkippedParts left_out;
  const auto read = decode_packet(bytes, &left_out);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->size(), 2U);
  EXPECT_EQ(left_out.invalid, 1U);
  EXPECT_EQ(datagram_refusal(Bytes("\x07\x01\x00\x02\x63\x80"sv)),
            "a datagram holds a gossip message of the unexpected type 99");
}

TEST(CodecLimits, wrappers_must_be_in_order_and_not_nested) {
  using test_vectors::compressed;
  using test_vectors::with_checksum;
  const Bytes nack = encode(Nack{7});
  const Bytes compound = encode_packet(std::vector<Message>{Nack{1}, Nack{2}});
  const Bytes nested = Bytes("\x07\x01\x00"sv) + static_cast<char>(compound.size()) + compound;
  EXPECT_EQ(datagram_refusal(with_checksum(compressed(compound))), "accepted");
  EXPECT_EQ(datagram_refusal(nested), "a datagram holds a gossip message of the unexpected type 7");
  EXPECT_EQ(datagram_refusal(compressed(compressed(nack))),
            "a datagram holds a gossip message of the unexpected type 9");
  EXPECT_EQ(datagram_refusal(compressed(with_checksum(nack))),
            "a datagram holds a gossip message of the unexpected type 12");
  EXPECT_EQ(datagram_refusal(with_checksum(with_checksum(nack))),
            "a datagram holds a gossip message of the unexpected type 12");
  EXPECT_EQ(datagram_refusal(Bytes("\x0c\0\0\0\0"sv)),
            "the gossip message is empty");  // the sum of nothing is 0
  EXPECT_EQ(datagram_refusal(Bytes("\x0c\0\0\0"sv)), "malformed gossip packet: its checksum is incomplete");
}

TEST(CodecLimits, a_message_that_decompresses_over_the_limit_is_refused) {
  using test_vectors::compressed;
  const auto user = [](std::size_t size) { return compressed("\x08" + Bytes(size, 'a')); };
  EXPECT_EQ(datagram_refusal(user(packet_limit - 1)), "accepted");
  EXPECT_EQ(datagram_refusal(user(packet_limit)),
            "the compressed gossip message expands to more than 65536 bytes");
  const Bytes stream = compressed(push_pull(0, {}, 5'000, Bytes(5'000, 's')));
  EXPECT_TRUE(decode_stream(stream, 6'000));
  EXPECT_EQ(decode_stream(stream, 5'000).error().message(),
            "the compressed gossip message expands to more than 5000 bytes");
}

TEST(CodecLimits, unknown_compression_algorithms_are_refused) {
  EXPECT_EQ(datagram_refusal(Bytes("\x09\x82\xa4"
                                   "Algo\x01\xa3"
                                   "Buf\xa0")),
            "compress: the gossip message uses a compression other than LZW");
  EXPECT_EQ(datagram_refusal(Bytes("\x09\x80")),
            "malformed gossip message: the compressed data ends too early");
}

TEST(CodecLimits, message_types_are_checked_for_datagrams_and_streams) {
  EXPECT_EQ(datagram_refusal(""), "the gossip message is empty");
  EXPECT_EQ(datagram_refusal("\x06\x80"), "a datagram holds a gossip message of the unexpected type 6");
  EXPECT_EQ(datagram_refusal("\x0d\x80"), "a datagram holds a gossip message of the unexpected type 13");
  EXPECT_EQ(datagram_refusal("\xc8\x80"), "a datagram holds a gossip message of the unexpected type 200");
  EXPECT_EQ(stream_refusal(""), "the gossip connection carried no data");
  EXPECT_EQ(stream_refusal("\x04\x80"), "a TCP connection holds a gossip message of the unexpected type 4");
  EXPECT_EQ(stream_refusal("\x07\x80"), "a TCP connection holds a gossip message of the unexpected type 7");
  EXPECT_EQ(stream_refusal("\x0a\x80"), "malformed gossip message: it is still encrypted after decryption");
  EXPECT_EQ(datagram_refusal(Bytes(packet_limit + 1, '\x08')), "the gossip packet is larger than 64 KiB");
  EXPECT_EQ(decode_stream(Bytes(101, '\x02'), 100).error().code(), Errc::too_large);
}

TEST(CodecLimits, keys_may_come_in_any_order_and_unknown_ones_are_skipped) {
  const Bytes bytes(
      "\x03\x85\xa1x\x81\xa1y\x92\xc0\xcb\0\0\0\0\0\0\0\0\xd9\x04Node\xc4\x01n\xa5"
      "after\xc2\xa4"
      "From\xa1"
      "f\xab"
      "Incarnation\xd1\x01\x02"sv);
  const auto read = decode_packet(bytes);
  ASSERT_TRUE(read) << read.error().message();
  const auto& suspect = std::get<Suspect>(read->front());
  EXPECT_EQ(suspect.node, "n");
  EXPECT_EQ(suspect.from, "f");
  EXPECT_EQ(suspect.incarnation, 258U);
}

}  // namespace
}  // namespace p2p::gossip
