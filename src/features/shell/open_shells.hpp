// OpenShells: the shells that run on this node, and whose they are. It starts them, lets only their users attach again,
// ends them when that user's access is revoked or their single sign-on expires, and writes the audit record `shell.end`.
//
// Each shell has ID.sock and ID.json in `run/shells` of the node's folder, from which a restarted node learns of it.
//
// Threads: the main loop. Lifetime: the shells continue when it is destroyed.
#pragma once

#include <map>

#include "channel/channel_host.hpp"
#include "feature/feature.hpp"
#include "shell/recording_files.hpp"

namespace p2p {

class OpenShells {
 public:
  /// Each may hold 8 MiB of output in memory, and 64 MiB on disk.
  static constexpr std::size_t max_shells = 64;

  OpenShells(NodeContext& node, RecordingFiles recordings);

  /// `service`: in whose environment it runs; empty: none.
  void start(const ChannelRequest& request, const std::string& service, SocketDone done);
  [[nodiscard]] Result<UniqueFd> attach(const std::string& id, const ChannelRequest& request);
  /// Call it once a second. Returns whether a shell has ended.
  bool check();

 private:
  struct Owner {
    std::string subject, account;
    /// Of the first and of the latest connection. Revoking either ends the shell.
    std::optional<TokenOrigin> opened_with{}, attached_with{};
    Role role = Role::admin;
    std::string service{};
  };

  void load(const std::string& id);
  [[nodiscard]] Result<void> save(const std::string& id, const Owner& owner) const;
  [[nodiscard]] Result<std::vector<UniqueFd>> create_files(const std::string& id, const Owner& owner) const;
  void remove_files(const std::string& id) const;
  [[nodiscard]] bool is_revoked(const Owner& owner) const;
  [[nodiscard]] bool has_ended(const std::string& id) const;
  void kill(const std::string& id, const char* why) const;
  void record_end(const std::string& id, const Owner& owner) const;
  [[nodiscard]] std::string path(const std::string& id, std::string_view extension) const;

  NodeContext& node_;
  const RecordingFiles recordings_;
  const std::string folder_;  // in the state directory
  std::map<std::string, Owner> shells_;
};

}  // namespace p2p
