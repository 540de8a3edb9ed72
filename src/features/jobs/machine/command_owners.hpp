// CommandOwners: the credentials on which the detached commands of this machine run. It stops a command when its
// credential is revoked, without the job's coordinator. Each has a file, since the commands outlive the node.
//
// Threads: the main loop. Lifetime: `tasks` runs no callback after this object is destroyed.
#pragma once

#include <map>
#include <string>

#include "feature/feature.hpp"
#include "jobs/machine/command_tasks.hpp"

namespace p2p {

class CommandOwners {
 public:
  CommandOwners(NodeContext& node, CommandTasks& tasks);

  /// Call it before the command starts. `credential`: a TokenOrigin, or null.
  void add(const std::string& job, const Value& credential);
  /// Its task may linger until the whole job ends.
  void note_end(const std::string& job);
  void remove(const std::string& job);
  [[nodiscard]] std::vector<std::string> running_jobs() const;
  /// Call it once a second.
  void tick();

 private:
  struct Owner {
    std::optional<TokenOrigin> credential;
    bool is_saved = true, is_stopping = false, has_ended = false;
  };

  [[nodiscard]] std::string file_of(const std::string& job) const;
  void load(const std::string& file);
  [[nodiscard]] Result<void> save(const std::string& job, const TokenOrigin& credential) const;
  void stop(const std::string& job);

  NodeContext& node_;
  CommandTasks& tasks_;
  const std::string folder_;
  std::map<std::string, Owner> owners_;  // by job
};

}  // namespace p2p
