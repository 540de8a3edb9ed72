// Selection: machines by id and label, as rules, mutes and variables select them. Unlike a NodeSelector, it relies only on
// what the cluster has signed, and selects nothing if it is empty.
//
//   Selection{.labels = {"team=shop"}}.selects({"web-1", {{"team", "shop"}}});
//
// As a document it has the members `nodes` and `labels`, and is usually embedded. Reading checks only their types and
// counts; call `check` on a request.
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "model/documents/document.hpp"
#include "model/labels.hpp"

namespace p2p {

/// All that rules may know about a machine: what the cluster has signed, and nothing that the machine declares itself.
struct RuleMachine {
  std::string id;
  Labels labels{};
};

/// The terms of a Selection or a Rule, which must outlive it.
struct SelectionView {
  std::span<const std::string> nodes, labels;

  [[nodiscard]] bool selects(const RuleMachine& machine) const;
  [[nodiscard]] std::string text() const;
  /// invalid_params for a malformed term, and if there are only exclusions.
  [[nodiscard]] Result<void> check_terms() const;
};

struct Selection {
  /// Terms of each list, and bytes of both with their commas. Release 1.3.0 cannot read a table with a larger selection.
  static constexpr std::size_t max_terms = 128, max_bytes = 1016;

  std::vector<std::string> nodes{};   ///< globs of node ids, of which one must match; `!` excludes
  std::vector<std::string> labels{};  ///< KEY=GLOB, which must all match

  [[nodiscard]] bool empty() const { return nodes.empty() && labels.empty(); }
  [[nodiscard]] bool selects(const RuleMachine& machine) const {
    return SelectionView{nodes, labels}.selects(machine);
  }
  /// "--node 'db-*' --label env=prod"
  [[nodiscard]] std::string text() const { return SelectionView{nodes, labels}.text(); }
  /// invalid_params if it is empty, too long or malformed.
  [[nodiscard]] Result<void> check() const;
  /// Makes `text` independent of the order of the terms. Duplicates remain.
  void sort();

  bool operator==(const Selection&) const = default;
  static const DocumentType document;
};

}  // namespace p2p
