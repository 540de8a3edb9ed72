// AuditMatch: chooses records of the audit log by who did what. Works on the text of a record, since a log has many.
#pragma once

#include <string>
#include <string_view>

namespace p2p {

class AuditMatch {
 public:
  /// Globs; empty ones match all. `user`: "alice" is also "alice via sudo", and who has issued a token. `action`: "deploy*", "token.issue", or for calls
  /// the method: "system.execute_command".
  /// `with_starts`: the record of a call's start matches the action of that call, too.
  AuditMatch(std::string user, std::string action, bool with_starts = false)
      : user_(std::move(user)), action_(std::move(action)), with_starts_(with_starts) {}

  [[nodiscard]] bool operator()(std::string_view line) const;

 private:
  [[nodiscard]] bool is_user(const std::string& actor) const;
  [[nodiscard]] bool is_action(const std::string& action, std::string_view line) const;

  std::string user_, action_;
  bool with_starts_;
};

}  // namespace p2p
