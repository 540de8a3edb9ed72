// Error: the exception for a failed call. A method throws it, and its caller, local or remote, catches it:
//
//   throw Error(Errc::invalid_params, "limit: must be 1 to 100");
//
//   try { co_await proxy["prices"]["get"]("item"_a = "tea"); }
//   catch (const Error& error) { if (error.code() == Errc::timeout) ... }
//
// Any other exception that leaves a method reaches the caller as method_failed. src/core/model/error_table.hpp
// maps the codes to HTTP, JSON-RPC and the command line.
//
// Lifetime: an Error may be thrown in one library and caught in another, also after the first was unloaded.
#pragma once

#include <exception>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p {

enum class Errc : int {
  // errors of calls
  parse_error,
  invalid_request,
  method_not_found,
  service_not_found,
  invalid_params,
  internal,
  method_failed,  ///< the method threw an exception
  unauthenticated,
  forbidden,
  node_not_found,
  node_unreachable,
  timeout,
  overloaded,
  draining,
  conflict,
  too_large,
  cancelled,
  rate_limited,
  unavailable,  ///< the service failed to load, crashed during the call, is restarting, or cannot start yet
  audit_unavailable,
  // errors of HTTP requests only
  not_found,
  method_not_allowed,
  not_acceptable,
  request_timeout,
  unsupported_media_type,
  uri_too_long,
  headers_too_large,
  wrong_host,
  upgrade_required,
  tls_required,
};

class P2P_API Error : public std::exception {
 public:
  /// `message` is for people. `detail` is an object for programs, with members such as `errors` (a list of
  /// wrong parameters), `hint`, `node_id`, `retry_after` (seconds) or `reason`.
  Error(Errc code, std::string message, Value detail = {});
  Error(const Error& other);
  Error(Error&& other) noexcept;
  Error& operator=(const Error& other);
  Error& operator=(Error&& other) noexcept;
  ~Error() override;

  [[nodiscard]] const char* what() const noexcept override { return message_.c_str(); }
  [[nodiscard]] Errc code() const noexcept { return code_; }
  [[nodiscard]] const std::string& message() const noexcept { return message_; }
  [[nodiscard]] const Value& detail() const noexcept { return detail_; }

  /// Adds a member to `detail`: `throw Error(Errc::overloaded, "queue is full").with("retry_after", 5);`
  Error& with(std::string_view key, Value value) &;
  Error&& with(std::string_view key, Value value) &&;

 private:
  Errc code_;
  std::string message_;
  Value detail_;
};

/// The code's name in the API, logs and metrics: "method_not_found".
[[nodiscard]] P2P_API std::string_view errc_name(Errc code) noexcept;

}  // namespace p2p
