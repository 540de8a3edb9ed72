#include "cli/connection/credential.hpp"

#include "base/files/read_text.hpp"
#include "base/json/json.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "pki/ca_bundle.hpp"
#include "pki/certificate.hpp"
#include "pki/certificate_identity.hpp"
#include "state/network_files.hpp"

namespace p2p {

Credential::Credential(UserLogin login, const std::string& cache_dir, std::string ca_file)
    : login_(std::move(login)), ca_file_(std::move(ca_file)), tokens_(cache_dir, login_.seed.reveal()) {}

Credential::Credential(const ApiKeyText& api_key, const std::string& cache_dir)
    : api_key_(api_key.text()), ca_key_hash_(api_key.ca_key_hash), tokens_(cache_dir, api_key_.reveal()) {}

Result<Secret> Credential::text_for(const std::string& node_uri, WallTime now) const {
  if (!api_key_.empty()) {
    const Result<CertificateIdentity> node = CertificateIdentity::parse(node_uri);
    if (node && node->role == "coordinator") return api_key_.clone();
    return fail(Errc::unauthenticated,
                (node ? node->node_id : std::string("this server")) +
                    " is not the coordinator; only the coordinator accepts API keys",
                Value{{"hint", "connect to the coordinator: --coord HOST:PORT"}});
  }
  SystemRandom random;
  return login_.sign_for(node_uri, random, now);
}

Result<Value> Credential::save_authority(const Value& certificates) const {
  if (ca_file_.empty() || !certificates.is_string()) return Value();
  const std::string &offered = certificates.as_string(), saved = read_text(ca_file_, max_pem_bytes);
  if (offered != saved && is_later_bundle(offered, saved))
    if (auto written = write_secret_file(ca_file_, offered); !written)
      return fail(std::move(written.error()));
  if (split_certificates(offered).size() == 1) return Value();
  const Result<std::string> key = login_.public_key(),
                            newest = public_key_hash(split_certificates(offered).back());
  if (!key || !newest) return fail(key ? newest.error() : key.error());
  return Value{{"public_key", *key}, {"ca_key_hash", *newest}};
}

Result<bool> delete_login(const ClientEnvironment& environment, const std::string& context) {
  if (const auto login = read_login(environment.config_dir, context); login && *login)
    SavedTokens(environment.cache_dir, (*login)->seed.reveal()).remove_all();
  return remove_login(environment.config_dir, context);
}

void use_credential(P2PClient::Settings& settings, CredentialPtr credential, const Clock& clock) {
  SavedTokens::Saved saved = credential->tokens().read(settings.address, clock.wall());
  settings.token = std::move(saved.token);
  settings.token_issuer = std::move(saved.issuer);
  if (!credential->user().empty()) {  // only coordinators take API keys
    settings.subject = credential->user();
    settings.on_nodes = [credential](const Value& document) {
      std::vector<std::string> addresses, coordinators;
      const Value& nodes = document["nodes"];
      for (std::size_t i = 0; i < nodes.size(); ++i) {
        if (nodes[i]["status"] != Value("alive") || nodes[i]["via"].is_array())
          continue;  // via: it dials out
        addresses.push_back(cell_text(Cell::address, nodes[i], {}));
        if (nodes[i]["role"] == Value("coordinator")) coordinators.push_back(addresses.back());
      }
      credential->tokens().write_nodes(addresses);
      credential->tokens().add_coordinators(std::move(coordinators));
    };
  }
  settings.make_credential = [credential, &clock](const std::string& node_uri) {
    return credential->text_for(node_uri, clock.wall());
  };
  settings.on_token = [credential, &clock, address = settings.address](const Value& issued,
                                                                       const std::string& issuer) {
    credential->tokens().write(address, issuer, issued, clock.wall());
    const Result<CertificateIdentity> node = CertificateIdentity::parse(issuer);
    std::vector<std::string> coordinators;
    if (issued["coordinators"].is_array())
      for (const Value& each : issued["coordinators"].as_array()) coordinators.push_back(cell_text(each));
    if (node && node->role == "coordinator") coordinators.push_back(address);  // it may be a host name
    credential->tokens().add_coordinators(std::move(coordinators));
  };
  settings.follow_up = [credential](const Value& issued,
                                    const std::string& issuer) -> std::optional<ClientRequest> {
    const Result<CertificateIdentity> node = CertificateIdentity::parse(issuer);
    if (!node || node->role != "coordinator")
      return std::nullopt;  // a worker must not change what is trusted
    // After a failure the login stays in the list of those that have not moved.
    const Value body = credential->save_authority(issued["ca_certificates"]).value_or(Value());
    if (body.is_null()) return std::nullopt;
    return ClientRequest{.method = "POST", .target = "/auth/ca", .body = json::dump(body)};
  };
}

}  // namespace p2p
