// SsoListener: waits for the provider's response to one login. The browser brings it to a port of 127.0.0.1, or the user
// pastes the browser's final address on standard input.
//
//   listener.listen(port);  callback = listener.wait(state, lifetime);  ...  listener.tell_browser(...);
//
// From `wait` until its destruction it handles Ctrl-C, so that a login which the node has accepted is also saved.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "base/log/log.hpp"
#include "cli/cli_context.hpp"
#include "cli/commands/access/sso_callback.hpp"
#include "net/http_server/http_server.hpp"
#include "net/loop/signals.hpp"

namespace p2p {

class SsoListener final : private HttpHandler {
 public:
  explicit SsoListener(CliContext& cli);

  /// Returns the port; 0 chooses a free one. After a failure, pasting still works.
  [[nodiscard]] Result<std::uint16_t> listen(std::uint16_t port);
  /// Ignores everything without this state. Fails after `lifetime`, on Ctrl-C, and when nothing can arrive any more.
  [[nodiscard]] Result<SsoCallback> wait(std::string state, std::chrono::seconds lifetime);
  /// Responds to the browser that has brought the callback, if one has.
  void tell_browser(int status, std::string_view heading, std::string_view text);

  [[nodiscard]] Loop& loop() noexcept { return loop_; }

 private:
  void on_request(const HttpRequest& request, HttpExchange& exchange) override;
  std::size_t body_limit(const HttpRequest& /*head*/) override { return 0; }
  std::string error_body(const Error& /*error*/, std::string& /*headers*/) override { return "{}"; }

  void check_input();
  [[nodiscard]] bool read_input();
  void take_line();
  void end(Result<SsoCallback> result);

  CliContext& cli_;
  Loop loop_;
  Log log_{LogLevel::error};
  HttpServer server_;
  std::optional<Signals> signals_;
  std::string state_, line_;
  WallTime deadline_{};  // by the clock that also advances while a laptop sleeps
  bool is_listening_ = false, has_input_ = true;
  std::optional<Result<SsoCallback>> result_;
  HttpExchange* browser_ = nullptr;
};

}  // namespace p2p
