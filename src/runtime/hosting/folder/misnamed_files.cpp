#include "hosting/folder/misnamed_files.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "base/text/lower_case.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 2> programs{"main.py", "main.cpp"};
constexpr std::array<std::string_view, 2> others{service_toml_name, "requirements.txt"};

/// In lower case, without spaces around it and without a second extension, which editors and browsers add.
std::string usual_form(std::string_view file) {
  const auto strip = [&] {
    while (!file.empty() && file.front() == ' ') file.remove_prefix(1);
    while (!file.empty() && (file.back() == ' ' || file.back() == '.')) file.remove_suffix(1);
  };
  strip();
  std::string text = lower_case(file);
  if (text.ends_with(".txt") && std::ranges::count(text, '.') > 1) text.resize(text.size() - 4);
  return text;
}

bool contains(const std::vector<std::string>& files, std::string_view name) {
  return std::ranges::find(files, name) != files.end();
}

/// Whether one letter is missing, added, wrong, or two are swapped.
bool is_one_slip_away(std::string_view one, std::string_view other) {
  while (!one.empty() && !other.empty() && one.front() == other.front()) {
    one.remove_prefix(1);
    other.remove_prefix(1);
  }
  while (!one.empty() && !other.empty() && one.back() == other.back()) {
    one.remove_suffix(1);
    other.remove_suffix(1);
  }
  if (one.size() == 2 && other.size() == 2) return one[0] == other[1] && one[1] == other[0];
  return one.size() <= 1 && other.size() <= 1;
}

/// Usual elsewhere, but only main.cpp makes a service.
bool has_other_extension(std::string_view usual) {
  return usual == "main.cc" || usual == "main.cxx" || usual == "main.c++";
}

std::string_view meant_by(const std::string& file) {
  const std::string usual = usual_form(file);
  for (const std::string_view name : programs)
    if (usual == name) return name;
  if (has_other_extension(usual)) return "main.cpp";
  for (const std::string_view name :
       others)  // a program's name is too short for guesses: main.pl is another one
    if (is_one_slip_away(usual, name)) return name;
  return {};
}

}  // namespace

std::string MisnamedFile::text() const {
  return quoted_for_shell(name) + " is ignored: rename it to " + meant;
}

std::vector<MisnamedFile> misnamed_files(const std::vector<std::string>& files, bool needs_main) {
  const bool has_program = std::ranges::any_of(files, [](const std::string& file) {
    return file.find('/') == file.npos &&
           (file.ends_with(".so") || std::ranges::find(programs, file) != programs.end());
  });
  std::vector<MisnamedFile> found;
  for (const std::string& file : files) {
    if (file.find('/') != file.npos) continue;
    const std::string_view meant = meant_by(file);
    if (meant.empty() || contains(files, meant)) continue;
    const std::string usual = usual_form(file);
    if (has_other_extension(usual) && contains(files, service_toml_name))
      continue;  // its `command` may be built of it
    MisnamedFile misnamed{file, std::string(meant), usual != meant};
    if (!misnamed.is_program() || (needs_main && !has_program)) found.push_back(std::move(misnamed));
  }
  return found;
}

bool makes_service_when_renamed(const std::vector<std::string>& files) {
  return std::ranges::any_of(misnamed_files(files), [](const MisnamedFile& file) {
    return file.is_program() || (file.meant == service_toml_name && !file.is_guess);
  });
}

std::string folder_too_deep(const std::string& folder, const std::vector<std::string>& files) {
  for (const std::string& file : files) {
    const std::string inner = file.substr(0, file.find('/'));
    if (inner.starts_with(folder) && std::ranges::any_of(programs, [&](std::string_view name) {
          return file == inner + '/' + std::string(name);
        }))
      return inner;
  }
  return {};
}

std::string misnamed_files_text(const std::vector<std::string>& files, bool needs_main) {
  std::string text;
  for (const MisnamedFile& file : misnamed_files(files, needs_main))
    text += (text.empty() ? "" : "; ") + file.text();
  return text;
}

}  // namespace p2p
