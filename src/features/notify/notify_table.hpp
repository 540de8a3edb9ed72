// NotifyTable: the receivers of notifications, and the machines that are muted.
//
// Pure. Threads: any.
#pragma once

#include <chrono>
#include <map>

#include "fleet/table_rows.hpp"
#include "model/rule.hpp"

namespace p2p {

struct NotifyReceiver {
  std::string name{};
  std::string url{}, runbook{};  ///< one of them. Never show the URL
  bool wants_failures = false, wants_problems = false;
  std::chrono::milliseconds after{};      ///< how long a problem, or its absence, must last
  std::chrono::milliseconds heartbeat{};  ///< the interval; zero: it gets events instead

  /// The body of POST /notify/receivers. invalid_params.
  [[nodiscard]] static Result<NotifyReceiver> read(const Value& body);
  /// The same members, without the URL.
  [[nodiscard]] Value describe() const;
  bool operator==(const NotifyReceiver&) const = default;
};

struct NotifyMute {
  Rule selection{};  ///< only its sorted `nodes` and `labels`
  WallTime until{};
  std::string by{};

  /// Reads the members `nodes` and `labels`. invalid_params.
  [[nodiscard]] static Result<Rule> read_selection(const Value& body);
  [[nodiscard]] Value describe() const;
};

struct NotifyTable {
  static constexpr std::size_t max_bytes = std::size_t{256} << 10;
  static constexpr std::size_t max_receivers = 16;  ///< each has its own queue and list of open problems

  std::uint64_t version = 0;
  std::map<std::string, NotifyReceiver> receivers{};
  std::vector<NotifyMute> mutes{};
  std::vector<std::string> written{};  ///< see TableCopy

  [[nodiscard]] std::string serialise() const;
  [[nodiscard]] static Result<NotifyTable> parse(std::string_view text);
  [[nodiscard]] static std::vector<TableRows> rows();
};

/// invalid_params unless each member of `body` is in `example`, and is null or has the same type.
[[nodiscard]] Result<void> check_members_like(const Value& body, const Value& example);

}  // namespace p2p
