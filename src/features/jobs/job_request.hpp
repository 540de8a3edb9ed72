// JobRequest: the body of POST /jobs, checked. No I/O. Threads: one.
#pragma once

#include <chrono>
#include <string>

#include "base/result.hpp"
#include "fleet/broadcast_options.hpp"

namespace p2p {

struct JobRequest {
  Value body;              ///< as it was sent, with the defaults of a reboot; the values in `env` are null
  BroadcastOptions nodes;  ///< select, batch, batch_wait, max_failures, dry_run
  bool has_batch = false;  ///< without it, all nodes begin at once
  /// `env` as it was sent. It exists only in memory, so it is null after a restart.
  Value env_values{};

  /// invalid_request and invalid_params name the member.
  [[nodiscard]] static Result<JobRequest> read(Value body);
  /// The account of `as`; empty: the node's own.
  [[nodiscard]] std::string user() const;
  [[nodiscard]] bool has_input() const { return body["stdin"] == Value(true); }
  [[nodiscard]] bool is_reboot() const { return !body["reboot"].is_null(); }
  /// How long the job waits for machines that are off; zero: not at all.
  [[nodiscard]] std::chrono::milliseconds wait_offline() const;
  /// The members `as`, `stdin`, `first`, `reboot` and `wait_offline_ms`, as far as they are set.
  void add_mode(Value& document) const;
  /// The command, or the whole script.
  [[nodiscard]] std::string source() const;
  /// For lists: the beginning of `source`.
  [[nodiscard]] std::string text() const;
  /// The names in `env`, as a list.
  [[nodiscard]] Value env_names() const;
  /// For the audit record: the command or the script, its `args`, and the names in `env`.
  [[nodiscard]] Value audit_params() const;
  /// For each node; zero: none.
  [[nodiscard]] std::chrono::milliseconds timeout() const;
};

/// The text; empty when it is none.
[[nodiscard]] inline std::string text_in(const Value& value) {
  return value.is_string() ? value.as_string() : std::string();
}

/// The number; 0 when it is none or negative.
[[nodiscard]] inline std::uint64_t unsigned_in(const Value& value) {
  return value.kind() == Value::Kind::integer && value.as_int() > 0
             ? static_cast<std::uint64_t>(value.as_int())
             : 0;
}

}  // namespace p2p
