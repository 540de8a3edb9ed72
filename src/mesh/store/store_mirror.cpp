#include "store/store_mirror.hpp"

#include <array>
#include <charconv>
#include <set>

#include <p2p/detail/base64.hpp>

#include "base/digest.hpp"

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

Value etcd_delete(std::string_view key) {
  return {{"request_delete_range", Value{{"key", detail::to_base64(key)}}}};
}

/// All keys that begin with `letter` and a slash, which is the character before "0".
Value etcd_range(std::string_view letter, std::uint64_t from_revision) {
  return {{"request_range", Value{{"key", detail::to_base64(std::string(letter) + '/')},
                                  {"range_end", detail::to_base64(std::string(letter) + '0')},
                                  {"min_mod_revision", std::to_string(from_revision)}}}};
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

Value etcd_put(std::string_view key, std::string_view value) {
  return {{"request_put", Value{{"key", detail::to_base64(key)}, {"value", detail::to_base64(value)}}}};
}

/// The top bits of the rolling hash depend only on the last 64 bytes, so an edit moves no boundary further away.
std::vector<std::string_view> split_into_chunks(std::string_view text) {
  std::vector<std::string_view> chunks;
  std::uint64_t rolling = 0;
  std::size_t begin = 0;
  for (std::size_t end = 1; end <= text.size(); ++end) {
    rolling = (rolling << 1U) + byte_noise[static_cast<unsigned char>(text[end - 1])];
    const std::size_t size = end - begin;
    const bool is_boundary = size >= min_chunk && rolling >> (64 - boundary_bits) == 0;
    if (!is_boundary && size < max_chunk && end < text.size()) continue;
    chunks.push_back(text.substr(begin, size));
    begin = end;
  }
  return chunks;
}

Array StoreMirror::reading() const { return {etcd_range("d", 0), etcd_range("c", revision_ + 1)}; }

StoreMirror::Chunks StoreMirror::chunks_of(std::string_view name) const {
  Chunks chunks;
  if (const auto known = documents_.find(name); known != documents_.end())
    for (const std::string_view chunk : split_into_chunks(known->second.text))
      chunks.emplace(chunk_key(name, chunk_hash(chunk)), chunk);
  return chunks;
}

/// A chunk that was not received has been in every version since the reading began, and so is in the one here.
std::optional<std::string> StoreMirror::assemble(std::string_view name, std::string_view manifest,
                                                 const Chunks& received) const {
  if (!manifest.starts_with(manifest_format)) return std::nullopt;
  const Chunks own = chunks_of(name);
  std::string text;
  for (std::size_t at = manifest_format.size(); at < manifest.size(); at += chunk_hash_length) {
    const std::string key = chunk_key(name, manifest.substr(at, chunk_hash_length));
    const Chunks& source = received.contains(key) ? received : own;
    const auto chunk = source.find(key);
    if (chunk == source.end()) return std::nullopt;
    text += chunk->second;
  }
  return text;
}

Result<void> StoreMirror::take(const Value& response) {
  const std::uint64_t revision = etcd_number(response["header"]["revision"]);
  if (revision <= revision_) return {};
  const Value &manifests = response["responses"][0]["response_range"]["kvs"],
              &chunks = response["responses"][1]["response_range"]["kvs"];
  Chunks received;
  for (std::size_t i = 0; i < chunks.size(); ++i)
    received.emplace(etcd_bytes(chunks[i]["key"]), etcd_bytes(chunks[i]["value"]));
  std::erase_if(removed_at_, [revision](const auto& each) { return each.second <= revision; });
  std::set<std::string, std::less<>> present;
  for (std::size_t i = 0; i < manifests.size(); ++i) {
    const std::string name = etcd_bytes(manifests[i]["key"]).erase(0, manifest_key("").size());
    const std::uint64_t changed_at = etcd_number(manifests[i]["mod_revision"]);
    present.insert(name);
    const auto known = documents_.find(name);
    if (removed_at_.contains(name) || (known != documents_.end() && known->second.revision >= changed_at))
      continue;
    std::optional<std::string> text = assemble(name, etcd_bytes(manifests[i]["value"]), received);
    if (!text) {
      *this = {};
      return fail(Errc::unavailable,
                  "the document " + name + " in etcd is incomplete, or a newer release has written it");
    }
    documents_[name] = {*std::move(text), changed_at};
  }
  std::erase_if(documents_, [&](const auto& each) {
    return each.second.revision <= revision && !present.contains(each.first);
  });
  revision_ = revision;
  return {};
}

Value StoreMirror::is_unchanged(std::string_view name) const {
  const auto known = documents_.find(name);
  return {{"key", detail::to_base64(manifest_key(name))},
          {"target", "MOD"},
          {"mod_revision", std::to_string(known == documents_.end() ? 0 : known->second.revision)}};
}

void StoreMirror::add_writing(std::string_view name, std::optional<std::string_view> text,
                              Array& operations) const {
  const Chunks stored = chunks_of(name);
  std::set<std::string> needed;
  std::string manifest(manifest_format);
  for (const std::string_view chunk : split_into_chunks(text.value_or(""))) {
    const std::string hash = chunk_hash(chunk), key = chunk_key(name, hash);
    manifest += hash;
    if (needed.insert(key).second && !stored.contains(key)) operations.push_back(etcd_put(key, chunk));
  }
  for (const auto& [key, chunk] : stored)
    if (!needed.contains(key)) operations.push_back(etcd_delete(key));
  operations.push_back(text ? etcd_put(manifest_key(name), manifest) : etcd_delete(manifest_key(name)));
}

void StoreMirror::written(std::string_view name, std::optional<std::string_view> text,
                          const Value& response) {
  const std::uint64_t revision = etcd_number(response["header"]["revision"]);
  if (revision <= revision_) return;  // a reading has overtaken the response
  const std::string key(name);
  if (text) {
    documents_[key] = {std::string(*text), revision};
  } else {
    documents_.erase(key);
    removed_at_[key] = revision;
  }
}

}  // namespace p2p
