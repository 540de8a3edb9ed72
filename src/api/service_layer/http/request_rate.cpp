#include "service_layer/http/request_rate.hpp"

#include <fmt/format.h>

namespace p2p {

Result<void> check_request_rate(ApiContext& api, const Request& request, std::size_t batch_size) {
  const bool is_node = request.route->policy.access == Access::peer;
  if (is_node || batch_size == 1 || !is_from_other_machine(api, request)) return {};
  const std::string& user = request.caller->subject;
  const Instant now = api.clock.now();
  const auto refusal = batch_size == 0 ? api.settings.request_rates->count(user, now)
                                       : api.settings.request_rates->count(user, now, batch_size, 1);
  if (!refusal) return {};
  ++api.limit_hits.rate_per_user;
  const auto wait = std::chrono::ceil<std::chrono::seconds>(refusal->wait).count();
  if (refusal->is_first)
    api.log.warn("Http",
                 "rate_limited from {}: user {} sends more than {} requests per second (http.rate_per_user)",
                 request.http.client_name().text(), user, refusal->limit);
  return fail(
      Errc::rate_limited,
      fmt::format("user {} sends more than {} requests per second; wait {} s", user, refusal->limit, wait),
      Value{{"retry_after", wait},
            {"hint", "send requests more slowly, or raise http.rate_per_user in the node's configuration"}});
}

}  // namespace p2p
