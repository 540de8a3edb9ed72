#include "leases/copy_search.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "bridge/catalogue_view.hpp"
#include "bridge/offered_events.hpp"
#include "feature/placements.hpp"
#include "fleet/fan_out.hpp"
#include "hosting/service_loader.hpp"

namespace p2p {
namespace {

/// With the shortest failover time, a dead holder is asked 2.5 s before its successor gets the lease.
constexpr PeerRoute other_copy_route{
    .verb = "POST", .pattern = "/peer/leases/copy", .timeout = std::chrono::seconds(2)};
constexpr std::array<std::string_view, 4> copy_stage_names{"none", "starting", "running", "stopping"};

std::optional<CopyStage> copy_stage_in(const Result<Value>& response) {
  if (!response || !response->is_object() || !(*response)["copy"].is_string()) return std::nullopt;
  const auto* const name =
      std::ranges::find(copy_stage_names, std::string_view((*response)["copy"].as_string()));
  // A later release may know further stages.
  return name == copy_stage_names.end() ? CopyStage::running
                                        : static_cast<CopyStage>(name - copy_stage_names.begin());
}

}  // namespace

CopySearch::CopySearch(LeasesContext& node, std::function<bool(const std::string&)> uses_lease)
    : node_(node), uses_lease_(std::move(uses_lease)) {
  node.peers.handle(other_copy_route,
                    [this](const PeerCall& call, NodeDone reply) { serve(call, std::move(reply)); });
}

OtherCopies::Verdict CopySearch::look(const std::string& folder) {
  // A node that has never run the service does not know its name, which may differ from its folder's.
  const ServiceSlot* const slot = node_.services.find_folder(folder);
  const std::string service = slot == nullptr ? folder : slot->service;
  std::shared_ptr<OtherCopies>& search = searches_[folder];
  if (!search) search = std::make_shared<OtherCopies>();
  OtherCopies::Verdict verdict =
      search->judge(live_nodes(folder, service), node_.placements->is_rolling(folder), node_.clock.now());
  if (verdict.to_ask.empty()) return verdict;
  const auto ask = [this, search, folder, service](std::size_t, const std::string& id, NodeDone asked) {
    node_.peers.request(other_copy_route,
                        {.node = id, .body = Value{{"folder", folder}, {"service", service}}},
                        [this, search, id, asked = std::move(asked)](const Result<Value>& response) mutable {
                          search->note_answer(id, copy_stage_in(response), node_.clock.now());
                          asked(Value());
                        });
  };
  fan_out(node_.loop, verdict.to_ask, Peers::request_rules, ask, [](const std::vector<FanOutRow>&) {});
  return verdict;
}

std::vector<OtherCopies::Node> CopySearch::live_nodes(const std::string& folder,
                                                      const std::string& service) const {
  std::map<std::string, CopyStage> listed;
  const auto cluster = node_.view.catalogue();
  for (const auto& [name, offers] : cluster->services())
    for (const auto& offer : offers) {
      if (name != service && offered_folder(offer) != folder) continue;
      for (const CatalogueView::Node* other : *offer.nodes) listed[other->id] = CopyStage::running;
    }
  for (const CatalogueView::Node& other : cluster->nodes()) {
    if (other.document == nullptr) continue;
    for (const std::string& name : other.document->stopping_services)
      if (name == service || name == folder) listed[other.id] = CopyStage::stopping;
  }
  std::vector<OtherCopies::Node> nodes;
  for (const std::string& id : node_.peers.live_others()) {
    const auto found = listed.find(id);
    nodes.push_back({id, found == listed.end() ? CopyStage::none : found->second});
  }
  return nodes;
}

void CopySearch::serve(const PeerCall& call, NodeDone reply) const {
  const Value &folder = call.body["folder"], &service = call.body["service"];
  if (!folder.is_string() || !service.is_string())
    return reply(fail(Errc::invalid_request, "copy: expected folder and service"));
  const CopyStage stage = own_stage(folder.as_string(), service.as_string());
  reply(Value{{"copy", copy_stage_names.at(static_cast<std::size_t>(stage))}});
}

CopyStage CopySearch::own_stage(const std::string& folder, const std::string& service) const {
  const ServiceSlot* slot = node_.services.find_folder(folder);
  if (slot == nullptr) slot = node_.services.find(service);
  const std::string& name = slot == nullptr ? service : slot->service;
  const auto is_same = [&](const auto& version) { return version->name() == name; };
  if (slot != nullptr && slot->running != nullptr)
    return slot->order == ServiceSlot::Order::run && slot->is_idle() ? CopyStage::running
                                                                     : CopyStage::stopping;
  if (std::ranges::any_of(node_.services.versions().retiring(), is_same) ||
      node_.loader.has_stopping_unit(folder))
    return CopyStage::stopping;
  if (slot == nullptr) return CopyStage::none;
  if (slot->is_occupied()) return slot->candidate != nullptr ? CopyStage::starting : CopyStage::stopping;
  // A deployed version that needs no lease may be loading, or be retried, until its folder is removed.
  const bool is_due =
      slot->order == ServiceSlot::Order::run && (slot->retry != 0 || node_.loader.is_busy(folder));
  return is_due && !uses_lease_(folder) && node_.placements->has_installed(folder) ? CopyStage::starting
                                                                                   : CopyStage::none;
}

}  // namespace p2p
