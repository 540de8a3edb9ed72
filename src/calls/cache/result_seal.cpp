// An encrypted value: salt | ciphertext | tag, by AES-256-GCM. Each value has its own key, made from the random salt,
// because a busy cluster writes more values than random nonces allow under one key. The nonce is therefore constant.
#include "cache/result_seal.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>

#include <openssl/evp.h>

#include "base/secrets/secret.hpp"

namespace p2p {
namespace {

constexpr std::size_t salt_bytes = 24, tag_bytes = 16, digest_prefix = 16, padding_step = 256;
constexpr std::array<unsigned char, 12> constant_nonce{};
constexpr char padding_start = '\x80';  // zeros follow (ISO/IEC 7816-4)

using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;
using CipherTag = std::array<char, tag_bytes>;

/// OpenSSL fails here only for lack of memory or without its default provider; neither can be handled.
void require_cipher(bool has_worked) {
  if (!has_worked) std::abort();
}

/// Encrypts or decrypts `text` in place. The caller deals with the tag.
CipherContext run_cipher(const Digest& key, bool encrypts, std::string_view place, std::string& text) {
  static const EVP_CIPHER* const aes = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);  // never freed
  CipherContext context(EVP_CIPHER_CTX_new(), &EVP_CIPHER_CTX_free);
  require_cipher(context != nullptr &&
                 EVP_CipherInit_ex2(context.get(), aes, key.data(), constant_nonce.data(), encrypts ? 1 : 0,
                                    nullptr) == 1);
  auto* const bytes = reinterpret_cast<unsigned char*>(text.data());
  int written = 0;
  require_cipher(EVP_CipherUpdate(context.get(), nullptr, &written,
                                  reinterpret_cast<const unsigned char*>(place.data()),
                                  static_cast<int>(place.size())) == 1);
  require_cipher(EVP_CipherUpdate(context.get(), bytes, &written, bytes, static_cast<int>(text.size())) == 1);
  return context;
}

/// When decrypting: whether the tag is right.
bool finish_cipher(const CipherContext& context) {
  std::array<unsigned char, EVP_MAX_BLOCK_LENGTH> unused{};  // GCM keeps no bytes back
  int written = 0;
  return EVP_CipherFinal_ex(context.get(), unused.data(), &written) == 1;
}

}  // namespace

ResultSeal::Keys::Keys(std::string_view secret)
    : signing(secret), encryption(as_text(hkdf_sha256(secret, "p2p redis values"))) {}

ResultSeal::ResultSeal(std::string_view secret)
    : secret_(as_text(hkdf_sha256(secret, "p2p redis"))),
      naming_(as_text(hkdf_sha256(secret, "p2p redis names"))) {
  keys_.emplace_back(secret_);
}

void ResultSeal::use_gossip_keys(const std::vector<std::string>& keys) {
  if (keys.empty()) return;
  keys_.clear();
  for (const std::string& key : keys)
    keys_.emplace_back(as_text(hkdf_sha256(secret_ + key, "p2p redis gossip")));
}

std::string ResultSeal::name_of(std::string_view text) const {
  return hex(as_text(naming_(text)).substr(0, digest_prefix));
}

std::string ResultSeal::encrypt(std::string plain, std::string_view place, Random& random) const {
  std::string sealed(salt_bytes, '\0');
  random.fill(std::as_writable_bytes(std::span(sealed)));
  plain += padding_start;
  plain.resize((plain.size() + padding_step - 1) / padding_step * padding_step);
  const CipherContext context = run_cipher(keys_.front().encryption(sealed), true, place, plain);
  CipherTag tag{};
  require_cipher(finish_cipher(context) &&
                 EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG, tag_bytes, tag.data()) == 1);
  sealed.reserve(salt_bytes + plain.size() + tag_bytes);
  sealed.append(plain).append(tag.data(), tag.size());
  return sealed;
}

std::optional<std::string> ResultSeal::decrypt(std::string_view sealed, std::string_view place) const {
  if (sealed.size() < salt_bytes + padding_step + tag_bytes) return std::nullopt;
  CipherTag tag{};
  std::ranges::copy(sealed.substr(sealed.size() - tag_bytes), tag.begin());
  for (const Keys& keys : keys_) {
    std::string text(sealed.substr(salt_bytes, sealed.size() - salt_bytes - tag_bytes));
    const CipherContext context =
        run_cipher(keys.encryption(sealed.substr(0, salt_bytes)), false, place, text);
    require_cipher(EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, tag_bytes, tag.data()) == 1);
    if (!finish_cipher(context)) continue;
    text.resize(std::min(text.size(), text.rfind(padding_start)));
    return text;
  }
  return std::nullopt;
}

bool ResultSeal::is_signed(std::string_view signature, std::string_view text) const {
  return std::ranges::any_of(keys_, [&](const Keys& keys) {
    return equal_in_constant_time(signature, as_text(keys.signing(text)));
  });
}

}  // namespace p2p
