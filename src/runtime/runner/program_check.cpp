#include "runner/program_check.hpp"

#include <filesystem>
#include <ranges>

#include <fmt/format.h>

#include "base/processes/signal_text.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/trimmed.hpp"
#include "host/try_bind.hpp"
#include "net/addresses/host_port.hpp"
#include "net/addresses/port_holder.hpp"
#include "runner/descendants.hpp"

namespace p2p {
namespace {

constexpr int max_check_redirects = 5;
constexpr std::size_t max_check_body = 4 * 1024 * 1024, max_check_output = 1024;

std::string_view location_in(std::string_view headers) {
  constexpr std::string_view name = "location:";
  for (const auto header : std::views::split(headers, '\n'))
    if (const std::string_view line(header); lower_case(std::string(line.substr(0, name.size()))) == name)
      return trimmed(line.substr(name.size()), " \t\r");
  return {};
}

/// Resolves a reference such as "../login" (RFC 3986, section 5.2), and returns other locations unchanged.
std::string resolved_location(std::string_view location, std::string_view requested) {
  const std::string_view path = location.substr(0, location.find_first_of("?#"));
  const bool has_scheme = path.find(':') < path.find('/');
  if (location.empty() || path.starts_with('/') || has_scheme) return std::string(location);
  std::filesystem::path target(requested.substr(0, requested.find('?')));
  if (!path.empty()) target.replace_filename(path);
  return target.lexically_normal().string().append(location.substr(path.size()));
}

}  // namespace

Result<Endpoint> free_program_address(const ProgramOrder& order) {
  if (order.port == 0) return Endpoint();
  const auto addresses = resolve_all({order.host, order.port});
  if (!addresses) return fail(addresses.error());
  Endpoint address = addresses->front();
  if (try_bind(address) == EADDRNOTAVAIL)
    address.address = {};  // behind NAT, it must listen on all addresses
  const int error = try_bind(address);
  if (error == EACCES)
    return fail(Errc::forbidden,
                fmt::format("port {} is reserved for root; choose one from 1024, grant CAP_NET_BIND_SERVICE "
                            "to the service's unit (docs/guide/accounts.md), or lower the "
                            "sysctl net.ipv4.ip_unprivileged_port_start",
                            order.port));
  // Closed connections can cause this error too.
  const auto holder = error == EADDRINUSE ? port_holder(address) : std::nullopt;
  if (!holder || holder->udp_only) return address;
  return fail(Errc::conflict,
              fmt::format("port {} is in use by {}; stop that process, or change program.port", order.port,
                          holder->text()));
}

std::string redirected_path(std::string_view headers, const Endpoint& server, std::string_view requested) {
  const std::string location = resolved_location(location_in(headers), requested);
  std::string_view path = location;
  if (const std::string origin = "http://" + server.text(); path.starts_with(origin))
    path.remove_prefix(origin.size());
  const bool is_local = path.starts_with('/') && !path.starts_with("//") &&
                        std::ranges::all_of(path, [](char byte) { return byte > ' ' && byte <= '~'; });
  return is_local ? std::string(path.substr(0, path.find('#'))) : "";
}

// A check ends shortly before the node's own timeout, so that the node learns the reason.
ProgramCheck::ProgramCheck(Loop& loop, const ProgramOrder& order, const ProgramCommand& command,
                           const Endpoint& address)
    : loop_(loop),
      address_(address),
      path_(order.settings.check_path),
      timeout_(order.check_timeout - order.check_timeout / 20) {
  command_.argv = command.check;
  command_.environment = command.environment;
  command_.directory = command.directory;
  command_.capture_limit = max_check_output;
  command_.time_limit = timeout_;
  for (const auto& [name, value] : order.variables) mask_.add(value);
}

void ProgramCheck::run(Done done) {
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  if (is_empty()) return finish({});
  if (!command_.argv.empty()) return run_command();
  if (!path_.empty()) return get(path_, max_check_redirects, loop_.clock().now() + timeout_);
  connect_to(loop_, address_, timeout_, [this](const Result<StreamSocket>& socket) {
    finish(socket ? Result<void>() : fail(socket.error()));
  });
}

void ProgramCheck::run_command() {
  auto child = ChildProcess::start(loop_, command_, [this](const ChildResult& result) {
    ::raise(SIGCHLD);  // this child may have hidden another from the reaper
    if (result.ok()) return finish({});
    std::string why = fmt::format("exited with status {}", result.exit_code);
    if (result.signal != 0) why = "was killed by " + signal_text(result.signal);
    if (result.timed_out) why = "did not finish within health.timeout";
    if (const std::string output = masked(result.output, !result.output_cut); !output.empty())
      why += fmt::format(": {}{}", trimmed(output, " \r\n"), result.output_cut ? "..." : "");
    finish(fail(Errc::unavailable, masked(command_.argv.front()) + ' ' + why));
  });
  if (!child) return finish(fail(child.error().code(), masked(child.error().message())));
  child_ = *std::move(child);
}

void ProgramCheck::get(const std::string& path, int redirects_left, Instant deadline) {
  const auto judge = [=, this](const Result<HttpFetchResponse>& response) {
    if (!response)
      return finish(
          fail(response.error().code(), "GET " + path_ + ": " + masked(response.error().message())));
    const int status = response->status;
    // Frameworks redirect to HTTPS before the application runs, which says nothing about its health.
    if (status / 100 == 3 && location_in(response->fields).starts_with("https://") &&
        !std::exchange(wants_https_, true))
      return get(path, redirects_left, deadline);
    const std::string next = status / 100 == 3 ? redirected_path(response->fields, address_, path) : "";
    if (!next.empty() && redirects_left > 0) return get(next, redirects_left - 1, deadline);
    if (next.empty() && status >= 200 && status < 400) return finish({});
    std::string why = fmt::format("GET {} returned status {}", path_, status);
    if (!next.empty()) why += " after too many redirects";
    if (status == 400 || status == 403)
      why += "; the program must accept plain HTTP with the Host header " + address_.text() +
             " (docs/reference/service-toml.md#web-frameworks)";
    finish(fail(Errc::unavailable, why));
  };
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - loop_.clock().now());
  http_fetch(loop_, address_,
             {.target = path,
              .headers = wants_https_ ? "X-Forwarded-Proto: https\r\n" : "",
              .body_limit = max_check_body,
              .timeout = std::max(left, std::chrono::milliseconds(1))},
             judge);
}

void ProgramCheck::finish(const Result<void>& result) {
  for (const Done& done : std::exchange(waiting_, {})) done(result);
}

void ProgramCheck::cancel() {
  waiting_.clear();
  child_.reset();
}

std::string ProgramCheck::address_hint() const {
  const std::vector<pid_t> processes = descendants();
  const std::vector<Endpoint> tcp = listening_addresses(processes);
  const auto has_port = [this](const Endpoint& at) { return at.port == address_.port; };
  if (command_.argv.empty() && std::ranges::none_of(tcp, has_port) &&
      std::ranges::any_of(udp_addresses(processes), has_port))
    return fmt::format(
        "; it uses port {} with UDP only, but the check connects with TCP; set program.check to a command "
        "that tests the program, or to [\"true\"] (docs/reference/service-toml.md#udp)",
        address_.port);
  std::string others;
  for (const Endpoint& at : tcp) {
    if (at == address_ || (at.port == address_.port && at.is_unspecified() && at.v6 >= address_.v6))
      return {};
    others += (others.empty() ? "" : ", ") + at.text();
  }
  if (others.empty() || address_.port == 0) return {};
  return "; it listens on " + others + " instead; make it listen on ${HOST}:${PORT}";
}

std::string ProgramCheck::masked(std::string_view text, bool is_whole) const {
  SecretMask::Stream stream;
  return mask_.apply(text, stream, is_whole);
}

}  // namespace p2p
