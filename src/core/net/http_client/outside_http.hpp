// OutsideHttp: the client for servers outside the cluster, such as webhooks and collectors of traces (ADR 0063).
//
// It uses libcurl, for HTTP and HTTPS only, and follows no redirect. Each request has a thread of its own, so that
// neither the loop nor another request waits for it. The caller limits their number.
//
// Threads:  that of the loop.
// Lifetime: the loop outlives it. The destructor cancels all requests without waiting; their callbacks do not run.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/threads/executor.hpp"
#include "net/http_client/http_proxy.hpp"

namespace p2p {

struct OutsideResponse {
  static constexpr std::size_t max_body = 4096;  ///< unless the request says otherwise

  int status = 0;       ///< the final one, never 1xx
  std::string body{};   ///< what arrived of its first `max_body` bytes; it may repeat the URL
  bool is_cut = false;  ///< the body was longer, late or malformed
  std::optional<std::chrono::seconds> retry_after{};  ///< the header, as a number or a date; no upper limit
};

struct OutsideRequest {
  HostPort server{};
  bool is_https = false;
  std::string target = "/";           ///< "/path?x=1", sent as it is
  std::string headers{};              ///< lines, each ending with \r\n; also Content-Type and User-Agent
  std::optional<std::string> body{};  ///< set: POST; otherwise GET
  ProxyRules proxies{};               ///< for HTTPS only; the environment is not read
  std::string ca{};                   ///< PEM; empty: the CAs that this machine trusts
  std::chrono::milliseconds timeout{15'000};
  bool keeps_connection = false;  ///< for the next request with this flag
  std::size_t max_body = OutsideResponse::max_body;
};

class OutsideHttp {
 public:
  using Done = std::move_only_function<void(Result<OutsideResponse>)>;

  /// Loads and starts nothing.
  explicit OutsideHttp(Executor& loop);
  OutsideHttp(const OutsideHttp&) = delete;
  OutsideHttp& operator=(const OutsideHttp&) = delete;
  ~OutsideHttp();

  /// `done` runs once, in a later turn of the loop: with a response if a final status has arrived, whatever followed it.
  /// An error names the cause ("cannot connect: connection refused") and contains no part of the URL.
  void send(OutsideRequest request, Done done);

  /// Loads libcurl, or says why that fails.
  [[nodiscard]] static Result<void> check_libcurl();

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;  // with the threads
};

}  // namespace p2p
