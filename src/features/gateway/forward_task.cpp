#include "gateway/forward_task.hpp"

#include <algorithm>

#include <fnmatch.h>

#include "gateway/forwarded_bytes.hpp"
#include "net/addresses/host_port.hpp"
#include "net/sockets/connect.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds forward_connect_time{10};

Result<StreamSocket> connect_blocking(const Clock& clock, const Endpoint& address) {
  Result<StreamSocket> connected;
  Loop loop(clock, nullptr);
  connect_to(loop, address, forward_connect_time, [&](Result<StreamSocket> socket) {
    connected = std::move(socket);
    loop.stop();
  });
  loop.run();
  return connected;
}

/// Reports the failure of the first address that may be reached.
Result<StreamSocket> connect_allowed(const TaskContext& task) {
  const Value& host = task.params["host"];
  const HostPort place{host.is_string() ? host.as_string() : "localhost",
                       task.params["port"].get<std::uint16_t>()};
  const auto addresses = host.is_string() ? resolve_all(place)
                                          : std::vector{*Endpoint::parse("127.0.0.1", place.port),
                                                        *Endpoint::parse("::1", place.port)};
  if (!addresses) return fail(addresses.error());
  const auto patterns = task.params["allow"].get<std::vector<std::string>>();
  std::optional<Error> first_error;
  for (const Endpoint& address : *addresses) {
    if (!may_forward_to(place.host, address, patterns)) continue;
    Result<StreamSocket> socket = connect_blocking(task.clock, address);
    if (socket) return socket;
    if (!first_error) first_error = socket.error();
  }
  if (first_error) return fail(*first_error);
  const std::string target = place.host + ':' + std::to_string(place.port);
  return fail(
      Error(Errc::forbidden,
            target + " is not a loopback address of the node, and its setting forward.allow does not list it")
          .with("hint",
                "add the address to forward.allow in the node's config.toml, and send the node SIGHUP"));
}

}  // namespace

bool may_forward_to(const std::string& host, const Endpoint& address, std::span<const std::string> patterns) {
  const std::string by_name = host + ':' + std::to_string(address.port),
                    by_address = address.unmapped().text();
  return address.is_loopback() || std::ranges::any_of(patterns, [&](std::string pattern) {
           // A pattern for addresses never applies to a name: 10.0.0.*:* must not allow 10.0.0.example.com.
           const bool is_for_addresses =
               pattern.starts_with('[') || pattern.find_first_not_of("0123456789.*:") == pattern.npos;
           if (pattern.starts_with('[')) pattern.insert(0, 1, '\\');
           return ::fnmatch(pattern.c_str(), (is_for_addresses ? by_address : by_name).c_str(),
                            FNM_CASEFOLD) == 0;
         });
}

int serve_forward(TaskContext& task) {
  Result<StreamSocket> socket = connect_allowed(task);
  Result<void> done = socket ? task.channel.send(Value::object()) : fail(socket.error());
  if (done) done = forward_socket(task.channel, *std::move(socket));
  if (done) return 0;
  task.channel.set_timeout(forward_connect_time);
  (void)task.channel.send_error(done.error());
  return 1;
}

}  // namespace p2p
