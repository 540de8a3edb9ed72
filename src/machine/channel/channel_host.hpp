// ChannelHost: what features need to serve channels. A feature adds a kind while it is installed:
//
//   node.channels.add({.name = "files", .open = [&node](const ChannelRequest& request, SocketDone done) {
//     node.channels.start_task({.kind = "files", .user = request.user, .params = request.params}, std::move(done));
//   }});
//
// The feature `gateway` does the rest for every kind: it checks the caller, writes the audit records, reaches the node,
// relays the bytes, and closes the channel when the caller's access is revoked.
//
// Threads:  the main loop. Each channel is relayed on a thread of its own, so that bulk data does not delay calls.
// Lifetime: a Relay must not outlive the loop. Tasks continue when the node stops.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/threads/executor.hpp"
#include "channel/splice.hpp"
#include "model/caller.hpp"

namespace p2p {

/// Gets a connected Unix socket.
using SocketDone = std::move_only_function<void(Result<UniqueFd>)>;

/// The service in whose environment a task runs. The task's process has that service's account and limits. It starts in the
/// service's working folder, and its own environment is the service's, including DATA_DIR. TaskContext::service
/// has the secrets to mask. The service can interfere with the task, so trust the task's messages no more than the service, and
/// pass it no descriptor that the service must not have.
struct TaskService {
  std::string name;
  /// A folder with the files of another version, which the node can read. Empty: the installed version.
  std::string other_version{};
  /// The task gets only the account and DATA_DIR, so the service's files and variables may be missing or broken. Where there
  /// is no data yet, the installed or deployed service.toml decides the account. Only such a task starts while the service is
  /// held for a backup or restore.
  bool needs_only_data = false;
  /// An administrator has chosen this very machine. The task then starts even if a stateful copy awaits its lost data, and gets
  /// the variable P2P_WARNING.
  bool may_fill_lost_data = false;
  /// Lets ChannelHost::kill_task find it, also after a restart of the node. Two tasks never have the same one; 0: none.
  std::uint32_t number = 0;
  /// Is asked when the slow part of the start is over. If it returns true, the start fails.
  std::function<bool()> is_cancelled{};
  /// Set for a user who has only a rule for `own:`, to the services that this user owns here. The task then starts only
  /// under the service's own account, and only if the version could have been deployed by that user.
  std::optional<std::vector<std::string>> owned_services{};
};

struct TaskRequest {
  std::string kind;
  /// The account, which needs the root socket or a node that runs as root. Empty: the node's own, inside its sandbox.
  std::string user{};
  Value params = Value::object();        ///< at most 1 MiB as JSON
  std::vector<UniqueFd> descriptors{};   ///< at most 4
  bool is_by_rule = false;               ///< the task is refused if `user` has the uid of the node
  std::optional<TaskService> service{};  ///< excludes `user`
};

struct ChannelRequest {
  std::string id;           ///< unique; letters and digits. The audit records of both nodes have it
  std::string node;         ///< where the channel ends
  std::string user;         ///< of `--as`; empty: none
  Value params;             ///< an object, not checked yet. It is recorded in the audit log
  CallerPtr caller;         ///< an admin, or a user whom ChannelKind::admit has admitted
  bool is_relayed = false;  ///< it comes from the coordinator, and not from a client

  [[nodiscard]] bool is_by_rule() const { return caller->role != Role::admin; }
};

struct ChannelKind {
  std::string name;
  /// On the node where the channel ends. `done` gets the socket to which the channel is relayed. An error becomes the
  /// HTTP response. The request is valid during the call.
  std::function<void(const ChannelRequest& request, SocketDone done)> open;
  /// On the node that the client is connected to, after the audit record. It may add to `params`.
  std::function<Result<void>(ChannelRequest& request)> prepare{};
  /// On both nodes, first of all, for a caller who is not an admin: returns what Rights::admit does. Without it, only admins
  /// may open this kind.
  std::function<Result<CallerPtr>(const ChannelRequest& request)> admit{};
  /// Opening has no effect by itself, so it may use a kept connection to its node, and is repeated if that turns out broken.
  bool may_open_twice = false;
  bool outlives_login = false;  ///< it belongs to a job, and so stays open when a single sign-on expires
};

class ChannelHost {
 public:
  /// Starts `command` in the service's environment, with `input` as its stdin.
  using StartInService =
      std::function<void(const TaskService& service, std::vector<std::string> command, UniqueFd input,
                         std::move_only_function<void(Result<void>)> started)>;
  using KillInService = std::function<void(const TaskService& service)>;

  /// `program`: the path of p2p_admin, with p2p_as_root beside it.
  ChannelHost(Executor& loop, std::string program, StartInService start_in_service = {},
              KillInService kill_in_service = {});
  ChannelHost(const ChannelHost&) = delete;
  ChannelHost& operator=(const ChannelHost&) = delete;
  ~ChannelHost() = default;

  void add(ChannelKind kind) { kinds_.push_back(std::move(kind)); }
  /// Null when it is unknown.
  [[nodiscard]] const ChannelKind* find(std::string_view kind) const;

  /// Starts a task (task.hpp). `done` gets the other end of its channel once it runs as the user. After an error its
  /// function has not run. forbidden says how to enable the root socket. In a service's environment, the start can take
  /// minutes if Python packages must be installed, and service_not_found says that this machine does not have the service.
  void start_task(TaskRequest request, SocketDone done);

  /// Kills all processes of the task with this `name` and `number`, if it exists.
  void kill_task(const TaskService& service) const {
    if (kill_in_service_) kill_in_service_(service);
  }

  /// Closes both sockets when it is destroyed; `on_end` then does not run.
  using Relay = std::shared_ptr<const void>;
  /// Copies bytes between two sockets until one of them closes. `on_end` may destroy the Relay.
  [[nodiscard]] Relay relay(SpliceEnd first, SpliceEnd second,
                            std::function<void(const SpliceTotals&)> on_end);

 private:
  /// Each occupies a thread of the node's pool, which has five.
  static constexpr int max_launching = 2;
  using Launch = std::move_only_function<Result<UniqueFd>()>;
  void start_service_task(TaskRequest request, SocketDone done);
  void launch(Launch work, SocketDone done);
  void launch_next();

  Executor& loop_;
  const std::string program_;
  const StartInService start_in_service_;
  const KillInService kill_in_service_;
  std::vector<ChannelKind> kinds_;
  std::deque<std::pair<Launch, SocketDone>> waiting_;
  int launching_ = 0;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
