// ClusterProblems: the document of GET /cluster/problems, from what each node reports about itself. Equal problems of
// several nodes are one row, so that a bad update on 100 nodes is one problem.
//
// Pure. Threads: any.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "service_layer/status/problem_rows.hpp"

namespace p2p {

class ClusterProblems {
 public:
  void add(const std::string& node, const ProblemReport& report);

  /// The rows, each with its `nodes`. `rows` of /cluster/nodes tell which versions of p2p_admin run.
  [[nodiscard]] ProblemList take(const Value& rows);
  /// Adds a problem for each of these folders whose service runs on no node. Call it after all reports.
  void expect_running(const Value& folders, const Value& rows);

 private:
  using Versions = std::map<std::pair<std::optional<std::string>, std::string>, ReportedVersion>;

  void add_warning(const std::string& node, ProblemRow row);
  static void add_version(Versions& versions, const ReportedVersion& version, const std::string& node);
  static void append_difference(ProblemList& list, Versions versions, const std::string& service);

  std::map<std::string, ProblemRow> problems_, warnings_;
  std::map<std::string, Versions> programs_;                            // by service
  std::set<std::pair<std::string, std::string>> warned_;                // the key of a warning, and its node
  std::set<std::string> running_;                                       // folders
  std::map<std::string, std::map<std::string, std::string>> starting_;  // steps, by folder and node
};

}  // namespace p2p
