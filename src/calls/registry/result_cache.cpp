#include "registry/result_cache.hpp"

#include <algorithm>

#include "registry/call_runner.hpp"

namespace p2p {
namespace {

/// "prices, stock"
bool contains_name(std::string_view names, std::string_view wanted) {
  while (!names.empty()) {
    const auto end = std::min(names.find(','), names.size());
    std::string_view name = names.substr(0, end);
    while (name.starts_with(' ')) name.remove_prefix(1);
    while (name.ends_with(' ')) name.remove_suffix(1);
    if (name == wanted) return true;
    names.remove_prefix(std::min(end + 1, names.size()));
  }
  return false;
}

}  // namespace

Result<Invalidation> Invalidation::parse(const Value& request) {
  const auto refuse = [](std::string why) {
    return fail(Errc::invalid_params, std::move(why),
                Value{{"hint", R"(select results like this: {"method":"prices/get"}, {"service":"prices"}, )"
                               R"({"tag":"stock"} or {"all":true})"}});
  };
  if (!request.is_object()) return refuse("name the results to invalidate");
  std::size_t selector_count = 0;
  Invalidation invalidation;
  for (const auto& [name, value] : request.as_object()) {
    if (value.is_null()) continue;
    if (name == "params") {
      if (!value.is_object() && !value.is_array()) return refuse("params must be an object or an array");
      invalidation.params = value;
      continue;
    }
    if (name == "all") {
      if (value != Value(true)) return refuse("all must be true");
      invalidation.all = true;
      ++selector_count;
      continue;
    }
    if (name != "method" && name != "service" && name != "tag") return refuse("unknown member " + name);
    if (!value.is_string() || value.as_string().empty()) return refuse(name + " must be a non-empty string");
    (name == "tag" ? invalidation.tag : invalidation.service) = value.as_string();
    if (name == "method") {
      const Result<MethodPath> path = MethodPath::parse(value.as_string());
      if (!path) return fail(path.error());
      invalidation.service = path->service;
      invalidation.method = path->method;
    }
    ++selector_count;
  }
  if (selector_count != 1)
    return refuse(
        "to select the cached results, give exactly one of these fields: method, service, tag, all");
  if (invalidation.params && invalidation.method.empty())
    return refuse("params selects cached results of one method, so give the field method too");
  return invalidation;
}

bool Invalidation::matches(const MethodEntry& entry) const {
  if (all) return true;
  if (!tag.empty()) return contains_name(entry.cache_tags, tag);
  return entry.generation->service() == service && (method.empty() || entry.name == method);
}

Result<std::vector<std::string>> invalidate_results(const RegistrySnapshot& methods, ResultCache* results,
                                                    const Invalidation& invalidation) {
  if (results != nullptr) results->on_invalidation(invalidation);
  std::vector<std::string> paths;
  for (const auto& [name, service] : methods.services) {
    if (service->generation == nullptr) continue;
    for (const MethodEntry* method : service->generation->methods()) {
      if (method->cache == nullptr || !invalidation.matches(*method)) continue;
      if (invalidation.params) {
        if (auto valid = CallRunner::check_params(*method, *invalidation.params); !valid)
          return fail(valid.error());
        const Value params = method->params_by_name(*invalidation.params);
        method->cache->invalidate(&params);
      } else {
        method->cache->invalidate(nullptr);
      }
      paths.push_back(method->path);
    }
  }
  std::ranges::sort(paths);
  return paths;
}

}  // namespace p2p
