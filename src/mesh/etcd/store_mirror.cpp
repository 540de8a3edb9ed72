#include "etcd/store_mirror.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <utility>

#include <p2p/detail/base64.hpp>

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::size_t min_chunk = 1024, max_chunk = std::size_t{32} << 10, chunk_hash_length = 32;
constexpr unsigned boundary_bits = 12;  // a chunk has about 4 KiB more than the minimum
constexpr std::string_view manifest_format = "1";

/// A fixed random number for each byte. All releases must have the same, because they find old chunks by cutting old texts.
constexpr std::array<std::uint64_t, 256> byte_noise = [] {
  std::array<std::uint64_t, 256> all{};
  std::uint64_t state = 1;
  for (std::uint64_t& each : all) {
    state = state * 6364136223846793005U + 1442695040888963407U;
    each = state ^ (state >> 29U);
  }
  return all;
}();

std::string chunk_hash(std::string_view chunk) {
  return hex(as_text(sha256(chunk))).substr(0, chunk_hash_length);
}
std::string manifest_key(std::string_view name) { return std::string("d/").append(name); }
std::string chunk_key(std::string_view name, std::string_view hash) {
  return std::string("c/").append(name).append("/").append(hash);
}

/// Revision 0 is the newest.
Value key_at(std::string_view key, std::uint64_t revision) {
  return {{"key", detail::to_base64(key)}, {"revision", std::to_string(revision)}};
}

/// "0" is the character after the slash.
Array manifest_page(std::string_view from_key, std::uint64_t revision) {
  Value range = key_at(from_key, revision);
  range.set("range_end", detail::to_base64("d0"))
      .set("limit", std::to_string(StoreMirror::manifests_per_page));
  return Array(1, Value{{"request_range", std::move(range)}});
}

std::vector<std::string> chunk_keys(std::string_view name, std::string_view manifest) {
  std::vector<std::string> keys;
  for (std::size_t at = manifest_format.size(); at < manifest.size(); at += chunk_hash_length)
    keys.push_back(chunk_key(name, manifest.substr(at, chunk_hash_length)));
  return keys;
}

/// The top bits of the rolling hash depend only on the last 64 bytes, so an edit moves no boundary further away.
std::string_view first_chunk(std::string_view text) {
  text = text.substr(0, max_chunk);
  std::uint64_t rolling = 0;
  for (std::size_t size = 1; size <= text.size(); ++size) {
    rolling = (rolling << 1U) + byte_noise[static_cast<unsigned char>(text[size - 1])];
    if (size >= min_chunk && rolling >> (64 - boundary_bits) == 0) return text.substr(0, size);
  }
  return text;
}

}  // namespace

std::uint64_t etcd_number(const Value& number) {
  std::uint64_t value = 0;
  if (number.is_string())
    std::from_chars(number.as_string().data(), number.as_string().data() + number.as_string().size(), value);
  return value;
}

std::string etcd_bytes(const Value& text) {
  std::string bytes;
  return text.is_string() && detail::append_from_base64(text.as_string(), bytes) ? bytes : std::string();
}

Value etcd_delete(std::string_view key) {
  return {{"request_delete_range", Value{{"key", detail::to_base64(key)}}}};
}

Value etcd_put(std::string_view key, std::string_view value) {
  return {{"request_put", Value{{"key", detail::to_base64(key)}, {"value", detail::to_base64(value)}}}};
}

std::vector<std::string_view> split_into_chunks(std::string_view text) {
  std::vector<std::string_view> chunks;
  while (!text.empty()) text.remove_prefix(chunks.emplace_back(first_chunk(text)).size());
  return chunks;
}

std::span<const StoreMirror::Cut> StoreMirror::cuts_of(std::string_view name) const {
  const auto found = cuts_.find(name);
  return found == cuts_.end() ? std::span<const Cut>() : found->second;
}

std::vector<StoreMirror::Cut> StoreMirror::cut(std::string_view name, std::string_view text) const {
  const std::span<const Cut> old = cuts_of(name);
  const std::string_view before = old.empty() ? std::string_view() : documents_.find(name)->second.text;
  std::map<std::string_view, const Cut*> by_beginning;
  for (std::size_t i = 0; i + 1 < old.size(); ++i)  // the last one does not end at a boundary
    by_beginning.emplace(before.substr(old[i].begin, min_chunk), &old[i]);
  std::vector<Cut> cuts;
  for (std::size_t at = 0; at < text.size(); at += cuts.back().size) {
    const auto same = by_beginning.find(text.substr(at, min_chunk));
    if (same != by_beginning.end() &&
        text.substr(at).starts_with(before.substr(same->second->begin, same->second->size))) {
      cuts.push_back({at, same->second->size, same->second->hash});
    } else {
      const std::string_view chunk = first_chunk(text.substr(at));
      cuts.push_back({at, chunk.size(), chunk_hash(chunk)});
    }
  }
  return cuts;
}

StoreMirror::Chunks StoreMirror::chunks_of(std::string_view name) const {
  Chunks chunks;
  for (const auto& [begin, size, hash] : cuts_of(name))
    chunks.emplace(chunk_key(name, hash), documents_.find(name)->second.text.substr(begin, size));
  return chunks;
}

Value StoreMirror::changes_query() const {
  return {{"key", detail::to_base64(manifest_key(""))},
          {"range_end", detail::to_base64("d0")},
          {"min_mod_revision", std::to_string(revision_ + 1)},
          {"keys_only", true},
          {"limit", "1"}};
}

/// The count ignores the filter and the limit, and so reveals removals, unless one by this node hides them.
bool StoreMirror::advance_if_unchanged(const Value& response) {
  if (response["kvs"].size() > 0 || etcd_number(response["count"]) != documents_.size() ||
      !removed_at_.empty())
    return false;
  revision_ = std::max(revision_, etcd_number(response["header"]["revision"]));
  return true;
}

Array StoreMirror::first_page() {
  reading_ = {};
  return manifest_page(manifest_key(""), 0);
}

Result<Array> StoreMirror::take_page(const Value& response) {
  if (reading_.revision == 0) reading_.revision = etcd_number(response["header"]["revision"]);
  if (reading_.revision <= revision_) return Array();
  if (reading_.missing.empty()) {
    const Value& range = response["responses"][0]["response_range"];
    std::string key;
    for (std::size_t i = 0; i < range["kvs"].size(); ++i) {
      const Value& row = range["kvs"][i];
      key = etcd_bytes(row["key"]);
      reading_.manifests[std::string(key).erase(0, manifest_key("").size())] = {
          etcd_bytes(row["value"]), etcd_number(row["mod_revision"])};
    }
    if (range["more"] == Value(true)) return manifest_page(key + '\0', reading_.revision);
    if (auto found = find_missing_chunks(); !found) return fail(found.error());
  } else if (auto taken = take_chunks(response["responses"]); !taken) {
    return fail(taken.error());
  }
  Array page;
  for (auto key = reading_.missing.rbegin(); key != reading_.missing.rend() && page.size() < chunks_per_page;
       ++key)
    page.push_back(Value{{"request_range", key_at(*key, reading_.revision)}});
  if (page.empty()) finish_reading();
  return page;
}

/// This node may have written or removed the document since the reading began.
bool StoreMirror::is_newer(const std::string& name, const StoredDocument& manifest) const {
  const auto known = documents_.find(name);
  const auto removed = removed_at_.find(name);
  return (known == documents_.end() || known->second.revision < manifest.revision) &&
         (removed == removed_at_.end() || removed->second < manifest.revision);
}

Result<void> StoreMirror::find_missing_chunks() {
  Chunks known = std::exchange(gathered_, {});
  std::set<std::string> missing;
  for (const auto& [name, manifest] : reading_.manifests) {
    if (!is_newer(name, manifest)) continue;
    if (!manifest.text.starts_with(manifest_format))
      return fail(Errc::unavailable, "a newer release has written the document " + name + " in etcd");
    known.merge(chunks_of(name));
    for (const std::string& key : chunk_keys(name, manifest.text)) {
      gathered_.insert(known.extract(key));
      if (!gathered_.contains(key)) missing.insert(key);
    }
  }
  reading_.missing.assign(missing.begin(), missing.end());
  return {};
}

Result<void> StoreMirror::take_chunks(const Value& responses) {
  for (std::size_t i = 0; i < chunks_per_page && !reading_.missing.empty(); ++i) {
    std::string chunk = etcd_bytes(responses[i]["response_range"]["kvs"][0]["value"]);
    if (chunk.empty())
      return fail(Errc::unavailable, "a document in etcd is incomplete: it lacks " + reading_.missing.back());
    gathered_.emplace(std::move(reading_.missing.back()), std::move(chunk));
    reading_.missing.pop_back();
  }
  return {};
}

void StoreMirror::finish_reading() {
  const Reading reading = std::exchange(reading_, {});
  const Chunks chunks = std::exchange(gathered_, {});
  for (const auto& [name, manifest] : reading.manifests) {
    if (!is_newer(name, manifest)) continue;
    std::string text;
    std::vector<Cut> cuts;
    for (const std::string& key : chunk_keys(name, manifest.text)) {
      cuts.push_back({text.size(), chunks.at(key).size(), key.substr(key.rfind('/') + 1)});
      text += chunks.at(key);
    }
    cuts_[name] = std::move(cuts);
    documents_[name] = {std::move(text), manifest.revision};
  }
  revision_ = reading.revision;
  std::erase_if(removed_at_, [this](const auto& each) { return each.second <= revision_; });
  std::erase_if(documents_, [&](const auto& each) {
    return each.second.revision <= revision_ && !reading.manifests.contains(each.first);
  });
  std::erase_if(cuts_, [this](const auto& each) { return !documents_.contains(each.first); });
}

Value StoreMirror::is_unchanged(std::string_view name) const {
  const auto known = documents_.find(name);
  return {{"key", detail::to_base64(manifest_key(name))},
          {"target", "MOD"},
          {"mod_revision", std::to_string(known == documents_.end() ? 0 : known->second.revision)}};
}

void StoreMirror::add_writing(std::string_view name, std::optional<std::string_view> text,
                              Array& operations) const {
  const std::string_view bytes = text.value_or("");
  const std::vector<Cut> cuts = cut(name, bytes);
  std::set<std::string_view> stored, needed;
  for (const Cut& each : cuts_of(name)) stored.insert(each.hash);
  std::string manifest(manifest_format);
  for (const auto& [begin, size, hash] : cuts) {
    manifest += hash;
    if (needed.insert(hash).second && !stored.contains(hash))
      operations.push_back(etcd_put(chunk_key(name, hash), bytes.substr(begin, size)));
  }
  for (const std::string_view hash : stored)
    if (!needed.contains(hash)) operations.push_back(etcd_delete(chunk_key(name, hash)));
  operations.push_back(text ? etcd_put(manifest_key(name), manifest) : etcd_delete(manifest_key(name)));
}

void StoreMirror::written(std::string_view name, std::optional<std::string_view> text,
                          const Value& response) {
  const std::uint64_t revision = etcd_number(response["header"]["revision"]);
  const std::string key(name);
  if (revision <= revision_ || !is_newer(key, {{}, revision})) return;  // the response was overtaken
  if (text) {
    cuts_[key] = cut(name, *text);
    StoredDocument& document = documents_[key];
    document.text = *text;
    document.revision = revision;
  } else {
    documents_.erase(key);
    cuts_.erase(key);
    removed_at_[key] = revision;
  }
}

}  // namespace p2p
