// user_login.cpp reads, writes and signs.
#include "cli/connection/saved_sso.hpp"

#include <memory>

#include "cli/connection/contexts.hpp"
#include "pki/certificate_identity.hpp"

namespace p2p {
namespace {

struct FollowedSso {
  std::string config_dir, context;
  SavedSso first;

  /// The same user's later login in this context, if there is one.
  [[nodiscard]] std::optional<SavedSso> renewed() const {
    std::optional<SavedSso> now = read_saved_sso(config_dir, context);
    if (now && now->login.user == first.login.user && now->login.cluster_id == first.login.cluster_id &&
        now->login.seed.reveal() != first.login.seed.reveal())
      return now;
    return std::nullopt;
  }

  [[nodiscard]] Result<Secret> sign_for(const std::string& node_uri, WallTime now) const {
    const Result<CertificateIdentity> node = CertificateIdentity::parse(node_uri);
    if (node && node->cluster_id == first.login.cluster_id && node->role != "coordinator")
      return fail(
          Errc::unauthenticated,
          node->node_id + " is not a coordinator; only coordinators accept a single sign-on",
          Value{{"hint", "connect to a coordinator, which reaches all nodes: --coord " + coordinator()}});
    SystemRandom random;
    const std::optional<SavedSso> later = renewed();
    return (later ? *later : first).sign_for(node_uri, random, now);
  }

  [[nodiscard]] std::string coordinator() const {
    const Result<Contexts> contexts = read_contexts(config_dir);
    const Result<const SavedContext*> own = contexts ? contexts->find(context) : fail(contexts.error());
    return own ? (*own)->coord : "HOST:PORT";
  }
};

Value only_coordinators(const Value& document) {
  Value kept = Value::array();
  for (std::size_t i = 0; i < document["nodes"].size(); ++i)
    if (document["nodes"][i]["role"] == Value("coordinator")) kept.push_back(document["nodes"][i]);
  return Value{{"nodes", std::move(kept)}};
}

}  // namespace

void use_saved_sso(P2PClient::Settings& settings, const std::string& config_dir, const std::string& context,
                   const Clock& clock) {
  std::optional<SavedSso> saved = read_saved_sso(config_dir, context);
  if (!saved) return;
  const auto sso = std::make_shared<const FollowedSso>(FollowedSso{config_dir, context, *std::move(saved)});
  settings.make_credential = [sso, &clock](const std::string& node_uri) {
    return sso->sign_for(node_uri, clock.wall());
  };
  settings.on_nodes = [save = std::move(settings.on_nodes)](const Value& document) {
    save(only_coordinators(document));
  };
  settings.on_token = [sso, save = std::move(settings.on_token)](const Value& issued,
                                                                 const std::string& issuer) {
    if (!sso->renewed()) save(issued, issuer);  // `logout` deletes only the tokens of the current key
  };
}

}  // namespace p2p
