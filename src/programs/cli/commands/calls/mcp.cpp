// mcp: lets an assistant on this machine use the cluster. The assistant starts this command and writes messages of the
// Model Context Protocol to its stdin, one a line; each is sent to POST /mcp of the node, and what comes back is printed.
//
// Each request has a thread with a connection of its own, since assistants run several tools at once. To cancel one,
// its connection is closed. When all threads are busy, further requests wait, but stdin is read on: the assistant may
// cancel something. Tokens are requested as needed, so that none stands in the assistant's settings.
#include <algorithm>
#include <condition_variable>
#include <deque>
#include <iostream>
#include <memory>
#include <mutex>

#include <p2p/detail/base64.hpp>

#include "base/json/json.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"
#include "client/response_error.hpp"
#include "net/loop/blocking_pool.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_running = 32;    // requests; each has a thread
constexpr std::size_t max_waiting = 1000;  // each has its message in memory; further ones are refused
constexpr std::chrono::milliseconds assistant_check_interval{300};
constexpr std::string_view event_data = "data: ";

/// The headers in which a request of a stateless revision (from 2026-07-28) repeats parts of its body.
std::string stateless_headers(const Value& message) {
  const Value& params = message["params"];
  const Value& revision = params["_meta"]["io.modelcontextprotocol/protocolVersion"];
  std::string lines;
  const auto add = [&](std::string_view name, const Value& value) {
    if (!revision.is_string() || !value.is_string()) return;
    const std::string& text = value.as_string();
    const bool is_plain =
        !text.starts_with("=?") && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
    lines.append(name).append(": ").append(is_plain ? text : "=?base64?" + detail::to_base64(text) + "?=") +=
        "\r\n";
  };
  add("MCP-Protocol-Version", revision);
  add("Mcp-Method", message["method"]);
  add("Mcp-Name", params["name"]);
  return lines;
}

class AssistantBridge {
 public:
  AssistantBridge(NodeTarget target, CliContext& cli, std::string role, std::chrono::milliseconds limit)
      : target_(std::move(target)), cli_(cli), role_(std::move(role)), limit_(limit) {}

  void handle(std::string line) {
    const Value message = json::parse(line).value_or(Value());
    if (message["method"] == Value("notifications/cancelled"))
      return cancel(json::dump(message["params"]["requestId"]));
    auto request =
        std::make_shared<Request>(json::dump(message["id"]), stateless_headers(message), std::move(line));
    std::unique_lock lock(mutex_);
    if (running_.size() < max_running) {
      running_.push_back(request);
      const bool started = pool_.submit([this, request] { run(request); });
      if (!started) std::erase(running_, request);  // never: as many jobs as threads
      return;
    }
    const bool is_ping = message["method"] == Value("ping");
    const bool has_room = waiting_.size() < max_waiting;
    if (!is_ping && has_room) return waiting_.push_back(std::move(request));
    lock.unlock();
    if (is_ping) return print(R"({"jsonrpc":"2.0","id":)" + request->id + R"(,"result":{}})");
    print_failure(request->id, Error(Errc::overloaded,
                                     std::to_string(max_waiting) +
                                         " requests are already waiting; retry when some have finished"));
  }

  /// Waits for all requests, and cancels them when the assistant has gone.
  void finish() {
    std::unique_lock lock(mutex_);
    while (!changed_.wait_for(lock, assistant_check_interval, [this] { return running_.empty(); })) {
      if (!cli_.terminal.check_reader()) continue;
      waiting_.clear();
      for (const auto& request : running_) stop(*request);
    }
  }

 private:
  struct Request {
    const std::string id;  ///< as JSON; null: a notification
    const std::string headers;
    std::string message;
    P2PClient* client = nullptr;  ///< while it is connected
    bool is_cancelled = false;
  };
  using RequestPtr = std::shared_ptr<Request>;

  /// The mutex must be locked.
  static void stop(Request& request) {
    request.is_cancelled = true;
    if (P2PClient* client = request.client) client->loop().post([client] { client->cancel(); });
  }

  void cancel(const std::string& id) {
    const auto has_id = [&](const RequestPtr& request) { return request->id == id; };
    const std::lock_guard lock(mutex_);
    std::erase_if(waiting_, has_id);
    if (const auto found = std::ranges::find_if(running_, has_id); found != running_.end()) stop(**found);
  }

  /// Forwards the request, then those that wait.
  void run(RequestPtr request) {
    while (request != nullptr) {
      forward(*request);
      const std::lock_guard lock(mutex_);
      std::erase(running_, std::exchange(request, nullptr));
      if (!waiting_.empty()) {
        request = std::move(waiting_.front());
        waiting_.pop_front();
        running_.push_back(request);
      }
      changed_.notify_all();
    }
  }

  void forward(Request& request) {
    Loop loop(cli_.clock, nullptr);
    Result<std::unique_ptr<P2PClient>> client = connect(loop);
    if (!client) return print_failure(request.id, client.error());
    {
      const std::lock_guard lock(mutex_);
      if (request.is_cancelled) return;
      request.client = client->get();
    }
    const Result<ClientResponse> response = send(**client, request.headers, std::move(request.message));
    {
      const std::lock_guard lock(mutex_);
      request.client = nullptr;
    }
    if (!response) {
      if (response.error().code() != Errc::cancelled) print_failure(request.id, response.error());
    } else if (response->body.starts_with(R"({"jsonrpc")")) {
      print(response->body);
    } else if (response->status >= 400) {
      print_failure(request.id, parse_response(*response, target_.coord).error());
    }
  }

  Result<std::unique_ptr<P2PClient>> connect(Loop& loop) {
    const std::lock_guard lock(token_mutex_);  // the user's login and its tokens are files
    Result<P2PClient::Settings> settings = connection_settings(target_, cli_);
    if (!settings) return fail(settings.error());
    settings->timeout = limit_;
    return P2PClient::make(loop, *std::move(settings));
  }

  Result<ClientResponse> send(P2PClient& client, const std::string& headers, std::string message) {
    ClientRequest request{
        .method = "POST", .target = "/mcp", .body = std::move(message), .without_token = true};
    for (bool is_first = true;; is_first = false) {
      const Result<std::string> token = valid_token(client);
      if (!token) return fail(token.error());
      request.headers =
          headers + "Accept: application/json, text/event-stream\r\nAuthorization: Bearer " + *token + "\r\n";
      Result<ClientResponse> response =
          client.stream(request, "text/event-stream", [this](std::string_view line) {
            if (line.starts_with(event_data)) print(line.substr(event_data.size()));
            return true;
          });
      if (!response || response->status != 401 || !is_first) return response;
      const std::lock_guard lock(token_mutex_);
      if (token_ == *token) token_.clear();  // it has expired
    }
  }

  /// A token with the chosen role, which all requests share.
  Result<std::string> valid_token(P2PClient& client) {
    const std::lock_guard lock(token_mutex_);
    if (!token_.empty()) return token_;
    const Result<Value> issued = client.issue_token(Value{{"node_id", "assistant"}, {"role", role_}});
    if (!issued) return fail(issued.error());
    return token_ = (*issued)["access_token"].as_string();
  }

  void print(std::string_view message) {
    const std::lock_guard lock(output_mutex_);
    cli_.terminal.out(escape_json_controls(std::string(message)) + '\n');
  }

  /// To a request; a notification has no response.
  void print_failure(const std::string& id, const Error& error) {
    if (id == "null") return;
    std::string text = error.message();
    for (const char* more : {"cause", "hint"})
      if (const Value& value = error.detail()[more]; value.is_string()) text += "; " + value.as_string();
    constexpr int internal_error = -32603;
    print(R"({"jsonrpc":"2.0","id":)" + id + R"(,"error":)" +
          json::dump(Value{{"code", internal_error}, {"message", text}}) + '}');
  }

  const NodeTarget target_;
  CliContext& cli_;
  const std::string role_;
  const std::chrono::milliseconds limit_;  // of each request; 0: that of its method
  std::mutex mutex_, token_mutex_, output_mutex_;
  std::condition_variable changed_;
  std::vector<RequestPtr> running_;
  std::deque<RequestPtr> waiting_;
  std::string token_;
  BlockingPool pool_{max_running, max_running};  // last: its jobs use all the others
};

Result<int> serve_assistant(const Invocation& args, CliContext& cli) {
  Result<NodeTarget> target = resolve_node(args, cli.environment);
  if (!target) return fail(target.error());
  const Result<std::chrono::milliseconds> limit = args.duration("timeout", {});
  if (!limit) return fail(limit.error());
  AssistantBridge bridge(*std::move(target), cli, args.text("role", "viewer"), *limit);
  for (std::string line; std::getline(std::cin, line);)
    if (!line.empty()) bridge.handle(std::move(line));
  bridge.finish();
  return 0;
}

}  // namespace

Command mcp_command() {
  return {
      .name = "mcp",
      .purpose = "run an MCP server that lets an AI assistant call methods",
      .run = &serve_assistant,
      .options = {{.names = "--role",
                   .value = "ROLE",
                   .purpose =
                       "the assistant's role: viewer, operator or admin; cannot be higher than your own role",
                   .default_value = "viewer",
                   .choices = "viewer|operator|admin"}},
      .option_sets = message_options | connection_options,
      .examples = {"p2p_admin mcp --role operator"},
      .description =
          "Speaks the Model Context Protocol on stdin and stdout. Add this command to your AI assistant's "
          "MCP settings; the assistant then starts the server itself. --timeout applies to each call; "
          "without it, a call can take as long as its method allows."};
}

}  // namespace p2p
