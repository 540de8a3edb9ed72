// SettingsChanges: gives a running service new settings or variables without loading its folder again.
//
// A service applies one change at a time. Of those that arrive meanwhile, the last one follows. Each change ends the
// service's cached results.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "framework/service_failures.hpp"
#include "framework/service_publisher.hpp"
#include "framework/slot_table.hpp"

namespace p2p {

class SettingsChanges {
 public:
  /// For changes that the running version cannot apply.
  struct Fallbacks {
    /// Requests that the folder is loaded again.
    std::function<void(const std::string& folder)> reload;
    /// Replaces a running program by this version.
    std::function<void(ServiceSlot&, const ServiceSlot::Version&)> renew;
  };

  SettingsChanges(const SlotTable& slots, ServicePublisher& publisher, ServiceFailures& failures, Log& log,
                  const bool& is_stopping, Fallbacks fallbacks)
      : slots_(slots),
        publisher_(publisher),
        failures_(failures),
        log_(log),
        is_stopping_(is_stopping),
        fallbacks_(std::move(fallbacks)) {}

  /// Only the settings of a running service have changed. False when they cannot be applied without a reload,
  /// or the service is not running: then offer it again. `content` is the digest of the folder's contents,
  /// for the audit log.
  [[nodiscard]] bool apply(const std::string& folder, ServiceSettings settings, std::string content);
  /// Gives a service that is running and idle another `config`. What is reported about its folder stays.
  void change_config(const std::string& folder, Value config,
                     std::function<void(const FailureReason&)> on_refusal);
  /// Adds the values of `vars` to the settings of each version that is offered or applied, or says why it cannot run.
  std::function<std::optional<FailureReason>(const std::string& folder, const std::string& service,
                                             ServiceSettings&)>
      add_vars;

 private:
  [[nodiscard]] ServiceSlot* applying_slot(const std::string& folder, std::uint64_t number) const;
  void on_settings_applied(ServiceSlot& at, const std::string& content, std::optional<FailureReason> failure);
  void apply_next(ServiceSlot& at, const ServiceSlot::SettingsChange& ended);
  void renew_program(ServiceSlot& at, ServiceSettings settings,
                     std::function<void(const FailureReason&)> on_refusal);

  const SlotTable& slots_;
  ServicePublisher& publisher_;
  ServiceFailures& failures_;
  Log& log_;
  const bool& is_stopping_;
  Fallbacks fallbacks_;
};

}  // namespace p2p
