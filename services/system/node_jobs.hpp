// NodeJobs: the jobs that this node keeps: commands on many nodes, for POST /jobs. The node implements it
// (src/features/jobs/jobs.hpp); the service `system` reads it for the methods with which other nodes get at these jobs.
//
// A job is the document of GET /jobs/{id}.
//
// Threads: the main loop, unless a function says otherwise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <p2p/service.hpp>

#include "detached_commands.hpp"

namespace system_service {

/// What a job has printed, from the oldest to the newest row.
class JobRows {
 public:
  virtual ~JobRows() = default;
  /// The next rows of GET /jobs/{id}/output, a few thousand at most; empty when there are none at the moment. Reads a
  /// file: any thread, one at a time. Throws Error.
  [[nodiscard]] virtual std::vector<p2p::Value> next() = 0;
  /// The position behind the last row, also of rows that were passed over. As for `next`.
  [[nodiscard]] virtual std::int64_t position() const = 0;
  /// Whether the job has ended and all of its rows were read.
  [[nodiscard]] virtual bool has_ended() const = 0;
  /// Calls `callback` on the main loop when there may be new rows, at once if there are. An empty one ends
  /// that; call it before the object goes.
  virtual void notify(std::function<void()> callback) = 0;
};

enum class JobFormat {
  lines,   ///< a row for each line
  chunks,  ///< a row for each chunk, with its bytes in base64
  bytes    ///< the same with the bytes as an attachment
};

struct JobQuery {
  std::int64_t after = 0;  ///< a position
  std::string node;        ///< only rows of this node; empty: all
  bool follow = false;     ///< also the rows that tell of nodes and of the end
  JobFormat format = JobFormat::lines;
  /// Names a follower that will return after a broken connection. Without `follow`, it says that it has left for good.
  std::string reader{};
};

/// How the node controls the commands that one instance of `system` runs on this machine.
struct CommandHooks {
  std::function<void()> stop;  ///< ends the commands of jobs, when the node begins to stop
  std::function<bool()>
      has_admin_work;  ///< whether the end of the instance would end a command, or lose its outcome
  std::function<void(bool is_closed)> set_closed;  ///< a closed instance starts no commands of administrators
  std::function<std::vector<std::string>()> running_jobs{};
};

class NodeJobs {
 public:
  /// Throws Error not_found, as the next three do.
  [[nodiscard]] virtual p2p::Value find(const std::string& job) const = 0;
  /// The body of the request that started it.
  [[nodiscard]] virtual p2p::Value request_of(const std::string& job) const = 0;
  [[nodiscard]] virtual std::shared_ptr<JobRows> read(const std::string& job, JobQuery query) = 0;
  virtual p2p::Value cancel(const p2p::Context& call, const std::string& job) = 0;
  /// As `request_of`, but for clients.
  [[nodiscard]] virtual p2p::Value shown_request(const std::string& job) const = 0;
  /// `options`: the body of POST /jobs/{id}/retry.
  virtual void retry(const p2p::Context& call, const std::string& job, const p2p::Value& options,
                     DetachedCommands::Reply reply) = 0;
  /// Calls `end` if the token behind `call` is revoked while the result exists. The calls of a job have none, since they
  /// must still stop and read its commands then; for them `credential` counts, the parameter of start_command.
  [[nodiscard]] virtual std::shared_ptr<const void> when_revoked(const p2p::Context& call,
                                                                 const p2p::Value& credential,
                                                                 std::function<void()> end) = 0;
  /// Throws invalid_params if `credential` is malformed.
  [[nodiscard]] virtual bool is_revoked(const p2p::Value& credential) const = 0;
  /// Whether the token behind `call` can be revoked, as above.
  [[nodiscard]] virtual bool is_revocable(const p2p::Context& call) const = 0;
  /// Whether a rule has admitted `call`, and not the role of its caller.
  [[nodiscard]] virtual bool is_by_rule(const p2p::Context& call) const = 0;
  /// Whether `call` belongs to the job of a runbook, whose account and work an administrator has chosen.
  [[nodiscard]] virtual bool is_of_runbook(const p2p::Context& call) const = 0;
  /// A call that a rule has admitted sees only the jobs of its user. The first throws not_found for those of others.
  virtual void check_visible(const p2p::Context& call, const std::string& job) const = 0;
  /// Newest first, without their `nodes`. With `node`, only the jobs that selected it, and `nodes` has its row.
  [[nodiscard]] virtual std::vector<p2p::Value> list_visible(const p2p::Context& call,
                                                             const std::string& node) const = 0;
  /// Null when the node has none.
  [[nodiscard]] virtual DetachedCommands* detached() const = 0;
  /// During a reload there are two instances. Each removes its hooks before it is destroyed.
  virtual void add_hooks(const void* instance, CommandHooks hooks) = 0;
  virtual void remove_hooks(const void* instance) = 0;

 protected:
  ~NodeJobs() = default;
};

/// Gives the built-in service `system` the jobs of its node. Call it before the service starts.
void set_node_jobs(p2p::BaseService& system, NodeJobs& jobs);

}  // namespace system_service
