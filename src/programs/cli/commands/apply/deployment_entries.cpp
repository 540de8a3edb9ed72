#include "cli/commands/apply/deployment_entries.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/settings_file.hpp"
#include "cli/commands/apply/file_errors.hpp"
#include "deploy/plans/new_settings.hpp"
#include "fleet/broadcast_options.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// Those of DeploymentRequest that a file may have, besides `folder` and `accept`.
constexpr std::array<std::string_view, 12> deployment_members{"package",
                                                              "file",
                                                              "select",
                                                              "copies",
                                                              "replace",
                                                              "replace_after_ms",
                                                              "replace_unhealthy_ms",
                                                              "failover_ms",
                                                              "batch",
                                                              "max_failures",
                                                              "healthy_for_ms",
                                                              "rollback"};
constexpr std::array<std::string_view, 7> deployment_selectors{"nodes",   "role",   "labels", "tags",
                                                               "service", "status", "where"};

Result<void> check_deployment_members(const TomlNode& node, const std::string& object) {
  if (!node.is_table) return invalid_at(node, object + ": expected a table");
  for (const TomlNode& member : node.members)
    if (member.key != "folder" && member.key != "accept" &&
        std::ranges::count(deployment_members, member.key) == 0)
      return invalid_at(member, fmt::format("{}: unknown member {:.64}; expected folder, {}, accept", object,
                                            member.key, fmt::join(deployment_members, ", ")));
  if ((node.find("folder") == nullptr) == (node.find("package") == nullptr))
    return invalid_at(node, object + ": expected either folder or package");
  const TomlNode* const select = node.find("select");
  if (select == nullptr) return {};
  if (!select->is_table)
    return invalid_at(*select, object + R"(: select: expected a table, such as { labels = ["env=prod"] })");
  for (const TomlNode& member : select->members) {
    if (std::ranges::count(deployment_selectors, member.key) == 0)
      return invalid_at(member, fmt::format("{}: select: unknown member {:.64}; expected {}", object,
                                            member.key, fmt::join(deployment_selectors, ", ")));
  }
  return check_no_empty_selector(select, object);
}

/// Git records neither who may read a file nor an empty folder, and both are part of the hash.
Result<void> check_same_in_clones(const std::filesystem::path& folder, const LocalPackage& package) {
  const auto named = [&folder](std::vector<std::string> paths) {
    for (std::string& path : paths) path = (path == "." ? folder : folder / path).string();
    return names_text(paths);
  };
  if (!package.private_paths.empty())
    return fail(Errc::invalid_params,
                "other users may not read " + named(package.private_paths) +
                    ", so another clone would make another package",
                Value{{"hint",
                       "clone with umask 022, or run chmod -R o+rX on the folder; list private files in "
                       ".deployignore, and keep secrets in variables"}});
  const Result<std::vector<PackageEntry>> entries = list_package(package.archive);
  if (!entries) return fail(entries.error());
  std::set<std::string> empty;
  for (const PackageEntry& entry : *entries)
    if (entry.type == S_IFDIR && !entry.path.empty()) empty.insert(entry.path);
  for (const PackageEntry& entry : *entries)
    empty.erase(std::filesystem::path(entry.path).parent_path().string());
  if (empty.empty()) return {};
  return fail(Errc::invalid_params,
              "nothing in " + named({empty.begin(), empty.end()}) +
                  " is deployed, and a clone without such an empty folder would make another package",
              Value{{"hint", "remove the folder, list it in .deployignore, or add a file such as .keep"}});
}

/// The archive is not kept, since a file may name many large folders.
Result<void> describe_entry_folder(DeploymentEntry& entry, const std::string& file, CliContext& cli) {
  const Result<LocalPackage> package = pack_for_upload(cli, entry.folder, file);
  if (!package) return fail(package.error());
  if (auto same = check_same_in_clones(entry.folder, *package); !same) return same;
  entry.body.set("package", package->hash);
  describe_settings(*package, entry.body);
  if (entry.node->key != entry.folder.filename().string())
    entry.name_problem = declared_name_problem(*package, entry.node->key);
  if (entry.body.find("program") != nullptr)
    std::ranges::move(missing_code_warnings(entry.folder, *package), std::back_inserter(entry.warnings));
  return {};
}

/// The node evaluates `where` before it reads the request.
Result<DeploymentRequest> read_deployment_body(Value body) {
  if (Value select = std::as_const(body)["select"]; select.find("where") != nullptr) {
    const auto where = read_selector_values("select.where", std::as_const(select)["where"]);
    if (!where) return fail(where.error());
    std::erase_if(select.make_object(), [](const Member& member) { return member.first == "where"; });
    body.set("select", std::move(select)).set("select_where", Array(where->begin(), where->end()));
  }
  return from_request<DeploymentRequest>(body);
}

/// What the node checks only once it has found the selected machines, which may get their labels from the same file.
Result<void> check_entry_copies(const DeploymentEntry& entry) {
  const DeploymentRequest& request = entry.request;
  const std::size_t count = request.copies.value_or(WantedCopies()).count;
  const bool is_exclusive = std::ranges::count(request.settings, exclusive_setting) > 0;
  if (is_exclusive && count != 1)
    return fail(Errc::invalid_params, "copies: an exclusive service requires copies = 1");
  if (request.replace_after && count == 0)
    return fail(Errc::invalid_params, "replace_after_ms: requires a number of copies");
  if (request.replace_unhealthy && count == 0)
    return fail(Errc::invalid_params, "replace_unhealthy_ms: requires a number of copies");
  if (request.failover && (count != 1 || (!entry.folder.empty() && !is_exclusive)))
    return fail(Errc::invalid_params,
                "failover_ms: requires copies = 1, and `exclusive = true` in service.toml");
  if (request.copies && count == 0 &&
      !(request.where.empty() && request.select.services.empty() && request.select.status.empty()))
    return fail(Errc::invalid_params,
                "copies: 'all' cannot follow where, service or status; select by label, tag, role or name");
  return {};
}

/// An entry speaks only for its own service, so `outage` there must not accept the outage of others.
Result<Acceptance> read_entry_acceptance(const Value& given, const std::string& service) {
  const Result<Acceptance> all = Acceptance::read(given);
  if (!all) return fail(all.error());
  Acceptance own;
  const Value names = all->to_value();
  for (const Value& name : names.as_array()) {
    const std::string& text = name.as_string();
    const std::size_t colon = text.find(':');
    if (colon != std::string::npos && text.substr(colon + 1) != service)
      return fail(
          Errc::invalid_params,
          fmt::format("accept: {} is not about {}; move it to the entry of its service", text, service));
    const Result<Acceptance> one = Acceptance::read(Value(text.substr(0, colon) + ':' + service));
    if (!one) return fail(one.error());
    own.add(*one);
  }
  return own;
}

Result<DeploymentEntry> read_deployment_entry(const TomlNode& node, const std::filesystem::path& base,
                                              CliContext& cli) {
  const std::string object = fmt::format("deployment {:.64}", node.key);
  if (auto valid = check_deployment_members(node, object); !valid) return fail(valid.error());
  DeploymentEntry entry{.node = &node, .body = node.to_value()};
  std::erase_if(entry.body.make_object(),
                [](const Member& member) { return member.first == "folder" || member.first == "accept"; });
  if (const TomlNode* const accept = node.find("accept")) {
    Result<Acceptance> accepted = read_entry_acceptance(accept->to_value(), node.key);
    if (!accepted) return invalid_at(*accept, object, accepted.error());
    entry.accept = *std::move(accepted);
  }
  entry.body.set("service", node.key).set("whole", true);
  const TomlNode* const file = node.find("file");
  if (file != nullptr && (!file->value.is_string() || !is_settings_file(file->value.as_string())))
    return invalid_at(*file, object + ": file: expected " + settings_file_rule);
  if (const TomlNode* const folder = node.find("folder")) {
    if (!folder->value.is_string() || folder->value.as_string().empty() ||
        folder->value.as_string().contains('\0'))
      return invalid_at(*folder, object + R"(: folder: expected a path, such as "services/shop")");
    entry.folder = base / folder->value.as_string();
    if (auto packed = describe_entry_folder(entry, file != nullptr ? file->value.as_string() : "", cli);
        !packed)
      return invalid_at(*folder, object, packed.error());
  }
  Result<DeploymentRequest> request = read_deployment_body(entry.body);
  if (!request) return invalid_at(node, object, request.error());
  entry.request = *std::move(request);
  if (auto valid = check_entry_copies(entry); !valid) return invalid_at(node, object, valid.error());
  return entry;
}

}  // namespace

Result<std::vector<DeploymentEntry>> read_deployment_entries(const TomlNode& section,
                                                             const std::filesystem::path& base,
                                                             CliContext& cli) {
  if (!section.is_table)
    return invalid_at(section, "deployments: expected tables with headings such as [deployments.shop]");
  std::vector<DeploymentEntry> entries;
  for (const TomlNode& node : section.members) {
    Result<DeploymentEntry> entry = read_deployment_entry(node, base, cli);
    if (!entry) return fail(entry.error());
    entries.push_back(*std::move(entry));
  }
  return entries;
}

Value deployment_entry_schema() {
  Value named = Value::object();
  (void)document_schema(DeploymentRequest::document, DocumentForm::request, named);
  const Value& request = std::as_const(named)[DeploymentRequest::document.request_name]["properties"];
  Value members{
      {"folder", Value{{"type", "string"}, {"description", "The service's folder, relative to this file"}}}};
  for (const std::string_view name : deployment_members) members.set(std::string(name), request[name]);
  members.set("accept",
              Value{{"type", "array"},
                    {"items", Value{{"type", "string"}}},
                    {"description", "The risks that apply accepts for this service, such as outage"}});
  Value selectors = Value::object();
  for (const std::string_view name : deployment_selectors)
    selectors.set(std::string(name), Value{{"type", Array{Value("string"), Value("array")}},
                                           {"items", Value{{"type", "string"}}},
                                           {"minItems", 1}});
  members.set("select", Value{{"type", "object"},
                              {"description", "Default: all nodes"},
                              {"properties", std::move(selectors)},
                              {"additionalProperties", false}});
  members.set("copies", Value(request["copies"])
                            .set("description", R"(Keep this many copies on the selected nodes, or "all")"));
  const auto needs = [](const char* name) { return Value{{"required", Array(1, Value(name))}}; };
  return {{"type", "object"},
          {"properties", std::move(members)},
          {"additionalProperties", false},
          {"oneOf", Array{needs("folder"), needs("package")}}};
}

}  // namespace p2p
