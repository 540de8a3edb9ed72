// ClusterProblems: the document of GET /cluster/problems, from what each node reports about itself. Equal problems of
// several nodes are one row, so that a bad update on 100 nodes is one problem.
//
// Pure. Threads: any.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <p2p/value.hpp>

namespace p2p {

class ClusterProblems {
 public:
  /// `report`: the result of system.get_problems there.
  void add(const std::string& node, const Value& report);

  /// The rows, each with its `nodes`. `rows` of /cluster/nodes tell which versions of p2p_admin run. Where nodes differ, a row
  /// has {"kind": "versions", "service" (missing: p2p_admin itself), "versions": [{"version", "program", "nodes"}]}, the most
  /// common one first.
  [[nodiscard]] Value take(const Value& rows);

 private:
  using Versions = std::map<std::string, Value>;  // {"version", "program", "nodes"}, by their text

  static void add_version(Versions& versions, Value version, const std::string& node);
  static void append_difference(Value& problems, Versions versions, const std::string& service);

  std::map<std::string, Value> problems_;     // by their text, without the nodes
  std::map<std::string, Versions> programs_;  // by service
};

}  // namespace p2p
