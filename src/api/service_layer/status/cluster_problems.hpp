// ClusterProblems: the document of GET /cluster/problems, from what each node reports about itself. Equal problems of
// several nodes are one row, so that a bad update on 100 nodes is one problem.
//
// Pure. Threads: any.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include <p2p/value.hpp>

namespace p2p {

/// A row about a service. Clients of earlier releases show only `reason`, so it names the service too.
[[nodiscard]] Value service_problem_row(std::string_view kind, const std::string& service,
                                        const std::string& detail);

class ClusterProblems {
 public:
  /// `report`: the result of system.get_problems there.
  void add(const std::string& node, const Value& report);

  /// The rows, each with its `nodes`. `rows` of /cluster/nodes tell which versions of p2p_admin run. Where nodes differ, a row
  /// has {"kind": "versions", "service" (missing: p2p_admin itself), "versions": [{"version", "program", "nodes"}]}, the most
  /// common one first.
  [[nodiscard]] Value take(const Value& rows);
  /// The rows that are shown, but fail no check.
  [[nodiscard]] Value take_warnings();
  /// Adds a problem for each of these folders whose service runs on no node. Call it after all reports.
  void expect_running(const Value& folders, const Value& rows);

 private:
  using Versions = std::map<std::string, Value>;  // {"version", "program", "nodes"}, by their text

  void add_warnings(const std::string& node, const Value& warnings);
  void add_running(const Value& report);
  static void add_version(Versions& versions, Value version, const std::string& node);
  static void append_difference(Value& problems, Versions versions, const std::string& service);

  std::map<std::string, Value> problems_;     // by their text, without the nodes
  std::map<std::string, Versions> programs_;  // by service
  std::map<std::string, Value> warnings_;
  std::set<std::pair<std::string, std::string>> warned_;  // the text of a warning, and its node
  std::set<std::string> running_;                         // folders
  std::set<std::string> running_on_older_;  // names of services, on nodes that do not report folders
};

}  // namespace p2p
