#include "hosting/lint/lint.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <optional>
#include <ranges>
#include <system_error>

#include <fmt/format.h>
#include <stdlib.h>  // NOLINT: mkdtemp is POSIX's
#include <sys/stat.h>
#include <unistd.h>

#include "archive/ignore_rules.hpp"
#include "archive/settings_file.hpp"
#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "framework/declared_methods.hpp"
#include "framework/event_handlers.hpp"
#include "framework/service_instance.hpp"
#include "hosting/compiling/compile_error.hpp"
#include "hosting/folder/examination.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/folder/misnamed_files.hpp"
#include "hosting/lint/describing_child.hpp"
#include "hosting/lint/lint_program.hpp"
#include "hosting/lint/lint_warnings.hpp"
#include "hosting/settings/account_obstacle.hpp"
#include "hosting/settings/misplaced_settings.hpp"
#include "hosting/settings/service_toml.hpp"
#include "hosting/templates/new_service.hpp"
#include "net/loop/signals.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;
using Level = LintFinding::Level;
using Kind = ServiceSource::Kind;

/// A private folder that is removed on destruction.
class TemporaryFolder {
 public:
  explicit TemporaryFolder(const std::string& root) : path_(root + "/p2p_admin-lint-XXXXXX") {
    if (::mkdtemp(path_.data()) == nullptr) path_.clear();
  }
  TemporaryFolder(const TemporaryFolder&) = delete;
  TemporaryFolder& operator=(const TemporaryFolder&) = delete;
  ~TemporaryFolder() {
    std::error_code ignored;
    if (!path_.empty()) fs::remove_all(path_, ignored);
  }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

/// The absolute path "/a/b/prices" for "b/prices/", "prices" or ".". Links are not resolved, so that they are
/// reported.
fs::path absolute_folder(const std::string& folder) {
  std::error_code error;
  const fs::path absolute = fs::absolute(folder, error).lexically_normal();
  return absolute.has_filename() ? absolute : absolute.parent_path();
}

bool is_script(const FolderListing& listing, Kind kind, std::string_view file) {
  if (kind == Kind::python) return file.ends_with(".py") && !is_build_output(file);
  if (file.contains(".d.") || (listing.has_page() && file.starts_with("ui/"))) return false;
  return std::ranges::any_of(std::array{".js", ".mjs", ".cjs", ".ts", ".mts"},
                             [&](const char* end) { return file.ends_with(end); });
}

/// The source files of a Python or Node.js service, without those that .deployignore excludes.
std::vector<std::string> script_files(const fs::path& folder, const FolderListing& listing, Kind kind) {
  const IgnoreRules rules = IgnoreRules::of_folder(folder).value_or(IgnoreRules());
  std::vector<std::string> files;
  for (const std::string& file : listing.files) {
    bool is_ignored = rules.ignores(file, false);
    for (fs::path above = fs::path(file).parent_path(); !above.empty(); above = above.parent_path())
      is_ignored = is_ignored || rules.ignores(above.native(), true);
    if (!is_ignored && is_script(listing, kind, file)) files.push_back(file);
  }
  return files;
}

class Linter {
 public:
  explicit Linter(const LintRequest& request)
      : request_(request),
        place_(absolute_folder(request.folder)),
        name_(place_.filename().string()),
        services_(place_.parent_path().string()),
        temporary_(request.temporary),
        signals_(loop_, {SIGINT, SIGTERM},
                 [this](int) {
                   report_.interrupted = true;
                   loop_.stop();
                 }),
        compiler_(loop_, request.compiler) {
    report_.folder = request.folder;
    report_.service = name_;
  }

  LintReport run() {
    if (temporary_.path().empty())
      add_error("cannot create a temporary folder in " + request_.temporary);
    else if (folder_exists() && check_name() && check_permissions())
      check_program();
    return std::move(report_);
  }

 private:
  void check_program() {
    if (!read_settings()) return;
    for (const std::string& text : misplaced_settings(settings_)) warn(text, shown(settings_.file));
    if (const auto obstacle = obstacle_to_own_account(settings_);
        obstacle && settings_.process.isolation == Isolation::unstated)
      warn("an installed node would refuse this service: " + obstacle->text, shown(settings_.file));
    for (const MisnamedFile& file : misnamed_files(listing_.files, !listing_.is_program))
      warn(file.text(), shown(name_ + '/' + file.name));
    const HostingResult<Kind> kind = program_kind();
    if (!kind) return add_error(kind.error());
    if (*kind == Kind::none) return report_no_program();
    if (!settings_.enabled) {
      add_findings(check_sources(*kind, current_python()), false);
      warn("enabled = false: a node does not load this service; the remaining checks were skipped",
           shown(settings_.file));
      return;
    }
    const ExaminationResult found = prepare_program(*kind);
    if (found.has_failed()) return add_error(found.reason);
    check_outside_files(found);
    if (found.kind == Kind::program) return add_program_problems(found);
    check_code(found);
  }

  void check_code(const ExaminationResult& found) {
    lacks_environment_ = found.environment && !found.environment->ready();
    std::string python = settings_.process.python;
    if (found.environment) python = lacks_environment_ ? current_python() : found.environment->python();
    // Another release of Python may reject what the service's own accepts.
    const bool is_right_python = !lacks_environment_ || python == settings_.process.python;
    const Value in_sources = check_sources(found.kind, python);
    if (report_.interrupted) return;

    DescribingChild child(loop_, name_, temporary_.path(), request_.load_limit);
    const HostingResult<Value> description = describe_service(child, found, python);
    const bool is_certain =
        !lacks_environment_ || (is_right_python && child.document()["own_mistake"] == Value(true));
    if (!description && is_certain) add_error(description.error());
    add_findings(in_sources, is_right_python && !description);
    add_findings(child.document()["findings"], false);
    if (description)
      check_description(*description);
    else if (!is_certain)
      warn_not_loaded(description.error(), python);
  }

  void warn_not_loaded(const FailureReason& reason, const std::string& python) {
    const std::string requirements = shown(name_ + "/requirements.txt");
    report_.findings.push_back(
        {.level = Level::warning,
         .message = fmt::format(
             "the methods were not checked, because the service does not load with {0} here: {1}; "
             "if it lacks packages, run in its folder: {0} -m pip install -r requirements.txt",
             quoted_for_shell(python), reason.message),
         .file = reason.file.empty() ? requirements : shown(reason.file),
         .line = reason.line});
  }

  /// The interpreter that service.toml names, or the default one on a machine that lacks it.
  [[nodiscard]] std::string current_python() const {
    const std::string& named = settings_.process.python;
    const std::string path = named.contains('/') ? "." : request_.hosts.path();
    for (const auto folder : std::views::split(path, ':'))
      if (::access((place_ / std::string_view(folder) / named).c_str(), X_OK) == 0) return named;
    return ProcessSettings().python;
  }

  /// Has the SDK parse each source file, since loading stops at the first missing package and reads only what is imported.
  Value check_sources(Kind kind, const std::string& python) {
    if (kind != Kind::python && kind != Kind::nodejs) return {};
    HostLaunch launch = launch_for(kind, python);
    if (kind == Kind::python)
      launch.argv.emplace_back("--check");
    else
      launch.argv = {settings_.process.nodejs, "--experimental-vm-modules",
                     fs::path(request_.hosts.python_sdk).replace_filename("node/dist/lint.js")};
    launch.argv.push_back(launch.directory);
    DescribingChild child(loop_, name_, temporary_.path(), request_.load_limit);
    const HostingResult<Value> output = child.output_of(launch, script_files(place_, listing_, kind));
    if (output) return (*output)["findings"];
    warn(fmt::format(
             "the syntax of its files was not checked, because {} is missing, has failed or took too long",
             launch.argv.front()),
         request_.folder);
    return {};
  }

  /// Adds what an SDK has found, except on a line that already has an error. A `fatal` finding is an error if `may_fail`.
  void add_findings(const Value& findings, bool may_fail) {
    if (!findings.is_array()) return;
    for (const Value& found : findings.as_array()) {
      LintFinding finding{.level = may_fail && found["fatal"] == Value(true) ? Level::error : Level::warning,
                          .message = found["message"].as_string(),
                          .file = found["file"].is_string() ? shown(name_ + '/' + found["file"].as_string())
                                                            : request_.folder,
                          .line = found["line"].is_null() ? 0 : static_cast<int>(found["line"].as_int())};
      const auto is_same = [&](const LintFinding& other) {
        return other.level == Level::error && other.line > 0 && other.line == finding.line &&
               other.file == finding.file;
      };
      if (std::ranges::none_of(report_.findings, is_same)) report_.findings.push_back(std::move(finding));
    }
  }

  /// These are warnings, because the service works where it is, and wherever the same files exist.
  void check_outside_files(const ExaminationResult& found) {
    constexpr std::string_view outside = "is outside the service's folder, so deploy does not upload it";
    if (found.kind == Kind::python || found.kind == Kind::program)
      for (const std::string& path :
           read_pip_inputs(read_text(place_ / "requirements.txt"), place_).named_outside)
        warn(fmt::format("{} {}; copy it into the folder", path, outside),
             shown(name_ + "/requirements.txt"));
    for (const std::string& folder : found.used_folders)
      warn(fmt::format("a header in ../{} {}; keep that folder on the same nodes, or copy the header", folder,
                       outside),
           request_.folder);
    // Links are checked before the first piece is made.
    const auto packed = pack_folder(place_, [](std::string_view, std::size_t) -> Result<void> {
      return fail(Errc::cancelled, "the archive is not needed");
    });
    if (!packed && packed.error().code() != Errc::cancelled)
      warn("deploy would refuse this folder: " + packed.error().message(), request_.folder);
  }

  void add_program_problems(const ExaminationResult& found) {
    for (LintFinding& finding : find_program_problems(found, request_.hosts.path())) {
      finding.file = shown(settings_.file);
      report_.findings.push_back(std::move(finding));
    }
  }

  HostingResult<Kind> program_kind() const {
    if (settings_.process.program) return Kind::program;
    if (!settings_.process.command.empty()) return Kind::command;
    if (!settings_.process.nodejs.empty()) return Kind::nodejs;
    const auto source = detect_source(name_, listing_.files, settings_.entry);
    if (!source) return failed_step(source.error());
    return source->kind;
  }

  bool folder_exists() {
    struct stat facts{};
    if (::lstat(place_.c_str(), &facts) != 0)
      add_error(errno == ENOENT ? "the folder does not exist" : std::generic_category().message(errno));
    else if (S_ISREG(facts.st_mode))
      add_error("is a file; give the folder that contains it: p2p_admin lint " + quoted_for_shell(services_));
    else if (!S_ISDIR(facts.st_mode) && !S_ISLNK(facts.st_mode))
      add_error("is not a folder");
    else
      return true;
    return false;
  }

  bool check_name() {
    const FolderName kind = classify_folder_name(name_);
    if (kind == FolderName::service) return true;
    if (kind == FolderName::builtin) {
      add_error(
          "the name system is reserved for the built-in service, so a node ignores this folder; rename the "
          "folder");
      return false;
    }
    const std::string close = suggest_service_name(name_);
    add_error("'" + name_ + "' is not a valid name for a service: it must match [a-z][a-z0-9_-]{0,63}" +
              (close.empty() ? "" : "; rename the folder, to " + close + " for example, or use --name"));
    return false;
  }

  /// Reports all wrong owners and permissions, while a node stops at the first.
  bool check_permissions() {
    listing_ = list_service(services_, name_);
    std::vector<std::string> inside = listing_.folders;
    inside.insert(inside.end(), listing_.files.begin(), listing_.files.end());
    if (inside.empty()) inside.emplace_back();
    for (const std::string& name : inside) {
      const fs::path path = name.empty() ? place_ : place_ / name;
      struct stat facts{};
      if (::lstat(path.c_str(), &facts) != 0 || S_ISLNK(facts.st_mode)) continue;  // links: listing_.problem
      if (std::string problem =
              permission_problem(without_open_volume(facts, path.string()), path.string(), ::geteuid());
          !problem.empty())
        add_error(problem);
    }
    if (report_.findings.empty() && listing_.problem) add_error(*listing_.problem);
    return report_.findings.empty();
  }

  /// After an error in service.toml the other checks go on without it, unless they might run a program's main.py.
  bool read_settings() {
    const auto file = std::ranges::find(listing_.files, service_toml_name);
    if (file == listing_.files.end()) return true;
    auto settings = read_service_toml(name_, read_text(place_ / service_toml_name));
    if (settings) {
      settings_ = *std::move(settings);
      return true;
    }
    add_error(settings.error());
    listing_.files.erase(file);
    return !listing_.is_program;
  }

  void report_no_program() {
    if (std::ranges::any_of(report_.findings,
                            [](const auto& finding) { return finding.level == Level::error; }))
      return;  // `command` may be in the settings that could not be read
    std::string inside;
    for (const std::string& file : listing_.files)
      if ((file.ends_with("/main.cpp") || file.ends_with("/main.py")) && inside.empty())
        inside = file.substr(0, file.rfind('/'));
    add_error(
        "there is nothing to run: a service has a main.cpp, a main.py, one .so, or a `command` in "
        "service.toml" +
        (inside.empty()
             ? nodejs_advice(listing_.files)
             : "; did you mean p2p_admin lint " + quoted_for_shell((place_ / inside).string()) + "?"));
  }

  /// Compiles the service if necessary; returns what can be loaded or started, or the error.
  ExaminationResult prepare_program(Kind kind) {
    CompileSetup setup = request_.setup;
    setup.services_dir = services_;
    HostingResult<std::string> version{std::string()};
    if (kind == Kind::sources) version = compiler_version();
    ExaminationResult done = examine({.services_dir = services_,
                                      .store = BuildStore(temporary_.path()),
                                      .setup = std::move(setup),
                                      .compiler = std::move(version),
                                      .listing = listing_,
                                      .known_code = {},
                                      .known_settings = {},
                                      .number = 1,
                                      .search_path = request_.hosts.path(),
                                      .environments = request_.hosts.environments});
    if (done.outcome == ExaminationResult::Outcome::changed_meanwhile)
      return refused(
          {"folder",
           "the service's files changed while lint was reading them; run lint again when they are complete",
           {},
           0,
           0,
           {}});
    return done.outcome == ExaminationResult::Outcome::compile ? build(done.build) : done;
  }

  static ExaminationResult refused(FailureReason reason) {
    ExaminationResult done;
    done.outcome = ExaminationResult::Outcome::failed;
    done.reason = std::move(reason);
    return done;
  }

  HostingResult<std::string> compiler_version() {
    std::optional<HostingResult<std::string>> result;
    loop_.post([&] {
      compiler_.version([&](const HostingResult<std::string>& version) {
        result = version;
        loop_.stop();
      });
    });
    loop_.run();
    if (!result) return failed_step("compile", "interrupted");
    return *result;
  }

  ExaminationResult build(const std::shared_ptr<PreparedBuild>& build) {
    for (const Snapshot::File& file : build->snapshot.files())
      if (file.path.starts_with(name_ + '/')) sources_.push_back({shown(file.path), file.bytes});
    std::optional<CompileResult> end;
    loop_.post([&] {
      compiler_.compile(
          {name_, build->commands, build->work + "/source", build->work}, [] {},
          [&](CompileResult ended) {
            end = std::move(ended);
            loop_.stop();
          });
    });
    loop_.run();
    if (!end) return refused({"compile", "interrupted", {}, 0, 0, {}});
    build_ = build;
    ExaminationResult done = finish_build(*build, *end);
    collect_build_log();
    return done;
  }

  void collect_build_log() {
    std::error_code error;
    for (fs::directory_iterator it(temporary_.path() + "/build/" + name_, error), none; !error && it != none;
         it.increment(error))
      if (it->path().extension() == ".log") report_.build_log = read_text(it->path());
    for (FailureReason& warning : compile_warnings(report_.build_log, name_, services_))
      report_.findings.push_back(
          {Level::warning, std::move(warning.message), shown(warning.file), warning.line, warning.column});
  }

  HostingResult<Value> describe_service(DescribingChild& child, const ExaminationResult& found,
                                        const std::string& python) {
    if (found.kind == Kind::command || found.kind == Kind::nodejs)
      return child.of_host(launch_for(found.kind, python), found.kind);
    if (found.kind != Kind::python)
      return child.of_library(request_.describer, found.staged_library, found.shown);
    script_ = read_text(place_ / "main.py");
    sources_.push_back({shown(name_ + "/main.py"), script_});
    return child.of_python(launch_for(found.kind, python));
  }

  /// As a node would start the process, but ignoring `start = "manual"`.
  HostLaunch launch_for(Kind kind, const std::string& python) {
    HostPaths paths = request_.hosts;
    paths.run_dir = temporary_.path();
    paths.random = &random_;
    ServiceSettings settings = settings_;
    settings.process.manual = false;
    const auto own_path = paths.variables.find("PYTHONPATH");
    if (lacks_environment_ && own_path != paths.variables.end())
      for (const auto folder : std::views::split(own_path->second, ':'))
        if (!folder.empty())
          paths.python_sdk += ':' + absolute_folder({folder.begin(), folder.end()}).string();
    HostLaunch launch = make_launcher(paths, services_, name_, kind, python, settings)();
    if (lacks_environment_)
      std::erase(launch.argv, "-s");  // it hides what `pip install --user` has installed
    return launch;
  }

  void check_description(const Value& description) {
    report_.description = description;
    report_.service = description["service"].as_string();
    check_method_overrides();
    check_events();
    check_copied_host(description);
    add_findings(description["source_warnings"], false);
    for (LintFinding& finding : find_description_problems(description, name_, other_services(), sources_))
      report_.findings.push_back(std::move(finding));
  }

  /// The host.js of earlier templates calls only the methods that are declared.
  void check_copied_host(const Value& description) {
    if (std::ranges::count(settings_.process.command, "host.js") == 0) return;
    if (!read_text(place_ / "main.js").contains(" health_check(")) return;
    for (const Value& method : description["methods"].as_array())
      if (method["name"] == Value("health_check") && !method["inherited"].as_bool()) return;
    warn(
        "host.js never calls health_check(), so the service always counts as healthy; in service.toml, "
        "replace `command` with `nodejs = \"node\"`",
        shown(name_ + "/main.js"));
  }

  void check_method_overrides() {
    MethodParameters known;
    for (const Value& method : report_.description["methods"].as_array()) {
      std::vector<std::string>& names = known[method["name"].as_string()];
      if (!method["params_schema"]["properties"].is_object()) continue;
      for (const Member& property : method["params_schema"]["properties"].as_object())
        names.push_back(property.first);
    }
    if (const auto error = check_overrides(settings_.methods, settings_.file, known)) add_error(*error);
  }

  void check_events() {
    std::vector<MethodInfo> methods;
    std::vector<bool> is_public;
    for (const Value& row : report_.description["methods"].as_array()) {
      MethodInfo& method = methods.emplace_back();
      method.name = row["name"].as_string();
      method.params_schema = row["params_schema"];
      method.options.role = role_of(row["role"].as_string());
      method.options.cache_ttl_ns = row["cache_ttl_ms"].as_int() * 1'000'000;
      method.options.stream = row["stream"].as_bool();
      is_public.push_back(row["public"].as_bool());
    }
    if (const auto error = check_event_handlers(settings_, methods, is_public)) add_error(*error);
  }

  std::vector<std::string> other_services() const {
    std::vector<std::string> names;
    for (const FolderListing& other : list_services(services_).folders)
      if (other.has_program()) names.push_back(other.name);
    return names;
  }

  /// "prices/main.cpp" as a path that the user can open.
  [[nodiscard]] std::string shown(const std::string& file) const {
    if (!file.starts_with(name_ + '/')) return file.empty() ? file : services_ + '/' + file;
    return (fs::path(request_.folder) / file.substr(name_.size() + 1)).lexically_normal().string();
  }

  void warn(std::string message, std::string file) {
    report_.findings.push_back({Level::warning, std::move(message), std::move(file), 0, 0});
  }
  void add_error(std::string message) {
    report_.findings.push_back({Level::error, std::move(message), request_.folder, 0, 0});
  }
  void add_error(const FailureReason& reason) {
    if (report_.interrupted) return;
    LintFinding finding{Level::error, reason.message, shown(reason.file), reason.line, reason.column};
    if (finding.file.empty()) finding.file = request_.folder;
    report_.findings.push_back(std::move(finding));
  }

  const LintRequest& request_;
  const fs::path place_;
  const std::string name_, services_;
  SystemClock clock_;
  Loop loop_{clock_, nullptr};
  TemporaryFolder temporary_;
  Signals signals_;
  Compiler compiler_;
  LintReport report_;
  FolderListing listing_;
  ServiceSettings settings_;
  bool lacks_environment_ =
      false;  // no node has installed requirements.txt here, so the user's packages stand in
  SystemRandom random_;
  std::shared_ptr<PreparedBuild> build_;  // keeps the text of C++ sources
  std::string script_;                    // text of the Python source
  std::vector<LintSource> sources_;
};

Result<void> unpack_as_deployed(const LintRequest& request, const fs::path& target) {
  Result<UniqueFd> archive = create_unnamed_file(request.temporary);
  if (!archive) return fail(archive.error());
  const auto packed =
      pack_with_settings(request.folder, request.file, [&](std::string_view piece, std::size_t) {
        return write_all(archive->get(), piece, request.temporary);
      });
  if (!packed) return fail(packed.error());
  if (::mkdir(target.c_str(), 0700) != 0)
    return fail(Errc::internal, "cannot create a temporary folder in " + request.temporary);
  return unpack_package(ArchiveFile(*std::move(archive)), target);
}

/// Checks what `deploy` would install with the request's name and file. The findings name the user's own files.
LintReport lint_package(const LintRequest& request) {
  const std::string own_name = absolute_folder(request.folder).filename().string();
  LintReport report;
  report.service = request.name.empty() ? own_name : request.name;
  const std::string name = report.service;
  const TemporaryFolder services(request.temporary);
  LintRequest unpacked = request;
  unpacked.folder = services.path() + '/' + name;
  std::string problem;
  if (classify_folder_name(name) != FolderName::service)
    problem =
        "invalid service name; choose one with --name that matches [a-z][a-z0-9_-]{0,63}, except system";
  else if (services.path().empty())
    problem = "cannot create a temporary folder in " + request.temporary;
  else if (const auto made = unpack_as_deployed(request, unpacked.folder); !made)
    problem = made.error().message();
  else
    report = Linter(unpacked).run();
  if (name != own_name && report.service != name)
    problem = fmt::format("it sets SERVICE_NAME to {0}, so it would take the calls of {0}; remove that line",
                          report.service);
  for (LintFinding& finding : report.findings) {
    fs::path inside = fs::path(finding.file).lexically_relative(unpacked.folder);
    if (!finding.file.starts_with(unpacked.folder)) continue;
    if (inside == service_toml_name && !request.file.empty()) inside = request.file;
    finding.file = inside == "." ? request.folder : (request.folder / inside).lexically_normal().string();
  }
  if (!problem.empty()) report.findings.push_back({Level::error, problem, request.folder, 0, 0});
  report.folder = request.folder;
  return report;
}

}  // namespace

LintReport lint(const LintRequest& request) {
  return request.name.empty() && request.file.empty() ? Linter(request).run() : lint_package(request);
}

}  // namespace p2p
