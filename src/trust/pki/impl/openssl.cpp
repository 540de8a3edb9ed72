#include "pki/impl/openssl.hpp"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <optional>

#include <fmt/format.h>

namespace p2p::pki {
namespace {

/// Nothing when the certificate's text for the time is invalid.
std::optional<WallTime> wall_time_of(const ASN1_TIME* time) {
  using namespace std::chrono;
  constexpr sys_seconds earliest{},
      latest{std::chrono::seconds(9'000'000'000)};  // 2255; WallTime ends in 2262
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return std::nullopt;
  const year_month_day date(year(parts.tm_year + 1900), month(static_cast<unsigned>(parts.tm_mon + 1)),
                            day(static_cast<unsigned>(parts.tm_mday)));
  const sys_seconds exact =
      sys_days(date) + hours(parts.tm_hour) + minutes(parts.tm_min) + std::chrono::seconds(parts.tm_sec);
  return std::clamp(exact, earliest, latest);
}

}  // namespace

Result<Validity> validity_of(const X509& certificate) {
  const auto from = wall_time_of(X509_get0_notBefore(&certificate));
  const auto until = wall_time_of(X509_get0_notAfter(&certificate));
  if (from && until) return Validity{*from, *until};
  return fail(Errc::invalid_params,
              "certificate: has invalid dates; restore its file in the state directory's tls folder from a "
              "backup, or join the cluster again");
}

std::string first_openssl_error(std::string_view otherwise) {
  const unsigned long code = ERR_peek_error();
  const char* const reason = code == 0 ? nullptr : ERR_reason_error_string(code);
  return std::string(reason == nullptr ? otherwise : reason);
}

std::unexpected<Error> openssl_failed(std::string_view what) {
  return fail(
      Errc::internal,
      fmt::format("{}: OpenSSL cannot create it ({}); check that OpenSSL 3 is installed correctly and that "
                  "its configuration (openssl.cnf, or the file that OPENSSL_CONF names) is valid",
                  what, first_openssl_error("no reason given")));
}

}  // namespace p2p::pki
