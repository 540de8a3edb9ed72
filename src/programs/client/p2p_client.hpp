// P2PClient: a blocking client for the public HTTP API of a node.
//
//   const auto client = P2PClient::make(loop, {.address = "127.0.0.1:8001"});
//   Result<Value> nodes = (*client)->get("/cluster/nodes");
//
// Each request runs the loop until the response, the timeout, or `cancel`, which closes the connection; the
// node then cancels the call.
//
// Without a token, it gets one before the first request that needs one: from a node of this machine (local trust), or
// for a credential such as a signature of the user (Settings::make_credential). It keeps the token in memory. An error
// response is returned as the node's Error with all its members.
//
// A token is for one node: the coordinator's is good everywhere, so a worker must not see it. What a node leaves to the
// coordinator is repeated there as a whole, with a token from there. Without TLS, tokens and credentials are sent to this
// machine only.
//
// Threads:  the loop's; nothing else may run the loop. Lifetime: the loop must outlive it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "client/open_channel.hpp"
#include "net/http_client/http_client_connection.hpp"
#include "net/http_client/http_proxy.hpp"

namespace p2p {

inline constexpr std::uint16_t default_port = 8001;  ///< of a coordinator

/// A complete response with any status.
struct ClientResponse {
  int status = 0;
  std::string fields;  ///< the header lines, as in HttpResponseHead
  std::string body;
  WallTime received{};  ///< by the clock of this machine

  [[nodiscard]] std::string_view field(std::string_view name) const;
};

struct ClientRequest {
  std::string method = "GET";
  std::string target = "/";
  std::string headers{};       ///< additional header lines, each ending with \r\n
  std::string body{};          ///< JSON
  bool without_token = false;  ///< needs no token
  std::string content_type = "application/json";
  /// The request fails with node_unreachable when nothing arrives for so long; 0: no such limit. For streams on which the
  /// node sends keep-alives.
  std::chrono::milliseconds max_silence{0};
  /// The stream consists of rows with bytes (model/byte_rows.hpp). Its handler gets a whole row instead of a line.
  bool has_byte_rows = false;
};

/// Called for each line of a stream; return false to close it.
using LineHandler = std::function<bool(std::string_view line)>;

class P2PClient {
 public:
  struct Settings {
    /// HOST:PORT, or unix:PATH for the node's socket in its state directory. Shown in errors.
    std::string address = "127.0.0.1:8001";
    TlsClientPtr tls{};  ///< null: HTTP without TLS
    /// With TLS: `address` is that of a hub, which is dialled by name, through this proxy if there is one.
    std::optional<ProxyRules> through_hub{};
    /// With TLS: whether it is the right server; called before anything is sent.
    std::function<Result<void>(const TlsPeer&)> check_server{};
    Secret token{};  ///< empty: requested from the node
    /// The URI in the certificate of the node that has issued `token`; another one at this address does not get it. Empty:
    /// not known.
    std::string token_issuer{};
    /// Makes what the node exchanges for a token. `server`: the URI in its certificate, empty without TLS. Called again
    /// when the node refuses the token, because it has expired; once for each request. open_channel calls it on any thread.
    std::function<Result<Secret>(const std::string& server)> make_credential{};
    /// Called with each token that was exchanged for a credential: the response of POST /auth/token, and the URI of the
    /// server.
    std::function<void(const Value& issued, const std::string& server)> on_token{};
    /// With the same arguments: a request to send with the new token, if one is needed. Its result is ignored.
    std::function<std::optional<ClientRequest>(const Value& issued, const std::string& server)> follow_up{};
    /// Called with GET /cluster/nodes after each such exchange, and whenever `get` lists all nodes:
    /// those to which one may turn when this one is down.
    std::function<void(const Value& nodes)> on_nodes{};
    /// Connects to the coordinator when a node names it as the one for a request. The node may lie: check_server of the
    /// new client must insist on a coordinator. Null: that stays an error.
    std::function<Result<std::unique_ptr<P2PClient>>(const std::string& address)> connect_to_coordinator{};
    std::string subject =
        "cli";            ///< name in the requested token; "cli": the node names the user of this process
    std::string login{};  ///< who has logged in here, for a process that runs as root: "alice"
    std::chrono::milliseconds timeout{30'000};      ///< for all requests together, from now; 0: none
    std::string unreachable_hint{};                 ///< hint in the error when the node does not respond
    std::size_t response_limit = 64 * 1024 * 1024;  ///< bytes; larger responses give too_large
    std::size_t line_limit = 16 * 1024 * 1024;      ///< bytes of one line of a stream
    std::function<void(const ClientRequest&, int status, std::chrono::nanoseconds)>
        on_response{};  ///< called after each response
  };

  /// Resolves the address. invalid_params for an invalid address, node_not_found for an unknown host name.
  [[nodiscard]] static Result<std::unique_ptr<P2PClient>> make(Loop& loop, Settings settings);
  P2PClient(const P2PClient&) = delete;
  P2PClient& operator=(const P2PClient&) = delete;
  ~P2PClient();

  /// Sends all following requests to another node. Errors as for `make`. Not to be called from a LineHandler.
  [[nodiscard]] Result<void> reconnect(Settings settings);

  /// Sends a request and returns the response with any status. Errors: node_unreachable, timeout, cancelled.
  [[nodiscard]] Result<ClientResponse> send(ClientRequest request);
  /// The document at `target`, or the error in the response.
  [[nodiscard]] Result<Value> get(std::string target, bool open = false);
  /// GET /health. Without a token, nodes on other machines tell only the `status`.
  [[nodiscard]] Result<Value> health();
  [[nodiscard]] Result<Value> post(std::string target, const Value& body);
  /// DELETE.
  [[nodiscard]] Result<Value> remove(std::string target);
  /// POST /auth/token, with the current token or by local trust. The response has an access_token.
  [[nodiscard]] Result<Value> issue_token(const Value& parameters);
  /// Passes each line of the response to `take` as it arrives, until the stream ends or `take` returns false.
  /// A response with another type than `media_type` is returned as a whole instead.
  [[nodiscard]] Result<ClientResponse> stream(ClientRequest request, std::string_view media_type,
                                              LineHandler take);
  /// Like `stream`, but returns with the stream's first line as the body. The stream stays open for `continue_stream`,
  /// until another request closes it.
  [[nodiscard]] Result<ClientResponse> open_stream(const ClientRequest& request, std::string_view media_type);
  [[nodiscard]] bool has_open_stream() const;
  /// Reads the rest of that stream as if it were the response to `request`, which is not sent.
  [[nodiscard]] Result<ClientResponse> continue_stream(const ClientRequest& request, LineHandler take);
  /// Makes sure that the node responds. A new TLS connection shows that without a request. Errors as for `send`.
  [[nodiscard]] Result<void> reach();

  /// What open_channel needs: the node that may open channels to `node`, and a valid token for it. An empty `node` means
  /// any node. Not to be called from a LineHandler.
  [[nodiscard]] Result<ChannelAccess> channel_access(const std::string& node = {});
  /// The same without a request, for the node that has responded last, which may refuse channels.
  [[nodiscard]] ChannelAccess unchecked_channel_access() const;
  /// The idle connection to that node, for open_channel; empty if there is none.
  [[nodiscard]] StreamSocket release_connection();

  /// Waits, and returns false when cancelled meanwhile.
  [[nodiscard]] bool wait(std::chrono::milliseconds pause);

  /// Runs the loop until it is stopped. On cancel(), `on_cancel` is called in the loop and must stop it.
  void run_loop(const std::function<void()>& on_cancel);

  /// Call it inside the loop: the running request and all later ones fail with `cancelled`.
  void cancel();
  [[nodiscard]] bool cancelled() const;

  /// The remaining time, at least 1 ms; none without a timeout.
  [[nodiscard]] std::optional<std::chrono::milliseconds> time_left() const;
  /// Sets a new timeout for all following requests together, from now; 0: no limit.
  void set_timeout(std::chrono::milliseconds timeout);

  /// The Authorization header line; requests a token first if there is none. Empty without a token for a node
  /// that is not on loopback.
  [[nodiscard]] Result<std::string> authorization();

  [[nodiscard]] Loop& loop();
  /// Where the node is; another connection to it needs the same.
  [[nodiscard]] const ServerAddress& server() const;
  [[nodiscard]] const std::string& address() const;
  /// The URI in the server's certificate; empty without TLS and before the first request.
  [[nodiscard]] const std::string& server_uri() const;

 private:
  struct Impl;
  explicit P2PClient(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace p2p
