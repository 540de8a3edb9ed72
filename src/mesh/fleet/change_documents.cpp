// The parts that responses to changes of the cluster have in common.
#include <algorithm>

#include "fleet/hub_loss.hpp"
#include "fleet/replicated_table.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

struct UnsavedOnNode {
  std::string node_id{}, reason{};
  static const DocumentType document;
};
constexpr std::array unsaved_on_node_fields{field<&UnsavedOnNode::node_id>("node_id"),
                                            field<&UnsavedOnNode::reason>("reason")};
constinit const DocumentType UnsavedOnNode::document = document_type<UnsavedOnNode>(unsaved_on_node_fields);

std::vector<std::string> slow_to_confirm(const Confirmations& all) {
  std::vector<std::string> nodes = all.unreachable;
  std::erase_if(nodes, [&all](const std::string& node) { return !all.slow.contains(node); });
  return nodes;
}

std::vector<UnsavedOnNode> unsaved_on_nodes(const Confirmations& all) {
  std::vector<UnsavedOnNode> rows;
  rows.reserve(all.unsaved.size());
  for (const auto& [node, reason] : all.unsaved) rows.push_back({node, reason});
  return rows;
}

constexpr std::array confirmations_fields{
    field<&Confirmations::confirmed>("confirmed"), field<&Confirmations::unreachable>("unreachable"),
    computed<&slow_to_confirm>(
        "slow", "Nodes in `unreachable` that are alive, but have not confirmed within 8 seconds")
        .omit_empty(),
    computed<&unsaved_on_nodes>("unsaved",
                                "Nodes in `unreachable` that enforce the change but could not save it")
        .omit_empty()};

constexpr std::array hub_loss_fields{
    field<&HubLoss::hubs>("hubs"), field<&HubLoss::stranded>("stranded", "Machines that have no other hub"),
    field<&HubLoss::disconnected>("disconnected",
                                  "Machines that are not connected now, and may have no other hub"),
    computed<&HubLoss::text>("message")};

}  // namespace

constinit const DocumentType Confirmations::document = document_type<Confirmations>(confirmations_fields);
constinit const DocumentType HubLoss::document = document_type<HubLoss>(
    hub_loss_fields,
    {.response_name = "HubLoss",
     .description =
         "The hubs that a change removes, replaces or moves, and the machines that depend on them"});

}  // namespace p2p
