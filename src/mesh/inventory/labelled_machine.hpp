// What a change of labels means for one machine. InventorySync makes the row, and the route of the change completes it.
#pragma once

#include <string>
#include <vector>

#include "model/documents/document.hpp"
#include "model/labels.hpp"

namespace p2p {

struct LabelledMachine {
  std::string node_id{};
  Labels labels{};
  bool is_changed = false, is_confirmed = false;
  std::string warning{}, reason{};
  std::vector<std::string> secrets_granted{}, secrets_to_replace{};
  static const DocumentType document;
};

}  // namespace p2p
