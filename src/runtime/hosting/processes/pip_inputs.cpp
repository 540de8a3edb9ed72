#include "hosting/processes/pip_inputs.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <map>
#include <system_error>
#include <utility>
#include <vector>

#include "base/files/read_text.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/text_encoding.hpp"
#include "hosting/folder/service_source.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view blanks = " \t\f\v";

std::string_view trimmed_words(std::string_view text) {
  const auto first = text.find_first_not_of(blanks);
  if (first == text.npos) return {};
  return text.substr(first, text.find_last_not_of(blanks) - first + 1);
}

/// A file that cannot be decoded is left for pip to refuse.
std::string plain_text(std::string_view text) {
  std::string plain = decode_text(text).value_or(std::string(text));
  for (std::size_t i = 0; i + 1 < plain.size(); ++i)
    if (plain[i] == '\r' && plain[i + 1] != '\n') plain[i] = '\n';  // for pip, a lone CR ends a line too
  std::erase(plain, '\r');
  return plain;
}

bool is_comment(std::string_view line) { return trimmed_words(line).starts_with('#'); }

std::string_view without_comment(std::string_view line) {
  for (auto at = line.find('#'); at != line.npos; at = line.find('#', at + 1))
    if (at == 0 || blanks.contains(line[at - 1])) return trimmed_words(line.substr(0, at));
  return trimmed_words(line);
}

/// The lines with content, without comments; one that ends with a backslash is joined with the next.
std::vector<std::string> lines_of(std::string_view text) {
  std::vector<std::string> lines;
  std::string joined;
  const std::string plain = plain_text(text);
  for (std::string_view rest = plain; !rest.empty();) {
    std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    const bool goes_on = line.ends_with('\\') && !is_comment(line);
    if (goes_on) line.remove_suffix(1);
    if (is_comment(line)) joined += ' ';
    joined += line;
    if (goes_on && !rest.empty()) continue;
    if (const std::string_view content = without_comment(joined); !content.empty())
      lines.emplace_back(content);
    joined.clear();
  }
  return lines;
}

/// Words as in a shell, as far as quotes go.
std::vector<std::string> words_of(std::string_view line) {
  std::vector<std::string> words;
  char quote = 0;
  bool in_word = false;
  for (const char c : line) {
    if (quote != 0 ? c == quote : c == '"' || c == '\'') {
      quote = quote != 0 ? '\0' : c;
      if (!std::exchange(in_word, true)) words.emplace_back();
    } else if (quote == 0 && blanks.contains(c)) {
      in_word = false;
    } else {
      if (!std::exchange(in_word, true)) words.emplace_back();
      words.back() += c;
    }
  }
  return words;
}

struct PathOption {
  std::string_view brief, full;
};
constexpr PathOption include_option{"-r", "--requirement"}, constraint_option{"-c", "--constraint"},
    editable_option{"-e", "--editable"}, links_option{"-f", "--find-links"};

/// The values of `option` in a line: "-r base.txt", "-rbase.txt", "--requirement=base.txt".
std::vector<std::string> values_of(const std::vector<std::string>& words, const PathOption& option) {
  std::vector<std::string> values;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if ((word == option.brief || word == option.full) && i + 1 < words.size())
      values.push_back(words[++i]);
    else if (word.starts_with(option.full) && word.substr(option.full.size()).starts_with('='))
      values.emplace_back(word.substr(option.full.size() + 1));
    else if (word.starts_with(option.brief) && !word.starts_with("--") && word != option.brief)
      values.emplace_back(word.substr(option.brief.size()));
  }
  return values;
}

bool is_package_file(std::string_view name) {
  constexpr std::array ends = std::to_array<std::string_view>(
      {".whl", ".zip", ".tar", ".tar.gz", ".tgz", ".tar.bz2", ".tbz", ".tar.xz", ".txz"});
  return std::ranges::any_of(ends, [&](std::string_view end) { return name.ends_with(end); });
}

/// "./lib" for `./lib[fast] ; python_version > "3.9"` and for `lib @ file:./lib`.
std::string_view name_in(std::string_view requirement) {
  requirement = requirement.substr(0, std::min(requirement.find(';'), requirement.find(" --")));
  if (const auto file = requirement.find("file:"); file != requirement.npos) {
    requirement = requirement.substr(file + 5);
    if (requirement.starts_with("///")) requirement.remove_prefix(2);
    requirement = requirement.substr(0, requirement.find('#'));
  }
  requirement = trimmed_words(requirement);
  return requirement.ends_with(']') ? requirement.substr(0, requirement.rfind('[')) : requirement;
}

/// Otherwise it is a package of the index, even if there is a folder of that name.
bool is_path(std::string_view name) {
  return name.contains('/') || name.starts_with('.') || is_package_file(name);
}

/// Whether `path` is `folder` or in it; both are canonical.
bool is_beneath(const fs::path& path, const fs::path& folder) {
  return std::ranges::mismatch(folder, path).in1 == folder.end();
}

class PipInputReader {
 public:
  explicit PipInputReader(const fs::path& directory) {
    std::error_code error;
    service_ = fs::weakly_canonical(directory, error);
  }

  void read_lines(std::string_view text, const fs::path& folder, int level) {
    for (const std::string& line : lines_of(text)) {
      find_variables(line);
      if (!line.starts_with('-')) {
        result_.any = true;
        if (is_path(name_in(line))) add_package(existing(name_in(line), folder));
        continue;
      }
      const std::vector<std::string> words = words_of(line);
      for (const std::string& file : values_of(words, include_option)) include(file, folder, level + 1);
      const bool any = result_.any;  // constraints ask for nothing
      for (const std::string& file : values_of(words, constraint_option)) include(file, folder, level + 1);
      result_.any = any;
      for (const std::string& project : values_of(words, editable_option)) {
        result_.any = true;
        add_project(existing(name_in(project), folder), true);
      }
      for (const std::string& links : values_of(words, links_option))
        if (const fs::path path = existing(links, folder); path != wheels()) add_links(path, true);
    }
  }

  PipInputs finish() {
    std::error_code error;
    // environment_for() hashes these itself, as versions did that read nothing else: their environments stay valid.
    if (result_.any && fs::exists(wheels(), error)) add_links(wheels(), false);
    const Digest environment = environment_.finish(), service = service_digest_.finish();
    if (more_for_environment_) result_.for_environment = as_text(environment);
    if (more_for_service_) result_.for_service = as_text(service);
    return std::move(result_);
  }

 private:
  fs::path wheels() const { return service_ / "wheels"; }

  void find_variables(std::string_view line) {
    for (auto at = line.find("${"); at != line.npos; at = line.find("${", at + 1)) {
      const std::string_view name = line.substr(at + 2, line.find('}', at) - at - 2);
      if (!name.empty() && line.find('}', at) != line.npos) result_.variables.emplace(name);
    }
  }

  /// The path as pip finds it: from the service's folder, or from that of the file that names it.
  fs::path existing(std::string_view path, const fs::path& folder) {
    std::error_code error;
    if (path.empty()) return {};
    const bool is_beside = !fs::exists(service_ / path, error) && fs::exists(folder / path, error);
    const fs::path& from = is_beside ? folder : service_;
    note_name(path, from);
    return fs::canonical(from / path, error);
  }

  void note_name(std::string_view name, const fs::path& folder) {
    if (name.contains("${") || result_.named_outside.size() >= PipInputs::max_files) return;
    std::error_code error;
    const fs::path path = fs::weakly_canonical(folder / name_in(name), error);
    if (!error && !is_beneath(path, service_)) result_.named_outside.emplace(name);
  }

  void include(const std::string& file, const fs::path& folder, int level) {
    std::error_code error;
    const fs::path path = fs::weakly_canonical(folder / file, error);
    note_name(file, folder);
    if (level > PipInputs::max_levels || !included_.insert(path).second) return;
    if (!fs::exists(path, error)) result_.any = true;  // pip says what is missing
    const std::string text = read_text(path);
    note(path);
    add(text, true);
    read_lines(text, path.parent_path(), level);
  }

  void add_package(const fs::path& path) {
    std::error_code error;
    if (fs::is_directory(path, error))
      add_project(path, false);
    else if (!path.empty())
      add_file(path, true);
  }

  /// A folder with packages that may be installed.
  void add_links(const fs::path& path, bool is_installed) {
    std::error_code error;
    if (path.empty()) return;
    if (!fs::is_directory(path, error)) return add_file(path, is_installed);
    note(path);
    std::vector<fs::path> packages;
    for (fs::directory_iterator it(path, error), end; !error && it != end; it.increment(error))
      if (is_package_file(it->path().native())) packages.push_back(it->path());
    std::ranges::sort(packages);
    for (const fs::path& package : packages) add_file(package, is_installed);
  }

  /// A project is built from its files. With `in_place`, its Python code is used where it is, so that a change needs a
  /// new process, but no new environment.
  void add_project(const fs::path& project, bool in_place) {
    if (project.empty()) return;
    note(project);
    result_.has_local_packages = true;
    more_for_environment_ = true;
    if (in_place) environment_.add(project.native()).add({"\0", 1});
    const bool has_service = is_beneath(service_, project);  // which may write data there all the time
    for (const fs::path& file : files_of(project)) {
      const std::string name = file.lexically_relative(project).string();
      if (has_service && !is_program_file(name) && !name.ends_with(".cfg")) continue;
      add(name, true);
      add_file(file, !in_place || !name.ends_with(".py") || name == "setup.py");
    }
  }

  static std::vector<fs::path> files_of(const fs::path& project) {
    std::vector<fs::path> files;
    std::error_code error;
    for (fs::recursive_directory_iterator it(project, error), end; !error && it != end; it.increment(error)) {
      const std::string name = it->path().filename().string();
      std::error_code ignored;
      const bool skip = name.starts_with('.') || name == "__pycache__" || name == "node_modules" ||
                        is_build_output(it->path().lexically_relative(project).native());
      if (it->is_directory(ignored)) {
        if (skip) it.disable_recursion_pending();
      } else if (!skip && it->is_regular_file(ignored)) {
        files.push_back(it->path());
      }
      if (files.size() >= PipInputs::max_files) break;
    }
    std::ranges::sort(files);
    return files;
  }

  void note(const fs::path& path) { result_.outside = result_.outside || !is_beneath(path, service_); }

  void add(std::string_view text, bool is_installed) {
    more_for_service_ = true;
    more_for_environment_ = more_for_environment_ || is_installed;
    if (is_installed) environment_.add(text).add({"\0", 1});
    service_digest_.add(text).add({"\0", 1});
  }

  void add_file(const fs::path& path, bool is_installed) {
    std::error_code error;
    const std::uintmax_t size = fs::file_size(path, error);
    if (error || ++files_ > PipInputs::max_files) return;
    note(path);
    result_.has_local_packages = true;
    add(path.filename().native(), is_installed);
    if (size > bytes_left_) {
      const auto time = fs::last_write_time(path, error).time_since_epoch().count();
      return add(std::to_string(size) + ' ' + std::to_string(time), is_installed);
    }
    bytes_left_ -= size;
    std::ifstream file(path, std::ios::binary);
    std::string part(256 * 1024, '\0');
    do {
      file.read(part.data(), static_cast<std::streamsize>(part.size()));
      const std::string_view read(part.data(), static_cast<std::size_t>(file.gcount()));
      if (is_installed) environment_.add(read);
      service_digest_.add(read);
    } while (file);
    add({}, is_installed);
  }

  fs::path service_;
  PipInputs result_;
  Sha256 environment_, service_digest_;
  std::set<fs::path> included_;
  std::size_t files_ = 0;
  std::uintmax_t bytes_left_ = PipInputs::max_bytes;
  bool more_for_environment_ = false, more_for_service_ = false;
};

}  // namespace

PipInputs read_pip_inputs(std::string_view requirements, const fs::path& directory) {
  PipInputReader reader(directory);
  reader.read_lines(requirements, directory, 0);
  return reader.finish();
}

bool is_build_output(std::string_view file) {
  return file.starts_with("build/lib") || file.starts_with("build/bdist") || file.contains("/build/lib") ||
         file.contains("/build/bdist") || file.contains(".egg-info/") || file.ends_with(".egg-info");
}

}  // namespace p2p
