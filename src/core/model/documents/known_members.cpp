#include "model/documents/known_members.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <p2p/detail/nearest.hpp>

#include "model/value_text.hpp"

namespace p2p {

Result<void> check_known_members(const Value& object, std::span<const std::string_view> known) {
  if (!object.is_object()) return fail(Errc::invalid_request, "expected an object");
  for (const Member& member : object.as_object()) {
    if (std::ranges::find(known, member.first) != known.end()) continue;
    Error error(Errc::invalid_request, "unknown member " + member.first.substr(0, 64));
    if (const std::string close = nearest(member.first, known); !close.empty())
      error.with("hint", "did you mean " + close + "?");
    else
      error.with("hint", "expected " +
                             names_text(std::vector<std::string>(known.begin(), known.end()), known.size()));
    return fail(std::move(error));
  }
  return {};
}

}  // namespace p2p
