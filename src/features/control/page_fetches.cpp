#include "control/page_fetches.hpp"

namespace p2p {

void PageFetches::fetch(std::string_view service, std::string_view path, Done done) {
  const auto refuse = [&done] {
    done(fail(
        Errc::overloaded,
        "this node is fetching too many files of services' web pages from other nodes; try again in a second",
        Value{{"retry_after", 1}}));
  };
  if (waiting_count_ >= max_waiting) return refuse();
  const std::string target = std::string(service) + '/' + std::string(path);
  if (const auto running = waiting_.find(target); running != waiting_.end()) {
    ++waiting_count_;
    return running->second.push_back(std::move(done));
  }
  if (waiting_.size() >= max_files) return refuse();
  PeerMessage request{.node = node_with_page(service), .path = target};
  if (request.node.empty())
    return done(
        fail(Errc::not_found, "no service " + std::string(service.substr(0, 64)) + " has a web page"));
  waiting_[target].push_back(std::move(done));
  ++waiting_count_;
  peers_.request_text(page_route, std::move(request),
                      [this, target](const Result<std::string>& file) { end(target, file); });
}

/// Empty: there is none.
std::string PageFetches::node_with_page(std::string_view service) const {
  const CatalogueViewPtr view = catalogue_();
  const auto offers = view->services().find(service);
  if (offers == view->services().end()) return {};
  for (const auto& offer : offers->second)
    if (offer.definition->has_page)
      for (const CatalogueView::Node* node : *offer.nodes)
        if (!node->self) return node->id;
  return {};
}

void PageFetches::end(const std::string& target, const Result<std::string>& file) {
  const auto waiting = waiting_.extract(target);  // first, since a callback may start the next fetch
  waiting_count_ -= waiting.mapped().size();
  for (Done& done : waiting.mapped()) done(file);
}

}  // namespace p2p
