#include "gossip/keyring.hpp"

#include <algorithm>
#include <cassert>

#include "gossip/codec.hpp"
#include "gossip/stream_framer.hpp"

namespace p2p::gossip {
namespace {

Result<void> check_size(const Secret& key) {
  if (AesGcm::is_key_size(key.size())) return {};
  return fail(Errc::invalid_params,
              "the key was not accepted for encrypting gossip: it must be 16, 24 or 32 bytes long");
}

// The header of an encrypted stream message; it is authenticated together with the payload.
Bytes frame_header(std::size_t payload) {
  Bytes header(1, static_cast<char>(MessageType::encrypt));
  for (int shift = 24; shift >= 0; shift -= 8) header.push_back(static_cast<char>(payload >> shift & 0xff));
  return header;
}

}  // namespace

Keyring::Keyring(Secret primary, Random& random, std::size_t window)
    : random_(&random), seen_nonces_(window, random.next()) {
  keys_.emplace_back(std::move(primary));
}

Result<Keyring> Keyring::make(Secret primary, Random& random, std::size_t window) {
  if (auto fine = check_size(primary); !fine) return fail(std::move(fine.error()));
  return Keyring(std::move(primary), random, window);
}

std::vector<AesGcm>::iterator Keyring::find(std::string_view key) {
  return std::ranges::find_if(
      keys_, [&](const AesGcm& cipher) { return equal_in_constant_time(cipher.key(), key); });
}

Result<void> Keyring::add(Secret key) {
  if (auto fine = check_size(key); !fine) return fine;
  if (find(key.reveal()) != keys_.end()) return {};
  if (keys_.size() >= keys_limit)
    return fail(Errc::too_large,
                "the gossip key was not added: this node's keyring is full; remove an unused key first "
                "(in local mode, with `serf keys -remove KEY`)");
  keys_.emplace_back(std::move(key));
  return {};
}

Result<void> Keyring::use(std::string_view key) {
  const auto found = find(key);
  if (found == keys_.end())
    return fail(Errc::not_found,
                "cannot make this key the primary gossip key: it is not in this node's keyring; add it "
                "first, with `serf keys -install KEY`");
  std::rotate(keys_.begin(), found, found + 1);
  return {};
}

Result<void> Keyring::remove(std::string_view key) {
  const auto found = find(key);
  if (found == keys_.end())
    return fail(Errc::not_found, "cannot remove this gossip key: it is not in this node's keyring");
  if (found == keys_.begin())
    return fail(Errc::conflict,
                "the primary gossip key cannot be removed; make another key the primary first, with "
                "`serf keys -use KEY`");
  keys_.erase(found);
  return {};
}

std::vector<std::string_view> Keyring::keys() const {
  std::vector<std::string_view> keys;
  keys.reserve(keys_.size());
  for (const AesGcm& key : keys_) keys.push_back(key.key());
  return keys;
}

Bytes Keyring::seal(std::string_view datagram) {
  Bytes sealed;
  keys_.front().seal(datagram, {}, *random_, sealed);
  return sealed;
}

Result<Bytes> Keyring::open_with_any(std::string_view payload, std::string_view additional_data) {
  if (payload.size() < sealed_overhead)
    return fail(Errc::parse_error, "the gossip message is too short to be a valid encrypted message");
  for (AesGcm& key : keys_)
    if (auto plain = key.open(payload, additional_data)) return std::move(*plain);
  return fail(Errc::unauthenticated,
              "the gossip message cannot be decrypted with any key of this node; its sender may belong to "
              "another cluster or have an outdated gossip key");
}

Result<Bytes> Keyring::open(std::string_view datagram) {
  if (datagram.size() > packet_limit) return fail(Errc::too_large, "the gossip packet is larger than 64 KiB");
  auto plain = open_with_any(datagram, {});
  if (plain && !seen_nonces_.add(nonce_of(datagram)))
    return fail(Errc::conflict, "the gossip packet is a copy of an earlier one and is ignored");
  return plain;
}

Bytes Keyring::seal_frame(std::string_view message) {
  const std::size_t payload = message.size() + sealed_overhead;
  assert(payload <= 0xffff'ffff);
  const Bytes header = frame_header(payload);
  Bytes frame;
  frame.reserve(header.size() + payload);
  frame = header;
  keys_.front().seal(message, header, *random_, frame);
  return frame;
}

Result<Bytes> Keyring::open_frame(std::string_view frame) {
  const std::size_t payload = frame.size() < frame_header_size ? 0 : frame.size() - frame_header_size;
  if (payload > stream_limit)
    return fail(Errc::too_large, "an encrypted gossip message exceeds the limit of 4 MiB");
  const std::string_view header = frame.substr(0, frame_header_size);
  if (header != frame_header(payload))
    return fail(Errc::parse_error, "an encrypted gossip message does not have its declared length");
  return open_with_any(frame.substr(frame_header_size), header);
}

}  // namespace p2p::gossip
