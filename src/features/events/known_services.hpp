// KnownServices: the services of the cluster with their subscriptions, including those that do not run. The catalogue
// lists only running ones, so it cannot tell a subscriber that is down from one that was removed.
//
// A service stays known while it is deployed, or while a machine on which it was seen may still have it.
//
// Pure. Threads: one.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "model/documents/document.hpp"

namespace p2p {

/// Copies of a service that some machines report at the moment.
struct ServiceSighting {
  std::string name{}, folder{};  ///< a folder that has not loaded yet gives its own name to its service
  std::optional<std::vector<std::string>> events{};  ///< none: its service.toml has not been read
  bool is_inherited = false;
  // Not in the document, which describes an idle copy on the node that announces it.
  std::string package{};
  std::vector<std::string> machines{};
  bool is_running = false;
  static const DocumentType document;
};

struct KnownService {
  std::string name{}, folder{}, package{};
  std::vector<std::string> events{};    ///< sorted
  std::vector<std::string> machines{};  ///< sorted; some of those that have a copy
  bool is_deployed = false;
  bool is_inherited = false;           ///< it is unchanged since a release that reported no failed events
  std::vector<std::string> handled{};  ///< while it is inherited: the events that it has handled since
  bool is_running = false;             ///< not in the document
  static const DocumentType document;

  bool operator==(const KnownService&) const = default;
};

/// These omit invalid rows.
[[nodiscard]] std::vector<KnownService> read_known_services(const Value& rows);
[[nodiscard]] std::vector<ServiceSighting> read_idle_services(const Value& rows);

/// "shop" for "shop.sold". Empty for the events of the node.
[[nodiscard]] std::string_view sender_of_event(std::string_view event);

class KnownServices {
 public:
  static constexpr std::size_t max_services = 10'000, max_events = 20'000;  ///< of all services together
  static constexpr std::size_t max_machines = 8;  ///< of one service, besides this node

  enum class Deployment : std::uint8_t { none, exists, removed };
  struct Surroundings {
    std::string self;
    /// False if the machine has left the cluster, or is known not to have the service.
    std::function<bool(const KnownService&, const std::string& machine)> may_have;
    std::function<Deployment(const std::string& folder)> deployment;
    bool is_inheriting = false;  ///< the services that appear now were there before an upgrade
  };

  /// Adds what was saved, or what another node knows. Call `update` afterwards.
  void adopt(std::vector<KnownService> services);
  /// Returns whether anything has changed.
  bool update(std::span<const ServiceSighting> sightings, const Surroundings& around);

  [[nodiscard]] const std::map<std::string, KnownService, std::less<>>& all() const { return services_; }
  [[nodiscard]] const KnownService* find(std::string_view name) const;
  /// The service of that folder, if it has another name.
  [[nodiscard]] const KnownService* renamed_in(std::string_view folder) const;
  /// Sorted by name, and valid until the next change.
  [[nodiscard]] std::span<const KnownService* const> subscribers_of(std::string_view event) const;
  /// Whether a limit has kept services out.
  [[nodiscard]] bool is_full() const { return is_full_; }

  /// Whether this subscription may already have been failing before the upgrade.
  [[nodiscard]] bool is_inherited(std::string_view event, std::string_view subscriber) const;
  /// Ends that doubt. Returns whether anything has changed.
  bool note_handled(const std::string& event, std::string_view subscriber);

 private:
  void make_indexes();

  std::map<std::string, KnownService, std::less<>> services_;
  std::map<std::string_view, std::vector<const KnownService*>> by_event_;
  std::map<std::string_view, const KnownService*> renamed_;  // by folder
  bool is_full_ = false;
};

}  // namespace p2p
