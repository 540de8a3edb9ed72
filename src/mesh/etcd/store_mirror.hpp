// StoreMirror: how documents are laid out in etcd, and this node's copy of them. It makes the operations of transactions for
// etcd's JSON gateway, and reads their responses.
//
// etcd keeps its last 5,000 changes in memory, so a change must be small even if its document has megabytes. A document is
// therefore cut into chunks at places that depend on its content, and a commit writes only the chunks that are new:
//
//   d/NAME         "1", and the hashes of the document's chunks in their order
//   c/NAME/HASH    a chunk
//
// No I/O. Threads: one at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "fleet/control_store.hpp"

namespace p2p {

/// The gateway sends numbers as texts, and leaves out zeros.
[[nodiscard]] std::uint64_t etcd_number(const Value& number);
/// Empty unless it is base64.
[[nodiscard]] std::string etcd_bytes(const Value& text);
[[nodiscard]] Value etcd_delete(std::string_view key);
[[nodiscard]] Value etcd_put(std::string_view key, std::string_view value);

/// Between 1 and 32 KiB each, except for the last one.
[[nodiscard]] std::vector<std::string_view> split_into_chunks(std::string_view text);

class StoreMirror {
 public:
  [[nodiscard]] const StoredDocuments& documents() const noexcept { return documents_; }
  /// All changes up to this revision of the store are here.
  [[nodiscard]] std::uint64_t revision() const noexcept { return revision_; }

  /// A page of chunks has at most 4 MiB. A manifest has less than a thirtieth of its document's size.
  static constexpr std::size_t manifests_per_page = 512, chunks_per_page = 128;

  /// The body of kv/range that asks whether a document has changed. Other keys raise the store's revision too.
  [[nodiscard]] Value changes_query() const;
  /// Takes its response, and returns whether the mirror is current without a reading.
  [[nodiscard]] bool advance_if_unchanged(const Value& response);

  /// Begins to read one revision of the store: its manifests, and then the chunks that are not here. It abandons an earlier
  /// reading, whose response must not be taken any more.
  [[nodiscard]] Array first_page();
  /// Takes the response to a page, and returns the operations of the next. After the last there are none, and only then do the
  /// documents change.
  [[nodiscard]] Result<Array> take_page(const Value& response);

  /// The condition that a document is as it is here.
  [[nodiscard]] Value is_unchanged(std::string_view name) const;
  /// Adds the operations that replace a document which is as it is here, or remove it.
  void add_writing(std::string_view name, std::optional<std::string_view> text, Array& operations) const;
  /// The transaction with those operations has succeeded with this response.
  void written(std::string_view name, std::optional<std::string_view> text, const Value& response);

 private:
  using Chunks = std::map<std::string, std::string, std::less<>>;

  struct Cut {
    std::size_t begin = 0, size = 0;
    std::string hash;
  };
  struct Reading {
    std::uint64_t revision = 0;
    StoredDocuments manifests;
    std::vector<std::string> missing;  ///< keys of chunks, once all manifests have arrived
  };

  [[nodiscard]] std::span<const Cut> cuts_of(std::string_view name) const;
  /// As `split_into_chunks`, but the chunks that the document already has are only compared.
  [[nodiscard]] std::vector<Cut> cut(std::string_view name, std::string_view text) const;
  [[nodiscard]] Chunks chunks_of(std::string_view name) const;
  [[nodiscard]] bool is_newer(const std::string& name, const StoredDocument& manifest) const;
  [[nodiscard]] Result<void> find_missing_chunks();
  [[nodiscard]] Result<void> take_chunks(const Value& responses);
  void finish_reading();

  Reading reading_;
  Chunks gathered_;  // of the documents that the reading will replace
  StoredDocuments documents_;
  std::map<std::string, std::vector<Cut>, std::less<>> cuts_;  // of each document
  std::uint64_t revision_ = 0;
  std::map<std::string, std::uint64_t, std::less<>> removed_at_;  // by this node, after `revision_`
};

}  // namespace p2p
