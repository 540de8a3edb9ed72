// AuditMatch: chooses records of the audit log by who did what. Works on the text of a record, since a log has many.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "records/audit/audit_commands.hpp"

namespace p2p {

class AuditMatch {
 public:
  /// Globs; empty ones match all. `user`: "alice" is also "alice via sudo", and who has issued a token. `action`: "deploy*", "token.issue", or for calls
  /// the method: "system.execute_command", or the name of a command: "user rm".
  /// `about`: the user or group whose role, rules, credentials or logins the record concerns.
  /// `with_starts`: the record of a call's start matches the action of that call, too.
  AuditMatch(std::string user, std::string action, bool with_starts = false, std::string about = {})
      : user_(std::move(user)),
        action_(std::move(action)),
        about_(std::move(about)),
        commands_(records_of_command(action_)),
        with_starts_(with_starts) {}

  [[nodiscard]] bool operator()(std::string_view line) const;
  /// Whether `action` can match a record, if these methods ("shop.buy") are all that were ever called.
  [[nodiscard]] bool knows_action(std::span<const std::string> methods) const;

 private:
  [[nodiscard]] bool is_user(const std::string& actor) const;
  [[nodiscard]] bool is_action(const std::string& action, std::string_view line) const;
  [[nodiscard]] bool is_about(const std::string& action, std::string_view line) const;

  std::string user_, action_, about_;
  std::vector<AuditedCommand> commands_;
  bool with_starts_;
};

/// The filter `name`, which is since or until, in the form of the records' `ts`. invalid_request.
[[nodiscard]] Result<std::string> read_audit_time(std::string_view name, std::string_view text, WallTime now);

}  // namespace p2p
