// IdleSubscriptions: what the service.toml of this node's services that do not run subscribes to. The registry keeps no
// settings of such a service. The files are read on the pool, and again every few seconds.
//
// Threads: the main loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/threads/executor.hpp"

namespace p2p {

class IdleSubscriptions {
 public:
  using Events = std::optional<std::vector<std::string>>;

  IdleSubscriptions(Executor& loop, std::string services_dir, std::function<void()> changed)
      : loop_(loop), services_dir_(std::move(services_dir)), changed_(std::move(changed)) {}

  /// Reads the files of these folders if that is due, and forgets all others.
  void follow(const std::set<std::string>& folders);
  /// None if the file is invalid, or has not been read yet.
  [[nodiscard]] Events of(const std::string& folder) const;
  [[nodiscard]] bool is_reading() const { return is_reading_; }

 private:
  Executor& loop_;
  const std::string services_dir_;
  const std::function<void()> changed_;
  std::map<std::string, Events> by_folder_;
  Instant next_read_{};
  bool is_reading_ = false;
  const std::shared_ptr<IdleSubscriptions*> alive_ = std::make_shared<IdleSubscriptions*>(this);
};

}  // namespace p2p
