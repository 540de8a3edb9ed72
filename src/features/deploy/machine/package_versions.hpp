// PackageVersions: ServiceVersions with packages from the state directory and from other nodes. Changes run one after
// another.
//
// Threads:  the loop's; the disk is used on the pool.
// Lifetime: the loop and the log outlive it. After its destruction no callback runs.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/log/log.hpp"
#include "deploy/machine/service_folders.hpp"
#include "deploy/machine/service_versions.hpp"
#include "deploy/packages/package_fetches.hpp"

namespace p2p {

class PackageVersions final : public ServiceVersions {
 public:
  /// Other nodes may share the services folder: their changes are seen after this time.
  static constexpr std::chrono::seconds look_interval{5};
  static constexpr std::chrono::minutes keep_interval{30};  ///< packages are looked through as often

  struct Hooks {
    /// A version was installed or, without a package, removed.
    std::function<void(const std::string& service, const std::string& package)> changed;
    /// Packages that other nodes need, besides those that are installed here. May be null.
    std::function<std::vector<std::string>()> also_needed{};
    /// Whether that version is deployed without facts about its program. It is then refused if it has a release command,
    /// since that has not run. May be null.
    std::function<bool(const std::string& service, const std::string& package)> is_unread{};
  };

  PackageVersions(Executor& loop, Log& log, ServiceFolders folders, PackageStore store,
                  PackageSources sources, Hooks hooks);
  ~PackageVersions() override;

  /// Reads the installed versions on this thread, and finishes on the pool what a crash has interrupted.
  void start();
  [[nodiscard]] PackageFetches& fetches() noexcept { return fetches_; }

  void install(std::string service, std::string package, bool replace, Done done) override;
  void restore(std::string service, std::string package, bool gets_account, Restored done) override;
  void remove(std::string service, Removal what, Done done) override;
  [[nodiscard]] std::vector<Installed> installed() const override { return installed_; }
  [[nodiscard]] std::uint64_t fetch_progress(const std::string& package) const override {
    return fetches_.progress(package);
  }

 private:
  using Change = Result<ServiceFolders::Change>;
  struct Task {
    std::string service, package;  // no package: remove it
    bool replace = false, restore = false, gets_account = false, was_fetched = false;
    Removal removal = Removal::of_folder;
    Result<void> fetched{};
    Restored done;
  };
  void add(Task task);
  void run_next();
  void on_changed(Task task, Change change);
  void report(const Task& task, const ServiceFolders::Change& change);
  void look();
  void keep_packages();

  Executor& loop_;
  Log& log_;
  ServiceFolders folders_;
  PackageStore store_;
  PackageFetches fetches_;
  Hooks hooks_;
  std::vector<Installed> installed_;
  using EditCaches = std::map<std::string, ServiceFolders::EditCache>;
  std::shared_ptr<EditCaches> edit_caches_ =
      std::make_shared<EditCaches>();  // only `look` uses it, on the pool
  std::uint64_t tasks_done_ = 0, tasks_at_look_ = 0;
  Instant changed_at_ = Instant::min();          // of the last installation or removal
  std::map<std::string, std::string> reported_;  // service -> package
  std::deque<Task> tasks_;
  bool busy_ = false;
  Executor::TimerId look_timer_ = 0, keep_timer_ = 0;
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
