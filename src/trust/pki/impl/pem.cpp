#include "pki/impl/pem.hpp"

#include <array>

#include <fmt/format.h>
#include <openssl/core_names.h>
#include <openssl/pem.h>

#include "base/text/trimmed.hpp"

namespace p2p::pki {
namespace {

struct Kind {
  std::string_view label, name, remedy;
};
constexpr std::string_view restore =
    "restore its file in the state directory's tls folder from a backup, or join the cluster again";
constexpr Kind certificate_kind{"CERTIFICATE", "certificate", restore};
constexpr Kind private_key_kind{"PRIVATE KEY", "private key", restore};
constexpr Kind request_kind{"CERTIFICATE REQUEST", "certificate request",
                            "use the same version of p2p_admin on the worker and the coordinator"};

std::unexpected<Error> refuse_pem(const Kind& kind, std::string_view reason) {
  return fail(Errc::invalid_params, fmt::format("{}: {}; {}", kind.name, reason, kind.remedy));
}

std::unexpected<Error> damaged_pem(const Kind& kind) {
  return refuse_pem(kind, fmt::format("is damaged ({})", first_openssl_error("its length is wrong")));
}

/// What PEM_read_bio_ex allocates. It is wiped, since it may be a private key.
struct PemBlock {
  char *label = nullptr, *headers = nullptr;
  unsigned char* bytes = nullptr;
  long size = 0;

  PemBlock() = default;
  PemBlock(const PemBlock&) = delete;
  PemBlock& operator=(const PemBlock&) = delete;
  ~PemBlock() {
    OPENSSL_secure_free(label);
    OPENSSL_secure_free(headers);
    OPENSSL_secure_clear_free(bytes, static_cast<std::size_t>(size));
  }
};

/// `decode` is OpenSSL's function for the bytes of this kind, d2i_X509 for instance.
template <class T>
Result<Owned<T>> read_pem(const Kind& kind, std::string_view pem,
                          T* (*decode)(T**, const unsigned char**, long)) {
  if (pem.size() > max_pem_bytes) return refuse_pem(kind, "is longer than 64 KiB");
  const std::string begin = fmt::format("-----BEGIN {}-----", kind.label);
  if (!pem.starts_with(begin)) return refuse_pem(kind, "does not begin with " + begin);
  const Owned<BIO> text(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  PemBlock block;
  if (!text || PEM_read_bio_ex(text.get(), &block.label, &block.headers, &block.bytes, &block.size,
                               PEM_FLAG_SECURE | PEM_FLAG_EAY_COMPATIBLE) != 1) {
    return damaged_pem(kind);
  }
  const auto unread = static_cast<std::size_t>(BIO_pending(text.get()));
  if (!trimmed(pem.substr(pem.size() - unread), " \t\r\n").empty())
    return refuse_pem(kind, "is followed by other text");
  const unsigned char* end = block.bytes;
  Owned<T> object(decode(nullptr, &end, block.size));
  if (!object || end != block.bytes + block.size) return damaged_pem(kind);
  return object;
}

/// P-256, by its name: verifiers refuse keys that spell out the curve's parameters.
bool is_p256(const EVP_PKEY* key) {
  std::array<char, 32> curve{};
  std::size_t size = 0;
  int is_spelled_out = 1;
  return key != nullptr && EVP_PKEY_get_group_name(key, curve.data(), curve.size(), &size) == 1 &&
         std::string_view(curve.data(), size) == SN_X9_62_prime256v1 &&
         EVP_PKEY_get_int_param(key, OSSL_PKEY_PARAM_EC_DECODED_FROM_EXPLICIT_PARAMS, &is_spelled_out) == 1 &&
         is_spelled_out == 0;
}

std::unexpected<Error> refuse_key(const Kind& kind) { return refuse_pem(kind, "has no P-256 key"); }

bool has_both_halves(EVP_PKEY* key) {
  const Owned<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_pkey(nullptr, key, nullptr));
  return context && EVP_PKEY_pairwise_check(context.get()) == 1;
}

/// `write` puts the PEM text into a BIO. Empty when OpenSSL fails.
template <class Write>
std::string written_pem(const Write& write) {
  const Owned<BIO> out(BIO_new(BIO_s_mem()));
  if (!out || write(out.get()) != 1) return {};
  char* text = nullptr;
  const long size = BIO_get_mem_data(out.get(), &text);
  return {text, static_cast<std::size_t>(size)};
}

}  // namespace

Result<Owned<X509>> read_certificate_pem(std::string_view pem) {
  auto certificate = read_pem(certificate_kind, pem, d2i_X509);
  if (certificate && !is_p256(X509_get0_pubkey(certificate->get()))) return refuse_key(certificate_kind);
  return certificate;
}

Result<Owned<X509_REQ>> read_request_pem(std::string_view pem) {
  auto request = read_pem(request_kind, pem, d2i_X509_REQ);
  if (request && !is_p256(X509_REQ_get0_pubkey(request->get()))) return refuse_key(request_kind);
  return request;
}

Result<Owned<EVP_PKEY>> read_private_key_pem(const Secret& pem) {
  const auto content = read_pem(private_key_kind, pem.reveal(), d2i_PKCS8_PRIV_KEY_INFO);
  if (!content) return fail(content.error());
  Owned<EVP_PKEY> key(EVP_PKCS82PKEY(content->get()));
  if (!key) return damaged_pem(private_key_kind);
  if (!is_p256(key.get())) return refuse_key(private_key_kind);
  if (!has_both_halves(key.get())) return damaged_pem(private_key_kind);
  return key;
}

Result<std::string> to_pem(const X509& certificate) {
  std::string text = written_pem([&](BIO* out) { return PEM_write_bio_X509(out, &certificate); });
  if (text.empty()) return openssl_failed(certificate_kind.name);
  return text;
}

Result<std::string> to_pem(const X509_REQ& request) {
  std::string text = written_pem([&](BIO* out) { return PEM_write_bio_X509_REQ(out, &request); });
  if (text.empty()) return openssl_failed(request_kind.name);
  return text;
}

Result<Secret> to_pem(const EVP_PKEY& private_key) {
  Secret text(written_pem([&](BIO* out) {
    return PEM_write_bio_PKCS8PrivateKey(out, &private_key, nullptr, nullptr, 0, nullptr, nullptr);
  }));
  if (text.empty()) return openssl_failed(private_key_kind.name);
  return text;
}

}  // namespace p2p::pki
