#include "auth/authenticator.hpp"

#include <array>
#include <cstddef>
#include <memory>
#include <span>
#include <utility>

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

std::string make_jti(Random& random) {
  std::array<char, 16> bytes{};
  random.fill(std::as_writable_bytes(std::span(bytes)));
  return hex({bytes.data(), bytes.size()});
}

Caller caller_of(TokenClaims claims) {
  return {.subject = std::move(claims.subject),
          .role = claims.role,
          .jti = std::move(claims.jti),
          .amr = std::move(claims.amr),
          .scopes = std::move(claims.scopes),
          .expires = claims.expires,
          .user_id = claims.user_id};
}

}  // namespace

std::string PeerRequest::hash() const {
  Sha256 sum;
  sum.add(method).add(" ").add(target).add("\n").add(body);
  return base64url(as_text(sum.finish()));
}

std::string peer_audience(std::string_view node_id, std::string_view inst) {
  return std::string("p2p-node:").append(node_id).append(":").append(inst);
}

Authenticator::Authenticator(KeyRing keys, std::string_view cluster_id, Random& random)
    : keys_(std::move(keys)),
      rules_{.issuer = "p2p://" + std::string(cluster_id)},
      random_(random),
      cache_(random.next()) {}

Result<CallerPtr> Authenticator::authenticate(std::string_view token, WallTime now) {
  if (CallerPtr known = cache_.find(token, now)) return known;
  return verify(token, now);
}

Result<CallerPtr> Authenticator::verify(std::string_view token, WallTime now) {
  auto claims = verify_token(token, keys_, rules_, now);
  if (!claims) return fail(std::move(claims.error()));
  TokenOrigin credential{claims->subject, claims->jti, claims->issued, claims->epoch,
                         std::move(claims->ancestors)};
  credential.login_ends = claims->login_ends;
  if (table_ && table_->is_revoked(credential)) return fail(Errc::unauthenticated, "revoked");
  const auto caller = std::make_shared<Caller>(caller_of(std::move(*claims)));
  caller->credential = std::move(credential);
  cache_.put(token, caller, now);
  return caller;
}

Result<void> Authenticator::use(AccessTablePtr table) {
  std::vector<std::string> keys;
  for (const AccessTable::VerificationKey& key : table->token_keys)
    if (key.key != keys_.public_key()) keys.push_back(key.key);
  if (auto set = keys_.set_public_keys(keys); !set) return set;
  table_ = std::move(table);
  cache_.clear();
  return {};
}

Result<void> Authenticator::replace_keys(KeyRing keys) {
  keys_ = std::move(keys);
  cache_.clear();
  return table_ ? use(table_) : Result<void>();
}

Result<IssuedToken> Authenticator::issue(const TokenGrant& grant, WallTime now) {
  if (grant.subject.empty() || grant.role == Role::none || grant.lifetime.count() < 1 ||
      grant.lifetime > rules_.max_lifetime) {
    return fail(
        Errc::internal,
        "cannot issue the token: it needs a subject (user name), a role and a lifetime of 1 s to 24 h");
  }
  TokenClaims claims;
  claims.subject = grant.subject;
  claims.jti = make_jti(random_);
  claims.amr = grant.amr;
  claims.role = grant.role;
  claims.scopes = grant.scopes;
  claims.ancestors = grant.ancestors;
  claims.user_id = grant.user_id;
  claims.login_ends = grant.login_ends;
  if (table_) claims.epoch = table_->subject_epoch(grant.subject);
  claims.issued = claims.not_before = std::chrono::floor<std::chrono::seconds>(now);
  claims.expires = claims.issued + grant.lifetime;
  auto text = sign_token(claims, keys_, rules_);
  if (!text) return fail(std::move(text.error()));
  return IssuedToken{.text = std::move(*text), .jti = std::move(claims.jti), .expires = claims.expires};
}

TokenRules Authenticator::peer_rules(std::string_view audience) const {
  return {.issuer = rules_.issuer, .audience = std::string(audience), .max_lifetime = peer_token_lifetime};
}

Result<CallerPtr> Authenticator::authenticate_peer(std::string_view token, const PeerRequest& request,
                                                   std::string_view audience, WallTime now) const {
  auto claims = verify_token(token, keys_, peer_rules(audience), now);
  if (!claims) return fail(std::move(claims.error()));
  if (claims->role != Role::node)
    return fail(Errc::unauthenticated,
                "not a node's token: only other nodes may send this request, not users or programs");
  if (claims->request != request.hash())
    return fail(Errc::unauthenticated,
                "request refused: the calling node's token was signed for another request; check that no "
                "proxy changes the requests between nodes");
  return std::make_shared<const Caller>(caller_of(std::move(*claims)));
}

Result<std::string> Authenticator::sign_for_peer(std::string_view node_id, const PeerRequest& request,
                                                 std::string_view audience, WallTime now) {
  TokenClaims claims;
  claims.subject = node_id;
  claims.jti = make_jti(random_);
  claims.amr = "node";
  claims.role = Role::node;
  claims.issued = claims.not_before = std::chrono::floor<std::chrono::seconds>(now);
  claims.expires = claims.issued + peer_token_lifetime;
  claims.request = request.hash();
  return sign_token(claims, keys_, peer_rules(audience));
}

}  // namespace p2p
