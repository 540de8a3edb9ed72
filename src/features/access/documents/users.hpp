// The requests and responses about users, their tokens and the keys of the cluster.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "auth/user.hpp"
#include "feature/impact_report.hpp"
#include "fleet/hub_loss.hpp"
#include "fleet/replicated_table.hpp"
#include "model/differences.hpp"
#include "model/documents/document.hpp"
#include "model/left_behind.hpp"

namespace p2p {

/// The response to a revocation or a rotation. Each route sets the members that apply to it.
struct AccessChange {
  std::string name{}, revoked{}, key{}, node_id{};
  std::optional<bool> is_user{};
  bool is_removed = false;
  std::vector<std::string> ended_tokens{};
  Confirmations confirmations{};
  std::vector<std::string> schedules{}, off_since_upgrade{};
  std::optional<HubLoss> hub_loss{};
  ServiceImpact impact{};
  std::optional<Role> old_role{}, role{};  ///< of `name`
  bool is_blocked = false;
  std::string device_of{};
  std::vector<std::string> ended_work{};
  std::vector<LeftBehind> left_behind{};
  std::string digest{};
  // Not members of the response:
  std::vector<std::string> warnings{};  ///< the route adds them to those of `impact`
  Differences differences{};
  static const DocumentType document;
};

struct ApiKeyRow {
  std::string id{};
  std::optional<WallTime> expires{};
  std::string created_by{};
  static const DocumentType document;
};

struct DeviceRow {
  std::string id{}, name{}, invited_by{};
  std::optional<WallTime> logged_in{}, expires{};
  static const DocumentType document;
};

/// What Device::name keeps of the name that a client has sent.
[[nodiscard]] std::string device_name(std::string_view sent);

struct UserRow {
  enum class Kind : std::uint8_t { local, sso, group };
  std::string name{};
  Role role = Role::none;
  WallTime created{};
  std::size_t keys = 0;
  std::vector<ApiKeyRow> api_keys{};
  Kind kind = Kind::local;
  std::string created_by{};
  std::vector<DeviceRow> devices{};
  std::string claim_value{};
  std::optional<Role> own_role{};
  std::optional<bool> has_logged_in{};
  std::vector<std::string> groups{}, members{}, warnings{};
  std::string digest{};
  static const DocumentType document;
};

struct UserList {
  std::vector<UserRow> users{};
  std::vector<std::string> blocked{}, removed{};
  static const DocumentType document;
};

struct UserRequest {
  std::string name{};
  std::optional<std::string> role{};
  bool wants_api_key = false;
  std::optional<std::chrono::seconds> lifetime{};
  bool wants_sso = false;
  std::string claim_value{};
  bool invites = true;

  [[nodiscard]] bool is_for_sso() const noexcept { return wants_sso || name.starts_with(group_prefix); }
  [[nodiscard]] Result<void> validate() const;
  [[nodiscard]] std::string audit_object() const { return name.substr(0, 64); }
  static const DocumentType document;
};

struct UserUpdate {
  std::optional<Role> role{};
  std::optional<std::string> claim_value{};

  [[nodiscard]] Result<void> validate() const;
  static const DocumentType document;
};

struct UserCredential {
  std::string name{};
  Role role = Role::none;
  std::string claim{}, api_key{};  ///< one of the two; neither for single sign-on
  std::chrono::seconds expires_in{};
  std::optional<WallTime> expires{};
  bool has_changed_table = false;
  Confirmations confirmations{};
  std::vector<std::string> warnings{};
  std::string browser_address{}, digest{};
  Differences differences{};  ///< for the audit record
  static const DocumentType document;
};

/// Reading refuses no member, so that the token is checked first, and every failure counts as a failed login.
struct LoginRequest {
  std::string token_id{}, secret{}, public_key{}, name{}, device{};

  [[nodiscard]] std::string audit_object() const { return token_id.substr(0, 64); }
  static const DocumentType document;
};

struct GrantedLogin {
  std::string user{};
  Role role = Role::none;
  std::string cluster_id{}, audience{}, ca_certificate{}, ca_certificates{};
  Confirmations confirmations{};
  // For the audit record:
  Device device{};
  Differences differences{};
  static const DocumentType document;
};

struct RevocationRequest {
  std::string token{}, id{}, subject{};

  [[nodiscard]] std::string audit_object() const { return subject.substr(0, 64); }
  static const DocumentType document;
};

struct KeyRotationRequest {
  enum class Key : std::uint8_t { jwt, gossip };
  Key key = Key::jwt;

  [[nodiscard]] std::string audit_object() const { return key == Key::jwt ? "jwt" : "gossip"; }
  static const DocumentType document;
};

}  // namespace p2p
