#include "model/definition_digest.hpp"

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {

std::string definition_digest(const Value& definition) {
  constexpr std::size_t digest_bytes = 16;
  std::string text;
  json::write_normalised(definition, text);
  return hex(as_text(sha256(text)).substr(0, digest_bytes));
}

Result<void> check_match(std::string_view if_match, std::string_view current, std::string_view object) {
  if (if_match.empty() || if_match == current) return {};
  const char* what = "changed";
  if (if_match == absent_digest) what = "created";
  if (current == absent_digest) what = "removed";
  return fail(Errc::conflict, fmt::format("{} was {} after it was read; nothing was changed", object, what),
              Value{{"reason", "changed"}, {"hint", "check that change, and repeat the command"}});
}

}  // namespace p2p
