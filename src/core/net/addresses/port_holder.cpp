#include "net/addresses/port_holder.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include <fmt/format.h>

#include "net/impl/proc_net.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t max_named_processes = 3;

struct Socket {
  Endpoint at;
  uid_t uid = 0;
  bool datagrams = false;
  std::string link;  // "socket:[12345]", as /proc/PID/fd has it
};

bool is_any_address(const Endpoint& endpoint) { return endpoint.address == Endpoint{}.address; }

/// Whether two sockets cannot listen on both.
bool collide(const Endpoint& a, const Endpoint& b) {
  if (a.port != b.port) return false;
  return is_any_address(a) || is_any_address(b) || (a.address == b.address && a.v6 == b.v6);
}

/// Searches the tables of one protocol; `state` is the one of a listening (TCP) or unconnected (UDP) socket.
std::optional<Socket> find_waiting_socket(const Endpoint& endpoint, const char* protocol,
                                          std::string_view state) {
  std::optional<Socket> found;
  for (const char* version : {"", "6"}) {
    std::ifstream table(fmt::format("/proc/net/{}{}", protocol, version));
    for (std::string line; std::getline(table, line);) {
      const auto row = read_proc_net(line);
      if (!row || row->state != state || !collide(row->local, endpoint)) continue;
      found = Socket{row->local, row->uid, state != "0A", fmt::format("socket:[{}]", row->inode)};
      if (row->local == endpoint) return found;
    }
  }
  return found;
}

std::optional<Socket> find_holding_socket(const Endpoint& endpoint) {
  const auto listens = find_waiting_socket(endpoint, "tcp", "0A");
  return listens ? listens : find_waiting_socket(endpoint, "udp", "07");
}

std::optional<pid_t> pid_of(const std::string& name) {
  pid_t pid = 0;
  const char* end = name.data() + name.size();
  const auto read = std::from_chars(name.data(), end, pid);
  return read.ec == std::errc{} && read.ptr == end ? std::optional(pid) : std::nullopt;
}

std::string read_first(const fs::path& path, char until) {
  std::ifstream file(path);
  std::string text;
  std::getline(file, text, until);
  return text;
}

std::string name_of(const fs::path& process) {
  const std::string program = fs::path(read_first(process / "cmdline", '\0')).filename().string();
  return program.empty() ? read_first(process / "comm", '\n') : program;
}

/// Uses the real uid: the folder in /proc belongs to root for a process that protects its memory.
bool belongs_to(const fs::path& process, uid_t uid) {
  std::ifstream status(process / "status");
  for (std::string line; std::getline(status, line);) {
    if (!line.starts_with("Uid:")) continue;
    uid_t real = 0;
    return (std::istringstream(line.substr(4)) >> real) && real == uid;
  }
  return false;
}

enum class DescriptorAccess { yes, no, hidden };

DescriptorAccess has_descriptor(const fs::path& process, const std::string& link) {
  std::error_code error;
  for (fs::directory_iterator it(process / "fd", error), end; !error && it != end; it.increment(error)) {
    std::error_code ignored;
    if (fs::read_symlink(it->path(), ignored) == link) return DescriptorAccess::yes;
  }
  return error ? DescriptorAccess::hidden : DescriptorAccess::no;
}

void find_processes(const Socket& socket, PortHolder& holder) {
  std::vector<PortHolder::Process> likely;
  std::error_code error;
  for (fs::directory_iterator it("/proc", error), end; !error && it != end; it.increment(error)) {
    const auto pid = pid_of(it->path().filename().string());
    if (!pid) continue;
    const DescriptorAccess has = has_descriptor(it->path(), socket.link);
    if (has == DescriptorAccess::yes) holder.processes.push_back({*pid, name_of(it->path())});
    if (has == DescriptorAccess::hidden && socket.uid != 0 && belongs_to(it->path(), socket.uid))
      likely.push_back({*pid, name_of(it->path())});
  }
  holder.certain = !holder.processes.empty();
  if (!holder.certain) holder.processes = std::move(likely);
}

std::vector<ProcNetRow> sockets_of_protocol(const char* protocol) {
  std::vector<ProcNetRow> rows;
  for (const char* version : {"", "6"}) {
    std::ifstream table(fmt::format("/proc/net/{}{}", protocol, version));
    for (std::string line; std::getline(table, line);)
      if (auto row = read_proc_net(line)) rows.push_back(std::move(*row));
  }
  return rows;
}

/// "socket:[12345]" of each descriptor.
std::set<std::string> sockets_of(const fs::path& process) {
  std::set<std::string> links;
  std::error_code error, ignored;
  for (fs::directory_iterator it(process / "fd", error), end; !error && it != end; it.increment(error))
    links.insert(fs::read_symlink(it->path(), ignored).string());
  return links;
}

std::vector<Endpoint> waiting_addresses(const std::vector<pid_t>& pids, const char* protocol,
                                        std::string_view state) {
  std::set<std::string> sockets;
  for (const pid_t pid : pids) sockets.merge(sockets_of(fmt::format("/proc/{}", pid)));
  std::vector<Endpoint> addresses;
  for (const ProcNetRow& row : sockets_of_protocol(protocol))
    if (row.state == state && sockets.contains(fmt::format("socket:[{}]", row.inode)))
      addresses.push_back(row.local.unmapped());
  return addresses;
}

}  // namespace

std::vector<Endpoint> listening_addresses(const std::vector<pid_t>& pids) {
  return waiting_addresses(pids, "tcp", "0A");
}

std::vector<Endpoint> udp_addresses(const std::vector<pid_t>& pids) {
  return waiting_addresses(pids, "udp", "07");
}

std::optional<PortHolder> public_client_of(const Endpoint& node,
                                           const std::function<bool(const Endpoint&)>& is_public) {
  std::vector<Socket> listening, connected;
  for (const ProcNetRow& row : sockets_of_protocol("tcp")) {
    const Socket socket{row.local, row.uid, false, fmt::format("socket:[{}]", row.inode)};
    if (row.state == "0A" && is_public(row.local)) listening.push_back(socket);
    if (row.state == "01" && row.remote.port == node.port && row.remote.is_loopback())
      connected.push_back(socket);
  }
  if (listening.empty() || connected.empty()) return std::nullopt;
  std::error_code error;
  for (fs::directory_iterator it("/proc", error), end; !error && it != end; it.increment(error)) {
    const auto pid = pid_of(it->path().filename().string());
    if (!pid) continue;
    const std::set<std::string> sockets = sockets_of(it->path());
    const auto is_its = [&](const Socket& socket) { return sockets.contains(socket.link); };
    const auto listens = std::ranges::find_if(listening, is_its);
    if (listens == listening.end() || std::ranges::none_of(connected, is_its)) continue;
    return PortHolder{
        .at = listens->at, .uid = listens->uid, .processes = {{*pid, name_of(it->path())}}, .certain = true};
  }
  return std::nullopt;
}

std::string proxy_warning(const PortHolder& proxy) {
  return proxy.sentence() +
         " and is connected to this node: if it forwards requests from other machines, they get admin tokens";
}

std::optional<PortHolder> port_holder(const Endpoint& endpoint) {
  const auto socket = find_holding_socket(endpoint.unmapped());
  if (!socket) return std::nullopt;
  PortHolder holder;
  holder.at = socket->at;
  holder.uid = socket->uid;
  holder.udp_only = socket->datagrams;
  find_processes(*socket, holder);
  return holder;
}

std::string PortHolder::text() const {
  if (processes.empty()) return fmt::format("a process of user {}", uid);
  std::string names;
  for (std::size_t i = 0; i < std::min(processes.size(), max_named_processes); ++i)
    names += fmt::format("{}{} (pid {})",
                         i == 0    ? ""
                         : certain ? ", "
                                   : " or ",
                         processes[i].name, processes[i].pid);
  if (processes.size() > max_named_processes)
    names += fmt::format(" and {} more", processes.size() - max_named_processes);
  return (certain ? "" : "probably ") + names;
}

std::string PortHolder::sentence() const {
  return text() + (udp_only ? " uses UDP " : " listens on ") + at.text();
}

}  // namespace p2p
