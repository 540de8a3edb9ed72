#include "base/secrets/digest.hpp"

#include <cstdlib>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/params.h>
#include <openssl/sha.h>

namespace p2p {
namespace {

// OpenSSL fails here only without memory or without its default provider; the program cannot continue then.
template <class T>
T abort_unless(T done) {
  if (!done) std::abort();
  return done;
}

// Fetched once, since a lookup by name costs more than a short digest. Kept until the process ends.
EVP_MAC* hmac_method() {
  static EVP_MAC* const method = abort_unless(EVP_MAC_fetch(nullptr, "HMAC", nullptr));
  return method;
}

const unsigned char* first_byte(std::string_view text) {
  // A null key would mean "the same key as before".
  return reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data());
}

}  // namespace

// Unlike their successors in EVP, these functions work without OpenSSL's providers, whose start takes a millisecond in each
// short-lived process.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

Digest sha256(std::string_view bytes) {
  Digest digest;
  SHA256_CTX sum;
  SHA256_Init(&sum);
  SHA256_Update(&sum, bytes.data(), bytes.size());
  SHA256_Final(digest.data(), &sum);
  return digest;
}

struct Sha256::State {
  SHA256_CTX sum{};
  State() { SHA256_Init(&sum); }
};

Sha256::Sha256() : state_(std::make_unique<State>()) {}
Sha256::~Sha256() = default;

Sha256& Sha256::add(std::string_view bytes) {
  SHA256_Update(&state_->sum, bytes.data(), bytes.size());
  return *this;
}

Digest Sha256::finish() {
  Digest digest;
  SHA256_Final(digest.data(), &state_->sum);
  SHA256_Init(&state_->sum);
  return digest;
}

#pragma GCC diagnostic pop

struct Hmac::State {
  EVP_MAC_CTX* keyed = abort_unless(EVP_MAC_CTX_new(hmac_method()));
  explicit State(std::string_view key) {
    char name[] = "SHA256";
    const OSSL_PARAM settings[] = {OSSL_PARAM_construct_utf8_string("digest", name, 0),
                                   OSSL_PARAM_construct_end()};
    abort_unless(EVP_MAC_init(keyed, first_byte(key), key.size(), settings));
  }
  ~State() { EVP_MAC_CTX_free(keyed); }
  State(const State&) = delete;
  State& operator=(const State&) = delete;
};

Hmac::Hmac(std::string_view key) : state_(std::make_unique<State>(key)) {}
Hmac::~Hmac() = default;
Hmac::Hmac(Hmac&&) noexcept = default;
Hmac& Hmac::operator=(Hmac&&) noexcept = default;

Digest Hmac::operator()(std::string_view bytes) const {
  Digest digest;
  std::size_t size = 0;
  abort_unless(EVP_MAC_init(state_->keyed, nullptr, 0, nullptr));  // starts again with the same key
  abort_unless(EVP_MAC_update(state_->keyed, first_byte(bytes), bytes.size()));
  abort_unless(EVP_MAC_final(state_->keyed, digest.data(), &size, digest.size()));
  return digest;
}

Digest hkdf_sha256(std::string_view key, std::string_view label) {
  Digest extracted = Hmac(as_text(Digest{}))(key);
  const Digest expanded = Hmac(as_text(extracted))(std::string(label) + '\x01');
  OPENSSL_cleanse(extracted.data(), extracted.size());
  return expanded;
}

std::string hex(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text(bytes.size() * 2, '0');
  auto digit = text.begin();
  for (const char byte : bytes) {
    *digit++ = digits[static_cast<unsigned char>(byte) >> 4];
    *digit++ = digits[static_cast<unsigned char>(byte) & 15];
  }
  return text;
}

}  // namespace p2p
