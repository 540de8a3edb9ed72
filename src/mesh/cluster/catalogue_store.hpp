// CatalogueStore: the catalogue documents and indexes (catalogue_document.hpp) that this node has, by their hash, and
// which ones it lacks. Equal ones of many nodes are held once.
//
// A hash is in use while a node announces it, or an announced index names it. What is no longer in use is kept for ten
// minutes, since rollbacks are common, and at most within `Bounds`.
//
// The cost of a step does not grow with the number of hashes, but for their look-up.
//
// Pure. Threads: one.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "bridge/catalogue_view.hpp"

namespace p2p {

class CatalogueStore {
 public:
  static constexpr std::chrono::minutes keep_unused{10};
  struct Bounds {
    std::size_t documents = 100'000;           ///< 500 nodes with 200 services each of which no two are equal
    std::size_t weight = 256UL * 1024 * 1024;  ///< bytes of memory: 15,000 different services of 12 methods
  };

  explicit CatalogueStore(Bounds bounds) : bounds_(bounds) {}
  CatalogueStore(const CatalogueStore&) = delete;
  CatalogueStore& operator=(const CatalogueStore&) = delete;
  ~CatalogueStore() = default;

  /// Sets the nodes that announce this hash, by id; none: it is not announced.
  void announce(const std::string& hash, std::vector<std::string> nodes, Instant now);
  /// Replaces this node's own catalogue, which has all its parts; it is always accepted.
  void set_own(const CatalogueDocumentPtr& document, Instant now);
  /// Adds a missing document: invalid_params when `text` has another hash or is no valid document, `overloaded` when
  /// there is no room.
  [[nodiscard]] Result<void> add(const std::string& hash, std::string_view text, Instant now);
  /// Removes what has not been in use for long.
  void forget_unused(Instant now);

  [[nodiscard]] bool is_missing(std::string_view hash) const;
  /// The hashes that have become missing or are missing no longer, since the last call.
  [[nodiscard]] std::vector<std::string> take_changes() { return std::exchange(changes_, {}); }
  /// The nodes that have this document, as far as they have told.
  [[nodiscard]] std::vector<std::string> holders(std::string_view hash) const;
  /// Null: unknown. An index comes with the parts that are here.
  [[nodiscard]] CatalogueDocumentPtr find(std::string_view hash);
  /// Its text, for another node; null: unknown.
  [[nodiscard]] std::shared_ptr<const std::string> text(std::string_view hash) const;
  [[nodiscard]] std::size_t documents() const noexcept { return documents_; }
  [[nodiscard]] std::size_t weight() const noexcept { return weight_; }

 private:
  struct Entry {
    std::string_view hash;                                     // the key
    CatalogueDocumentPtr document{};                           // null: missing, or only named
    std::vector<std::string> nodes{};                          // that announce it
    std::vector<Entry*> named_by{};                            // announced indexes
    std::vector<std::pair<std::string, std::string>> names{};  // of an index: {service, hash}
    std::vector<Entry*> parts{};  // of an announced index, in the order of `names`
    Instant last_used{};
    bool is_own = false;
    [[nodiscard]] bool is_announced() const { return is_own || !nodes.empty(); }
    [[nodiscard]] bool is_used() const { return is_announced() || !named_by.empty(); }
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  Entry& entry(std::string_view hash);
  template <class Change>
  void change_use(Entry& entry, Instant now, Change change);
  void name_parts(Entry& index, Instant now);
  void release_parts(Entry& index, Instant now);
  void keep(Entry& entry, CatalogueDocumentPtr document,
            std::vector<std::pair<std::string, std::string>> names, Instant now);
  [[nodiscard]] bool has_room(std::size_t weight);
  void begin_unused(Entry& entry, Instant now);
  Entries::iterator drop(Entries::iterator at);

  Bounds bounds_;
  Entries entries_;
  std::vector<std::string> changes_;
  std::string own_;  // hash of this node's index
  std::size_t documents_ = 0, weight_ = 0, unused_ = 0;
  Instant oldest_unused_{};  // or earlier
};

}  // namespace p2p
