#include "vars/var_request.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/utf8.hpp"
#include "fleet/broadcast_options.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

std::unexpected<Error> invalid_var(std::string message) {
  return fail(Errc::invalid_params, std::move(message));
}

void sort_var_terms(std::vector<std::string>& terms) {
  std::ranges::sort(terms);
  terms.erase(std::ranges::unique(terms).begin(), terms.end());
}

Result<void> check_var_members(const Value& body) {
  constexpr std::int64_t max_healthy_ms = 3'600'000;
  constexpr std::array<std::string_view, 5> lists{"set", "remove", "nodes", "labels", "for"};
  for (const auto& [key, value] : body.as_object()) {
    const bool is_valid =
        key == "force" || key == "dry_run" ? value.kind() == Value::Kind::boolean
        : key == "healthy_for_ms"
            ? value.kind() == Value::Kind::integer && value.as_int() >= 0 && value.as_int() <= max_healthy_ms
            : key == "batch" || (std::ranges::count(lists, key) > 0 && value.is_array());
    if (!is_valid)
      return invalid_var(
          fmt::format("{:.64}: unknown field or invalid value; the fields are {} (lists), batch, "
                      "healthy_for_ms (up to 3600000), force and dry_run (true or false)",
                      key, fmt::join(lists, ", ")));
  }
  return {};
}

/// What all entries of the request have in common.
Result<VarEntry> read_var_target(const Value& body) {
  if (body["nodes"].size() + body["labels"].size() == 0)
    return invalid_var("no machines are selected; add --node or --label, or --node '*' for all machines");
  const Result<Rule> rule =
      Rule::read({{"action", "logs"}, {"nodes", body["nodes"]}, {"labels", body["labels"]}});
  if (auto valid = rule ? rule->check() : fail(rule.error()); !valid) return fail(valid.error());
  VarEntry entry{.selection = {.nodes = rule->nodes, .labels = rule->labels}};
  for (std::size_t i = 0; i < body["for"].size(); ++i) {
    const Value& service = body["for"][i];
    if (i >= VarRequest::max_services || !service.is_string() || !is_service_name(service.as_string()))
      return invalid_var(
          fmt::format("for (--for): expected the names of at most {} services", VarRequest::max_services));
    entry.services.push_back(service.as_string());
  }
  for (auto* terms : {&entry.selection.nodes, &entry.selection.labels, &entry.services})
    sort_var_terms(*terms);
  return entry;
}

Result<void> read_var_value(const Value& given, VarEntry& entry) {
  const Value* const secret = given.find("secret");
  if (!given["value"].is_string() || given.size() != (secret == nullptr ? 2U : 3U) ||
      (secret != nullptr && secret->kind() != Value::Kind::boolean))
    return invalid_var(entry.name +
                       ": expected the members name, value (a string) and optionally secret (true or false)");
  entry.value = given["value"].as_string();
  entry.is_secret = secret == nullptr || secret->as_bool();
  if (entry.value.size() > VarEntry::max_value)
    return invalid_var(entry.name + ": the value is longer than 64 KiB");
  if (entry.value.contains('\0') || !is_utf8(entry.value))
    return invalid_var(entry.name + ": the value is not UTF-8 text; encode binary data with base64");
  if (entry.is_secret && entry.value.empty())
    return invalid_var(entry.name + ": a secret cannot be empty; nothing was changed");
  return {};
}

}  // namespace

Result<VarRequest> VarRequest::read(const Value& body) {
  if (auto valid = check_var_members(body); !valid) return fail(valid.error());
  const Result<VarEntry> target = read_var_target(body);
  if (!target) return fail(target.error());
  VarRequest request{.keeps_services = body["for"].is_null(),
                     .is_forced = body["force"] == Value(true),
                     .is_dry_run = body["dry_run"] == Value(true)};
  if (const Value* const time = body.find("healthy_for_ms"))
    request.healthy_for = std::chrono::milliseconds(time->as_int());
  if (const Value* const batch = body.find("batch")) {
    const Result<BroadcastOptions> options =
        BroadcastOptions::read({{"method", "vars/set"}, {"batch", *batch}});
    if (!options) return fail(options.error());
    request.batch = options->batch;
  }
  const Value &set = body["set"], &removed = body["remove"];
  const std::size_t count = set.size() + removed.size();
  if (set.size() > 0 && removed.size() > 0) return invalid_var("set and remove: give only one of them");
  if (count == 0 || count > max_entries)
    return invalid_var(fmt::format("set and remove: expected 1 to {} variables", max_entries));
  for (std::size_t i = 0; i < count; ++i) {
    VarEntry entry = *target;
    entry.is_removed = i >= set.size();
    const Value& name = entry.is_removed ? removed[i - set.size()] : set[i]["name"];
    if (!name.is_string() || !is_var_name(name.as_string()))
      return invalid_var(fmt::format("variable number {}: expected a name of {}", i + 1, var_name_rule));
    entry.name = name.as_string();
    if (std::ranges::count(request.entries, entry.name, &VarEntry::name) > 0)
      return invalid_var(entry.name + " is given twice");
    if (auto valid = entry.is_removed ? Result<void>() : read_var_value(set[i], entry); !valid)
      return fail(valid.error());
    request.entries.push_back(std::move(entry));
  }
  return request;
}

}  // namespace p2p
