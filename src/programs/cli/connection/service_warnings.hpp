// ServiceWarnings: sends a change that may cost deployed services their copies. It passes on --accept, asks about the risks that
// the node refuses, and prints each line about the change's cost once, before the user confirms it or afterwards.
#pragma once

#include <set>

#include "cli/command_line/accepting.hpp"
#include "cli/connection/node_session.hpp"
#include "client/query_builder.hpp"

namespace p2p {

class ServiceWarnings {
 public:
  using Send = std::function<Result<Value>(const std::string& target)>;

  ServiceWarnings(const Invocation& args, CliContext& cli, NodeSession& session)
      : args_(args), cli_(cli), session_(session), consent_(args, cli, session.client()) {}

  /// Sends the request with the accepted risks, and prints the warnings of its response.
  [[nodiscard]] Result<Value> request(const QueryBuilder& target, const Send& send);
  /// The same as a dry run. Only invalid input and a refused risk are errors.
  [[nodiscard]] Result<void> preview(QueryBuilder target, const Send& send);
  /// For --dry-run: sends the request as one, and prints its warnings and differences.
  [[nodiscard]] Result<int> dry_run(QueryBuilder target, const Send& send);
  /// Prints the response to a dry run, without the warnings that were shown before.
  [[nodiscard]] Result<int> report_plan(Result<Value> plan);
  /// Like `request`, after a preview and a confirmation on a protected context.
  [[nodiscard]] Result<Value> confirm_and_request(const std::string& what, const QueryBuilder& target,
                                                  const Send& send);

  /// Like `request`, but it prints nothing.
  [[nodiscard]] Result<Value> send_accepted(const QueryBuilder& target, const Send& send);
  /// An outage in the response has been accepted or asked for, so it is printed as a note.
  void print_new(const Value& response);

 private:
  const Invocation& args_;
  CliContext& cli_;
  NodeSession& session_;
  RiskConsent consent_;
  std::set<std::string> shown_;
};

/// The texts of the rows of `service_losses` in a response that leave their service no ready copy.
[[nodiscard]] std::set<std::string> last_copy_texts(const Value& response);

}  // namespace p2p
