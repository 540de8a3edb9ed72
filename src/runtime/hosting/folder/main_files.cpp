#include "hosting/folder/main_files.hpp"

#include <algorithm>
#include <filesystem>

#include "hosting/settings/service_toml.hpp"

namespace p2p {

std::vector<std::string> main_files(const std::vector<std::string>& files, const ServiceSettings& settings) {
  std::vector<std::string> found;
  const auto add = [&](const std::string& file) {
    if (std::ranges::find(files, file) != files.end()) found.push_back(file);
  };
  add(std::string(service_toml_name));
  if (settings.process.program) return found;
  for (const std::string& word : settings.process.command)
    add(std::filesystem::path(word).lexically_normal().string());
  if (!settings.process.command.empty()) return found;
  if (!settings.process.nodejs.empty()) {
    for (const std::string_view file : nodejs_main_files) add(std::string(file));
    return found;
  }
  if (!settings.entry.empty()) {
    add(settings.entry);
    return found;
  }
  add("main.cpp");
  add("main.py");
  std::ranges::copy_if(files, std::back_inserter(found), [](const std::string& file) {
    return file.ends_with(".so") && file.find('/') == file.npos;
  });
  return found;
}

std::string missing_main_file(const std::vector<std::string>& needed, const FolderListing& now) {
  if (needed.empty()) return {};
  if (!now.exists) return "folder";
  const auto program = detect_source(now.name, now.files);
  const bool has_program = !program || program->kind != ServiceSource::Kind::none;
  const bool has_script = std::ranges::find_first_of(now.files, nodejs_main_files) != now.files.end();
  for (const std::string& file : needed) {
    const bool is_renamed = has_script && std::ranges::count(nodejs_main_files, file) > 0;
    const bool is_replaced = is_renamed || (has_program && file != service_toml_name);
    if (!now.has(file) && !is_replaced) return file;
  }
  return {};
}

}  // namespace p2p
