// CatalogueTracker: which node offers which method. Gossip carries the hash of each node's index (the tag
// `cat_index`); nodes of earlier versions announce one document with all their services (the tag `cat`). This class
// decides which unknown documents to fetch from which node and when, stores them (CatalogueStore), and publishes the
// result (CatalogueView) after each change.
//
//   cluster_changed()   new members: schedules fetches for unknown hashes, spread over a short time
//   due_fetches()       what to fetch now, and from whom
//   on_fetched()        the result; each document is accepted only if it has its hash
//
// One request names all documents that this node lacks, and the other node answers with those that it has, its own and
// those of others. So news of many nodes spread in a few requests, and a node that joins needs about as many as the
// documents have megabytes. While changes follow each other closely, requests do so less and less.
//
// The cost of a step grows only logarithmically with the number of announced hashes: anyone with the
// cluster's key can invent members, each with a hash of its own.
//
// No sockets and no clock: CatalogueFetcher does the rest. Threads: one; view() any.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/threads/published.hpp"
#include "bridge/catalogue_view.hpp"
#include "cluster/catalogue_store.hpp"
#include "cluster/cluster_view.hpp"
#include "gossip/prng.hpp"

namespace p2p {

/// The tag with the hash of a node's index.
inline constexpr std::string_view catalogue_index_tag = "cat_index";

class CatalogueTracker {
 public:
  static constexpr std::chrono::seconds max_retry_pause{60};  ///< between two fetches of one hash
  static constexpr std::size_t max_fetches = 8;               ///< running at once
  static constexpr std::size_t max_hashes = 500;              ///< of one request
  /// After this time without a response the documents are requested from another node too.
  static constexpr std::chrono::seconds patience{2};
  static constexpr std::chrono::milliseconds no_slot_pause{100};  ///< retry after `overloaded`
  /// Between requests for changes: the first pause, which doubles up to the longest, until there was none for a while.
  static constexpr std::chrono::milliseconds first_pause{50}, longest_pause{2000}, quiet_time{5000};

  struct FetchRequest {
    std::string node;
    std::vector<std::string> hashes{};
    bool is_whole = false;  ///< the node has an earlier version, and this is its one document
    std::uint64_t number = 0;
  };

  explicit CatalogueTracker(std::uint64_t seed, CatalogueStore::Bounds bounds = {})
      : random_(seed), store_(bounds) {}

  /// Sets the catalogue of this node.
  void set_own(CatalogueDocumentPtr document, Instant now);
  void cluster_changed(const ClusterViewPtr& view, Instant now);

  /// The requests to send now; report each result to on_fetched().
  [[nodiscard]] std::vector<FetchRequest> due_fetches(Instant now);
  [[nodiscard]] std::optional<Instant> next_deadline() const;
  /// `text`: the documents, one a line. Returns why one was not accepted, for the log; what is missing is then fetched
  /// from another node, or later again. `overloaded` as `text` means that this node could not send the request: the
  /// other node is not blamed.
  Result<void> on_fetched(const FetchRequest& request, const Result<std::string>& text, Instant now);

  /// The newest view; never null.
  [[nodiscard]] CatalogueViewPtr view() const { return view_.get(); }
  [[nodiscard]] const CatalogueStore& store() const noexcept { return store_; }

 private:
  struct Missing {
    std::set<std::string> failed_holders{};  // nodes from which fetching failed, in this round
    Instant next{};
    std::uint32_t failures = 0;
    std::uint64_t request = 0;  // the last one that named it
  };
  using Announced = std::map<std::string, std::vector<std::string>, std::less<>>;  // ids of nodes, by hash

  void schedule_changes(Instant now, Instant first_fetch);
  void schedule(const std::string& hash, Missing& missing, Instant when);
  [[nodiscard]] std::string choose_holder(const std::string& hash, Missing& missing);
  void add_hashes(FetchRequest& request, Instant now);
  void on_not_received(const FetchRequest& request, const std::string& hash, bool made_progress,
                       const Result<std::string>& text, Instant now);
  [[nodiscard]] Instant next_change(Instant now);
  [[nodiscard]] std::chrono::nanoseconds random_part(std::chrono::nanoseconds max);
  void publish(Instant now);

  gossip::Prng random_;
  CatalogueStore store_;
  ClusterViewPtr members_ = std::make_shared<const ClusterView>();
  CatalogueDocumentPtr own_document_;
  Announced announced_;
  std::map<std::string, Missing> missing_;               // by hash
  std::set<std::pair<Instant, std::string>> scheduled_;  // all missing documents, by time
  std::size_t running_ = 0;
  std::uint64_t requests_ = 0;
  Instant last_request_{};
  std::chrono::milliseconds pause_{0};
  Published<CatalogueView> view_;
};

}  // namespace p2p
