// NameClaims: decides between folders with the same service name, such as `report` and its copy `report-2024-12-01`.
// One of them serves, always the same one. The others are shown as failed, with a reason that names both folders.
//
// A folder that is named like the service has precedence. Next comes one that is not named like a backup, and then the
// one with the shorter name, since copies get longer names. If that folder turns out to hold another service, the
// others are loaded again.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "framework/service_failures.hpp"
#include "framework/service_publisher.hpp"
#include "framework/slot_table.hpp"

namespace p2p {

class NameClaims {
 public:
  /// `reload` requests that a folder is loaded again. No name is passed on while `is_stopping` is true.
  NameClaims(const SlotTable& slots, ServicePublisher& publisher, ServiceFailures& failures,
             Executor& executor, Log& log, const bool& is_stopping,
             std::function<void(const std::string& folder)> reload)
      : slots_(slots),
        publisher_(publisher),
        failures_(failures),
        executor_(executor),
        log_(log),
        is_stopping_(is_stopping),
        reload_(std::move(reload)) {}

  /// Whether `folder` rather than `other` should hold the name `service`.
  [[nodiscard]] static bool has_precedence(const std::string& folder, const std::string& other,
                                           const std::string& service);
  /// Another folder that claims this service name, or null. Until a folder is loaded it claims its own name, so that a
  /// copy which loads faster does not serve first.
  [[nodiscard]] ServiceSlot* rival_of(const ServiceSlot& at, std::string_view name) const;

  /// Gives the slot a name that no rival claims.
  void grant_name(ServiceSlot& at, const std::string& name);
  /// Changes the slot's service name, and frees the previous one.
  void rename(ServiceSlot& at, const std::string& name);
  /// Rejects the slot's version, because `holder` has the name.
  void refuse_name(ServiceSlot& at, const ServiceSlot& holder, const std::string& name);
  /// Rejects the slot's version, because it is a copy of a removed folder and needs the operator's consent.
  void hold_back_copy(ServiceSlot& at);
  /// Reloads the folders that were refused this name. `removed` is the folder that had it, if that is gone.
  void offer_free_name(const std::string& name, const std::string& removed = {});

  /// The folder had another name before, so it is no copy of the one that seems to be removed.
  void report_renamed(const std::string& folder);
  /// The operator wants the service of this folder, even if it is a copy of one that was removed.
  void allow_copy(const std::string& folder);

 private:
  void refuse_copies(const ServiceSlot& holder);

  const SlotTable& slots_;
  ServicePublisher& publisher_;
  ServiceFailures& failures_;
  Executor& executor_;
  Log& log_;
  const bool& is_stopping_;
  std::function<void(const std::string& folder)> reload_;
};

}  // namespace p2p
