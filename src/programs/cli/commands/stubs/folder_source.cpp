#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "base/files/read_text.hpp"
#include "cli/commands/services/develop.hpp"
#include "cli/commands/stubs/sources.hpp"
#include "hosting/folder/folder_listing.hpp"
#include "hosting/libraries/builtin_instance.hpp"
#include "hosting/lint/service_description.hpp"
#include "hosting/settings/service_toml.hpp"
#include "model/method_path.hpp"

extern const p2p::PluginEntry p2p_builtin_system;

namespace p2p::stubs {
namespace {

using Folder = std::filesystem::path;

Service described_service(const Value& description, MethodOverrides overrides) {
  Service service;
  for (const Value& row : description["methods"].as_array()) {
    const std::string& name = row["name"].as_string();
    const MethodOverride& set = overrides[name];
    if (!is_method_name(name) || !set.enabled.value_or(true)) continue;  // a node does not register it
    Method& method = service[name] = read_method(row);
    method.description = set.description.value_or(method.description);
    const bool follows_public = method.is_broadcastable == method.is_public;
    method.is_public = set.is_public.value_or(method.is_public);
    method.is_broadcastable =
        set.broadcastable.value_or(follows_public ? method.is_public : method.is_broadcastable);
  }
  return service;
}

Result<std::vector<Folder>> service_folders(const std::string& path, Collection& collection) {
  std::error_code error;
  const Folder folder = std::filesystem::canonical(path, error);
  if (error) return fail(Errc::invalid_params, fmt::format("--dir {}: {}", path, error.message()));
  const FolderListing own = list_service(folder.parent_path(), folder.filename());
  const auto source = detect_source(own.name, own.files);
  if (own.has(service_toml_name) || !source || source->kind != ServiceSource::Kind::none)
    return std::vector{folder};

  const ServicesListing listing = list_services(folder);
  if (!listing.unreadable.empty())
    return fail(Errc::invalid_params, fmt::format("--dir {}: {}", path, listing.unreadable));
  if (listing.too_many)
    return fail(Errc::invalid_params,
                fmt::format("--dir {}: has too many folders; name those of the services", path));
  for (const std::string& name : listing.invalid_names)
    collection.warnings.push_back((folder / name).string() +
                                  ": left out, because that is not a valid name for a service");
  std::vector<Folder> found;
  for (const FolderListing& inner : listing.folders)
    if (inner.has_program()) found.push_back(folder / inner.name);
  if (found.empty())
    return fail(Errc::invalid_params,
                fmt::format("--dir {}: contains no service; name a service's folder or its parent", path));
  return found;
}

Error lint_failure(const LintReport& report, const std::string& name) {
  const auto error = std::ranges::find(report.findings, LintFinding::Level::error, &LintFinding::level);
  Value detail{{"hint", "correct the service, or leave it out with --exclude " + name}};
  if (!report.findings.empty())
    detail.set("cause", (error != report.findings.end() ? *error : report.findings.back()).text());
  return {Errc::invalid_params, report.folder + ": cannot read the service's methods", std::move(detail)};
}

Result<void> collect_folder(const Folder& folder, Collection& collection) {
  const std::string name = folder.filename();
  const ServiceSettings settings =  // lint reports a file that is invalid
      read_service_toml(name, read_text(folder / service_toml_name)).value_or(ServiceSettings{});
  if (settings.process.program) return {};  // it has no methods
  if (!settings.enabled) {
    collection.warnings.push_back(name + ": left out, because its service.toml has enabled = false");
    return {};
  }
  const Result<LintReport> report = lint_folder(folder);
  if (!report) return fail(report.error());
  if (!report->ok() || report->description.is_null()) return fail(lint_failure(*report, name));
  if (collection.excluded.contains(report->service)) return {};
  const bool has_both_names = report->description["folder_name"] == Value(true);
  for (const std::string& called : std::set{report->service, has_both_names ? name : report->service}) {
    if (!collection.wants(called)) continue;
    if (!collection.services.emplace(called, described_service(report->description, settings.methods)).second)
      return fail(Errc::invalid_params,
                  fmt::format("{}: another folder also has a service named {}; pass only one of them",
                              folder.string(), called));
  }
  return {};
}

}  // namespace

Result<void> collect_folders(const std::vector<std::string>& paths, Collection& collection) {
  std::set<Folder> folders;
  for (const std::string& path : paths) {
    const Result<std::vector<Folder>> found = service_folders(path, collection);
    if (!found) return fail(found.error());
    folders.insert(found->begin(), found->end());
  }
  // A name that no folder has may be a SERVICE_NAME, which is known only after loading.
  const bool must_search = std::ranges::any_of(collection.named, [&](const std::string& name) {
    return name != "system" &&
           std::ranges::none_of(folders, [&](const Folder& folder) { return folder.filename() == name; });
  });
  for (const Folder& folder : folders) {
    const std::string name = folder.filename();
    if (must_search ? collection.excluded.contains(name) : !collection.wants(name)) continue;
    if (Result<void> read = collect_folder(folder, collection); !read) return read;
  }
  return {};
}

Result<void> collect_builtin(Collection& collection) {
  if (!collection.lacks("system")) return {};
  const auto instance = builtin_instance(p2p_builtin_system);
  if (!instance) return fail(Errc::internal, "system: " + instance.error().message);
  const Value description = describe_builtin(**instance);
  (*instance)->unload();
  Service& service = collection.services["system"] = described_service(description, {});
  std::erase_if(service, [](const auto& entry) { return !entry.second.is_public; });
  return {};
}

}  // namespace p2p::stubs
