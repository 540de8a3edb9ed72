// ServiceWarnings: prints what a change costs the deployed services, before the user confirms it and afterwards, each line once.
#pragma once

#include <set>

#include "cli/connection/node_session.hpp"
#include "client/query_builder.hpp"

namespace p2p {

inline constexpr Option refuse_outage_option{
    .names = "--keep-available", .purpose = "refuse if a deployed service would lose its last ready copy"};

class ServiceWarnings {
 public:
  using Send = std::function<Result<Value>(const std::string& target)>;

  ServiceWarnings(const Invocation& args, CliContext& cli) : args_(args), cli_(cli) {}

  [[nodiscard]] bool keeps_available() const { return !args_.values_of("keep-available").empty(); }
  /// Sends the request, with --keep-available if that was given, and prints the warnings of its response.
  [[nodiscard]] Result<Value> request(QueryBuilder target, const Send& send);
  /// The same as a dry run, unless --yes was given. Only a refusal of --keep-available is an error.
  [[nodiscard]] Result<void> preview(QueryBuilder target, const Send& send);
  /// For --dry-run: sends the request as one, and prints its warnings and differences.
  [[nodiscard]] Result<int> dry_run(QueryBuilder target, const Send& send);
  /// Prints the response to a dry run, without the warnings that were shown before.
  [[nodiscard]] Result<int> report_plan(Result<Value> plan);
  /// Like `request`, after a preview and a confirmation on a protected context.
  [[nodiscard]] Result<Value> confirm_and_request(NodeSession& session, const std::string& what,
                                                  const QueryBuilder& target, const Send& send);

 private:
  const Invocation& args_;
  CliContext& cli_;
  std::set<std::string> shown_;
};

}  // namespace p2p
