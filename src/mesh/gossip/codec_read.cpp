// Decodes the envelopes; message_reader.cpp decodes the messages in them.
#include <zlib.h>

#include "gossip/codec.hpp"
#include "gossip/lzw.hpp"
#include "gossip/message_reader.hpp"

namespace p2p::gossip {
namespace {

bool is(std::string_view bytes, MessageType type) {
  return !bytes.empty() && static_cast<MessageType>(bytes.front()) == type;
}

std::size_t big_endian_16(std::string_view bytes) {
  return static_cast<std::size_t>(static_cast<unsigned char>(bytes[0])) << 8 |
         static_cast<unsigned char>(bytes[1]);
}

Result<void> reject_label(std::string_view bytes) {
  if (!is(bytes, MessageType::label)) return {};
  return fail(Errc::parse_error,
              "the gossip message has a label (an option of HashiCorp's memberlist library), which p2p_admin "
              "does not support");
}

// The content of a checksum envelope; without one, the input.
Result<std::string_view> without_checksum(std::string_view bytes) {
  if (!is(bytes, MessageType::has_crc)) return bytes;
  if (bytes.size() < 5) return fail(Errc::parse_error, "malformed gossip packet: its checksum is incomplete");
  const std::string_view message = bytes.substr(5);
  const std::uint32_t expected = static_cast<std::uint32_t>(big_endian_16(bytes.substr(1))) << 16 |
                                 static_cast<std::uint32_t>(big_endian_16(bytes.substr(3)));
  if (::crc32_z(0, reinterpret_cast<const Bytef*>(message.data()), message.size()) != expected)
    return fail(Errc::parse_error, "damaged gossip packet: wrong checksum");
  return message;
}

Result<Bytes> inflate(std::string_view bytes, std::size_t limit) {
  MsgpackReader in(bytes.substr(1));
  std::uint64_t algorithm = 0;
  std::string_view packed;
  read_fields(in, [&](std::string_view key) {
    if (key == "Algo")
      algorithm = in.number();
    else if (key == "Buf")
      packed = in.raw();
    else
      return false;
    return true;
  });
  if (in.ok() && algorithm != 0) in.set_error("the gossip message uses a compression other than LZW");
  if (!in.ok()) return fail(Errc::parse_error, "compress: " + std::string(in.error()));
  return lzw_decode(packed, limit);
}

// Skips invalid parts; fails only if all are invalid.
class CompoundReader {
 public:
  explicit CompoundReader(SkippedParts& skipped) : skipped_(skipped) {}

  Result<std::vector<Message>> read(std::string_view bytes) {
    constexpr std::string_view too_early = "malformed gossip packet: its list of messages ends too early";
    if (bytes.size() < 2) return fail(Errc::parse_error, std::string(too_early));
    const std::size_t count = static_cast<unsigned char>(bytes[1]);
    if (bytes.size() < 2 + 2 * count) return fail(Errc::parse_error, std::string(too_early));
    std::string_view sizes = bytes.substr(2, 2 * count);
    std::string_view rest = bytes.substr(2 + 2 * count);
    messages_.reserve(count);
    for (; !sizes.empty(); sizes.remove_prefix(2)) {
      const std::size_t size = big_endian_16(sizes);
      if (size > rest.size()) {
        skipped_.truncated += static_cast<std::uint32_t>(sizes.size() / 2);
        break;
      }
      add_part(rest.substr(0, size));
      rest.remove_prefix(size);
    }
    if (!messages_.empty()) return std::move(messages_);
    if (first_error_) return fail(std::move(*first_error_));
    return fail(Errc::parse_error, count == 0 ? "malformed gossip packet: its list of messages is empty"
                                              : std::string(too_early));
  }

 private:
  void add_part(std::string_view part) {
    auto message = read_packet_message(part);
    if (message) {
      messages_.push_back(std::move(*message));
      return;
    }
    ++skipped_.invalid;
    if (!first_error_) first_error_ = std::move(message.error());
  }

  SkippedParts& skipped_;
  std::vector<Message> messages_;
  std::optional<Error> first_error_;
};

}  // namespace

Result<std::vector<Message>> decode_packet(std::string_view datagram, SkippedParts* skipped) {
  SkippedParts ignored;
  if (datagram.size() > packet_limit) return fail(Errc::too_large, "the gossip packet is larger than 64 KiB");
  if (auto fine = reject_label(datagram); !fine) return fail(std::move(fine.error()));
  auto bytes = without_checksum(datagram);
  if (!bytes) return fail(std::move(bytes.error()));
  Bytes inflated;
  if (is(*bytes, MessageType::compress)) {
    auto all = inflate(*bytes, packet_limit);
    if (!all) return fail(std::move(all.error()));
    inflated = std::move(*all);
    bytes = inflated;
  }
  if (is(*bytes, MessageType::compound))
    return CompoundReader(skipped != nullptr ? *skipped : ignored).read(*bytes);
  auto message = read_packet_message(*bytes);
  if (!message) return fail(std::move(message.error()));
  std::vector<Message> messages;
  messages.push_back(std::move(*message));
  return messages;
}

Result<Message> decode_stream(std::string_view message, std::size_t limit, SkippedParts* skipped) {
  SkippedParts ignored;
  SkippedParts& counted = skipped != nullptr ? *skipped : ignored;
  if (message.size() > limit)
    return fail(Errc::too_large, "a gossip message received over TCP exceeds the limit of " +
                                     std::to_string(limit) + " bytes");
  if (auto fine = reject_label(message); !fine) return fail(std::move(fine.error()));
  if (is(message, MessageType::encrypt))
    return fail(Errc::unauthenticated, "malformed gossip message: it is still encrypted after decryption");
  if (!is(message, MessageType::compress)) return read_stream_message(message, counted);
  const auto inflated = inflate(message, limit);
  if (!inflated) return fail(inflated.error());
  return read_stream_message(*inflated, counted);
}

}  // namespace p2p::gossip
