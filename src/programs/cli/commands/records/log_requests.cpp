#include "cli/commands/records/log_requests.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "cli/connection/hints.hpp"
#include "client/own_token.hpp"
#include "client/response_error.hpp"

namespace p2p {
namespace {

/// A node that fails on a later page has not given all of its lines either.
void add_accounts(const Value& of_page, Array& accounts) {
  const bool is_first = accounts.empty();
  for (const Value& account : of_page.as_array()) {
    if (is_first) accounts.push_back(account);
    if (is_first || account["outcome"] == Value("ok")) continue;
    for (Value& known : accounts)
      if (known["node_id"] == account["node_id"] && known["outcome"] == Value("ok")) known = account;
  }
}

}  // namespace

Result<Value> fetch_log_pages(P2PClient& client, const QueryBuilder& filters, std::string_view member,
                              std::int64_t wanted) {
  constexpr std::int64_t page_size = 1000;
  Array lines, accounts;
  Value cursor;
  while (wanted > 0) {
    QueryBuilder query = filters;
    query.add("sort", "-timestamp").add("limit", std::to_string(std::min(wanted, page_size)));
    if (cursor.is_string()) query.add("cursor", cursor.as_string());
    Result<Value> document = client.get(query.text());
    if (!document) return document;
    if ((*document)["nodes"].is_array()) add_accounts((*document)["nodes"], accounts);
    const Value& rows = (*document)[member];
    for (std::size_t i = 0; i < rows.size(); ++i) lines.push_back(rows[i]);
    wanted -= static_cast<std::int64_t>(rows.size());
    cursor = (*document)["next_cursor"];
    if (!cursor.is_string() || rows.size() == 0) break;
  }
  std::ranges::reverse(lines);
  return Value{{std::string(member), Value(std::move(lines))}, {"nodes", Value(std::move(accounts))}};
}

Result<int> follow_log_rows(const Invocation& args, CliContext& cli, NodeSession& session,
                            QueryBuilder filters, const std::function<void(const Value& row)>& show) {
  filters.add("follow", "1");
  if (args.has("tail")) filters.add("tail", args.text("tail"));
  std::optional<Error> broken;
  const ClientRequest request{.target = filters.text(), .headers = "Accept: application/x-ndjson\r\n"};
  bool is_revoked = false;
  const Result<ClientResponse> response =
      session.client().stream(request, "application/x-ndjson", [&](std::string_view text) {
        const Result<Value> row = parse_response_body(text);
        is_revoked = row && (*row)["end"] == Value("token_revoked");
        if (!row)
          broken = row.error();
        else
          show(*row);
        return row && !cli.terminal.reader_has_gone();
      });
  if (cli.terminal.reader_has_gone()) return 0;
  if (!response && response.error().code() == Errc::timeout)
    return fail(Errc::timeout, "stopped after --timeout");
  if (!response) return fail(response.error());
  if (response->status >= 400) return fail(parse_response(*response, session.client().address()).error());
  if (broken) return fail(*broken);
  if (auto ended = find_ended_login(session.client().unchecked_channel_access()))
    return fail(*std::move(ended));
  if (is_revoked && asks_for_journal(args))
    return fail(Errc::unauthenticated,
                "the token was revoked, or the rule that allowed you to read the journal was removed; ask an "
                "administrator for access");
  if (is_revoked) return fail(Errc::unauthenticated, "the token was revoked");
  return fail(
      Errc::node_unreachable,
      session.client().address() +
          " ended the stream: the node was stopped, or your access token has expired; run the command again");
}

/// A deployed service may be starting, or have failed everywhere, and its log matters most then.
Result<void> find_logging_service(P2PClient& client, const std::string& service) {
  Result<void> found = find_service(client, service);
  if (!found && client.get("/deployments/" + percent_encoded(service))) return {};
  return found;
}

Error no_node_matches() {
  return {Errc::node_not_found, "no node matches", Value{{"hint", "p2p_admin nodes"}}};
}

}  // namespace p2p
