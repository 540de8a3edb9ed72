#include "hosting/folder/service_source.hpp"

#include <algorithm>

#include <p2p/detail/nearest.hpp>

namespace p2p {
namespace {

std::vector<std::string> files_with_extension(const std::vector<std::string>& files, std::string_view end) {
  std::vector<std::string> found;
  for (const std::string& file : files)
    if (file.ends_with(end) && !file.starts_with('.') && file.find('/') == file.npos) found.push_back(file);
  std::sort(found.begin(), found.end());
  return found;
}

bool has(const std::vector<std::string>& files, std::string_view name) {
  return std::find(files.begin(), files.end(), name) != files.end();
}

std::string no_such_entry(const std::string& entry, const std::vector<std::string>& kinds) {
  const std::string close = nearest(entry, kinds);
  if (!close.empty()) return "entry: there is no " + entry + " to run; did you mean " + close + '?';
  return "entry: there is no " + entry + " to run" +
         (kinds.empty() ? "" : "; the folder has " + kinds.front());
}

}  // namespace

HostingResult<ServiceSource> detect_source(const std::string& folder, const std::vector<std::string>& files,
                                           const std::string& entry) {
  std::vector<std::string> libraries = files_with_extension(files, ".so");
  std::vector<std::string> kinds = libraries;
  if (has(files, "main.cpp")) kinds.insert(kinds.begin(), "main.cpp");
  if (has(files, "main.py")) kinds.push_back("main.py");
  if (!entry.empty()) {
    if (!has(kinds, entry))
      return failed_step("settings", no_such_entry(entry, kinds), folder + "/service.toml");
    kinds = {entry};
    libraries = entry.ends_with(".so") ? kinds : std::vector<std::string>();
  }
  if (kinds.empty()) return ServiceSource{};
  if (kinds.size() > 1)
    return failed_step("load",
                       "there are " + kinds[0] + " and " + kinds[1] +
                           ": keep only one of them, or name the one to run as `entry` in service.toml",
                       folder);
  if (kinds[0] == "main.py") return ServiceSource{ServiceSource::Kind::python, kinds};
  if (!libraries.empty()) return ServiceSource{ServiceSource::Kind::library, libraries};
  ServiceSource source{ServiceSource::Kind::sources, files_with_extension(files, ".cpp")};
  if (source.files.size() > max_sources) return failed_step(too_many_sources(folder, source.files.size()));
  return source;
}

std::string nodejs_advice(const std::vector<std::string>& files) {
  const auto main = std::ranges::find_first_of(files, nodejs_main_files);
  return main == files.end() ? "" : "; to run " + *main + ", add `nodejs = \"node\"` to service.toml";
}

FailureReason too_many_sources(const std::string& folder, std::size_t count) {
  return {"compile",
          "there are " + std::to_string(count) + " .cpp files, at most " + std::to_string(max_sources) +
              " are compiled; compile them yourself and provide the .so",
          folder,
          0,
          0,
          {}};
}

bool is_program_file(std::string_view name) {
  for (const std::string_view end : {".cpp",        ".cc",
                                     ".cxx",        ".c",
                                     ".hpp",        ".h",
                                     ".hh",         ".hxx",
                                     ".inc",        ".inl",
                                     ".ipp",        ".tpp",
                                     ".so",         ".py",
                                     ".toml",       ".js",
                                     ".mjs",        ".cjs",
                                     ".ts",         ".rb",
                                     ".lua",        ".pl",
                                     ".sh",         ".jar",
                                     ".wasm",       "requirements.txt",
                                     "package.json"})
    if (name.ends_with(end)) return true;
  return false;
}

}  // namespace p2p
