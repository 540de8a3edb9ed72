// FactRemarks: what a response says about the facts by which its `where` has selected machines.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/documents/document.hpp"

namespace p2p {

struct FactRemarks {
  std::optional<Value> lacking{};  ///< passed on as the coordinator with the facts has sent it
  std::optional<std::vector<std::string>> stale{}, warnings{};

  static const DocumentType document;
};

}  // namespace p2p
