#include "gossip/keyring.hpp"

#include <gtest/gtest.h>

#include "base/secrets/digest.hpp"
#include "gossip/codec.hpp"
#include "gossip/vectors_kit_test.hpp"

namespace p2p::gossip {
namespace {

using namespace std::string_view_literals;
struct Counted final : Random {
  void fill(std::span<std::byte> out) override {
    for (std::byte& byte : out) byte = static_cast<std::byte>((++count * 0x9E37'79B9'7F4A'7C15U) >> 56);
  }
  std::uint64_t count = 0;
};

struct Keys : testing::Test {
  static Secret key(char letter, std::size_t size = 32) { return Secret(Bytes(size, letter)); }
  Keyring ring(char letter, std::size_t size = 32) {
    return Keyring::make(key(letter, size), random).value();
  }
  Counted random;
};

TEST_F(Keys, a_message_is_decrypted_by_another_node_with_the_same_key) {
  for (const std::size_t size : {16U, 24U, 32U})
    for (const std::size_t length : {0U, 1U, 15U, 16U, 1'400U}) {
      Keyring local = ring('a', size), remote = ring('a', size);
      const Bytes plain(length, 'x');
      const Bytes datagram = local.seal(plain);
      EXPECT_EQ(datagram.size(), length + sealed_overhead);
      EXPECT_EQ(datagram[0], 1);
      EXPECT_EQ(remote.open(datagram).value(), plain);
      EXPECT_EQ(remote.open_frame(local.seal_frame(plain)).value(), plain);
    }
}

TEST_F(Keys, nonces_are_never_reused) {
  Keyring local = ring('a');
  EXPECT_NE(local.seal("x"), local.seal("x"));
}

TEST_F(Keys, a_message_encrypted_with_another_key_is_refused) {
  Keyring local = ring('a'), remote = ring('b');
  EXPECT_EQ(remote.open(local.seal("x")).error().code(), Errc::unauthenticated);
  EXPECT_EQ(remote.open_frame(local.seal_frame("x")).error().code(), Errc::unauthenticated);
  EXPECT_EQ(remote.open(Bytes(28, '\1')).error().code(), Errc::parse_error);
}

TEST_F(Keys, keys_can_be_rotated_without_interrupting_communication) {
  Keyring local = ring('a'), remote = ring('a');
  const auto both_ways = [&] { return remote.open(local.seal("x")) && local.open(remote.seal("y")); };
  ASSERT_TRUE(local.add(key('b')));
  EXPECT_TRUE(both_ways());
  ASSERT_TRUE(remote.add(key('b')));
  ASSERT_TRUE(local.use(Bytes(32, 'b')));
  EXPECT_TRUE(both_ways());
  ASSERT_TRUE(remote.use(Bytes(32, 'b')));
  ASSERT_TRUE(local.remove(Bytes(32, 'a')));
  EXPECT_TRUE(both_ways());
  ASSERT_TRUE(remote.remove(Bytes(32, 'a')));
  EXPECT_TRUE(both_ways());
  Keyring late = ring('a');
  EXPECT_FALSE(local.open(late.seal("x")));
}

TEST_F(Keys, the_primary_is_the_first_and_cannot_be_removed) {
  Keyring local = ring('a');
  ASSERT_TRUE(local.add(key('b', 16)));
  ASSERT_TRUE(local.add(key('c', 24)));
  ASSERT_TRUE(local.add(key('a')));  // is here already
  ASSERT_TRUE(local.use(Bytes(24, 'c')));
  EXPECT_EQ(local.keys(),
            (std::vector<std::string_view>{"cccccccccccccccccccccccc", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
                                           "bbbbbbbbbbbbbbbb"}));
  EXPECT_EQ(local.remove(Bytes(24, 'c')).error().code(), Errc::conflict);
  EXPECT_EQ(local.remove("nope").error().code(), Errc::not_found);
  EXPECT_EQ(local.use("nope").error().code(), Errc::not_found);
  EXPECT_EQ(local.add(key('d', 17)).error().code(), Errc::invalid_params);
  EXPECT_EQ(Keyring::make(key('d', 0), random).error().code(), Errc::invalid_params);
}

TEST_F(Keys, holds_up_to_16_keys) {
  Keyring local = ring('a');
  for (char letter = 'b'; letter <= 'p'; ++letter) EXPECT_TRUE(local.add(key(letter)));
  EXPECT_EQ(local.add(key('q')).error().code(), Errc::too_large);
  EXPECT_TRUE(local.add(key('p')));
}

TEST_F(Keys, a_replayed_datagram_is_refused) {
  Keyring local = ring('a'), remote = ring('a');
  const Bytes datagram = local.seal("x");
  EXPECT_TRUE(remote.open(datagram));
  EXPECT_EQ(remote.open(datagram).error().code(), Errc::conflict);
  const Bytes another = local.seal("x");
  EXPECT_TRUE(remote.open(another));
  EXPECT_EQ(remote.open(datagram).error().code(), Errc::conflict);
}

TEST_F(Keys, a_refused_datagram_does_not_count_as_seen) {
  Keyring local = ring('a'), remote = ring('a');
  const Bytes datagram = local.seal("x");
  Bytes broken = datagram;
  broken.back() ^= 1;
  EXPECT_EQ(remote.open(broken).error().code(), Errc::unauthenticated);
  EXPECT_TRUE(remote.open(datagram));
}

TEST_F(Keys, a_frame_of_a_wrong_length_is_refused) {
  Keyring local = ring('a');
  const Bytes frame = local.seal_frame("message");
  for (std::size_t size = 0; size < frame.size(); ++size)
    EXPECT_FALSE(local.open_frame(std::string_view(frame).substr(0, size)));
  EXPECT_FALSE(local.open_frame(frame + "x"));
  EXPECT_TRUE(local.open_frame(frame));
}

// A datagram of an agent with protocol 1: padded to 16 bytes and encrypted as version 0.
Bytes padded_datagram(Keyring& ring, Bytes plain, char version = 0) {
  Bytes datagram = ring.seal(plain);
  datagram[0] = version;  // which the tag does not cover
  return datagram;
}

TEST_F(Keys, the_padded_version_0_format_is_decrypted) {
  Keyring local = ring('a'), remote = ring('a');
  EXPECT_EQ(remote.open(padded_datagram(local, "twelve bytes" + Bytes(4, '\4'))).value(), "twelve bytes");
  EXPECT_EQ(remote.open(padded_datagram(local, Bytes(16, '\x10'))).value(), "");
  EXPECT_FALSE(remote.open(padded_datagram(local, "twelve bytes\4\4\3\4")));
  EXPECT_FALSE(remote.open(padded_datagram(local, "fifteen bytes..\x11")));
  EXPECT_FALSE(remote.open(padded_datagram(local, Bytes("fifteen bytes..\0"sv))));
  EXPECT_FALSE(remote.open(padded_datagram(local, "odd\1")));
  EXPECT_FALSE(remote.open(padded_datagram(local, "")));
  EXPECT_FALSE(remote.open(padded_datagram(local, "x", 2)));
  EXPECT_FALSE(remote.open(padded_datagram(local, "x", '\xff')));
}

struct AgentsVectors : Keys {
  static Result<Bytes> open(const test_vectors::Vector& vector, std::string_view bytes, Random& random) {
    Keyring ring = Keyring::make(Secret(vector.key), random, 1).value();
    return vector.stream ? ring.open_frame(bytes) : ring.open(bytes);
  }
};

TEST_F(AgentsVectors, are_decrypted_with_their_key) {
  std::size_t sealed = 0;
  for (const auto& vector : test_vectors::all()) {
    if (vector.key.empty()) continue;
    ++sealed;
    const auto plain = open(vector, vector.wire, random);
    ASSERT_TRUE(plain) << vector.id << ": " << plain.error().message();
    EXPECT_EQ(hex(*plain), hex(vector.plaintext)) << vector.id;
  }
  EXPECT_EQ(sealed, 33U);
}

TEST_F(AgentsVectors, truncated_or_altered_ones_are_refused) {
  for (const auto& vector : test_vectors::all()) {
    if (vector.key.empty()) continue;
    for (std::size_t size = 0; size < vector.wire.size(); ++size)
      EXPECT_FALSE(open(vector, std::string_view(vector.wire).substr(0, size), random)) << vector.id;
    const std::size_t version_at = vector.stream ? 5 : 0;
    Bytes bytes = vector.wire;
    for (std::size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
      const auto mask = static_cast<char>(1U << bit % 8);
      bytes[bit / 8] ^= mask;
      const auto plain = open(vector, bytes, random);
      // The version is covered by no tag: what is then taken for padding is missed by the message.
      EXPECT_FALSE(plain &&
                   (vector.stream ? decode_stream(*plain).has_value() : decode_packet(*plain).has_value()))
          << vector.id << " bit " << bit;
      if (bit / 8 != version_at) EXPECT_FALSE(plain) << vector.id << " bit " << bit;
      bytes[bit / 8] ^= mask;
    }
  }
}

}  // namespace
}  // namespace p2p::gossip
