#include "access/tokens/token_keys.hpp"

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::size_t mark_bytes = 4;

/// Whether the node with the tag `receiver` has the key that the one with the tag `sender` signs with.
bool accepts(std::string_view receiver, std::string_view sender) {
  return receiver.contains(sender.substr(0, 2 * mark_bytes));
}

}  // namespace

std::string token_key_marks(const KeyRing& keys, const Secret& cluster_key) {
  const Hmac mark(cluster_key.reveal());
  std::string text;
  for (const std::string_view id : keys.ids()) {
    const Digest digest = mark("key for tokens\n" + std::string(id));
    text += (text.empty() ? "" : ",") + hex(as_text(digest).substr(0, mark_bytes));
  }
  return text;
}

bool refuse_tokens(const ClusterMember& one, const ClusterMember& other) {
  const std::string_view first = one.tag(token_keys_tag), second = other.tag(token_keys_tag);
  return !first.empty() && !second.empty() && !(accepts(first, second) && accepts(second, first));
}

}  // namespace p2p
