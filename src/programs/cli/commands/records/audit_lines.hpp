// AuditLines: records of GET /audit as lines for people. The columns keep their widths while further records arrive.
//
//   TIME      WHO             NODE   OUTCOME  WHAT
//   17:42:44  alice via sudo  web-1  ok       unit restart nginx
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "cli/output/table.hpp"

namespace p2p {

/// What was done, in the words of the command line where it has some: "run -- uptime", "call shop.buy item=tea".
[[nodiscard]] std::string text_of_act(const Value& record);

class AuditLines {
 public:
  /// The lines of these records, oldest first, each with a line end; the first ones have a heading above them. What a job
  /// started on each of its nodes has lines of its own only in a wide table, and so do the channels of an Ansible play
  /// and of a shell. Only the `last` lines are returned.
  [[nodiscard]] std::string text(const Value& all_records, const TableStyle& style,
                                 std::size_t last = SIZE_MAX);

  /// One record for each line that a table of these records has, unless it is wide.
  [[nodiscard]] Array entries(const Value& records);
  /// Whether an entry belongs to a job or a shell whose start was not among the records.
  [[nodiscard]] bool lacks_start(const Value& entry) const;

  /// The same for -o csv, with all records.
  [[nodiscard]] std::string csv(const Value& records);

 private:
  void remember_jobs(const Value& records);
  [[nodiscard]] bool is_told_by_job(const Value& record) const;
  [[nodiscard]] std::string what(const Value& record) const;

  std::map<std::string, std::string> jobs_;  // what they run, which only the record of their start has
  std::set<std::pair<std::string, std::string>> starters_;  // job and user
  std::set<std::string> shells_;  // those that have a line; only their end gets another
  std::size_t time_ = 8, who_ = 3, node_ = 4, outcome_ = 7;
  bool has_heading_ = false;
};

}  // namespace p2p
