#include <algorithm>
#include <system_error>

#include <openssl/x509.h>

#include "base/text/lower_case.hpp"
#include "base/text/trimmed.hpp"
#include "net/impl/libcurl.hpp"
#include "net/impl/machine_trust.hpp"
#include "net/impl/outside_transfer.hpp"
#include "net/sockets/dial_host.hpp"

namespace p2p {
namespace {

/// How long the rest of a response may take after its status.
constexpr std::chrono::seconds outside_body_time{3};

std::optional<HttpProxy> proxy_of(const OutsideRequest& request) {
  return request.is_https ? request.proxies.proxy_for(request.server) : std::nullopt;
}

/// False if not all of `piece` has room.
bool add_to_body(OutsideResponse& response, std::string_view piece, std::size_t max_body) {
  const std::size_t room = max_body - response.body.size();
  response.body += piece.substr(0, room);
  return piece.size() <= room;
}

Error no_response_to(const OutsideRequest& request) {
  return {Errc::timeout, "no response within " + std::to_string(request.timeout.count()) + " ms"};
}

class CurlTransfer {
 public:
  CurlTransfer(void* handle, const OutsideRequest& request, const std::atomic<bool>& is_cancelled)
      : handle_(handle), request_(request), proxy_(proxy_of(request)), is_cancelled_(is_cancelled) {}
  CurlTransfer(const CurlTransfer&) = delete;
  CurlTransfer& operator=(const CurlTransfer&) = delete;
  ~CurlTransfer() {
    libcurl.easy_reset(handle_);
    libcurl.slist_free_all(headers_);
    libcurl.slist_free_all(proxy_headers_);
  }

  Result<OutsideResponse> run() {
    set_request();
    set_proxy();
    set_trust();
    set_limits();
    if (code_ == CURLE_OK) code_ = libcurl.easy_perform(handle_);
    if (!has_final_status()) {
      if (code_ == CURLE_OPERATION_TIMEDOUT) return fail(no_response_to(request_));
      return fail(Errc::node_unreachable,
                  (proxy_ ? "through the proxy " + proxy_->text() + ": " : "") + cause());
    }
    response_.status = static_cast<int>(info(CURLINFO_RESPONSE_CODE));
    response_.is_cut = code_ != CURLE_OK;
    response_.retry_after = retry_after();
    return std::move(response_);
  }

 private:
  void set(CURLoption option, auto value) {
    if (code_ == CURLE_OK) code_ = libcurl.easy_setopt(handle_, option, value);
  }

  template <class Number = long>
  [[nodiscard]] Number info(CURLINFO what) const {
    Number number = 0;
    (void)libcurl.easy_getinfo(handle_, what, &number);
    return number;
  }

  /// libcurl reports 200 for some status lines that have no number at all.
  [[nodiscard]] bool has_final_status() const {
    const long status = info(CURLINFO_RESPONSE_CODE);
    return status >= 200 && status_line_.contains(" " + std::to_string(status));
  }

  void append(curl_slist*& list, const std::string& line) {
    if (curl_slist* const longer = libcurl.slist_append(list, line.c_str()))
      list = longer;
    else
      code_ = CURLE_OUT_OF_MEMORY;
  }

  /// To libcurl, "Name:" means no such header, and "Name;" one without a value.
  void append_headers(curl_slist*& list, std::string_view lines) {
    while (!lines.empty()) {
      const std::size_t end = std::min(lines.find('\n'), lines.size() - 1) + 1;
      std::string line(trimmed(lines.substr(0, end), " \t\r\n"));
      lines.remove_prefix(end);
      if (!line.empty() && line.find(':') == line.size() - 1) line.back() = ';';
      append(list, line);
    }
  }

  void set_request() {
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_FOLLOWLOCATION, 0L);
    set(CURLOPT_NETRC, long{CURL_NETRC_IGNORED});
    set(CURLOPT_URL, ((request_.is_https ? "https://" : "http://") + request_.server.text()).c_str());
    set(CURLOPT_REQUEST_TARGET, request_.target.c_str());  // in the URL it would be normalised
    append_headers(headers_, request_.headers);
    append(headers_, "Expect:");
    set(CURLOPT_HTTPHEADER, headers_);
    if (const std::optional<std::string>& body = request_.body) {
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body->size()));
      set(CURLOPT_POSTFIELDS, body->data());
    }
  }

  /// The empty texts keep libcurl from reading the environment.
  void set_proxy() {
    set(CURLOPT_NOPROXY, "");
    if (!proxy_) return set(CURLOPT_PROXY, "");
    append_headers(proxy_headers_, proxy_authorization(*proxy_));
    set(CURLOPT_PROXY, ("http://" + proxy_->place.text()).c_str());
    set(CURLOPT_HEADEROPT, long{CURLHEADER_SEPARATE});
    set(CURLOPT_PROXYHEADER, proxy_headers_);
  }

  /// The rules of TlsClient. By itself, libcurl ignores SSL_CERT_FILE and SSL_CERT_DIR.
  void set_trust() {
    set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
    set(CURLOPT_SSL_OPTIONS, long{CURLSSLOPT_NO_PARTIALCHAIN});
    set(CURLOPT_CAINFO, nullptr);
    set(CURLOPT_CAPATH, nullptr);
    set(CURLOPT_CA_CACHE_TIMEOUT, 0L);
    if (request_.ca.empty()) return set(CURLOPT_SSL_CTX_FUNCTION, &on_tls_context);
    curl_blob ca{const_cast<char*>(request_.ca.data()), request_.ca.size(), CURL_BLOB_COPY};
    set(CURLOPT_CAINFO_BLOB, &ca);
  }

  void set_limits() {
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_TIMEOUT_MS, static_cast<long>(request_.timeout.count()));
    set(CURLOPT_QUICK_EXIT, 1L);  // or a timeout would wait for a name server that does not respond
    set(CURLOPT_WRITEFUNCTION, &on_body);
    set(CURLOPT_WRITEDATA, this);
    set(CURLOPT_XFERINFOFUNCTION, &on_progress);
    set(CURLOPT_XFERINFODATA, this);
    set(CURLOPT_NOPROGRESS, 0L);
    set(CURLOPT_HEADERFUNCTION, &on_header);
    set(CURLOPT_HEADERDATA, this);
  }

  static CURLcode on_tls_context(void* /*handle*/, void* context, void* /*data*/) {
    return trust_this_machine(*static_cast<SSL_CTX*>(context)) ? CURLE_OK : CURLE_SSL_CACERT_BADFILE;
  }

  static std::size_t on_header(char* bytes, std::size_t /*one*/, std::size_t size, void* transfer) {
    auto& self = *static_cast<CurlTransfer*>(transfer);
    if (std::string line = lower_case({bytes, size}); line.starts_with("http/"))
      self.status_line_ = std::move(line);
    self.head_bytes_ += size;
    return self.head_bytes_ <= max_head_bytes ? size : 0;
  }

  static std::size_t on_body(char* piece, std::size_t /*one*/, std::size_t size, void* transfer) {
    auto& self = *static_cast<CurlTransfer*>(transfer);
    return add_to_body(self.response_, {piece, size}, self.request_.max_body) ? size : 0;
  }

  /// Returns 1 to end the transfer.
  static int on_progress(void* transfer, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    auto& self = *static_cast<CurlTransfer*>(transfer);
    const auto now = std::chrono::steady_clock::now();
    if (self.has_final_status()) self.body_deadline_ = std::min(self.body_deadline_, now + outside_body_time);
    return self.is_cancelled_ || now > self.body_deadline_ ? 1 : 0;
  }

  /// libcurl also reports 0 for a header that is missing or invalid.
  [[nodiscard]] std::optional<std::chrono::seconds> retry_after() const {
    const std::chrono::seconds pause{info<curl_off_t>(CURLINFO_RETRY_AFTER)};
    if (pause.count() > 0) return pause;
    curl_header* header = nullptr;
    if (libcurl.easy_header(handle_, "Retry-After", 0, CURLH_HEADER, -1, &header) == CURLHE_OK &&
        std::string_view(header->value) == "0")
      return pause;
    return std::nullopt;
  }

  /// libcurl's detailed messages are not used, because they name the host.
  [[nodiscard]] std::string cause() const {
    if (const auto status = static_cast<int>(info(CURLINFO_HTTP_CONNECTCODE)); proxy_ && status >= 300)
      return proxy_refusal(status, *proxy_);
    switch (code_) {
      case CURLE_COULDNT_RESOLVE_HOST: return "cannot resolve the host name";
      case CURLE_COULDNT_RESOLVE_PROXY: return "cannot resolve the proxy's name";
      case CURLE_COULDNT_CONNECT: return "cannot connect" + system_cause();
      case CURLE_GOT_NOTHING: return "the connection was closed without a response";
      case CURLE_SEND_ERROR:
      case CURLE_RECV_ERROR: return "the connection was lost" + system_cause();
      case CURLE_SSL_CONNECT_ERROR: return "the TLS handshake failed; check that this port serves HTTPS";
      case CURLE_SSL_CACERT_BADFILE: return "cannot read the trusted CA certificates";
      case CURLE_PEER_FAILED_VERIFICATION:
        return "the server's certificate is not trusted: " + certificate_cause();
      case CURLE_OK:
      case CURLE_WRITE_ERROR:
      case CURLE_UNSUPPORTED_PROTOCOL:
      case CURLE_WEIRD_SERVER_REPLY: return "invalid HTTP response";
      default: return libcurl.easy_strerror(code_);
    }
  }

  [[nodiscard]] std::string system_cause() const {
    const auto number = static_cast<int>(info(CURLINFO_OS_ERRNO));
    return number == 0 ? "" : ": " + lower_case(std::generic_category().message(number));
  }

  /// libcurl compares the names itself, and OpenSSL checks the rest.
  [[nodiscard]] std::string certificate_cause() const {
    const long result = info(CURLINFO_SSL_VERIFYRESULT);
    return result > X509_V_ERR_UNSPECIFIED ? X509_verify_cert_error_string(result) : "it is for another host";
  }

  static constexpr std::size_t max_head_bytes =
      std::size_t{64} * 1024;  // libcurl keeps all headers in memory

  void* const handle_;
  const OutsideRequest& request_;
  const std::optional<HttpProxy> proxy_;
  const std::atomic<bool>& is_cancelled_;
  curl_slist *headers_ = nullptr, *proxy_headers_ = nullptr;
  CURLcode code_ = CURLE_OK;  // the first failure
  std::string status_line_;   // the last one
  std::size_t head_bytes_ = 0;
  std::chrono::steady_clock::time_point body_deadline_ = std::chrono::steady_clock::time_point::max();
  OutsideResponse response_;
};

}  // namespace

Result<OutsideResponse> transfer_with_libcurl(const OutsideRequest& request, CurlHandle& handle,
                                              const std::atomic<bool>& is_cancelled) {
  if (handle == nullptr) handle = CurlHandle(libcurl.easy_init(), libcurl.easy_cleanup);
  if (handle == nullptr) return fail(Errc::unavailable, "libcurl cannot start a request");
  return CurlTransfer(handle.get(), request, is_cancelled).run();
}

}  // namespace p2p
