#include "cluster/catalogue_fetcher.hpp"

namespace p2p {

void CatalogueFetcher::set_own(CatalogueDocumentPtr document) {
  tracker_.set_own(std::move(document), loop_.clock().now());
  fetch_due();
}

void CatalogueFetcher::cluster_changed(const ClusterViewPtr& view) {
  tracker_.cluster_changed(view, loop_.clock().now());
  fetch_due();
}

void CatalogueFetcher::fetch_due() {
  if (stopped_) return;
  loop_.cancel(timer_);
  timer_ = 0;
  for (const CatalogueTracker::FetchRequest& request : tracker_.due_fetches(loop_.clock().now()))
    fetch_(request, [this, request](Result<std::string> text) { on_fetched(request, text); });
  if (const auto next = tracker_.next_deadline())
    timer_ = loop_.post_at(*next, [this] {
      timer_ = 0;
      fetch_due();
    });
}

void CatalogueFetcher::on_fetched(const CatalogueTracker::FetchRequest& request,
                                  const Result<std::string>& text) {
  if (stopped_) return;
  const Result<void> result = tracker_.on_fetched(request, text, loop_.clock().now());
  // A failed fetch is repeated. An invalid document points to a faulty or hostile node, so it is a warning.
  if (!result && text)
    log_.warn("Cluster",
              "the list of methods from {} was rejected: {}; until this is fixed, no calls are routed to "
              "that node's methods; check its services, and that it runs the same release as this node",
              request.node, result.error().message());
  else if (!result)
    log_.debug("Cluster", "cannot fetch the list of methods from {}: {}; this node will retry", request.node,
               result.error().message());
  fetch_due();
}

void CatalogueFetcher::stop() {
  stopped_ = true;
  loop_.cancel(timer_);
  timer_ = 0;
}

}  // namespace p2p
