#include "cache/memory_cache.hpp"

#include <cstring>
#include <utility>

#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr std::size_t allocation = 16;     // overhead of the allocator per block
constexpr std::size_t around_text = 160;   // of a document that is kept as text
constexpr std::size_t around_entry = 384;  // list node, index entry, group and reference counts

std::size_t memory_of(const std::string& text) noexcept {
  return text.size() < sizeof(std::string) / 2 ? 0 : text.size() + allocation;
}

std::uint64_t fold(std::uint64_t a, std::uint64_t b) noexcept {
  __extension__ using Wide = unsigned __int128;
  const Wide product = static_cast<Wide>(a) * b;
  return static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64);
}

}  // namespace

std::size_t memory_of(const Value& document) noexcept {
  std::size_t bytes = sizeof(Value);
  if (const std::string_view text = json::kept_text(document); !text.empty())
    return bytes + text.size() + around_text;
  if (document.is_string()) return bytes + sizeof(std::string) + allocation + memory_of(document.as_string());
  if (document.is_array()) {
    bytes += sizeof(Array) + 2 * allocation;
    for (const Value& item : document.as_array()) bytes += memory_of(item);
  } else if (document.is_object()) {
    bytes += sizeof(Object) + 2 * allocation;
    for (const Member& member : document.as_object())
      bytes += sizeof(std::string) + memory_of(member.first) + memory_of(member.second);
  }
  return bytes;
}

std::size_t MemoryCache::Hash::operator()(std::string_view key) const noexcept {
  std::uint64_t hash = secrets[0] ^ key.size();
  std::uint64_t word = 0;
  for (; key.size() >= sizeof word; key.remove_prefix(sizeof word)) {
    std::memcpy(&word, key.data(), sizeof word);
    hash = fold(hash ^ word, secrets[1]);
  }
  word = 0;
  if (!key.empty()) std::memcpy(&word, key.data(), key.size());
  return static_cast<std::size_t>(fold(hash ^ word, secrets[1]));
}

MemoryCache::MemoryCache(const MemoryLimits& limits, Random& random)
    : limits_(limits), index_(0, Hash{{random.next(), random.next() | 1}}), sweep_position_(entries_.end()) {}

std::optional<MemoryCache::CachedValue> MemoryCache::find(std::string_view key, Instant now) {
  const std::lock_guard lock(mutex_);
  const auto found = index_.find(key);
  if (found == index_.end()) return std::nullopt;
  const auto entry = found->second;
  if (entry->expires_at <= now) {
    drop(entry);
    return std::nullopt;
  }
  if (sweep_position_ == entry) ++sweep_position_;
  entries_.splice(entries_.begin(), entries_, entry);
  return entry->kept;
}

bool MemoryCache::put(std::string_view key, std::string_view group, CachedValue cached, Instant until) {
  const std::size_t size = memory_of(*cached.value) + key.size();
  if (size > limits_.entry || limits_.bytes == 0) return false;
  const std::size_t bytes = size + around_entry;
  const std::lock_guard lock(mutex_);
  if (const auto found = index_.find(key); found != index_.end()) drop(found->second);
  entries_.push_front({std::string(key), std::move(cached), until, bytes, groups_.end()});
  index_.emplace(entries_.front().key, entries_.begin());
  entries_.front().in_group = groups_.emplace(group, entries_.front().key);
  bytes_ += bytes;
  while (bytes_ > limits_.bytes || entries_.size() > limits_.entries) {
    drop(std::prev(entries_.end()));
    ++evicted_;
  }
  return true;
}

void MemoryCache::erase_group(std::string_view group) {
  const std::lock_guard lock(mutex_);
  for (auto [at, end] = groups_.equal_range(group); at != end;) drop(index_.at((at++)->second));
}

void MemoryCache::sweep(Instant now, std::size_t max_entries) {
  const std::lock_guard lock(mutex_);
  for (; max_entries > 0 && !entries_.empty(); --max_entries) {
    if (sweep_position_ == entries_.end()) sweep_position_ = entries_.begin();
    const auto entry = sweep_position_++;
    if (entry->expires_at <= now) drop(entry);
  }
}

MemoryCache::Stats MemoryCache::stats() const {
  const std::lock_guard lock(mutex_);
  return {evicted_, entries_.size(), bytes_};
}

void MemoryCache::drop(Entries::iterator entry) {
  if (sweep_position_ == entry) ++sweep_position_;
  bytes_ -= entry->bytes;
  index_.erase(entry->key);
  if (entry->in_group != groups_.end()) groups_.erase(entry->in_group);
  entries_.erase(entry);
}

}  // namespace p2p
