#include "cluster/catalogue_store.hpp"

#include <algorithm>

#include "cluster/catalogue_document.hpp"

namespace p2p {
namespace {

constexpr std::size_t weight_of_part = 128;  // in an index: its name, its hash and the pointers to it

/// The part of an index, if it is the document of that service.
bool is_document_of(const CatalogueDocumentPtr& part, std::string_view service) {
  return part != nullptr && part->services.size() == 1 && part->services[0].name == service;
}

}  // namespace

CatalogueStore::Entry& CatalogueStore::entry(std::string_view hash) {
  const auto [at, added] = entries_.try_emplace(std::string(hash));
  at->second.hash = at->first;
  return at->second;
}

/// `change` may begin or end the use of the entry.
template <class Change>
void CatalogueStore::change_use(Entry& entry, Instant now, Change change) {
  const bool was_used = entry.is_used(), was_announced = entry.is_announced();
  change();
  const bool is_used = entry.is_used(), is_announced = entry.is_announced();
  if (entry.document == nullptr) {
    if (is_used == was_used) return;
    changes_.emplace_back(entry.hash);
    if (!is_used) entries_.erase(entries_.find(entry.hash));
    return;
  }
  if (is_announced && !was_announced) name_parts(entry, now);
  if (!is_announced && was_announced) release_parts(entry, now);
  if (is_used && !was_used) --unused_;
  if (!is_used && was_used) begin_unused(entry, now);
}

void CatalogueStore::begin_unused(Entry& entry, Instant now) {
  if (unused_++ == 0) oldest_unused_ = now;
  entry.last_used = now;
}

void CatalogueStore::name_parts(Entry& index, Instant now) {
  for (const auto& [service, hash] : index.names) {
    Entry& part = entry(hash);
    index.parts.push_back(&part);
    change_use(part, now, [&] { part.named_by.push_back(&index); });
  }
}

void CatalogueStore::release_parts(Entry& index, Instant now) {
  for (Entry* part : std::exchange(index.parts, {}))
    change_use(*part, now, [&] { part->named_by.erase(std::ranges::find(part->named_by, &index)); });
}

void CatalogueStore::announce(const std::string& hash, std::vector<std::string> nodes, Instant now) {
  if (nodes.empty() && !entries_.contains(hash)) return;
  Entry& announced = entry(hash);
  change_use(announced, now, [&] { announced.nodes = std::move(nodes); });
}

void CatalogueStore::keep(Entry& entry, CatalogueDocumentPtr document,
                          std::vector<std::pair<std::string, std::string>> names, Instant now) {
  weight_ += document->weight;
  ++documents_;
  entry.document = std::move(document);
  entry.names = std::move(names);
  changes_.emplace_back(entry.hash);
  if (entry.is_announced()) name_parts(entry, now);
  if (!entry.is_used()) begin_unused(entry, now);
}

void CatalogueStore::set_own(const CatalogueDocumentPtr& document, Instant now) {
  const std::string before = std::exchange(own_, document == nullptr ? std::string() : document->hash);
  if (own_ == before) return;
  if (document != nullptr) {
    std::vector<std::pair<std::string, std::string>> names;
    for (const CatalogueDocumentPtr& part : document->parts) {
      names.emplace_back(part->services.at(0).name, part->hash);
      if (Entry& own = entry(part->hash); own.document == nullptr) keep(own, part, {}, now);
    }
    Entry& own = entry(own_);
    if (own.document == nullptr) keep(own, document, std::move(names), now);
    change_use(own, now, [&] { own.is_own = true; });
  }
  if (const auto old = entries_.find(before); old != entries_.end())
    change_use(old->second, now, [&] { old->second.is_own = false; });
}

Result<void> CatalogueStore::add(const std::string& hash, std::string_view text, Instant now) {
  if (catalogue_hash(text) != hash)
    return fail(
        Errc::invalid_params,
        "the received description of services is damaged, or is not the one that this node requested");
  if (!is_missing(hash)) return {};
  std::vector<std::pair<std::string, std::string>> names;
  CatalogueDocumentPtr document;
  if (is_catalogue_index(text)) {
    Result<CatalogueIndex> index = read_catalogue_index(text);
    if (!index) return fail(std::move(index.error()));
    auto made = std::make_shared<CatalogueDocument>();
    made->hash = hash;
    made->failed_services = std::move(index->failed_services);
    made->unhealthy_services = std::move(index->unhealthy_services);
    made->starting_services = std::move(index->starting_services);
    made->moving_services = std::move(index->moving_services);
    made->stopping_services = std::move(index->stopping_services);
    made->programs = std::move(index->programs);
    made->is_complete = index->documents.empty();
    const std::size_t listed = index->documents.size() + made->starting_services.size() +
                               made->moving_services.size() + made->stopping_services.size();
    made->weight = sizeof *made + text.size() + made->programs.size() + listed * weight_of_part;
    made->text = std::make_shared<const std::string>(text);
    document = std::move(made);
    names = std::move(index->documents);
  } else {
    Result<CatalogueDocumentPtr> read = read_catalogue(text);
    if (!read) return fail(std::move(read.error()));
    document = *std::move(read);
  }
  if (!has_room(document->weight))
    return fail(Errc::overloaded,
                "this node has reached its memory limit for descriptions of other nodes' services; run fewer "
                "different services, or versions of them, in the cluster");
  keep(entries_.find(hash)->second, std::move(document), std::move(names), now);
  return {};
}

/// Makes room by removing all that is not in use.
bool CatalogueStore::has_room(std::size_t weight) {
  const auto fits = [&] { return documents_ < bounds_.documents && weight_ + weight <= bounds_.weight; };
  if (!fits() && unused_ > 0)
    for (auto at = entries_.begin(); at != entries_.end();)
      at = at->second.is_used() ? std::next(at) : drop(at);
  return fits();
}

CatalogueStore::Entries::iterator CatalogueStore::drop(Entries::iterator at) {
  weight_ -= at->second.document->weight;
  --documents_;
  --unused_;
  return entries_.erase(at);
}

void CatalogueStore::forget_unused(Instant now) {
  if (unused_ == 0 || now - oldest_unused_ < keep_unused) return;
  oldest_unused_ = now;
  for (auto at = entries_.begin(); at != entries_.end();) {
    const Entry& entry = at->second;
    const bool is_old = !entry.is_used() && now - entry.last_used >= keep_unused;
    if (!entry.is_used() && !is_old) oldest_unused_ = std::min(oldest_unused_, entry.last_used);
    at = is_old ? drop(at) : std::next(at);
  }
}

bool CatalogueStore::is_missing(std::string_view hash) const {
  const auto found = entries_.find(hash);
  return found != entries_.end() && found->second.document == nullptr;
}

std::vector<std::string> CatalogueStore::holders(std::string_view hash) const {
  const auto found = entries_.find(hash);
  if (found == entries_.end()) return {};
  std::vector<std::string> nodes = found->second.nodes;
  for (const Entry* index : found->second.named_by)
    nodes.insert(nodes.end(), index->nodes.begin(), index->nodes.end());
  return nodes;
}

std::shared_ptr<const std::string> CatalogueStore::text(std::string_view hash) const {
  const auto found = entries_.find(hash);
  return found == entries_.end() || found->second.document == nullptr ? nullptr
                                                                      : found->second.document->text;
}

CatalogueDocumentPtr CatalogueStore::find(std::string_view hash) {
  const auto found = entries_.find(hash);
  if (found == entries_.end() || found->second.document == nullptr) return nullptr;
  Entry& index = found->second;
  if (index.document->is_complete || index.parts.empty()) return index.document;
  const auto are_here =
      std::ranges::count_if(index.parts, [](const Entry* part) { return part->document != nullptr; });
  if (std::cmp_equal(are_here, index.document->parts.size())) return index.document;
  auto complete = std::make_shared<CatalogueDocument>(*index.document);
  complete->parts.clear();
  for (std::size_t i = 0; i < index.parts.size(); ++i)
    if (const CatalogueDocumentPtr& part = index.parts[i]->document;
        is_document_of(part, index.names[i].first))
      complete->parts.push_back(part);
  complete->is_complete = complete->parts.size() == index.parts.size();
  return index.document = std::move(complete);
}

}  // namespace p2p
