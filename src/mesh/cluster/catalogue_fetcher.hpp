// CatalogueFetcher: drives a CatalogueTracker: fetches what is due and passes on the results. Invalid documents are
// logged with the node that sent them.
//
// Threads:  the loop's; view() any.
// Lifetime: the loop and the log outlive it. The callbacks passed to `fetch` may run until stop().
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "cluster/catalogue_tracker.hpp"

namespace p2p {

class CatalogueFetcher {
 public:
  using FetchCallback = std::move_only_function<void(Result<std::string>)>;
  /// Sends the request; `done` runs later, in a turn of the loop of its own, with the documents, one a line.
  using Fetch = std::function<void(const CatalogueTracker::FetchRequest& request, FetchCallback done)>;

  CatalogueFetcher(Executor& loop, Log& log, Fetch fetch, std::uint64_t seed)
      : loop_(loop), log_(log), fetch_(std::move(fetch)), tracker_(seed) {}
  CatalogueFetcher(const CatalogueFetcher&) = delete;
  CatalogueFetcher& operator=(const CatalogueFetcher&) = delete;
  ~CatalogueFetcher() { stop(); }

  void set_own(CatalogueDocumentPtr document);
  void cluster_changed(const ClusterViewPtr& view);
  /// No further fetches are started.
  void stop();

  [[nodiscard]] CatalogueViewPtr view() const { return tracker_.view(); }
  /// The document or index with this hash, of any node; null when it is not here.
  [[nodiscard]] std::shared_ptr<const std::string> text(std::string_view hash) const {
    return tracker_.store().text(hash);
  }

 private:
  void fetch_due();
  void on_fetched(const CatalogueTracker::FetchRequest& request, const Result<std::string>& text);

  Executor& loop_;
  Log& log_;
  Fetch fetch_;
  CatalogueTracker tracker_;
  Executor::TimerId timer_ = 0;
  bool stopped_ = false;
};

}  // namespace p2p
