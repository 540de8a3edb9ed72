#include "cli/connection/user_login.hpp"

#include <cerrno>
#include <cstring>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "auth/jwt.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/toml.hpp"
#include "cli/connection/saved_sso.hpp"
#include "cli/connection/secret_file.hpp"
#include "pki/certificate_identity.hpp"

namespace p2p {
namespace {

constexpr std::size_t seed_bytes = 32, id_bytes = 16;
constexpr std::chrono::seconds signature_lifetime{60};  // the longest that nodes accept

std::string random_bytes(Random& random, std::size_t count) {
  std::string bytes(count, '\0');
  random.fill(std::as_writable_bytes(std::span(bytes)));
  return bytes;
}

std::string login_file(const std::string& config_dir, const std::string& context, const char* extension) {
  return config_dir + "/logins/" + context + extension;
}

std::unexpected<Error> damaged_login(const std::string& path) {
  return fail(Errc::invalid_params, path + ": is damaged, so nobody is logged in",
              Value{{"hint", "log in again: p2p_admin login HOST:PORT --claim TOKEN"}});
}

Result<Secret> sign_assertion(const UserLogin& login, const char* method, const std::string& node_uri,
                              Random& random, WallTime now) {
  const Result<CertificateIdentity> node = CertificateIdentity::parse(node_uri);
  if (!node || node->cluster_id != login.cluster_id)
    return fail(Errc::invalid_params, fmt::format("{} is logged in to the cluster {}, but the node that "
                                                  "responded belongs to {}; check the address, or "
                                                  "choose another login with --context",
                                                  login.user, login.cluster_id.substr(0, 8),
                                                  node ? node->cluster_id.substr(0, 8) : "no cluster"));
  const Result<KeyRing> ring = KeyRing::from_seed(login.seed);
  if (!ring) return fail(ring.error());
  TokenClaims claims;
  claims.subject = login.user;
  claims.jti = base64url(random_bytes(random, id_bytes));
  claims.amr = method;
  claims.role = Role::viewer;  // nodes take the role from their list of users
  claims.issued = claims.not_before = now;
  claims.expires = now + signature_lifetime;
  Result<std::string> text =
      sign_token(claims, *ring, {.issuer = "p2p://" + login.cluster_id, .audience = node_uri});
  return text ? Result<Secret>(Secret(*std::move(text))) : fail(text.error());
}

/// Sets `sso_port` if the file has one.
Result<std::optional<UserLogin>> read_login_file(const std::string& config_dir, const std::string& context,
                                                 std::optional<std::uint16_t>& sso_port) {
  const std::string path = login_file(config_dir, context, ".toml");
  if (config_dir.empty() || (::access(path.c_str(), F_OK) != 0 && errno == ENOENT)) return std::nullopt;
  const Result<Secret> text = read_secret_file(path);
  if (!text) return fail(text.error());
  const Result<TomlNode> table = read_toml(text->reveal());
  if (!table) return damaged_login(path);
  const auto member = [&](const char* name) {
    const TomlNode* const node = table->find(name);
    return node != nullptr && node->value.is_string() ? node->value.as_string() : std::string();
  };
  UserLogin login{member("user"), member("cluster"), Secret(from_base64url(member("key")).value_or(""))};
  if (login.user.empty() || login.cluster_id.empty() || login.seed.size() != seed_bytes)
    return damaged_login(path);
  if (const TomlNode* const port = table->find("sso_port")) {
    if (port->value.kind() != Value::Kind::integer || !std::in_range<std::uint16_t>(port->value.as_int()))
      return damaged_login(path);
    sso_port = static_cast<std::uint16_t>(port->value.as_int());
  }
  return login;
}

Result<std::string> write_login_files(const std::string& config_dir, const std::string& context,
                                      const UserLogin& login, const std::string& ca_certificate,
                                      std::string_view further_lines) {
  const std::string certificate_path = login_certificate(config_dir, context);
  if (auto written = write_secret_file(certificate_path, ca_certificate); !written)
    return fail(written.error());
  const std::string text = fmt::format(
      "# Written by 'p2p_admin login'. Contains a private key: keep its mode at 0600.\n"
      "user = {}\ncluster = {}\nkey = {}\n{}",
      toml_text(Value(login.user)), toml_text(Value(login.cluster_id)),
      toml_text(Value(base64url(login.seed.reveal()))), further_lines);
  if (auto written = write_secret_file(login_file(config_dir, context, ".toml"), text); !written)
    return fail(written.error());
  return certificate_path;
}

}  // namespace

UserLogin UserLogin::make(Random& random) {
  UserLogin login;
  login.seed = Secret(random_bytes(random, seed_bytes));
  return login;
}

Result<std::string> UserLogin::public_key() const {
  const Result<KeyRing> ring = KeyRing::from_seed(seed);
  if (!ring) return fail(ring.error());
  return base64url(ring->public_key());
}

Result<Secret> UserLogin::sign_for(const std::string& node_uri, Random& random, WallTime now) const {
  return sign_assertion(*this, "key", node_uri, random, now);
}

Result<Secret> SavedSso::sign_for(const std::string& node_uri, Random& random, WallTime now) const {
  return sign_assertion(login, "sso", node_uri, random, now);
}

Result<std::optional<UserLogin>> read_login(const std::string& config_dir, const std::string& context) {
  std::optional<std::uint16_t> sso_port;
  return read_login_file(config_dir, context, sso_port);
}

std::optional<SavedSso> read_saved_sso(const std::string& config_dir, const std::string& context) {
  std::optional<std::uint16_t> port;
  std::optional<UserLogin> login = read_login_file(config_dir, context, port).value_or(std::nullopt);
  if (!login || !port) return std::nullopt;
  return SavedSso{*std::move(login), *port};
}

Result<std::string> write_login(const std::string& config_dir, const std::string& context,
                                const UserLogin& login, const std::string& ca_certificate) {
  return write_login_files(config_dir, context, login, ca_certificate, {});
}

Result<std::string> write_saved_sso(const std::string& config_dir, const std::string& context,
                                    const SavedSso& saved, const std::string& ca_certificate) {
  return write_login_files(config_dir, context, saved.login, ca_certificate,
                           fmt::format("sso_port = {}\n", saved.port));
}

std::string login_certificate(const std::string& config_dir, const std::string& context) {
  return login_file(config_dir, context, ".pem");
}

Result<bool> remove_login(const std::string& config_dir, const std::string& context) {
  const std::string path = login_file(config_dir, context, ".toml");
  if (::unlink(path.c_str()) == 0) return true;
  if (errno == ENOENT) return false;
  return fail(Errc::invalid_params, fmt::format("{}: cannot be deleted: {}", path, ::strerror(errno)));
}

}  // namespace p2p
