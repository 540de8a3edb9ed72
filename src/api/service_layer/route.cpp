#include "service_layer/route.hpp"

#include <algorithm>

namespace p2p {
namespace {

/// Whether `path` matches `pattern`; the parts for the braces go to `names`. "{path...}" at the end takes all that is
/// left, also nothing.
bool fits(std::string_view pattern, std::string_view path, std::array<std::string_view, 2>& names) {
  std::size_t count = 0;
  while (!pattern.empty()) {
    if (pattern.front() != '{') {
      if (path.empty() || pattern.front() != path.front()) return false;
      pattern.remove_prefix(1);
      path.remove_prefix(1);
      continue;
    }
    const std::size_t close = pattern.find('}');
    const bool takes_rest = pattern[close - 1] == '.';
    const std::string_view part = takes_rest ? path : path.substr(0, path.find('/'));
    if (part.empty() && !takes_rest) return false;
    names[count++] = part;
    pattern.remove_prefix(close + 1);
    path.remove_prefix(part.size());
  }
  return path.empty();
}

}  // namespace

void StatusCounts::count_other(std::uint64_t status) noexcept {
  const auto fits = [status](const Other& other) { return other.status == 0 || other.status == status; };
  const auto place = std::ranges::find_if(others_, fits);
  if (place == others_.end()) return;
  ++place->count;
  place->status.set(status);
}

RouteMatch RouteTable::match(std::string_view verb, std::string_view path) const {
  const std::string_view method = verb == "HEAD" ? std::string_view("GET") : verb;
  RouteMatch match;
  for (const Route& route : routes_) {
    std::array<std::string_view, 2> names{};
    if (!fits(route.pattern, path, names)) continue;
    if (route.verb == method) {
      match.route = &route;
      match.path_params = names;
      return match;
    }
    match.other_verbs.push_back(route.verb);
  }
  return match;
}

}  // namespace p2p
