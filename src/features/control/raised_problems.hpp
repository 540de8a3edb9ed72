// RaisedProblems: `_node/raise_problem` and `_node/clear_problem`. A problem belongs to a service's folder on this node, and is
// saved, so that no restart looks like its end. docs/reference/service-problems.md has the rules.
//
// Threads: the main loop.
#pragma once

#include "base/files/write_queue.hpp"
#include "bridge/node_methods.hpp"
#include "feature/feature.hpp"
#include "model/documents/document.hpp"

namespace p2p {

struct ServiceSlot;

struct RaisedProblem {
  std::string folder{};
  std::string service{};       ///< the node knows this name only once the folder has loaded
  std::string id{};            ///< a hash of the name before it was masked
  std::string name{}, text{};  ///< masked
  UnknownMembers unknown{};
  static const DocumentType document;
};

struct RaisedProblemsFile {
  std::vector<RaisedProblem> problems{};
  UnknownMembers unknown{};
  static const DocumentType document;
};

class RaisedProblems {
 public:
  /// Each `status` fetches them all.
  static constexpr std::size_t max_per_service = 50, max_per_node = 500;

  RaisedProblems(NodeContext& node, NodeMethods& methods);

  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  using Change = Result<Value> (RaisedProblems::*)(const ServiceSlot& slot, const Value& params);

  void serve(Change change, const NodeMethods::Call& call, NodeMethods::Reply reply);
  [[nodiscard]] Result<Value> raise(const ServiceSlot& slot, const Value& params);
  [[nodiscard]] Result<Value> clear(const ServiceSlot& slot, const Value& params);
  [[nodiscard]] Result<void> check_room(const ServiceSlot& slot) const;
  [[nodiscard]] RaisedProblem* find(const RaisedProblem& wanted);
  bool remove_if(const std::function<bool(const RaisedProblem&)>& has_ended);
  void load();
  void save();

  NodeContext& node_;
  const std::string path_;
  RaisedProblemsFile file_;
  Instant folders_known_at_{};
  bool is_unsaved_ = false;
  std::string read_error_, save_error_;
  WriteQueue writes_{&node_.loop};
};

}  // namespace p2p
