#include "auth/key_ring.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>

#include <openssl/evp.h>

#include "auth/secret_check.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::size_t key_bytes = 32, signature_bytes = 64, kid_length = 16;

struct FreeKey {
  void operator()(EVP_PKEY* key) const noexcept { EVP_PKEY_free(key); }
};
struct FreeDigest {
  void operator()(EVP_MD_CTX* context) const noexcept { EVP_MD_CTX_free(context); }
};
using Pkey = std::unique_ptr<EVP_PKEY, FreeKey>;
using DigestContext = std::unique_ptr<EVP_MD_CTX, FreeDigest>;

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::string kid_of(std::string_view bytes) { return base64url(bytes).substr(0, kid_length); }

Result<std::string> public_part(const Pkey& pair) {
  std::string bytes(key_bytes, '\0');
  std::size_t size = bytes.size();
  if (EVP_PKEY_get_raw_public_key(pair.get(), reinterpret_cast<unsigned char*>(bytes.data()), &size) != 1 ||
      size != key_bytes) {
    return fail(Errc::internal,
                "cannot load the token signing key: OpenSSL did not return its public key; check that this "
                "machine's OpenSSL configuration allows Ed25519");
  }
  return bytes;
}

/// The public half: verifies only.
class Ed25519PublicKey : public TokenKey {
 public:
  Ed25519PublicKey(Pkey key, std::string_view public_key) : key_(std::move(key)) {
    set_id(kid_of(as_text(sha256(public_key))), "at+jwt");
  }

  [[nodiscard]] std::string_view alg() const noexcept final { return "EdDSA"; }
  [[nodiscard]] bool accepts_type(std::string_view typ) const noexcept final { return typ == "at+jwt"; }
  [[nodiscard]] std::string sign(std::string_view /*text*/) const override { return {}; }

  [[nodiscard]] bool verify(std::string_view text, std::string_view signature) const final {
    const DigestContext context(EVP_MD_CTX_new());
    return EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key_.get()) == 1 &&
           EVP_DigestVerify(context.get(), bytes_of(signature), signature.size(), bytes_of(text),
                            text.size()) == 1;
  }

 protected:
  [[nodiscard]] EVP_PKEY* key() const noexcept { return key_.get(); }

 private:
  Pkey key_;
};

class Ed25519Pair final : public Ed25519PublicKey {
 public:
  using Ed25519PublicKey::Ed25519PublicKey;

  [[nodiscard]] std::string sign(std::string_view text) const override {
    const DigestContext context(EVP_MD_CTX_new());
    std::string signature(signature_bytes, '\0');
    std::size_t size = signature.size();
    if (EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key()) != 1 ||
        EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                       bytes_of(text), text.size()) != 1) {
      return {};
    }
    return signature;
  }
};

class Hs256Key final : public TokenKey {
 public:
  explicit Hs256Key(const Secret& secret) : hmac_(secret.reveal()) {
    set_id(kid_of(as_text(hmac_("kid"))), "JWT");
  }

  [[nodiscard]] std::string_view alg() const noexcept override { return "HS256"; }
  [[nodiscard]] bool accepts_type(std::string_view typ) const noexcept override {
    return typ == "JWT" || typ == "at+jwt";
  }
  [[nodiscard]] std::string sign(std::string_view text) const override {
    return std::string(as_text(hmac_(text)));
  }
  [[nodiscard]] bool verify(std::string_view text, std::string_view signature) const override {
    return equal_in_constant_time(as_text(hmac_(text)), signature);
  }

 private:
  Hmac hmac_;
};

}  // namespace

void TokenKey::set_id(std::string kid, std::string_view typ) {
  kid_ = std::move(kid);
  std::string header = R"({"alg":")";
  header.append(alg()).append(R"(","typ":")").append(typ).append(R"(","kid":")").append(kid_).append("\"}");
  header_ = base64url(header);
}

Result<KeyRing> KeyRing::from_seed(const Secret& seed) {
  if (seed.size() != key_bytes) {
    return fail(Errc::invalid_params,
                "invalid token signing key: an Ed25519 seed has 32 bytes, this one has " +
                    std::to_string(seed.size()));
  }
  Pkey pair(EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, bytes_of(seed.reveal()), seed.size()));
  if (!pair)
    return fail(Errc::internal,
                "cannot load the token signing key: OpenSSL rejected it; check that this machine's OpenSSL "
                "configuration allows Ed25519");
  auto public_key = public_part(pair);
  if (!public_key) return fail(std::move(public_key.error()));
  KeyRing ring;
  ring.keys_.push_back(std::make_unique<Ed25519Pair>(std::move(pair), *public_key));
  ring.public_key_ = std::move(*public_key);
  return ring;
}

Result<KeyRing> KeyRing::from_secret(const Secret& secret) {
  if (auto checked = check_secret(secret.reveal()); !checked) return fail(std::move(checked.error()));
  KeyRing ring;
  ring.keys_.push_back(std::make_unique<Hs256Key>(secret));
  return ring;
}

Result<void> KeyRing::add_previous_secret(const Secret& secret) {
  if (auto checked = check_secret(secret.reveal()); !checked) return checked;
  keys_.insert(keys_.end() - static_cast<std::ptrdiff_t>(public_keys_), std::make_unique<Hs256Key>(secret));
  return {};
}

Result<void> KeyRing::set_public_keys(const std::vector<std::string>& keys) {
  if (keys.size() > max_public_keys)
    return fail(Errc::invalid_params, std::to_string(keys.size()) + " public keys for tokens: at most " +
                                          std::to_string(max_public_keys) + " are accepted");
  const auto has_length = [](const std::string& key) { return key.size() == key_bytes; };
  if (!std::ranges::all_of(keys, has_length))
    return fail(Errc::invalid_params,
                "cannot verify tokens: a public key in the access table (users and revocations) is damaged "
                "(Ed25519 keys have 32 bytes)");
  std::vector<std::unique_ptr<TokenKey>> added;
  for (const std::string& bytes : keys) {
    Pkey key(EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, bytes_of(bytes), bytes.size()));
    if (!key)
      return fail(Errc::internal,
                  "cannot verify tokens: OpenSSL rejected a public key; check that this machine's OpenSSL "
                  "configuration allows Ed25519");
    added.push_back(std::make_unique<Ed25519PublicKey>(std::move(key), bytes));
  }
  keys_.resize(keys_.size() - public_keys_);
  public_keys_ = added.size();
  std::ranges::move(added, std::back_inserter(keys_));
  return {};
}

Result<KeyRing> KeyRing::from_public_keys(const std::vector<std::string>& keys) {
  KeyRing ring;
  if (auto set = ring.set_public_keys(keys); !set) return fail(std::move(set.error()));
  if (ring.keys_.empty())
    return fail(Errc::invalid_params,
                "cannot verify the token: the cluster has no public key of the user or node that signed it");
  return ring;
}

std::vector<std::string_view> KeyRing::ids() const {
  std::vector<std::string_view> all;
  for (const auto& key : keys_) all.push_back(key->kid());
  return all;
}

const TokenKey* KeyRing::find(std::string_view kid) const noexcept {
  for (const auto& key : keys_) {
    if (key->kid() == kid) return key.get();
  }
  return nullptr;
}

const TokenKey* KeyRing::find_by_header(std::string_view encoded) const noexcept {
  for (const auto& key : keys_) {
    if (key->header() == encoded) return key.get();
  }
  return nullptr;
}

}  // namespace p2p
