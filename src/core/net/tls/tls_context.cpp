#include "net/tls/tls_context.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/endpoint.hpp"
#include "base/secrets/digest.hpp"
#include "net/impl/machine_trust.hpp"
#include "net/impl/tls_groups.hpp"
#include "net/impl/tls_resumption.hpp"
#include "net/impl/tls_session.hpp"

namespace p2p {
namespace {

std::unexpected<Error> tls_error(std::string_view what) {
  return fail(Errc::invalid_params, "TLS: " + std::string(what) + ": " + openssl_reason("invalid"));
}

OpenSslPtr<BIO> bio_of(std::string_view pem) {
  OpenSslPtr<BIO> bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  if (bio == nullptr) throw std::bad_alloc();
  return bio;
}

/// Instead of OpenSSL's default, which asks for the password on the terminal.
int no_password(char* /*room*/, int /*size*/, int /*writing*/, void* /*data*/) { return 0; }

/// All certificates of a PEM text; empty when one is damaged.
std::vector<OpenSslPtr<X509>> read_certificates(std::string_view pem) {
  std::vector<OpenSslPtr<X509>> all;
  const OpenSslPtr<BIO> bio = bio_of(pem);
  while (X509* const next = PEM_read_bio_X509(bio.get(), nullptr, &no_password, nullptr))
    all.emplace_back(next);
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) return {};  // the end of the text
  if (!all.empty()) ERR_clear_error();
  return all;
}

Result<void> use_certificate(SSL_CTX& context, const TlsCertificate& certificate) {
  ERR_clear_error();
  const std::vector<OpenSslPtr<X509>> chain = read_certificates(certificate.chain);
  if (chain.empty()) return tls_error("cannot read the certificate");
  if (SSL_CTX_use_certificate(&context, chain.front().get()) != 1)
    return tls_error("cannot use the certificate");
  for (std::size_t i = 1; i < chain.size(); ++i)
    if (SSL_CTX_add1_chain_cert(&context, chain[i].get()) != 1)
      return tls_error("cannot use the certificate");
  const OpenSslPtr<BIO> bio = bio_of(certificate.private_key.reveal());
  const OpenSslPtr<EVP_PKEY> key(PEM_read_bio_PrivateKey(bio.get(), nullptr, &no_password, nullptr));
  if (key == nullptr) return tls_error("cannot read the private key");
  if (SSL_CTX_use_PrivateKey(&context, key.get()) != 1)
    return tls_error("the private key does not belong to the certificate");
  return {};
}

Result<void> trust(SSL_CTX& context, std::string_view ca) {
  ERR_clear_error();
  const std::vector<OpenSslPtr<X509>> all = read_certificates(ca);
  if (all.empty()) return tls_error("cannot read the CA's certificate");
  for (const OpenSslPtr<X509>& one : all)
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(&context), one.get()) != 1)
      return tls_error("cannot use the CA's certificate");
  return {};
}

OpenSslPtr<SSL_CTX> make_context(const SSL_METHOD* method, int least_version) {
  ERR_clear_error();
  OpenSslPtr<SSL_CTX> context(SSL_CTX_new(method));
  if (context == nullptr) return context;
  SSL_CTX_set_min_proto_version(context.get(), least_version);
  SSL_CTX_set_mode(context.get(), SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                      SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(context.get(), 1);  // one system call for a record instead of two
  // Sessions are resumed only on request; see TlsResumption.
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context.get(), 0);
  return context;
}

bool is_date_problem(const X509_STORE_CTX* chain) {
  const int error = X509_STORE_CTX_get_error(chain);
  return error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID;
}

/// A certificate that is not valid now is accepted here and marked in TlsPeer: with it a node may still renew it, and
/// it gets a response that names the reason.
int accept_expired(int is_valid, X509_STORE_CTX* chain) {
  if (is_valid == 1 || !is_date_problem(chain)) return is_valid;
  X509_STORE_CTX_set_error(chain, X509_V_OK);
  return 1;
}

/// A cluster's CA is trusted by its key. A stored copy of its certificate may have been signed under a wrong clock, and
/// the new one can only be fetched over such a connection.
int accept_expired_ca(int is_valid, X509_STORE_CTX* chain) {
  return X509_STORE_CTX_get_error_depth(chain) == 0 ? is_valid : accept_expired(is_valid, chain);
}

int report_sent_ca(X509_STORE_CTX* chain, void* receiver) {
  const STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(chain);
  const OpenSslPtr<BIO> pem(BIO_new(BIO_s_mem()));
  if (pem != nullptr && sk_X509_num(sent) > 0 &&
      PEM_write_bio_X509(pem.get(), sk_X509_value(sent, sk_X509_num(sent) - 1)) == 1) {
    char* text = nullptr;
    const long size = BIO_get_mem_data(pem.get(), &text);
    (*static_cast<const std::function<void(std::string)>*>(receiver))({text, static_cast<std::size_t>(size)});
  }
  return X509_verify_cert(chain);
}

std::string key_hash_of(X509* certificate) {
  unsigned char* der = nullptr;
  const int size = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &der);
  if (size <= 0) return {};
  Sha256 sum;
  sum.add({reinterpret_cast<const char*>(der), static_cast<std::size_t>(size)});
  OPENSSL_free(der);
  return base64url(as_text(sum.finish()));
}

/// Trusts the CA with this public key among the certificates that the server has sent, and no other. While a
/// CA is being replaced, the new key has two certificates, of which the last is its own.
int verify_by_ca_key(X509_STORE_CTX* chain, void* key_hash) {
  STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(chain);
  STACK_OF(X509)* const trusted = sk_X509_new_null();
  if (trusted == nullptr) return 0;
  for (int i = sk_X509_num(sent) - 1; i >= 0 && sk_X509_num(trusted) == 0; --i)
    if (key_hash_of(sk_X509_value(sent, i)) == *static_cast<const std::string*>(key_hash))
      sk_X509_push(trusted, sk_X509_value(sent, i));
  X509_STORE_CTX_set0_trusted_stack(chain, trusted);
  const int result = X509_verify_cert(chain);
  sk_X509_free(trusted);
  return result;
}

/// For a client that has expected to resume a session, and so has not read its CA yet.
int trust_and_verify(X509_STORE_CTX* chain, void* ca) {
  const auto* const session =
      static_cast<const SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  return trust(*SSL_get_SSL_CTX(session), *static_cast<const std::string*>(ca)) ? X509_verify_cert(chain) : 0;
}

void offer_protocols(SSL& session, std::initializer_list<std::string_view> protocols) {
  std::string list;
  for (const std::string_view protocol : protocols)
    if (!protocol.empty()) list += static_cast<char>(protocol.size()) + std::string(protocol);
  if (list.empty()) return;
  SSL_set_alpn_protos(&session, reinterpret_cast<const unsigned char*>(list.data()),
                      static_cast<unsigned>(list.size()));
}

bool is_certified_for(const SSL_CTX& context, const char* name) {
  return X509_check_host(SSL_CTX_get0_certificate(&context), name, 0, 0, nullptr) == 1;
}

bool is_certified_for_an_address(const SSL_CTX& context) {
  auto* const names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(SSL_CTX_get0_certificate(&context), NID_subject_alt_name, nullptr, nullptr));
  bool has_address = false;
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i)
    has_address = has_address || sk_GENERAL_NAME_value(names, i)->type == GEN_IPADD;
  GENERAL_NAMES_free(names);
  return has_address;
}

}  // namespace

// ---------------------------------------------------------------- server

struct TlsServer::Impl {
  std::string internal_name;
  OpenSslPtr<SSL_CTX> internal, all_others;
  bool is_public_only_for_names = false;

  static int choose(SSL* session, int* /*alert*/, void* self) {
    const auto& impl = *static_cast<const Impl*>(self);
    const char* const name = SSL_get_servername(session, TLSEXT_NAMETYPE_host_name);
    if (name == nullptr) return SSL_TLSEXT_ERR_OK;
    if (impl.internal_name == name)
      impl.use_internal(session);
    else if (!is_certified_for(*impl.all_others, name) && is_certified_for(*impl.internal, name))
      SSL_set_SSL_CTX(session, impl.internal.get());
    return SSL_TLSEXT_ERR_OK;
  }

  static int choose_by_protocol(SSL* session, int* /*alert*/, void* self) {
    const auto& impl = *static_cast<const Impl*>(self);
    const unsigned char* list = nullptr;
    std::size_t size = 0;
    if (SSL_client_hello_get0_ext(session, TLSEXT_TYPE_application_layer_protocol_negotiation, &list,
                                  &size) == 1) {
      const std::string_view offered(reinterpret_cast<const char*>(list), size);
      if (offered.contains(resumption_protocol)) allow_tickets(session);
      if (offered.contains(node_protocol) || offered.contains(tunnel_protocol))
        impl.use_internal(session);
      else if (impl.is_public_only_for_names &&
               SSL_client_hello_get0_ext(session, TLSEXT_TYPE_server_name, &list, &size) == 0)
        SSL_set_SSL_CTX(session, impl.internal.get());
    }
    return SSL_CLIENT_HELLO_SUCCESS;
  }

  /// The key of the tickets exists only in this server's memory, so a new certificate or a restart ends all sessions.
  static void allow_tickets(SSL* session) {
    SSL_clear_options(session, SSL_OP_NO_TICKET);
    SSL_set_session_id_context(session, reinterpret_cast<const unsigned char*>(resumption_protocol.data()),
                               resumption_protocol.size());
  }

  void use_internal(SSL* session) const {
    SSL_set_SSL_CTX(session, internal.get());
    SSL_set_verify(session, SSL_VERIFY_PEER, &accept_expired);  // not taken over from the context
  }
};

TlsServer::TlsServer(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
TlsServer::~TlsServer() = default;

Result<TlsServerPtr> TlsServer::make(const Settings& settings) {
  auto impl = std::make_shared<Impl>();
  impl->internal_name = settings.internal_name;
  impl->internal = make_context(TLS_server_method(), TLS1_3_VERSION);
  impl->all_others = make_context(TLS_server_method(), TLS1_3_VERSION);
  if (impl->internal == nullptr || impl->all_others == nullptr) return tls_error("cannot initialise OpenSSL");
  const TlsCertificate& internal = settings.internal_certificate;
  if (auto used = use_certificate(*impl->internal, internal); !used) return fail(used.error());
  if (auto trusted = trust(*impl->internal, settings.client_ca); !trusted) return fail(trusted.error());
  const TlsCertificate* const others = settings.public_certificate;
  if (auto used = use_certificate(*impl->all_others, others == nullptr ? internal : *others); !used)
    return fail(used.error());
  impl->is_public_only_for_names = others != nullptr && !is_certified_for_an_address(*impl->all_others);
  SSL_CTX_set_tlsext_servername_callback(impl->all_others.get(), &Impl::choose);
  SSL_CTX_set_tlsext_servername_arg(impl->all_others.get(), impl.get());
  SSL_CTX_set_timeout(impl->all_others.get(), session_lifetime.count());
  SSL_CTX_set_client_hello_cb(impl->all_others.get(), &Impl::choose_by_protocol, impl.get());
  return TlsServerPtr(new TlsServer(std::move(impl)));
}

StreamSocket TlsServer::accept(StreamSocket socket) const {
  OpenSslPtr<SSL> session(SSL_new(impl_->all_others.get()));
  if (session == nullptr) throw std::bad_alloc();
  SSL_set_accept_state(session.get());
  auto* const tls = new StreamSocket::Tls(std::move(session), socket, impl_);
  return {std::move(socket), tls};
}

// ---------------------------------------------------------------- client

struct TlsClient::Impl {
  OpenSslPtr<SSL_CTX> context;
  std::string server_name, ca_key_hash, unread_ca;
  std::optional<TlsResumption> resumption;
  bool checks_name = true;
  std::function<void(std::string)> on_sent_ca;
};

TlsClient::TlsClient(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
TlsClient::~TlsClient() = default;

Result<TlsClientPtr> TlsClient::make(const Settings& settings) {
  auto impl = std::make_shared<Impl>();
  // Other servers, such as Redis, may be older than TLS 1.3; nodes are not.
  impl->context = make_context(TLS_client_method(), settings.checks_name ? TLS1_2_VERSION : TLS1_3_VERSION);
  if (impl->context == nullptr) return tls_error("cannot initialise OpenSSL");  // a broken OPENSSL_CONF
  impl->server_name = settings.server_name;
  impl->checks_name = settings.checks_name;
  impl->ca_key_hash = settings.ca_key_hash;
  SSL_CTX* const context = impl->context.get();
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, settings.checks_name ? nullptr : &accept_expired_ca);
  if (!settings.checks_name) prefer_x25519(*context);
  if (settings.sessions.load) impl->resumption.emplace(*context, settings);
  impl->on_sent_ca = settings.on_sent_ca;
  if (impl->on_sent_ca) SSL_CTX_set_cert_verify_callback(context, &report_sent_ca, &impl->on_sent_ca);
  if (!impl->ca_key_hash.empty()) {
    SSL_CTX_set_cert_verify_callback(context, &verify_by_ca_key, &impl->ca_key_hash);
  } else if (!settings.ca.empty() && impl->resumption && impl->resumption->has_session()) {
    impl->unread_ca = settings.ca;
    SSL_CTX_set_cert_verify_callback(context, &trust_and_verify, &impl->unread_ca);
  } else if (!settings.ca.empty()) {
    if (auto trusted = trust(*context, settings.ca); !trusted) return fail(trusted.error());
  } else if (!trust_this_machine(*context)) {
    return tls_error("cannot read this machine's trusted CA certificates");
  }
  if (settings.certificate != nullptr)
    if (auto used = use_certificate(*context, *settings.certificate); !used) return fail(used.error());
  return TlsClientPtr(new TlsClient(std::move(impl)));
}

StreamSocket TlsClient::connect(StreamSocket socket, const TlsHello& hello) const {
  OpenSslPtr<SSL> session(SSL_new(impl_->context.get()));
  if (session == nullptr) throw std::bad_alloc();
  const bool may_resume = impl_->resumption && impl_->resumption->prepare(*session);
  offer_protocols(*session, {hello.protocol, may_resume ? resumption_protocol : ""});
  const char* const name = (hello.server_name.empty() ? impl_->server_name : hello.server_name).c_str();
  const bool is_address = impl_->checks_name
                              ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session.get()), name) == 1
                              : Endpoint::parse(name, 0).has_value();
  if (!is_address) SSL_set_tlsext_host_name(session.get(), name);
  if (!is_address && impl_->checks_name) SSL_set1_host(session.get(), name);
  SSL_set_connect_state(session.get());
  auto* const tls = new StreamSocket::Tls(std::move(session), socket, impl_);
  return {std::move(socket), tls};
}

}  // namespace p2p
