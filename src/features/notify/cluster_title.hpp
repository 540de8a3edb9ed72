// ClusterTitle: what people call the cluster, such as "production", and its accent colour.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/documents/document.hpp"

namespace p2p {

struct ClusterTitle {
  /// It must fit into a phone's header, and each message has that much less room for its events.
  static constexpr std::size_t max_characters = 40;

  std::string title{};  ///< empty: not set
  std::string color{};  ///< #rrggbb; empty: not set
  UnknownMembers unknown{};

  [[nodiscard]] bool empty() const { return title.empty() && color.empty(); }
  /// Its definition_digest.
  [[nodiscard]] std::string digest() const;
  /// What precedes a message or a question: "[production] ". Empty without a title.
  [[nodiscard]] std::string prefix() const;
  static const DocumentType document;
};

/// A member that is absent keeps its value, and an empty one removes it.
struct TitleRequest {
  std::optional<std::string> title{}, color{};

  /// Also turns the colour into #rrggbb.
  [[nodiscard]] Result<void> validate();
  [[nodiscard]] ClusterTitle applied_to(ClusterTitle old) const;
  static const DocumentType document;
};

struct ChangedTitle {
  ClusterTitle now{};
  std::vector<std::string> unreachable{};

  [[nodiscard]] std::string digest() const { return now.digest(); }
  static const DocumentType document;
};

}  // namespace p2p
