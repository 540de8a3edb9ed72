#include "cluster/peer_http_client.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "model/absent_machines.hpp"
#include "model/error_table.hpp"
#include "model/risk.hpp"
#include "net/http_client/http_client_connection.hpp"
#include "net/http_client/server_clock.hpp"

namespace p2p {
namespace {

bool is_down(const ClusterMember* member) {
  return member == nullptr || member->status == MemberStatus::dead || member->status == MemberStatus::left;
}

constexpr json::Limits problem_limits{.depth = 8, .values = 200, .string = 16'384};
constexpr std::size_t max_reason_length = 500;  // bytes of `detail`, and of `hint`

/// The text if it is a single line of acceptable length; else empty.
std::string single_line(const Value& value) {
  if (!value.is_string() || value.as_string().size() > max_reason_length) return {};
  const std::string& text = value.as_string();
  const auto unfit = [](unsigned char c) { return c < 0x20 || c == 0x7f; };
  return std::ranges::any_of(text, unfit) ? std::string() : text;
}

/// A failed program's last output follows the cause.
std::string first_line_of_detail(const Value& detail) {
  if (!detail.is_string() || !detail.as_string().contains('\n')) return single_line(detail);
  const std::string& text = detail.as_string();
  std::size_t end = text.find('\n');
  if (end > max_reason_length) end = text.rfind(' ', max_reason_length);
  const std::string line = single_line(Value(text.substr(0, end)));
  return line.empty() ? line : line + "; see that node's log for more";
}

/// The error of the other node, if the response contains valid problem details that match its status.
Error response_error(const std::string& node, const HttpFetchResponse& response) {
  const Result<Value> document = json::parse(response.body, problem_limits);
  const Value problem = document && document->is_object() ? *document : Value::object();
  auto code = errc_of_name(single_line(problem["code"]));
  if (code && error_entry(*code).http_status != response.status) code.reset();
  // `overloaded` is reserved for the limits of this client.
  if (code == Errc::overloaded) code = Errc::unavailable;
  const std::string text = first_line_of_detail(problem["detail"]), hint = single_line(problem["hint"]);
  if (!code && response.status == 409) code = Errc::conflict;
  if (!code || text.empty())
    return {code.value_or(Errc::unavailable),
            fmt::format("{} responded with status {}", node, response.status)};
  return {*code, node + ": " + text, hint.empty() ? Value() : Value{{"hint", hint}}};
}

/// None unless the node has refused risks. A client needs their list in order to ask its user.
std::optional<Error> refusal_of_risks(const HttpFetchResponse& response) {
  if (response.status != 409) return std::nullopt;
  const Result<Value> document = json::parse(response.body, problem_limits);
  if (!document || !document->is_object()) return std::nullopt;
  Risks risks = refused_risks(Error(Errc::conflict, "", *document));
  for (Risk& risk : risks)
    if (single_line(Value(risk.text)).empty()) risk.text = "the request has the risk " + risk.name();
  const Result<void> refused = Acceptance().check(risks);
  return refused ? std::nullopt : std::optional(refused.error());
}

/// With the remedy, which may be to send the request to another node.
Error refusal(const std::string& node, const HttpFetchResponse& response) {
  Error error(Errc::forbidden, node + " does not allow this request");
  const Result<Value> document = json::parse(response.body, problem_limits);
  if (document && document->is_object())
    if (const std::string hint = single_line((*document)["hint"]); !hint.empty()) error.with("hint", hint);
  return error;
}

/// `is_tls`: the node has seen this one's certificate instead of a token.
Result<std::string> response_body(const std::string& node, Result<HttpFetchResponse> response, bool is_tls,
                                  WallTime now) {
  if (!response) return fail(std::move(response.error()));
  switch (response->status) {
    case 200: return std::move(response->body);
    case 401:
      if (is_tls) {
        const Error why = response_error(node, *response);
        return fail(
            Error(Errc::unauthenticated, why.message() + clock_remark(response->fields, now), why.detail())
                .with("certificate", true));
      }
      return fail(Errc::unauthenticated,
                  node + " rejected this node's token: compare the clocks and JWT_SECRET_KEY of both nodes");
    case 403: return fail(refusal(node, *response));
    case 404:
      if (const Error why = response_error(node, *response); why.code() == Errc::service_not_found)
        return fail(Error(Errc::not_found, why.message(), why.detail()));
      return fail(Errc::not_found, node + " does not have the requested document");
    default: return fail(response_error(node, *response));
  }
}

}  // namespace

void PeerHttpClient::send(PeerHttpRequest request, Done done) {
  ResponseCallback callback = [this, node = request.node, done = std::move(done)](
                                  Result<HttpFetchResponse> response, const SignedRequest&) mutable {
    done(response_body(node, std::move(response), address_of_ != nullptr, loop_.clock().wall()));
  };
  start(std::move(request), std::move(callback));
}

void PeerHttpClient::connect(PeerHttpRequest request, ConnectCallback done) {
  ResponseCallback callback = [this, node = request.node, is_for_user = !request.json.empty(),
                               done = std::move(done)](Result<HttpFetchResponse> response,
                                                       const SignedRequest& signed_request) mutable {
    // A user's channel is refused for reasons that the user must see.
    if (is_for_user && response && (response->status == 403 || response->status == 404))
      return done(fail(response_error(node, *response)));
    if (const auto risks = is_for_user && response ? refusal_of_risks(*response) : std::nullopt)
      return done(fail(risks->code(), node + ": " + risks->message(), risks->detail()));
    if (!response || response->status != 101) {
      const bool not_upgraded =
          response && response->status == 200;  // the request was not understood as an upgrade
      Result<std::string> why =
          not_upgraded
              ? fail(Errc::unavailable, node + " does not accept connections for calls; check its version")
              : response_body(node, std::move(response), address_of_ != nullptr, loop_.clock().wall());
      return done(fail(std::move(why.error())));
    }
    const std::string_view proof = HttpResponseHead{101, response->fields}.field("x-p2p-proof");
    const bool is_verified = response->socket.is_tls();
    if (auto proven = is_verified ? Result<void>() : verify_(node, proof, signed_request.token); !proven)
      return done(
          fail(Errc::unauthenticated, "the node at the address of " + node +
                                          " could not prove its identity: " + proven.error().message()));
    const bool is_kept = !HttpResponseHead{101, response->fields}.field(keep_connection_header).empty();
    done(Connection{std::move(response->socket), signed_request.instance, std::move(response->body),
                    is_kept ? signed_request.keep : nullptr});
  };
  start(std::move(request), std::move(callback));
}

void PeerHttpClient::start(PeerHttpRequest request, ResponseCallback done) {
  if (!*alive_) return;
  const ClusterMember* member = view_->find(request.node);
  if (member == nullptr)
    return fail_later(std::move(done), Error(Errc::node_not_found, "no node " + request.node));
  if (is_down(member))
    return fail_later(std::move(done), Error(Errc::node_unreachable,
                                             off_machine_text(request.node, status_name(member->status))));
  if (member->tag("inst").empty())  // a Serf agent: it would read HTTP as unencrypted gossip
    return fail_later(std::move(done),
                      Error(Errc::node_unreachable,
                            request.node + " is a Serf agent, not a p2p_admin node: it has no methods"));
  if (reach_ == PeerReach::loopback && !member->endpoint.is_loopback())
    return fail_later(std::move(done),
                      Error(Errc::node_unreachable,
                            request.node + " has the address " + member->endpoint.address_text() +
                                ", which this node cannot reach, because it listens on loopback only"));
  Key key{std::move(request.node), std::move(request.purpose)};
  if (pending_.contains(key))
    return fail_later(std::move(done),
                      Error(Errc::overloaded,
                            key.first + " has not responded to the previous request (" + key.second + ")"));
  const bool is_link = !request.upgrade.empty();  // at most one for each node, so without a further limit
  const auto is_alike = [&key](const auto& entry) { return entry.first.second == key.second; };
  const auto alike = is_link ? 0 : std::ranges::count_if(pending_, is_alike);
  if (static_cast<std::size_t>(alike) >= max_per_purpose)
    return fail_later(
        std::move(done),
        Error(Errc::overloaded,
              fmt::format("request refused: this node is already waiting for {} requests of this kind ({}) "
                          "to other nodes, which is the limit; try again in a few seconds",
                          alike, key.second)));
  ServerAddress server = address_of_ ? address_of_(*member) : ServerAddress(member->endpoint);
  server.socket_kind = request.socket_kind;
  Result<std::string> token;
  if (server.tls == nullptr)
    token = sign_({.node = key.first,
                   .instance = member->tag("inst"),
                   .method = request.json.empty() ? "GET" : "POST",
                   .target = request.target,
                   .body = request.json});
  if (!token) return fail_later(std::move(done), std::move(token.error()));
  PendingRequest& pending = pending_[key];
  pending.instance = member->tag("inst");
  pending.to = member->endpoint;
  pending.token = *token;
  pending.done = std::move(done);
  const bool keeps_connection = request.keeps_connection && server.tls != nullptr;
  if (keeps_connection && is_link) pending.keep = keep_later(*member, server);
  auto finish = [this, key, server, instance = pending.instance](Result<HttpFetchResponse> response) {
    if (!response && is_date_error(response.error()))
      return compare_clocks(key, server, std::move(response.error()));
    // After a refusal the next request makes a new connection, on which both certificates are checked again.
    if (response && response->status == 200)
      kept_.keep(key.first, instance, server, std::move(response->socket));
    on_response(key, std::move(response));
  };
  pending.http =
      http_fetch(loop_, server,
                 {.target = std::move(request.target),
                  .bearer = *std::move(token),
                  .json = std::move(request.json),
                  .upgrade = std::move(request.upgrade),
                  .body_limit = request.body_limit,
                  .timeout = request.timeout,
                  .keeps_connection = keeps_connection},
                 std::move(finish),
                 request.keeps_connection ? kept_.take(key.first, pending.instance, server) : StreamSocket());
}

/// Bytes that the other node has sent ahead of a request would be taken for its response.
ConnectionReuse PeerHttpClient::keep_later(const ClusterMember& member, const ServerAddress& server) {
  const auto keep = [this, alive = alive_, node = member.id, instance = std::string(member.tag("inst")),
                     server](StreamSocket socket) {
    if (*alive) kept_.keep(node, instance, server, std::move(socket));
  };
  return [&loop = loop_, keep](StreamSocket socket, const std::string& read) {
    if (read.empty()) loop.post([keep, socket = std::move(socket)]() mutable { keep(std::move(socket)); });
  };
}

void PeerHttpClient::compare_clocks(const Key& key, const ServerAddress& server, Error error) {
  const auto pending = pending_.find(key);
  if (pending == pending_.end()) return;
  pending->second.http = add_clock_remark(loop_, server, std::move(error), [this, key](Error explained) {
    on_response(key, fail(std::move(explained)));
  });
}

void PeerHttpClient::fail_later(ResponseCallback done, Error why) {
  loop_.post([alive = alive_, done = std::move(done), why = std::move(why)]() mutable {
    if (*alive) done(fail(std::move(why)), {});
  });
}

void PeerHttpClient::on_response(const Key& key, Result<HttpFetchResponse> response) {
  auto found = pending_.extract(key);
  if (found) found.mapped().done(std::move(response), found.mapped());
}

void PeerHttpClient::cluster_changed(const ClusterViewPtr& view) {
  if (std::exchange(view_, view) == view) return;
  end_lost(
      [this](const std::string& node, const PendingRequest& pending) {
        const ClusterMember* member = view_->find(node);
        return is_down(member) || member->tag("inst") != pending.instance || member->endpoint != pending.to;
      },
      " died, left the cluster, was restarted or changed its address");
}

void PeerHttpClient::own_address_changed() {
  kept_.clear();
  end_lost([](const std::string&, const PendingRequest&) { return true; },
           " cannot respond: the address of this node has changed");
}

void PeerHttpClient::end_lost(
    const std::function<bool(const std::string& node, const PendingRequest&)>& is_lost, const char* why) {
  for (auto at = pending_.begin(); at != pending_.end();) {
    if (!is_lost(at->first.first, at->second)) {
      ++at;
      continue;
    }
    at->second.http.cancel();
    fail_later(std::move(at->second.done), Error(Errc::node_unreachable, at->first.first + why));
    at = pending_.erase(at);
  }
}

void PeerHttpClient::stop() {
  *alive_ = false;
  for (auto& [key, pending] : pending_) pending.http.cancel();
  pending_.clear();
  kept_.clear();
}

}  // namespace p2p
