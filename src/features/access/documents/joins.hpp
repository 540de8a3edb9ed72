// The requests and responses about join tokens and joining.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "etcd/etcd_program.hpp"
#include "fleet/hub_loss.hpp"
#include "model/documents/document.hpp"
#include "pki/enrolment_register.hpp"

namespace p2p {

struct JoinTokenRequest {
  int uses = 1;
  std::optional<std::chrono::seconds> lifetime{};
  bool is_ephemeral = false, is_for_coordinator = false, is_dial_out = false, forbids_calls = false;
  std::optional<Labels> labels{};
  std::optional<std::string> replaces{};

  [[nodiscard]] std::string audit_object() const { return replaces.value_or("").substr(0, 64); }
  static const DocumentType document;
};

struct ShownTerms {
  JoinTerms terms{};
  static const DocumentType document;
};

struct IssuedJoinToken {
  std::string token{}, id{};
  int uses = 0;
  std::chrono::seconds expires_in{};
  ShownTerms shown{};
  std::optional<HubLoss> hub_loss{};
  std::vector<std::string> secrets_granted{}, warnings{};
  static const DocumentType document;
};

struct JoinTokenRow {
  std::string id{}, purpose{};
  int uses_left = 0;
  WallTime expires{};
  ShownTerms shown{};
  std::string user{}, issued_by{};
  static const DocumentType document;
};

struct JoinTokenList {
  std::vector<JoinTokenRow> tokens{};
  static const DocumentType document;
};

/// Reading refuses no member, so that the token is checked first, and every failure counts as a failed login.
struct JoinRequest {
  std::string token_id{}, secret{}, node_id{}, hostname{};
  std::optional<std::string> certificate_request{};
  std::optional<bool> dials_out{};
  std::string role{};
  std::uint16_t port = 8001;  ///< 0: invalid
  bool has_etcd = false, reads_journals = false, permits_databases = false;
  std::optional<std::string> etcd_version{};  ///< release 1.2.0 does not send it

  [[nodiscard]] bool is_of_coordinator() const { return role == "coordinator"; }
  [[nodiscard]] std::string audit_object() const { return node_id.substr(0, 64); }
  static const DocumentType document;
};

struct GrantedJoin {
  std::string cluster_id{}, certificate{}, ca_certificate{}, cluster_key{}, access_table{}, ca_certificates{},
      ca_key{};
  bool permits_databases = false;
  static const DocumentType document;
};

}  // namespace p2p
