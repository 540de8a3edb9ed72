// The requests and responses of the routes that add and remove hubs.
#pragma once

#include "feature/impact_report.hpp"
#include "fleet/hub_loss.hpp"
#include "fleet/replicated_table.hpp"
#include "model/differences.hpp"

namespace p2p {

struct AddHubRequest {
  std::string address{};
  std::optional<std::uint16_t> port{};
  std::optional<bool> admits_users{};
  static const DocumentType document;
};

struct AddedHub {
  Confirmations confirmations{};
  AccessTable::Hub hub{};
  std::optional<HubLoss> loss{};
  bool is_connected = false;
  std::vector<std::string> earlier_release{};
  std::string error{};
  Differences differences{};  ///< for the audit record
  static const DocumentType document;
};

struct RemoveHubRequest {
  bool is_forced = false;
  static const DocumentType document;
};

struct RemovedHub {
  Confirmations confirmations{};
  std::string node_id{};
  std::optional<HubLoss> loss{};
  ServiceImpact impact{};
  Differences differences{};  ///< for the audit record
  static const DocumentType document;
};

}  // namespace p2p
