// FirstContact: the requests of a login, by somebody who knows only an address and the hash of the CA's key. They are sent
// to a coordinator of that cluster and to nobody else. A worker at the address names the coordinator.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "cli/cli_context.hpp"
#include "cli/connection/user_login.hpp"
#include "net/loop/loop.hpp"
#include "net/tls/tls_context.hpp"

namespace p2p {

struct GrantedAccess {
  std::string address;  ///< HOST:PORT of the coordinator
  UserLogin login;
  std::string role;
  std::string ca_certificate;  ///< PEM
};

class FirstContact {
 public:
  struct Settings {
    std::string address, ca_key_hash;
    std::chrono::milliseconds timeout{30'000};  ///< of each request
    std::string other_cluster_hint{};           ///< for a server that has another CA
  };
  FirstContact(CliContext& cli, Settings settings) : cli_(cli), settings_(std::move(settings)) {}

  /// Each request has a connection of its own.
  [[nodiscard]] Result<Value> post(const std::string& target, const Value& body);
  [[nodiscard]] Result<Value> get(const std::string& target);
  /// Completes `login` with the node's response; nothing if that is not valid.
  [[nodiscard]] std::optional<GrantedAccess> read_access(const Value& response, UserLogin login) const;

  /// These two are the coordinator's, once a request has reached it.
  [[nodiscard]] const std::string& address() const noexcept { return settings_.address; }
  [[nodiscard]] const std::string& cluster_id() const noexcept { return cluster_id_; }

 private:
  using ServerCheck = std::function<Result<void>(const TlsPeer&)>;
  [[nodiscard]] Result<Value> send(const std::string& target, const std::string& body);
  [[nodiscard]] Result<Value> send_checked(const std::string& target, const std::string& body,
                                           ServerCheck check);
  [[nodiscard]] std::string find_coordinator();

  CliContext& cli_;
  Settings settings_;
  std::string cluster_id_;
};

/// What the cluster calls this machine in a user's list of devices.
[[nodiscard]] std::string own_device_name();

}  // namespace p2p
