#include "hosting/environments/environment_survey.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <sys/stat.h>

#include "archive/package.hpp"
#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/files/unique_fd.hpp"
#include "base/json/json.hpp"
#include "hosting/accounts/account_record.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/processes/python_environment.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// None if the folder cannot be read.
std::optional<std::set<std::string>> entry_names(const fs::path& folder) {
  std::set<std::string> names;
  std::error_code error;
  for (fs::directory_iterator each(folder, error), end; !error && each != end; each.increment(error))
    names.insert(each->path().filename().string());
  return error ? std::nullopt : std::optional(names);
}

std::optional<std::set<std::string>> service_entry_names(const fs::path& folder) {
  auto names = entry_names(folder);
  if (names)
    std::erase_if(*names,
                  [](const std::string& name) { return classify_folder_name(name) != FolderName::service; });
  return names;
}

/// Opening a named pipe would block.
std::string regular_file_text(const fs::path& path) {
  std::error_code ignored;
  return fs::is_regular_file(path, ignored) ? read_text(path) : "";
}

/// Its text would be empty, as that of a missing file.
bool cannot_be_read(const fs::path& path) {
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (!file) return errno != ENOENT && errno != ENOTDIR;
  std::error_code ignored;
  return fs::is_regular_file(path, ignored) && !read_at(file.get(), 0, 1, path.native());
}

std::string deployed_package_in(const fs::path& folder) {
  const Value mark = json::parse(regular_file_text(folder / deployed_mark)).value_or(Value());
  return mark.is_object() && mark["package"].is_string() ? std::string(mark["package"].as_string()) : "";
}

/// Under either account, since the choice can change while the files stay the same.
std::optional<std::vector<std::string>> environment_names_of(const EnvironmentPlaces& places,
                                                             const std::string& service) {
  const std::string folder = places.services_dir + '/' + service;
  if (cannot_be_read(folder + "/requirements.txt") || cannot_be_read(fs::path(folder) / service_toml_name))
    return std::nullopt;
  const std::string requirements = regular_file_text(folder + "/requirements.txt");
  const PipInputs inputs = read_pip_inputs(requirements, folder);
  std::vector<std::string> names;
  if (!inputs.any) return names;
  const auto settings = read_service_toml(service, regular_file_text(fs::path(folder) / service_toml_name));
  if (!settings) return std::nullopt;
  const std::string& python = settings->process.python;
  if (const auto shared =
          environment_for(requirements, inputs, python, places.search_path, folder, places.root))
    names = shared->names;
  if (inputs.for_service.empty()) return names;  // they are the same under an account
  if (const auto own = account_environment_for(requirements, inputs, python, places.search_path, folder))
    names.insert(names.end(), own->names.begin(), own->names.end());
  return names;
}

fs::path environment_record_path(const EnvironmentPlaces& places, const std::string& port) {
  return fs::path(places.root) / (port + ".json");
}

std::optional<EnvironmentRecord> environment_record_at(const fs::path& path) {
  auto record = from_stored<EnvironmentRecord>(json::parse(regular_file_text(path)).value_or(Value()));
  return record ? std::optional(*std::move(record)) : std::nullopt;
}

}  // namespace

EnvironmentSurvey survey_environments(const EnvironmentPlaces& places,
                                      const std::optional<std::set<std::string>>& changed) {
  const std::set<std::string> none;
  EnvironmentSurvey survey{.folders = service_entry_names(places.services_dir)};
  for (const std::string& service : survey.folders.value_or(none)) {
    if (changed && !changed->contains(service)) continue;
    const fs::path folder = fs::path(places.services_dir) / service;
    FolderEnvironment found{.service = service, .package = deployed_package_in(folder)};
    found.names = environment_names_of(places, service);
    // Otherwise the folder was exchanged meanwhile, which leads to another survey.
    if (found.package == deployed_package_in(folder)) survey.changed.push_back(std::move(found));
  }
  survey.present = entry_names(places.root).value_or(none);
  std::erase_if(survey.present, [](const std::string& name) {
    return name == "lock" || name.ends_with(".lock") || name.contains(".json");
  });
  if (changed) return survey;
  const AccountRecord any(places.accounts, "any");
  for (const std::string& path : {any.path(), any.old_data()})
    survey.has_run.merge(service_entry_names(fs::path(path).parent_path()).value_or(none));
  return survey;
}

std::optional<EnvironmentRecord> read_environment_record(const EnvironmentPlaces& places) {
  return environment_record_at(environment_record_path(places, std::to_string(places.accounts.port)));
}

Result<void> write_environment_record(const EnvironmentPlaces& places, const std::string& text) {
  if (::mkdir(places.root.c_str(), S_IRWXU) != 0 && errno != EEXIST)
    return system_failure(places.root, "mkdir");
  return write_atomically(environment_record_path(places, std::to_string(places.accounts.port)), text);
}

NeighbourNeeds read_neighbour_needs(const EnvironmentPlaces& places) {
  const fs::path own = places.accounts.folder, nodes = own.parent_path();
  const auto ports = entry_names(nodes);
  if (!ports) return {.unrecorded = nodes};
  NeighbourNeeds needs;
  for (const std::string& port : *ports) {
    if (nodes / port == own || port.find_first_not_of("0123456789") != port.npos) continue;
    if (const auto record = environment_record_at(environment_record_path(places, port)))
      needs.names.merge(record->needed());
    else
      needs.unrecorded = nodes / port;
  }
  return needs;
}

}  // namespace p2p
