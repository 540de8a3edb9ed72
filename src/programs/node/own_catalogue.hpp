// OwnCatalogue: the catalogue that this node offers to others: a document for each service with its public methods, and
// an index of them that also says which services do not run or are unhealthy (cluster/catalogue_document.hpp). It is updated when
// services change; only the documents of changed services are written again. While many services start, one after the
// other, the index is announced less and less often, since each time all nodes fetch it.
//
// Nodes of earlier versions fetch one document with all services. Previous ones remain available for ten minutes,
// because those nodes may just have learned their hash.
//
// Threads:  the main loop.
// Lifetime: all constructor arguments outlive it. It stays registered with the method registry.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "bridge/catalogue_view.hpp"
#include "registry/method_registry.hpp"

namespace p2p {

/// The services that do not run, {name: reason}; at most as many as the figures of a node may have.
[[nodiscard]] Value failed_services(const RegistrySnapshot& snapshot);

class OwnCatalogue;
/// Adds `problem` to the services, as ServiceRegistry describes them, that other nodes cannot call.
void add_catalogue_problems(Value& services, const OwnCatalogue* catalogue);

class OwnCatalogue {
 public:
  /// How long changes are collected at first. When they follow each other, each announcement waits for a pause between
  /// them, which is a fifth of `longest_wait` at most.
  static constexpr std::chrono::milliseconds debounce{200};
  /// The longest wait: four times as long after each announcement, until there was none for `quiet_time`. It applies
  /// while services are starting, from the first announcement on.
  static constexpr std::chrono::milliseconds first_wait{1000}, longest_wait{30'000}, quiet_time{20'000};
  /// An announcement costs in proportion to the nodes that get it, so a small cluster waits less than `longest_wait`.
  static constexpr std::chrono::milliseconds wait_per_node{600};
  static constexpr std::chrono::minutes keep_old_for{10};
  static constexpr std::size_t most_kept = 32;  ///< previous versions

  struct ServiceDetails {
    std::function<std::string(std::string_view service)> version;
    std::function<std::int64_t(const MethodEntry&)> timeout_ms;
    std::function<bool(std::string_view service)> has_page = {};
    std::function<bool(std::string_view service)> is_program = {};
    /// Why calls should avoid it; empty: they need not. The text must not change while that lasts.
    std::function<std::string(std::string_view service)> unhealthy_reason = {};
    std::function<Value(std::string_view service)> events = {};  ///< {event: method}
    /// Whether a first health check is about to end. Waiting for it, `debounce` at most, saves a second announcement.
    std::function<bool()> awaits_check = {};
    std::function<std::string(std::string_view service)> folder = {};
    std::function<bool(std::string_view service)> is_moving = {};
    /// The services of which a version that is not exclusive is being stopped. It needs `folder`.
    std::function<std::set<std::string>()> stopping_without_lease = {};
    std::function<std::string(std::string_view service)> package = {};  ///< empty: it was installed by hand
  };
  using CountNodes = std::function<std::size_t()>;
  using Text = std::shared_ptr<const std::string>;
  /// Gets the names of the services and the index with its documents.
  using Changed = std::function<void(std::vector<std::string> services, const CatalogueDocumentPtr&)>;

  /// `changed` is called for each new document, later and from the event loop. `nodes` counts the living ones.
  OwnCatalogue(MethodRegistry& methods, Executor& loop, Log& log, ServiceDetails details, CountNodes nodes,
               Changed changed);
  OwnCatalogue(const OwnCatalogue&) = delete;
  OwnCatalogue& operator=(const OwnCatalogue&) = delete;
  ~OwnCatalogue() { *alive_ = false; }

  /// Gives the member `idle`, which the feature `events` writes and reads: the services that do not run here.
  std::function<Value()> idle_services = [] { return Value(); };

  /// Schedules an update, because something that the document depends on may have changed.
  void schedule_update();
  /// Sets the member `programs`.
  void set_programs(Value programs) {
    programs_ = std::move(programs);
    schedule_update();
  }
  /// The document for nodes of earlier versions with this hash; null when it never existed or is too old.
  [[nodiscard]] Text find(std::string_view hash) const;
  /// The current hash of that document; empty before the first one.
  [[nodiscard]] const std::string& hash() const noexcept { return hash_; }
  /// The services that other nodes cannot call, with the reason.
  [[nodiscard]] const std::map<std::string, std::string>& problems() const noexcept { return problems_; }

 private:
  struct Kept {
    Text text;
    Instant until;  // for previous versions
  };

  /// The document of a service, and what it was made of.
  struct Written {
    std::weak_ptr<Generation> generation;
    std::string settings;  // what the node's configuration adds
    CatalogueDocumentPtr document;
    std::string problem;  // why there is no document
  };

  void update_after_checks(Instant at);
  void update();
  void keep_whole(const std::vector<CatalogueDocumentPtr>& parts, Instant now);
  void forget(Instant now);
  void report_problems(std::map<std::string, std::string> problems);
  [[nodiscard]] bool is_starting() const;
  [[nodiscard]] const Value& failed();
  [[nodiscard]] Value unhealthy() const;
  [[nodiscard]] std::vector<std::string> starting_services() const;
  [[nodiscard]] std::vector<std::string> moving_services() const;
  [[nodiscard]] std::vector<std::string> stopping_services(const std::vector<std::string>& starting) const;
  [[nodiscard]] std::map<std::string, Written, std::less<>> written();
  [[nodiscard]] Written write(const std::string& called, const std::string& name,
                              const GenerationPtr& generation);
  [[nodiscard]] OfferedMethod offered(const MethodEntry& method, const std::string& service) const;

  MethodRegistry& methods_;
  Executor& loop_;
  Log& log_;
  ServiceDetails details_;
  CountNodes nodes_;
  Changed changed_;
  std::map<std::string, Written, std::less<>> written_;  // by service
  std::map<std::string, std::string> problems_;          // by service
  std::map<std::string, Kept, std::less<>> kept_;        // documents for earlier versions, by hash
  std::string hash_, index_hash_;
  Value programs_, idle_;
  Value failed_ = Value::object();                // as announced: {service: reason}
  std::vector<std::string> starting_, stopping_;  // as announced, sorted
  Executor::TimerId timer_ = 0;
  Instant waits_since_{}, last_change_{};
  std::chrono::milliseconds waited_for_checks_{0};
  std::chrono::milliseconds wait_{first_wait};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p
