// The request that changes labels, and its response.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "feature/impact_report.hpp"
#include "inventory/labelled_machine.hpp"
#include "model/documents/document.hpp"
#include "model/labels.hpp"

namespace p2p {

struct LabelRequest {
  std::vector<std::string> nodes{};
  std::optional<Labels> set{};
  std::optional<std::vector<std::string>> remove{};

  [[nodiscard]] Result<void> validate() const;
  static const DocumentType document;
};

struct LabelResponse {
  std::vector<LabelledMachine> nodes{};
  ServiceImpact impact{};
  static const DocumentType document;
};

}  // namespace p2p
