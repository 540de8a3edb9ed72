#include "net/http_client/server_clock.hpp"

#include <charconv>

#include "net/http_client/http_client_connection.hpp"

namespace p2p {

std::optional<WallTime> parse_http_date(std::string_view text) {
  using namespace std::chrono;
  constexpr std::string_view months = "JanFebMarAprMayJunJulAugSepOctNovDec";
  if (text.size() != 29 || !text.ends_with(" GMT")) return std::nullopt;
  bool is_valid = true;
  const auto number = [&](std::size_t at, std::size_t length) {
    int value = 0;
    const char* const end = text.data() + at + length;
    const auto read = std::from_chars(text.data() + at, end, value);
    is_valid = is_valid && read.ec == std::errc() && read.ptr == end && value >= 0;
    return value;
  };
  const auto at = months.find(text.substr(8, 3));
  const year_month_day date(year(number(12, 4)), month(static_cast<unsigned>(at / 3 + 1)),
                            day(static_cast<unsigned>(number(5, 2))));
  const auto time = hours(number(17, 2)) + minutes(number(20, 2)) + std::chrono::seconds(number(23, 2));
  if (!is_valid || at == months.npos || at % 3 != 0 || !date.ok()) return std::nullopt;
  return sys_days(date) + time;
}

std::string clock_remark(std::string_view fields, WallTime now) {
  const auto time = parse_http_date(HttpResponseHead{200, fields}.field("date"));
  if (!time || std::chrono::abs(*time - now) < std::chrono::minutes(1)) return {};
  return "; its clock is " + clock_offset_text(*time - now) +
         (*time < now ? " that of this machine" : " of that of this machine") +
         ": correct the clock that is wrong (timedatectl set-ntp true)";
}

bool is_date_error(const Error& error) {
  return error.code() == Errc::node_unreachable && error.detail()["certificate"] == Value(true);
}

HttpFetch add_clock_remark(Loop& loop, const ServerAddress& node, Error error,
                           std::move_only_function<void(Error)> done) {
  constexpr std::chrono::seconds timeout{1};
  ServerAddress plain(node);
  plain.tls = nullptr;
  return http_fetch(loop, plain, {.target = "/", .timeout = timeout},
                    [&loop, address = node.text(), error = std::move(error),
                     done = std::move(done)](const Result<HttpFetchResponse>& response) mutable {
                      const std::string remark =
                          response ? clock_remark(response->fields, loop.clock().wall()) : std::string();
                      const Value& reason = error.detail()["reason"];
                      if (remark.empty() || !reason.is_string()) return done(std::move(error));
                      done(unreachable(address, reason.as_string() + remark).with("certificate", true));
                    });
}

}  // namespace p2p
