// ServiceDirectory: keeps this node's KnownServices current and saved (docs/adr/0096-a-subscriber-that-is-down.md). Its
// sources are the registry, the other nodes' catalogues and the deployments. After a start it also asks one other node,
// which may have seen machines that are off now.
//
// Threads: the main loop.
#pragma once

#include "base/files/write_queue.hpp"
#include "events/announced_services.hpp"
#include "events/events_context.hpp"
#include "events/idle_subscriptions.hpp"

namespace p2p {

class ServiceDirectory {
 public:
  /// `announce` is called when `idle_services` may have changed.
  ServiceDirectory(EventsContext& node, std::function<void()> announce);

  void tick();
  void save();

  /// Follows the catalogue and the registry first, which costs little unless they have changed.
  [[nodiscard]] const KnownServices& current();
  [[nodiscard]] const KnownServices& known() const { return known_; }
  void note_handled(const std::string& event, std::string_view subscriber) {
    if (known_.note_handled(event, subscriber)) is_unsaved_ = true;
  }
  /// The member `idle` of this node's catalogue: its services that do not run.
  [[nodiscard]] Value idle_services();

  /// Whether the node has started, and has heard what the others have.
  [[nodiscard]] bool is_informed() const { return calm_ticks_ >= ticks_to_be_informed; }
  /// Whether no machine with a copy of it is alive.
  [[nodiscard]] bool are_machines_off(const KnownService& service) const;

 private:
  static constexpr int ticks_to_be_informed = 3;
  enum class Inquiry : std::uint8_t { due, running, answered };

  void load();
  void update();
  [[nodiscard]] std::vector<ServiceSighting> own_sightings();
  [[nodiscard]] bool may_have(const KnownService& service, const std::string& machine,
                              const ClusterView& machines) const;
  [[nodiscard]] KnownServices::Deployment deployment_of(const std::string& folder) const;
  void note_idle_services(const std::vector<ServiceSighting>& own);
  void ask_another_node();
  [[nodiscard]] bool is_calm() const;

  EventsContext& node_;
  const std::function<void()> announce_;
  const std::string path_;
  KnownServices known_;
  AnnouncedServices announced_;
  IdleSubscriptions idle_subscriptions_;
  Value idle_ = Value::array();
  CatalogueViewPtr catalogue_;  // null: an update is due
  std::uint64_t registry_version_ = 0;
  Instant folders_known_at_ = Instant::max(), inherits_until_{}, next_inquiry_{};
  Inquiry inquiry_ = Inquiry::due;
  int calm_ticks_ = 0;
  bool is_unsaved_ = false;
  WriteQueue writes_{&node_.loop};
};

}  // namespace p2p
