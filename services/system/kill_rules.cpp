#include "kill_rules.hpp"

#include <array>
#include <charconv>
#include <cmath>
#include <string>
#include <utility>

namespace system_service {
namespace {

using p2p::Errc;
using p2p::Error;
using p2p::Value;

/// The kernel reports the boot time in whole seconds, which may change by one between two readings.
constexpr double same_time = 1.01;

std::string seconds(double time) {
  std::array<char, 64> text{};
  const auto end = std::to_chars(text.begin(), text.end(), time, std::chars_format::fixed, 2);
  return end.ec == std::errc() ? std::string(text.begin(), end.ptr) : "another time";
}

Error not_allowed_error(std::string message, std::string_view hint = {}) {
  Error error(Errc::forbidden, std::move(message));
  return hint.empty() ? error : std::move(error).with("hint", hint);
}

Error another_process(const std::string& process, double began, double expected_create_time) {
  return Error(Errc::conflict,
               process + " is not the expected process: it started at " + seconds(began) + ", not at " +
                   seconds(expected_create_time),
               Value{{"create_time", began},
                     {"hint", "list the processes again with the method system.list_processes"}});
}

}  // namespace

std::optional<Error> signal_denial(const SignalTarget& target, const KillRules& rules,
                                   std::optional<double> expected_create_time) {
  const ProcessStat& stat = target.stat;
  const std::string process = "process " + std::to_string(stat.pid) + " (" + stat.name + ")";
  if (rules.scope == KillScope::none)
    return not_allowed_error(
        "terminating processes is disabled on this node",
        "system.processes_kill is \"none\"; set it to \"own\" or \"any\" to allow terminating processes");
  if (expected_create_time && !(std::abs(target.create_time - *expected_create_time) < same_time))
    return another_process(process, target.create_time, *expected_create_time);
  if (stat.pid == 1) return not_allowed_error(process + " is the init process");
  if (stat.kernel_thread) return not_allowed_error(process + " is a kernel thread");
  if (stat.pid == rules.node_pid)
    return not_allowed_error(process + " is this node itself",
                             "to stop the node, use the service manager that started it, such as systemd");
  if (stat.ppid == rules.node_pid)
    return not_allowed_error(process + " is a child of this node",
                             "to stop a service, use `p2p_admin service disable`; to stop a command, cancel "
                             "the job or call that started it");
  if (rules.scope == KillScope::own && target.real_uid != rules.own_uid)
    return not_allowed_error(process + " does not belong to the node's user",
                             "set system.processes_kill to \"any\" to allow it");
  return std::nullopt;
}

}  // namespace system_service
