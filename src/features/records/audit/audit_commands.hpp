// The names that the filter `action` of the audit log accepts: the recorded actions, and the commands that cause them. The test
// network.audit_changes fails when the program has an action or a changing command that is missing here.
//
// Pure. Threads: any.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

namespace p2p {

/// One kind of record that a command causes.
struct AuditedCommand {
  std::string_view command;  ///< "user rm"
  std::string_view action;   ///< "user.remove"
  /// For an action that several commands share. It gets the record and the command's last word.
  bool (*is_of_command)(const Value& record, std::string_view word) = nullptr;

  [[nodiscard]] bool has_caused(const Value& record) const;
};

/// The records of a command, or of all commands of a group such as "user". Case and spacing make no difference. Empty for other
/// texts, and for run, unit, call, deploy and broadcast, which every release matches without this table.
[[nodiscard]] std::vector<AuditedCommand> records_of_command(std::string_view name);

[[nodiscard]] std::span<const std::string_view> audit_actions() noexcept;

/// Says that `name` is no command or action, and which names are similar. `methods`: "shop.buy".
[[nodiscard]] std::string unknown_action_warning(std::string_view name, std::span<const std::string> methods);

}  // namespace p2p
