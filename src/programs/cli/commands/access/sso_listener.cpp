#include "cli/commands/access/sso_listener.hpp"

#include <array>
#include <cerrno>
#include <csignal>
#include <utility>

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include "base/interrupted.hpp"

namespace p2p {
namespace {

constexpr std::string_view sso_page_headers =
    "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\n"
    "Content-Security-Policy: default-src 'none'; style-src 'unsafe-inline'; img-src data:\r\n";
/// Standard input is polled, because the loop cannot watch a file, and would make a shared terminal non-blocking.
constexpr std::chrono::milliseconds paste_check_interval{50};
constexpr std::chrono::seconds time_to_send_page{1};

HttpLimits callback_limits() {
  HttpLimits limits;
  limits.request_line = SsoCallback::max_address_bytes;
  // Browsers send the cookies of all other servers on 127.0.0.1 too, whatever their ports.
  limits.header_line = limits.headers = std::size_t{256} << 10;
  return limits;
}

std::string as_html_text(std::string_view text) {
  std::string html;
  for (const char c : text) {
    if (c == '<' || c == '>' || c == '&')
      html += fmt::format("&#{};", static_cast<int>(c));
    else
      html += c;
  }
  return html;
}

void respond_sso_page(HttpExchange& exchange, int status, std::string_view heading, std::string_view text) {
  const std::string page = fmt::format(
      R"(<!doctype html><html lang="en"><meta name="color-scheme" content="light dark">)"
      R"(<title>p2p_admin: {0}</title><link rel="icon" href="data:,">)"
      R"(<body style="font-family: sans-serif; max-width: 40em; margin: 4em auto; white-space: pre-line">)"
      "<h1>{0}</h1><p>{1}</p></body></html>",
      as_html_text(heading), as_html_text(text));
  exchange.respond(
      {.status = status, .content_type = "text/html; charset=utf-8", .body = page, .close = true});
}

/// Reading would stop a process in the background.
bool is_in_background() {
  const pid_t foreground = ::tcgetpgrp(STDIN_FILENO);
  return foreground > 0 && foreground != ::getpgrp();
}

}  // namespace

SsoListener::SsoListener(CliContext& cli)
    : cli_(cli),
      loop_(cli.clock, nullptr),
      server_(loop_, *this, log_, callback_limits(), std::string(sso_page_headers)) {}

Result<std::uint16_t> SsoListener::listen(std::uint16_t port) {
  const Result<Endpoint> wanted = Endpoint::parse("127.0.0.1", port);
  const Result<Endpoint> bound = wanted ? server_.listen(*wanted) : wanted;
  if (!bound) return fail(bound.error());
  is_listening_ = true;
  return bound->port;
}

Result<SsoCallback> SsoListener::wait(std::string state, std::chrono::seconds lifetime) {
  state_ = std::move(state);
  deadline_ = cli_.clock.wall() + lifetime;
  signals_.emplace(loop_, std::initializer_list<int>{SIGINT},
                   [this](int) { end(fail(interrupted_error())); });
  loop_.post([this] { check_input(); });
  loop_.run();
  return result_.value_or(fail(interrupted_error()));
}

void SsoListener::end(Result<SsoCallback> result) {
  if (result_) return;
  result_ = std::move(result);
  loop_.stop();
}

void SsoListener::on_request(const HttpRequest& request, HttpExchange& exchange) {
  if (request.method != "GET" || request.path != "/callback")
    return respond_sso_page(exchange, 404, "Not found", "This port only waits for a login.");
  std::optional<SsoCallback> callback = SsoCallback::parse(request.target);
  if (!callback || callback->state != state_ || result_)
    return respond_sso_page(exchange, 400, "This is not the current login",
                            "Open the address that p2p_admin has printed last.");
  browser_ = &exchange;
  end(*std::move(callback));
}

void SsoListener::check_input() {
  if (has_input_ && !is_in_background()) has_input_ = read_input();
  if (!has_input_ && !is_listening_)
    end(fail(Errc::invalid_params, "login: standard input has ended without the browser's final address",
             Value{{"hint", "paste that address, or choose a free port with --port"}}));
  if (cli_.clock.wall() >= deadline_)
    end(fail(Errc::timeout, "login: the browser has not returned from the identity provider in time",
             Value{{"hint",
                    "run the command again; if the provider has shown an error, an administrator can "
                    "compare its redirect addresses with 'p2p_admin sso show'"}}));
  if (!result_) loop_.post_at(cli_.clock.now() + paste_check_interval, [this] { check_input(); });
}

/// Returns whether more may come.
bool SsoListener::read_input() {
  pollfd input{STDIN_FILENO, POLLIN, 0};
  if (::poll(&input, 1, 0) <= 0) return true;
  std::array<char, 4096> bytes{};
  const ssize_t count = ::read(STDIN_FILENO, bytes.data(), bytes.size());
  if (count < 0 && (errno == EINTR || errno == EAGAIN)) return true;
  if (count <= 0) {
    take_line();
    return false;
  }
  for (const char c : std::string_view(bytes.data(), static_cast<std::size_t>(count))) {
    if (c == '\n')
      take_line();
    else if (line_.size() <= SsoCallback::max_address_bytes)  // one more, so that `parse` refuses it
      line_ += c;
  }
  return true;
}

void SsoListener::take_line() {
  const std::string line = std::exchange(line_, {});
  if (result_ || line.find_first_not_of(" \t\r") == std::string::npos) return;
  std::optional<SsoCallback> callback = SsoCallback::parse(line);
  if (callback && callback->state == state_) return end(*std::move(callback));
  cli_.terminal.err(
      callback ? "that address belongs to another login; open the one above, and paste where it ends\n"
               : "that is not the final address; paste all of it, from http://127.0.0.1 to its end\n");
}

void SsoListener::tell_browser(int status, std::string_view heading, std::string_view text) {
  if (browser_ == nullptr) return;
  loop_.post([&] {
    respond_sso_page(*std::exchange(browser_, nullptr), status, heading, text);
    server_.stop_accepting();
    server_.when_empty([this] { loop_.stop(); });
  });
  loop_.post_at(cli_.clock.now() + time_to_send_page, [this] { loop_.stop(); });
  loop_.run();
}

}  // namespace p2p
