// The requests and responses of single sign-on.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "access/documents/rules.hpp"
#include "access/documents/users.hpp"
#include "access/sso/sso_table.hpp"

namespace p2p {

/// Where the provider sends a browser back to, after one of the provider's `urls`.
inline constexpr const char* sso_page_path = "/ui/callback.html";
/// Where it sends the browser of `p2p_admin login`: http://127.0.0.1:PORT/callback.
inline constexpr std::uint16_t sso_default_port = 8019;
[[nodiscard]] std::string sso_loopback_address(std::uint16_t port);

/// What the login key signs to finish an attempt.
[[nodiscard]] std::string sso_signed_text(std::string_view state, std::string_view code);

/// Members that are absent keep their values.
struct SsoSettings {
  std::optional<std::string> issuer{}, client_id{}, client_secret{}, ca{}, name_claim{}, groups_claim{};
  std::optional<std::vector<std::string>> urls{}, scopes{};

  /// The result of this request, or invalid_params. `old` may be null.
  [[nodiscard]] Result<SsoProvider> applied_to(const SsoProvider* old) const;
  static const DocumentType document;
};

struct SsoStatus {
  std::optional<SsoProvider> provider{};
  bool has_client_secret = false, has_ca = false;
  std::vector<std::string> redirect_uris{};
  std::string ca_hash{}, login_command{};
  std::size_t logins = 0;
  std::vector<std::string> warnings{};
  // After a change:
  bool has_changed_table = false;
  Confirmations confirmations{};
  std::vector<std::string> ended_work{};
  Differences differences{};  ///< for the audit record
  static const DocumentType document;
};

/// What anyone may know.
struct SsoOffer {
  bool is_enabled = false;
  std::string issuer{};
  std::vector<std::string> urls{};
  static const DocumentType document;
};

struct SsoStart {
  std::string public_key{}, replaces{};  ///< 32 bytes each
  std::string redirect_uri{}, device{};
  static const DocumentType document;
};

struct SsoStarted {
  std::string state{}, authorization_url{};
  std::chrono::seconds expires_in{};
  static const DocumentType document;
};

/// Reading refuses no member, so that every failure is audited.
struct SsoFinish {
  std::string state{}, code{}, iss{}, error{}, error_description{}, signature{};
  static const DocumentType document;
};

struct SsoOutcome {
  bool is_allowed = true;  ///< false only in a dry run
  GrantedLogin login{};
  WallTime expires{};
  std::vector<std::string> groups{}, warnings{};
  // Only in a dry run:
  std::string refusal{}, hint{};
  Value claims{};
  std::vector<RuleRow> rules{};
  static const DocumentType document;
};

}  // namespace p2p
