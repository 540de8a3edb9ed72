#include "cli/commands/access/sso_callback.hpp"

#include <ranges>

#include "base/text/percent_encoding.hpp"
#include "base/text/text_encoding.hpp"

namespace p2p {
namespace {

std::string* callback_member(SsoCallback& callback, std::string_view name) {
  if (name == "state") return &callback.state;
  if (name == "code") return &callback.code;
  if (name == "iss") return &callback.iss;
  if (name == "error") return &callback.error;
  return name == "error_description" ? &callback.error_description : nullptr;
}

std::string_view callback_query(std::string_view address) {
  const std::size_t mark = address.find('?');
  if (mark == std::string_view::npos) return {};
  address.remove_prefix(mark + 1);
  address = address.substr(0, address.find('#'));
  return address.substr(0, address.find_last_not_of(" \t\r\n\"'>") + 1);
}

}  // namespace

std::optional<SsoCallback> SsoCallback::parse(std::string_view address) {
  if (address.size() > max_address_bytes) return std::nullopt;
  SsoCallback callback;
  for (const auto part : std::views::split(callback_query(address), '&')) {
    const std::string_view pair(part);
    const std::size_t sign = pair.find('=');
    std::string* const member = callback_member(callback, pair.substr(0, sign));
    if (member == nullptr || sign == std::string_view::npos) continue;
    std::optional<std::string> value = percent_decoded(pair.substr(sign + 1));
    if (value && valid_utf8_bytes(*value) != value->size()) value.reset();
    // A description in another encoding is still worth showing.
    if (!value && member == &callback.error_description) value = percent_encoded(pair.substr(sign + 1));
    if (!value || !member->empty()) return std::nullopt;
    *member = *std::move(value);
  }
  if (callback.state.empty() || (callback.code.empty() && callback.error.empty())) return std::nullopt;
  return callback;
}

}  // namespace p2p
