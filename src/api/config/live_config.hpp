// LiveConfig: the configuration of a running node. SIGHUP reads it again: settings that can change at run
// time take effect, the others are logged and wait for a restart. If the new configuration has an error,
// nothing changes, and `refusal` says so until it is corrected.
//
// Threads:  the loop; the files are read on the pool, because a disk may hang.
// Lifetime: loop and log outlive it.
#pragma once

#include <functional>
#include <memory>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "config/config_change.hpp"

namespace p2p {

/// Reads flags, environment and files. Runs on a thread of the pool, once at a time.
using ReadConfig = std::function<Result<Config>()>;

class LiveConfig {
 public:
  /// If `read` is empty, the configuration cannot change.
  LiveConfig(Config config, ReadConfig read, Executor& loop, Log& log)
      : config_(std::move(config)), read_(std::move(read)), loop_(loop), log_(log) {}
  LiveConfig(const LiveConfig&) = delete;
  LiveConfig& operator=(const LiveConfig&) = delete;

  [[nodiscard]] const Config& current() const noexcept { return config_; }

  /// `apply` updates the parts of the node from `current()`. It runs after each successful reload, with the
  /// differences.
  using Apply = std::function<void(const std::vector<ConfigChange>&)>;
  void on_change(Apply apply) { apply_ = std::move(apply); }

  /// A call during a reload causes another reload after it.
  void reload();
  /// Where the configuration that was refused is wrong: "/etc/p2p_admin/config.toml:3"; empty: none was, or it has been
  /// corrected. It has no values, since every user may see it.
  [[nodiscard]] const std::string& refusal() const noexcept { return refusal_; }
  /// Call it once a second: after a refusal it checks whether the files have been corrected, and applies nothing.
  void tick();
  /// Reads the configuration as the next start would, and applies nothing. `done` gets a text like `refusal`.
  void check(const std::function<void(const std::string& mistake)>& done);

 private:
  void on_checked(const Result<Config>& checked);
  void on_read(Result<Config> reloaded);
  void report_to_systemd();
  void log_changes(const std::vector<ConfigChange>& changes) const;

  Config config_;
  ReadConfig read_;
  Executor& loop_;
  Log& log_;
  Apply apply_;
  std::string refusal_;
  std::size_t reloads_ = 0;
  bool reading_ = false, reload_pending_ = false;
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

/// One line for each error in a configuration that could not be read.
[[nodiscard]] std::vector<std::string> config_errors(const Error& error);

}  // namespace p2p
