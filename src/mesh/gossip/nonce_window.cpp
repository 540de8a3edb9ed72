#include "gossip/nonce_window.hpp"

#include <bit>
#include <cassert>
#include <cstring>

namespace p2p::gossip {

NonceWindow::NonceWindow(std::size_t capacity, std::uint64_t seed)
    : capacity_(capacity), seed_(seed), buckets_(std::bit_ceil(capacity), none) {
  assert(capacity > 0 && capacity < none);
  entries_.reserve(capacity);
}

NonceWindow::Slot& NonceWindow::bucket_of(std::uint64_t fingerprint) {
  const std::uint64_t mixed = (fingerprint ^ seed_) * 0x9E37'79B9'7F4A'7C15U;
  return buckets_[(mixed ^ mixed >> 32) & (buckets_.size() - 1)];
}

bool NonceWindow::has(std::uint64_t fingerprint) {
  for (Slot slot = bucket_of(fingerprint); slot != none; slot = entries_[slot].next)
    if (entries_[slot].fingerprint == fingerprint) return true;
  return false;
}

void NonceWindow::unlink(Slot slot) {
  Slot* link = &bucket_of(entries_[slot].fingerprint);
  while (*link != slot) link = &entries_[*link].next;
  *link = entries_[slot].next;
}

bool NonceWindow::add(std::string_view nonce) {
  assert(nonce.size() >= sizeof(std::uint64_t));
  std::uint64_t fingerprint = 0;
  std::memcpy(&fingerprint, nonce.data(), sizeof fingerprint);
  if (has(fingerprint)) return false;
  Slot slot = static_cast<Slot>(entries_.size());
  if (slot < capacity_) {
    entries_.emplace_back();
  } else {
    slot = static_cast<Slot>(oldest_);
    oldest_ = (oldest_ + 1) % capacity_;
    unlink(slot);
  }
  Slot& bucket = bucket_of(fingerprint);
  entries_[slot] = {.fingerprint = fingerprint, .next = bucket};
  bucket = slot;
  return true;
}

}  // namespace p2p::gossip
