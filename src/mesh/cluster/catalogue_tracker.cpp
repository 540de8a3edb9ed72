#include "cluster/catalogue_tracker.hpp"

#include <algorithm>
#include <utility>

#include "base/time/backoff.hpp"
#include "cluster/catalogue_document.hpp"

namespace p2p {
namespace {

using std::chrono::nanoseconds;

constexpr Backoff fetch_retries{std::chrono::seconds(1), CatalogueTracker::max_retry_pause};
constexpr Backoff request_pauses{CatalogueTracker::first_pause, CatalogueTracker::longest_pause};

/// What a node offered before its last change: the best guess until the new index is here.
CatalogueDocumentPtr outdated(const CatalogueView::Node* node) {
  if (node == nullptr || node->document == nullptr || !node->document->is_complete)
    return node == nullptr ? nullptr : node->document;
  auto document = std::make_shared<CatalogueDocument>(*node->document);
  if (!std::exchange(document->services, {}).empty()) document->parts = {node->document};
  document->text = nullptr;
  document->is_complete = false;
  return document;
}

bool has_index(const ClusterMember& member) { return is_catalogue_hash(member.tag(catalogue_index_tag)); }

/// Of its index, or of the one document of a node of an earlier version; empty: none.
std::string_view announced_hash(const ClusterMember& member) {
  const std::string_view hash = member.tag(has_index(member) ? catalogue_index_tag : "cat");
  return is_catalogue_hash(hash) ? hash : std::string_view();
}

}  // namespace

void CatalogueTracker::set_own(CatalogueDocumentPtr document, Instant now) {
  store_.set_own(document, now);
  own_document_ = std::move(document);
  schedule_changes(now, now);
  publish(now);
}

void CatalogueTracker::cluster_changed(const ClusterViewPtr& view, Instant now) {
  members_ = view;
  Announced announced;
  for (const ClusterMember& member : view->members())
    if (!member.is_self && member.is_living())
      if (const std::string_view hash = announced_hash(member); !hash.empty()) {
        const auto known = announced.find(hash);
        (known != announced.end() ? known->second : announced[std::string(hash)]).push_back(member.id);
      }
  // First the new ones: what both have stays in use.
  for (const auto& [hash, nodes] : announced) {
    const auto before = announced_.find(hash);
    if (before != announced_.end() && before->second == nodes) continue;
    const bool somebody_new = before == announced_.end() || !std::ranges::includes(before->second, nodes);
    store_.announce(hash, nodes, now);
    const auto missing = missing_.find(hash);
    if (somebody_new && missing != missing_.end())
      schedule(hash, missing->second, std::min(missing->second.next, next_change(now)));
  }
  for (const auto& [hash, nodes] : announced_)
    if (!announced.contains(hash)) store_.announce(hash, {}, now);
  announced_ = std::move(announced);
  store_.forget_unused(now);
  schedule_changes(now, next_change(now));
  publish(now);
}

/// When to request what was announced just now: spread, since all nodes learn it at the same time.
Instant CatalogueTracker::next_change(Instant now) {
  const auto count = static_cast<std::int64_t>(members_->members().size());
  const nanoseconds spread =
      std::min<nanoseconds>(std::chrono::seconds(1), count * std::chrono::milliseconds(10));
  return std::max(now, last_request_ + pause_) + random_part(spread);
}

void CatalogueTracker::schedule_changes(Instant now, Instant first_fetch) {
  for (const std::string& hash : store_.take_changes()) {
    if (store_.is_missing(hash)) {
      const auto [at, added] = missing_.try_emplace(hash);
      // The parts of an index that has just come are fetched at once, with those of others.
      if (added) schedule(hash, at->second, announced_.contains(hash) ? first_fetch : now);
    } else if (const auto found = missing_.find(hash); found != missing_.end()) {
      scheduled_.erase({found->second.next, hash});
      missing_.erase(found);
    }
  }
}

void CatalogueTracker::schedule(const std::string& hash, Missing& missing, Instant when) {
  scheduled_.erase({missing.next, hash});
  missing.next = when;
  scheduled_.emplace(when, hash);
}

nanoseconds CatalogueTracker::random_part(nanoseconds max) {
  return nanoseconds(static_cast<std::int64_t>(static_cast<double>(max.count()) * random_.fraction()));
}

std::string CatalogueTracker::choose_holder(const std::string& hash, Missing& missing) {
  const std::vector<std::string> holders = store_.holders(hash);
  std::vector<std::string> choice;
  for (const std::string& holder : holders)
    if (!missing.failed_holders.contains(holder)) choice.push_back(holder);
  if (choice.empty()) {  // every holder has failed: start a new round
    missing.failed_holders.clear();
    choice = holders;
  }
  return choice.empty() ? std::string() : choice[random_.below(static_cast<std::uint32_t>(choice.size()))];
}

std::vector<CatalogueTracker::FetchRequest> CatalogueTracker::due_fetches(Instant now) {
  std::vector<FetchRequest> requests;
  while (next_deadline().value_or(Instant::max()) <= now) {
    const std::string hash = scheduled_.begin()->second;
    Missing& missing = missing_.find(hash)->second;
    FetchRequest request{.node = choose_holder(hash, missing), .hashes = {hash}, .number = ++requests_};
    const ClusterMember* const node = members_->find(request.node);
    request.is_whole = node == nullptr || !has_index(*node);
    missing.request = request.number;
    schedule(hash, missing, now + patience);
    if (!request.is_whole) add_hashes(request, now);
    ++running_;
    requests.push_back(std::move(request));
  }
  if (requests.empty()) return requests;
  pause_ = now - last_request_ > quiet_time + pause_ ? first_pause : request_pauses.after(pause_);
  last_request_ = now;
  return requests;
}

/// Names all that is due soon, whether the node announces it or not: it may have it from others.
void CatalogueTracker::add_hashes(FetchRequest& request, Instant now) {
  for (auto at = scheduled_.begin(); at != scheduled_.end() && request.hashes.size() < max_hashes; ++at) {
    if (at->first > now + patience / 2) break;
    if (at->first > now && missing_.find(at->second)->second.failures > 0) continue;  // its pause is not over
    request.hashes.push_back(at->second);
  }
  for (std::size_t i = 1; i < request.hashes.size(); ++i) {
    Missing& missing = missing_.find(request.hashes[i])->second;
    missing.request = request.number;
    schedule(request.hashes[i], missing, now + patience);
  }
}

/// nullopt while the maximum number of fetches is running.
std::optional<Instant> CatalogueTracker::next_deadline() const {
  if (scheduled_.empty() || running_ >= max_fetches) return std::nullopt;
  return scheduled_.begin()->first;
}

Result<void> CatalogueTracker::on_fetched(const FetchRequest& request, const Result<std::string>& text,
                                          Instant now) {
  --running_;
  Result<void> result;
  bool made_progress = false;
  if (!text) result = fail(text.error());
  for (std::string_view rest = text ? std::string_view(*text) : std::string_view(); !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    const std::string hash = catalogue_hash(line);
    const bool is_requested = std::ranges::find(request.hashes, hash) != request.hashes.end();
    const Result<void> added = is_requested ? store_.add(hash, line, now)
                                            : fail(Errc::invalid_params,
                                                   "the received description of services is damaged, or is "
                                                   "not the one that this node requested");
    if (!added) result = added;
    made_progress = made_progress || added;
  }
  schedule_changes(now, now);
  for (const std::string& hash : request.hashes) on_not_received(request, hash, made_progress, text, now);
  if (made_progress) publish(now);
  return result;
}

void CatalogueTracker::on_not_received(const FetchRequest& request, const std::string& hash,
                                       bool made_progress, const Result<std::string>& text, Instant now) {
  const auto found = missing_.find(hash);
  if (found == missing_.end() || found->second.request != request.number) return;
  Missing& missing = found->second;
  if (!text && text.error().code() == Errc::overloaded) return schedule(hash, missing, now + no_slot_pause);
  const std::vector<std::string> holders = store_.holders(hash);
  // It did not fit into the response, or the node has it not and never said so.
  if (made_progress || std::ranges::find(holders, request.node) == holders.end())
    return schedule(hash, missing, now);
  missing.failed_holders.insert(request.node);
  const bool has_other_holders = missing.failed_holders.size() < holders.size();
  missing.failures = std::min(missing.failures + 1, 16U);
  const nanoseconds pause =
      has_other_holders && missing.failures < 3 ? nanoseconds(0) : fetch_retries.pause(missing.failures - 1);
  schedule(hash, missing, now + pause - random_part(pause / 5));
}

void CatalogueTracker::publish(Instant now) {
  const CatalogueViewPtr before = view_.get();
  std::vector<CatalogueView::Node> nodes;
  nodes.reserve(members_->members().size());
  for (const ClusterMember& member : members_->members()) {
    if (!member.is_living()) continue;
    CatalogueView::Node node{
        .id = member.id, .at = member.endpoint, .hash = {}, .document = nullptr, .self = member.is_self};
    node.hash = announced_hash(member);
    node.document = member.is_self ? own_document_ : store_.find(node.hash);
    if (member.is_self && own_document_ != nullptr) node.hash = own_document_->hash;
    node.instance = member.tag("inst");
    if (node.document == nullptr && !node.hash.empty()) {
      const CatalogueView::Node* const known = before->node(member.id);
      node.document = outdated(known);
      if (node.document != nullptr) node.instance = known->instance;
    }
    nodes.push_back(std::move(node));
  }
  const bool is_joining =
      members_->members().empty() || members_->is_joining;  // gossip starts after the services
  // Members are sorted by id, as they are in the view.
  if (before->nodes() == nodes && before->awaited.is_joining() == is_joining) return;
  const auto view = std::make_shared<CatalogueView>(std::move(nodes));
  view->awaited = AwaitedMethods(*before, *view, is_joining, now);
  view_.set(view);
}

}  // namespace p2p
