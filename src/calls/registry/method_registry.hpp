// MethodRegistry: every method this node can run itself, by path. RPCMethods looks up methods for network
// requests here, ServiceBridge for calls between services.
//
// It is an immutable snapshot with a version number. Each loop keeps the snapshot and compares the version (1
// ns), so a call takes no lock. `publish` replaces one service and increments the version: new calls use the
// new generation, and calls that have begun stay on theirs.
//
// Threads:  any number of readers, one writer at a time (the main loop).
// Does not: check permissions (see RPCMethods), wait, or know about other nodes.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "model/method_path.hpp"
#include "registry/generation.hpp"

namespace p2p {

enum class ServiceStatus { starting, running, stopping, stopped, error, failed, pending };
[[nodiscard]] std::string_view status_name(ServiceStatus status) noexcept;

/// What the registry knows of one service. A `stopped` service is listed only while its folder exists.
struct ServiceEntry {
  std::string name;
  std::string folder_name;  ///< another name for calls; empty: none
  ServiceStatus status = ServiceStatus::starting;
  std::string reason;                            ///< why it is not running, shown to callers
  double retry_after = 1;                        ///< seconds, for the caller
  std::chrono::milliseconds startup_wait{2000};  ///< how long a call waits while the service is starting
  GenerationPtr generation;                      ///< null unless it serves
  /// The generation that served until a reload. New calls wait for the next one, each up to its method's
  /// timeout. Only nested calls from inside it still run there.
  GenerationPtr held_generation;
  /// While calls wait: runs those that the service makes in its own name, for example in initialize(), which
  /// the reload itself may wait for. Null: they wait like all others.
  GenerationPtr own_generation;
  /// While `generation` finishes its long calls: the methods whose new calls wait for the next one.
  std::set<std::string> held_methods;

  [[nodiscard]] bool holds(const MethodEntry& method) const {
    return !held_methods.empty() && held_methods.contains(method.name);
  }
  /// Whether new calls wait instead of failing: the service starts, or its next version does.
  [[nodiscard]] bool holds_calls() const noexcept {
    return generation == nullptr && (status == ServiceStatus::starting || held_generation != nullptr);
  }
  /// The generation that describes what callers can count on; null when there is none.
  [[nodiscard]] const GenerationPtr& offered_generation() const noexcept {
    return generation != nullptr ? generation : held_generation;
  }
};

using Services =
    boost::unordered_flat_map<std::string, std::shared_ptr<const ServiceEntry>, NameHash, NameEqual>;

struct RegistrySnapshot {
  std::uint64_t version = 0;
  Services services;
  bool has_folder_names = false;  ///< whether an entry has a `folder_name`

  [[nodiscard]] const ServiceEntry* find(std::string_view service) const noexcept {
    const auto found = services.find(service);
    if (found != services.end()) return found->second.get();
    return has_folder_names ? find_folder(service) : nullptr;
  }

 private:
  [[nodiscard]] const ServiceEntry* find_folder(std::string_view name) const noexcept;
};

class MethodRegistry {
 public:
  /// Called on the publishing thread after each change, with the service's name.
  using Listener = std::move_only_function<void(std::string_view service)>;

  MethodRegistry();

  /// Replaces what is known of the service `entry.name`.
  void publish(ServiceEntry entry);
  /// Removes a service.
  void remove(std::string_view service);

  [[nodiscard]] std::uint64_t version() const noexcept { return version_.load(std::memory_order_acquire); }
  [[nodiscard]] std::shared_ptr<const RegistrySnapshot> snapshot() const;

  /// The listener lives as long as the registry.
  void on_change(Listener listener) { listeners_.push_back(std::move(listener)); }

  /// Paths of the public methods of running services, sorted: what GET /debug/registry shows.
  [[nodiscard]] std::vector<std::string> public_paths() const;

 private:
  friend class RegistryView;
  void replace(std::string_view service, std::shared_ptr<const ServiceEntry> entry);

  mutable std::mutex mutex_;  // guards current_ while it is copied
  std::shared_ptr<const RegistrySnapshot> current_;
  std::atomic<std::uint64_t> version_{0};
  std::vector<Listener> listeners_;
};

/// A loop's cached view of the registry: the last snapshot it saw, refreshed only when the version has
/// changed.
class RegistryView {
 public:
  explicit RegistryView(const MethodRegistry& registry) : registry_(registry), newest_(&registry.version_) {}

  [[nodiscard]] const RegistrySnapshot& get() {
    if (snapshot_ == nullptr || snapshot_->version != newest_->load(std::memory_order_acquire))
      snapshot_ = registry_.snapshot();
    return *snapshot_;
  }

  /// While it lives, `get` returns the same snapshot.
  class Hold {
   public:
    explicit Hold(RegistryView& view) : view_(view) {
      view.held_.store(view.get().version, std::memory_order_relaxed);
      view.newest_ = &view.held_;
    }
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;
    ~Hold() { view_.newest_ = &view_.registry_.version_; }

   private:
    RegistryView& view_;
  };
  [[nodiscard]] Hold hold() { return Hold(*this); }

 private:
  const MethodRegistry& registry_;
  const std::atomic<std::uint64_t>* newest_;  // the registry's version, or held_
  std::atomic<std::uint64_t> held_{0};
  std::shared_ptr<const RegistrySnapshot> snapshot_;
};

/// service_not_found with the nearest known name.
[[nodiscard]] Error no_such_service(const RegistrySnapshot& snapshot, std::string_view service);
/// method_not_found with the most similar name. `public_only`: suggest public methods only.
[[nodiscard]] Error no_such_method(const Generation& generation, std::string_view method, bool public_only);
/// Why a call to a service that is not running has to wait or fail: draining, unavailable, service_not_found.
[[nodiscard]] Error not_running(const ServiceEntry& entry);

}  // namespace p2p
