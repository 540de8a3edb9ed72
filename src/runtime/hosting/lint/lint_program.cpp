#include "hosting/lint/lint_program.hpp"

#include <algorithm>
#include <filesystem>
#include <ranges>

#include <fmt/ranges.h>
#include <unistd.h>

#include "base/files/read_text.hpp"
#include "base/json/json.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/impl/program_toml.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

class ProgramLinter {
 public:
  ProgramLinter(const ExaminationResult& found, const ProgramSettings& program, std::string path)
      : found_(found), program_(program), folder_(found.copy->directory()), path_(std::move(path)) {
    if (found.environment) path_.insert(0, found.environment->folder + "/bin:");
    if (const auto own = program.env.find("PATH"); own != program.env.end())
      path_ = expand_variables(own->second, {{"PATH", path_}});
  }

  std::vector<LintFinding> run() {
    check_command("run", program_.run);
    if (!program_.check_command.empty()) check_command("check", program_.check_command);
    if (program_.auto_port && !mentions_port())
      warn("port",
           "neither `run`, `env` nor a file mentions PORT; pass ${PORT}, unless the program reads this "
           "environment variable itself");
    if (program_.relay != 0 && program_.relay == program_.fixed_port)
      warn("relay",
           "it equals `port`, so the two collide if the program listens on 127.0.0.1 or on all addresses; "
           "choose another number");
    return std::move(findings_);
  }

 private:
  void check_command(std::string_view key, const std::vector<std::string>& command) {
    const std::string& name = command.front();
    if (!name.contains("${")) {
      if (name.contains('/') && !name.starts_with('/'))
        check_own_file(key, name);
      else
        check_installed(key, name);
    }
    const std::string line = fmt::format("{}", fmt::join(command, " "));
    check_secrets(key, line);
    const bool has_shell = std::ranges::any_of(
        command, [](const std::string& word) { return word.ends_with("sh") && !word.ends_with(".sh"); });
    for (const std::string variable : {"HOST", "PORT", "DATA_DIR"})
      if (!has_shell && line.contains('$' + variable))
        warn(key, fmt::format("${0} is passed as it is, because no shell runs; write ${{{0}}}", variable));
    for (const std::string_view sign : {"&&", "||", "|", ">", ">>", "2>&1", "&"})
      if (std::ranges::count(command, sign) > 0)
        warn(key,
             fmt::format(R"({} is passed as an argument; for a shell, write ["sh", "-c", "..."])", sign));
  }

  void check_own_file(std::string_view key, const std::string& name) {
    constexpr std::size_t max_shebang = 256;
    const std::string shown = quoted_for_shell(name);
    std::error_code ignored;
    if (!fs::is_regular_file(folder_ / name, ignored))
      return refuse(key, shown + " is not among the files that are deployed; add it, or check .deployignore");
    if ((fs::status(folder_ / name, ignored).permissions() & fs::perms::owner_exec) == fs::perms::none)
      refuse(key, fmt::format("{0} is not executable; run: chmod +x {0}", shown));
    const std::string start = read_text(folder_ / name, max_shebang);
    if (start.starts_with("#!") && start.substr(0, start.find('\n')).ends_with('\r'))
      refuse(key, fmt::format(
                      R"({0} has Windows line endings, which break its #! line; run: sed -i 's/\r$//' {0})",
                      shown));
    if (!start.starts_with("#!") && !start.contains('\0'))
      refuse(key, shown + " does not begin with #!; add a line such as #!/bin/sh, without a byte order mark");
  }

  /// Only warns, because the machines that run the program may have other packages.
  void check_installed(std::string_view key, const std::string& name) {
    for (const auto part : std::views::split(path_, ':'))
      if (::access((folder_ / std::string_view(part) / name).c_str(), X_OK) == 0) return;
    std::error_code ignored;
    std::string advice = "install it on the machines that run the service";
    if (name.contains(' '))
      advice = "make each argument a separate item of the list";
    else if (!name.starts_with('/') && fs::is_regular_file(folder_ / name, ignored))
      advice = "for the file in the service's folder, write " + json::dump("./" + name);
    else if (found_.environment && !found_.environment->ready())
      advice = "it may come from requirements.txt, which lint does not install";
    warn(key, json::dump(name) + " is not an installed program on this machine; " + advice);
  }

  /// Only the cluster knows which variables are secret.
  void check_secrets(std::string_view key, const std::string& line) {
    std::set<std::string> names;
    for (const std::string& name : variables_named_in(line)) {
      names.insert(name);
      if (const auto own = program_.env.find(name); own != program_.env.end())
        for (const std::string& inner : variables_named_in(own->second)) names.insert(inner);
    }
    for (const std::string& name : names)
      if (found_.settings.vars.contains(name) && std::ranges::count(program_.secret_files, name) == 0)
        warn(key,
             fmt::format("the value of {} becomes an argument, which other users of the machine can see; if "
                         "it is a secret, use the environment or `secret_files`",
                         name));
  }

  /// A file that is too large to search, such as a compiled program, may read it.
  [[nodiscard]] bool mentions_port() const {
    constexpr std::size_t max_searched = 1024 * 1024;
    const auto mentions = [](const std::string& text) { return text.contains("PORT"); };
    if (std::ranges::any_of(program_.run, mentions) ||
        std::ranges::any_of(std::views::values(program_.env), mentions))
      return true;
    std::error_code error;
    for (fs::recursive_directory_iterator it(folder_, error), end; !error && it != end; it.increment(error)) {
      if (it->path().filename() == "service.toml" || it->path().extension() == ".md") continue;
      const std::string text = read_text(it->path(), max_searched);
      if (text.size() == max_searched || mentions(text)) return true;
    }
    return false;
  }

  void warn(std::string_view key, const std::string& text) {
    findings_.push_back({LintFinding::Level::warning, fmt::format("program.{}: {}", key, text), {}});
  }
  void refuse(std::string_view key, const std::string& text) {
    findings_.push_back({LintFinding::Level::error, fmt::format("program.{}: {}", key, text), {}});
  }

  const ExaminationResult& found_;
  const ProgramSettings& program_;
  const fs::path folder_;
  std::string path_;
  std::vector<LintFinding> findings_;
};

}  // namespace

std::vector<LintFinding> find_program_problems(const ExaminationResult& found, std::string path) {
  const auto& program = found.settings.process.program;
  if (!program) return {};
  return ProgramLinter(found, *program, std::move(path)).run();
}

}  // namespace p2p
