#include "host/program_ports.hpp"

#include <cerrno>
#include <sstream>

#include <fmt/format.h>

#include "framework/program_settings.hpp"
#include "host/runner_message.hpp"
#include "host/try_bind.hpp"

namespace p2p {
namespace {

constexpr std::uint64_t auto_port_count = last_auto_port - first_auto_port + 1;

/// On all addresses, since a program may ignore HOST.
bool is_free_port(std::uint16_t port) {
  return try_bind({{}, port, false}) != EADDRINUSE && try_bind({{}, port, true}) != EADDRINUSE;
}

}  // namespace

ProgramPorts::ProgramPorts(const Clock& clock, const std::string& saved, std::uint64_t random, Hooks hooks)
    : clock_(clock), hooks_(std::move(hooks)), turn_(random % auto_port_count) {
  if (saved.empty()) return;
  std::istringstream words(saved);
  if (std::uint64_t turn = 0; words >> turn) turn_ = turn;
  Served last;
  for (std::string service; words >> service >> last.version >> last.port;)
    if (last.port >= first_auto_port && last.port <= last_auto_port && reserve(last.port))
      served_[service] = last;
}

/// False if this node or another one has reserved it already.
bool ProgramPorts::reserve(std::uint16_t port) {
  if (reserved_.contains(port)) return false;
  Result<UniqueFd> socket = listen_for_runner(fmt::format("p2p_admin.port.{}", port));
  if (socket) reserved_[port].socket = std::move(*socket);
  return socket.has_value();
}

/// The rest counts from when a port is first seen unused, so no timer is needed.
void ProgramPorts::end_reservations() {
  const Instant now = clock_.now();
  for (auto& [port, reservation] : reserved_)
    if (reservation.claim.expired()) reservation.end = std::min<Instant>(reservation.end, now + rest_time);
  std::erase_if(reserved_, [&](const auto& entry) { return entry.second.end <= now; });
  std::erase_if(served_, [&](const auto& entry) { return !reserved_.contains(entry.second.port); });
}

Result<ProgramPorts::Claim> ProgramPorts::take(const std::string& service, const std::string& version) {
  end_reservations();
  if (served_last(service, version)) {
    const std::uint16_t port = served_.at(service).port;
    if (reserved_.at(port).claim.expired() && is_free_port(port)) return keep(port);
  }
  for (std::uint64_t tried = 0; tried < auto_port_count; ++tried) {
    const auto port = static_cast<std::uint16_t>(first_auto_port + turn_++ % auto_port_count);
    if (is_free_port(port) && reserve(port)) return keep(port);
  }
  return fail(Errc::unavailable, fmt::format("no port from {} to {} is free; set program.port to a number",
                                             first_auto_port, last_auto_port));
}

ProgramPorts::Claim ProgramPorts::keep(std::uint16_t port) {
  reserve(port);
  Claim claim = std::make_shared<std::uint16_t>(port);
  reserved_[port].claim = claim;
  reserved_[port].end = Instant::max();
  return claim;
}

bool ProgramPorts::served_last(const std::string& service, const std::string& version) const {
  const auto last = served_.find(service);
  return last != served_.end() && last->second.version == version;
}

void ProgramPorts::note_serving(const std::string& service, const std::string& version, std::uint16_t port) {
  served_[service] = {version, port};
  std::string text = fmt::format("{}\n", turn_);
  for (const auto& [name, last] : served_) text += fmt::format("{} {} {}\n", name, last.version, last.port);
  hooks_.save(text);
}

}  // namespace p2p
