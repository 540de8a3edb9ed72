// NotifyTable: the receivers of notifications, the machines that are muted, and the cluster's title.
//
// Pure. Threads: any.
#pragma once

#include <map>
#include <optional>

#include "base/time/clock.hpp"
#include "fleet/table_rows.hpp"
#include "model/selection.hpp"
#include "notify/cluster_title.hpp"
#include "notify/message_format.hpp"

namespace p2p {

inline constexpr RequestRules notify_request_rules{
    .unknown_member = Errc::invalid_params,
    .unknown_text = "{0:.32}: unknown field or wrong type; expected fields of {{{1}}}",
    .null_is_absent = true};

struct NotifyReceiver {
  enum class Event { failed, problem };

  std::string name{};
  std::string url{}, runbook{};            ///< one of them. Never show the URL
  std::optional<std::vector<Event>> on{};  ///< `validate` sets the default
  std::chrono::milliseconds after{60'000}, heartbeat{};
  MessageFormat format = MessageFormat::json;
  bool skips_watched = false;  ///< see FailedWork
  bool keeps_url = false;      ///< only in a request: NotifyTable::set takes the stored one
  UnknownMembers unknown{};

  /// Its definition_digest, which does not depend on the URL.
  [[nodiscard]] std::string digest() const;
  [[nodiscard]] bool wants(Event event) const;
  [[nodiscard]] bool has_format() const { return format != MessageFormat::json; }
  /// Whether it has options that release 1.3.0 lacks.
  [[nodiscard]] bool is_extended() const { return has_format() || skips_watched; }
  [[nodiscard]] Result<void> validate();
  [[nodiscard]] std::string audit_object() const { return name; }
  bool operator==(const NotifyReceiver&) const = default;
  static const DocumentType document;
};

struct NotifyMute {
  Selection selection{};  ///< sorted
  WallTime until{};
  std::string by{};
  UnknownMembers unknown{};

  [[nodiscard]] std::string name() const { return selection.text(); }
  [[nodiscard]] Result<void> validate() const { return selection.check(); }
  static const DocumentType document;
};

struct NotifyTable {
  static constexpr std::size_t max_bytes = std::size_t{256} << 10;
  static constexpr std::size_t max_receivers = 16;  ///< each has its own queue and list of open problems

  std::uint64_t version = 0;
  RowList<NotifyReceiver> receivers{};  ///< sorted by name
  RowList<NotifyMute> mutes{};
  /// Who has set each receiver, unless an earlier release did. Release 1.3.0 would reject a receiver with such a member.
  std::map<std::string, std::string> authors{};
  RowMap<ClusterTitle> titles{};  ///< at most one; as a row it is merged like the others after a restore
  UnknownMembers unknown{};
  std::vector<std::string> written{};  ///< see TableReplica

  [[nodiscard]] const NotifyReceiver* find(std::string_view name) const;
  /// As `check_match`.
  [[nodiscard]] Result<void> check_unchanged(const std::string& name, std::string_view if_match) const;
  /// Adds or replaces a receiver. conflict; not_found if there is no URL to keep.
  [[nodiscard]] Result<void> set(NotifyReceiver to);
  [[nodiscard]] ClusterTitle title() const;
  void set_title(const ClusterTitle& next);
  [[nodiscard]] static std::vector<TableRows> rows();
  // In stored_receivers.cpp.
  [[nodiscard]] std::string serialise() const;
  [[nodiscard]] static Result<NotifyTable> parse(std::string_view text);
  static const DocumentType document;
};

}  // namespace p2p
