#include "access/tokens/login_guard.hpp"

namespace p2p {

Result<void> check_login_rate(ApiContext& api, const Request& request) {
  if (!is_from_other_machine(api, request)) return {};
  return api.failed_logins.check(request.http.client->address_text(), api.clock.now());
}

void count_login(ApiContext& api, const Request& request, const Error* error) {
  if (!is_from_other_machine(api, request) || request.caller != nullptr) return;
  const std::string address = request.http.client->address_text();
  if (error == nullptr)
    api.failed_logins.clear(address);
  else if (error->code() != Errc::unavailable && error->code() != Errc::internal)
    api.failed_logins.add(address, api.clock.now());
}

}  // namespace p2p
