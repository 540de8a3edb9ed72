// AuditRecord: who did what, as one JSON line of the audit log, and the hash chain that reveals changes: each
// record holds the hash of the one before it and its own.
//
//   {"seq":1042,"ts":"...",...,"trace_id":"...","prev":"<hash of record 1041>","hash":"<SHA-256>"}
//
// The hash is computed over the text of the line without its last member, so it does not depend on how JSON
// is formatted.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

/// The action of the record that is written before a call runs. The record of its end has the same `call`.
inline constexpr std::string_view audit_start_action = "call.start";
/// The first record after another program has moved or emptied the file.
inline constexpr std::string_view audit_moved_action = "audit.moved";
inline constexpr std::string_view audit_acknowledge_action = "audit.acknowledge";

struct AuditRecord {
  std::string actor;  ///< the token's subject
  std::string role;
  std::string amr;
  std::string jti;     ///< only the first 8 characters are logged
  std::string peer;    ///< "127.0.0.1:51422"
  std::string action;  ///< "rpc", "token.issue", ...
  std::string object;  ///< "system/execute_command@worker-8002"
  std::string params_sha256;
  std::optional<Value> params;     ///< only where the method's policy requires it
  std::string decision = "allow";  ///< "allow", "deny"
  std::string outcome = "ok";      ///< "ok" or the error
  std::uint64_t ms = 0;
  std::string trace_id;
  std::uint64_t count = 0;  ///< number of denials combined in this record
  std::uint64_t call = 0;  ///< pairs the start and the end of a call, between two starts of the node; 0: none
  std::string starts{};    ///< of a start record: the action of the call's last record
  bool params_cut = false;
  std::string
      rule{};  ///< the ids of the rules that have allowed it, separated by commas; empty: the role has

  /// Sets the digest and, when `in_full`, the parameters themselves. Beyond 128 KiB they are shortened, with `params_cut`.
  void set_params(const Value& value, bool in_full);
};

/// A position in the chain: the last record written. The beginning is number 0 with a hash of zeros.
struct AuditLink {
  std::uint64_t seq = 0;
  std::string hash = std::string(64, '0');

  [[nodiscard]] bool operator==(const AuditLink&) const = default;
};

/// The members of a record between `seq` and `prev`, as JSON text. Texts are cut at 1 KiB.
[[nodiscard]] std::string audit_body(const AuditRecord& record, std::string_view node, WallTime time);

/// The line, with its line feed, of the record that follows `link`; moves `link` to it.
[[nodiscard]] std::string seal_audit(std::string_view body, AuditLink& link);

/// The chain data of a line.
struct AuditSeal {
  AuditLink link;
  std::string prev;
  std::string date;  ///< "20261122"
};

/// The record's time, as text; empty when it has none.
[[nodiscard]] std::string_view time_of_audit_line(std::string_view line);

/// The same for other members, without parsing the line. 0 or empty when it has none.
[[nodiscard]] std::uint64_t number_of_audit_line(std::string_view line);
[[nodiscard]] std::string_view action_of_audit_line(std::string_view line);
[[nodiscard]] std::uint64_t call_of_audit_line(std::string_view line);

[[nodiscard]] bool is_audit_hash(std::string_view text);

/// Parses a line without its line feed. invalid_params with the reason when it was changed.
[[nodiscard]] Result<AuditSeal> read_audit_line(std::string_view line);

}  // namespace p2p
