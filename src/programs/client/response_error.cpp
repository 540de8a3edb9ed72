#include "client/response_error.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "client/own_token.hpp"
#include "model/error_table.hpp"
#include "net/http_client/server_clock.hpp"

namespace p2p {
namespace {

constexpr std::chrono::minutes least_clock_difference{1};  // nodes accept tokens with less

/// For an unknown error name, for example from a newer node: derives the error from the HTTP status.
Errc errc_of_status(int status) {
  for (const ErrorEntry& entry : error_table())
    if (entry.http_status == status) return entry.code;
  return status >= 500 ? Errc::internal : Errc::invalid_request;
}

std::string text_of(const Value& value) { return value.is_string() ? value.as_string() : std::string(); }

std::unexpected<Error> not_a_node(const ClientResponse& response, const std::string& address) {
  std::string_view type = response.field("content-type");
  return fail(Errc::node_unreachable, address + " is not a p2p_admin node",
              Value{{"cause", fmt::format("it responded with status {} and {}", response.status,
                                          type.empty() ? "no content type" : type.substr(0, 80))},
                    {"hint", "check the port; a node sends the header X-P2P-Api: curl -i http://" + address +
                                 "/health"}});
}

/// A token that a node refuses because of its dates is usually right, and a clock wrong. The node is that of the response,
/// or another one to which it has passed the call.
Error compare_clocks(Error refusal, const ClientResponse& response, const std::string& address) {
  const std::string& why = refusal.message();
  const Value &other_time = refusal.detail()["node_time"], &other = refusal.detail()["node_id"];
  const bool is_other = other_time.kind() == Value::Kind::integer && other.is_string();
  const bool is_about_dates =
      is_other || why.starts_with("expired ") || why == "not valid yet" || why == "issued in the future";
  if (refusal.code() != Errc::unauthenticated || !is_about_dates) return refusal;
  const auto time = is_other ? WallTime(std::chrono::seconds(other_time.as_int()))
                             : parse_http_date(response.field("date")).value_or(response.received);
  const auto ahead = time - response.received;
  if (std::chrono::abs(ahead) < least_clock_difference) return refusal;
  return Error(refusal.code(), fmt::format("{} refused the token: its clock is {} {} of this machine",
                                           is_other ? other.as_string() : address, clock_offset_text(ahead),
                                           ahead.count() < 0 ? "that" : "of that"))
      .with("cause", is_other ? why : "the token is " + why)
      .with("hint", "correct the clock that is wrong: timedatectl set-ntp true");
}

}  // namespace

Result<Value> parse_response_body(std::string_view text) {
  return json::parse(text, {.depth = 200, .values = 10'000'000, .string = 64 * 1024 * 1024});
}

Error parse_error_document(const Value& problem, int status) {
  const Value& body = problem["data"].is_object() ? problem["data"] : problem;  // of an RPC response
  const auto code = errc_of_name(text_of(body["code"]));
  std::string message = text_of(body["detail"]);
  if (message.empty()) message = text_of(problem["message"]);
  if (message.empty()) message = text_of(body["title"]);
  Value detail = Value::object();
  static constexpr std::string_view known_members[] = {"type",   "title", "status",
                                                       "detail", "code",  "rpc_code"};
  if (body.is_object())
    for (const Member& member : body.as_object())
      if (std::ranges::find(known_members, member.first) == std::end(known_members))
        detail.set(member.first, member.second);
  return {code.value_or(errc_of_status(status)), std::move(message), std::move(detail)};
}

Result<Value> parse_response(const ClientResponse& response, const std::string& address) {
  Result<Value> document = parse_response_body(response.body);
  if (!document && document.error().code() == Errc::too_large) return document;
  if (!document) return not_a_node(response, address);
  const Value& error = (*document)["error"];
  if (response.status >= 400 || error.is_object()) {
    const Value& problem = error.is_object() ? error : *document;
    if (!problem.is_object() || (problem["code"].is_null() && problem["message"].is_null()))
      return not_a_node(response, address);
    Error refusal = parse_error_document(problem, response.status);
    if (refusal.code() == Errc::tls_required && refusal.detail()["hint"].is_null())
      refusal.with("hint", "log in: p2p_admin login " + address +
                               " --claim TOKEN; an administrator creates the token: p2p_admin user add NAME");
    return fail(compare_clocks(with_login_address(std::move(refusal), address), response, address));
  }
  return document;
}

}  // namespace p2p
