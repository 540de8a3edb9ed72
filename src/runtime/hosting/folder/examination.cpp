#include "hosting/folder/examination.hpp"

#include <algorithm>
#include <filesystem>
#include <map>
#include <system_error>

#include "base/files/read_text.hpp"
#include "base/files/transient_error.hpp"
#include "base/portable_build.hpp"
#include "host/launcher_client.hpp"
#include "hosting/accounts/account_build.hpp"
#include "hosting/accounts/account_data.hpp"
#include "hosting/compiling/compile_error.hpp"
#include "hosting/compiling/helper_sources.hpp"
#include "hosting/folder/misnamed_files.hpp"
#include "hosting/libraries/library.hpp"
#include "hosting/processes/pip_error.hpp"
#include "hosting/processes/pip_task.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

using Outcome = ExaminationResult::Outcome;

constexpr std::size_t output_limit = 4 * 1024 * 1024;  // bytes of one command's output in the build log

ExaminationResult failed(FailureReason reason) {
  ExaminationResult done;
  done.outcome = Outcome::failed;
  done.reason = std::move(reason);
  return done;
}

ExaminationResult changed_while_reading() {
  ExaminationResult done;
  done.outcome = Outcome::changed_meanwhile;
  return done;
}

/// The folders of other services whose headers are used: "system" for "system/api.hpp".
std::set<std::string> folders_used(const std::vector<std::string>& files, const std::string& own_folder) {
  std::set<std::string> used;
  for (const std::string& file : files) {
    const std::string_view name = file.starts_with("./") ? std::string_view(file).substr(2) : file;
    const auto slash = name.find('/');
    if (slash != name.npos && slash > 0 && name.substr(0, slash) != own_folder)
      used.emplace(name.substr(0, slash));
  }
  return used;
}

/// Of the files in the folder that make up the program. What may differ between machines does not count: service.toml,
/// the compiler, installed packages.
std::string digest_of_program(const Snapshot& snapshot, const std::string& folder) {
  std::map<std::string_view, std::string_view> files;
  for (const Snapshot::File& file : snapshot.files())
    if (file.path.starts_with(folder + '/') && is_program_file(file.path) &&
        !file.path.ends_with(service_toml_name))
      files.emplace(file.path, file.bytes);
  Sha256 digest;
  for (const auto& [path, bytes] : files)
    digest.add(path.substr(folder.size())).add({"\0", 1}).add(bytes).add({"\0", 1});
  const Digest sum = digest.finish();
  return hex(as_text(sum));
}

ExaminationResult result_for_code(const std::string& code, ServiceSettings settings, const Snapshot& snapshot,
                                  const std::string& folder) {
  ExaminationResult done;
  done.code = code;
  done.content = content_of(code, settings);
  done.program = digest_of_program(snapshot, folder);
  done.settings = std::move(settings);
  return done;
}

/// Returns true when `done` need not be loaded: the code is unchanged, or it waits for the operator.
bool need_not_load(const ExaminationRequest& request, ExaminationResult& done) {
  const bool same_code = done.code == request.known_code;
  if (same_code && done.settings.hash == request.known_settings)
    done.outcome = Outcome::unchanged;
  else if (request.serves && done.settings.reload == ReloadMode::manual)
    done.outcome = Outcome::pending;
  else if (same_code)
    done.outcome = Outcome::settings_only;
  return done.outcome != Outcome::load;
}

ExaminationResult with_staged_library(ExaminationResult done, const BuildStore& store,
                                      const std::string& folder, std::uint64_t number,
                                      const BuildStore::Built& built) {
  auto copy = store.copy_to_run(folder, number, built.path);
  if (!copy) return failed(std::move(copy.error()));
  done.staged_library = *std::move(copy);
  done.shown = folder;
  return done;
}

ExaminationResult examine_library(const ExaminationRequest& request, const std::string& file,
                                  ServiceSettings settings, Snapshot files_so_far) {
  const std::string shown = request.listing.name + '/' + file;
  auto snapshot = Snapshot::of_file(request.services_dir, request.listing, file, std::move(files_so_far));
  if (!snapshot) return failed(std::move(snapshot.error()));
  if (snapshot->is_being_written()) return changed_while_reading();
  const std::string& bytes = snapshot->find(shown)->bytes;
  const Digest digest = sha256(bytes);
  ExaminationResult done =
      result_for_code(hex(as_text(digest)), std::move(settings), *snapshot, request.listing.name);
  done.shown = shown;
  if (need_not_load(request, done)) return done;
  if (!is_complete_library(bytes)) {
    done.outcome = Outcome::incomplete;
    done.reason = FailureReason{
        "load", "is not a complete library for this machine; copy it again, or rebuild it for this machine",
        shown,  0,
        0,      {}};
    return done;
  }
  auto copy = request.store.write_to_run(request.listing.name, request.number, bytes);
  if (!copy) return failed(std::move(copy.error()));
  done.staged_library = *std::move(copy);
  return done;
}

/// Whether a script belongs to the service's page: the service need not be loaded again when it changes.
bool is_of_page(const FolderListing& listing, std::string_view file) {
  return listing.has_page() && file.starts_with("ui/") && !file.ends_with(".py");
}

/// node_modules is not watched, so its lock file stands for it.
bool is_code(ServiceSource::Kind kind, std::string_view file) {
  if (is_program_file(file)) return true;
  return kind == ServiceSource::Kind::nodejs && (file.ends_with(".mts") || file == "package-lock.json" ||
                                                 file == "pnpm-lock.yaml" || file == "yarn.lock");
}

ExaminationResult with_environment(ExaminationResult done, const ExaminationRequest& request,
                                   const ServiceAccount& account, std::string_view requirements,
                                   const PipInputs& inputs) {
  const std::string folder = request.services_dir + '/' + request.listing.name;
  if (account.own) {
    if (auto checked = check_pip_variables(inputs, request.listing.name, request.accounts); !checked)
      return failed(checked.error());
    done.environment = account_environment_for(requirements, inputs, done.settings.process.python,
                                               request.search_path, folder);
    return done;
  }
  done.environment = environment_for(requirements, inputs, done.settings.process.python, request.search_path,
                                     folder, request.environments);
  return done;
}

/// Null if it cannot be made. A script needs no room on the disk to start, so it still starts then.
std::shared_ptr<const ProgramCopy> saved_code(const ExaminationRequest& request, const Snapshot& code) {
  const auto work = request.store.create_work_folder(request.listing.name, request.number);
  if (!work) return nullptr;
  const auto copy = std::make_shared<ProgramCopy>(*work);
  return copy->save_code(code, request.services_dir + '/' + request.listing.name) ? copy : nullptr;
}

/// Services that are not C++ need no build; the files are only hashed here.
ExaminationResult examine_script(const ExaminationRequest& request, const ServiceAccount& account,
                                 ServiceSource::Kind kind, ServiceSettings settings, Snapshot files_so_far) {
  const auto& command = settings.process.command;
  Sha256 digest;
  for (const std::string& file : request.listing.files) {
    const bool is_in_command = std::ranges::find(command, file) != command.end();
    if (!is_code(kind, file) && !is_in_command) continue;
    if (kind == ServiceSource::Kind::python && is_build_output(file)) continue;
    if (is_of_page(request.listing, file) && !is_in_command) continue;
    auto snapshot = Snapshot::of_file(request.services_dir, request.listing, file, std::move(files_so_far));
    if (!snapshot) return failed(std::move(snapshot.error()));
    if (snapshot->is_being_written()) return changed_while_reading();
    files_so_far = *std::move(snapshot);
    if (file != service_toml_name)  // which can be applied to the running service
      digest.add(file)
          .add({"\0", 1})
          .add(files_so_far.find(request.listing.name + '/' + file)->bytes)
          .add({"\0", 1});
  }
  const std::string folder = request.services_dir + '/' + request.listing.name;
  const auto* file = files_so_far.find(request.listing.name + "/requirements.txt");
  const std::string_view requirements = file == nullptr ? std::string_view() : file->bytes;
  PipInputs inputs;
  if (kind == ServiceSource::Kind::python) inputs = read_pip_inputs(requirements, folder);
  digest.add(inputs.for_service);
  const Digest code = digest.finish();
  ExaminationResult done =
      result_for_code(hex(as_text(code)), std::move(settings), files_so_far, request.listing.name);
  done.kind = kind;
  if (inputs.outside) done.shared_packages = inputs.for_service;
  if (need_not_load(request, done)) return done;
  if (!account.own && !done.settings.process.manual) done.copy = saved_code(request, files_so_far);
  return with_environment(std::move(done), request, account, requirements, inputs);
}

/// Any file can matter to a program, so its version is the whole package.
ExaminationResult examine_package(const ExaminationRequest& request, const ServiceAccount& account,
                                  ServiceSettings settings, const std::string& service_toml) {
  const auto work = request.store.create_work_folder(request.listing.name, request.number);
  if (!work) return failed(work.error());
  const auto copy = std::make_shared<ProgramCopy>(*work);
  const HostingResult<AccountPackage> package =
      account.own ? *account.own : pack_service({.folder = *work}, request.services_dir, request.listing);
  if (!package) return failed(package.error());
  const std::string folder = request.services_dir + '/' + request.listing.name;
  const std::string requirements = read_text(folder + "/requirements.txt");
  const PipInputs inputs = read_pip_inputs(requirements, folder);
  ExaminationResult done;
  done.kind = ServiceSource::Kind::program;
  done.service_toml = service_toml;
  done.code = done.program = package->digest;
  if (inputs.outside) {
    done.shared_packages = inputs.for_service;
    done.code = hex(as_text(sha256(done.code + inputs.for_service)));
  }
  done.content = content_of(done.code, settings);
  done.settings = std::move(settings);
  if (need_not_load(request, done)) return done;
  if (!account.own) {
    if (const auto unpacked = copy->unpack(*package); !unpacked) return failed(unpacked.error());
    done.copy = copy;
  }
  return with_environment(std::move(done), request, account, requirements, inputs);
}

HostingResult<std::shared_ptr<PreparedBuild>> prepare(const ExaminationRequest& request,
                                                      const ServiceAccount& account,
                                                      const CompileSetup& setup, BuildInputs base,
                                                      std::vector<std::string> sources, Snapshot snapshot,
                                                      ServiceSettings settings) {
  auto work = request.store.create_work_folder(request.listing.name, request.number);
  if (!work) return failed_step(std::move(work.error()));
  auto written = snapshot.write_to(*work + "/source");
  if (written) written = write_private(*work + '/' + std::string(version_script_name), version_script);
  if (!written) {
    request.store.remove_work_folder(*work);  // else each try would leave more on a full disk
    return failed_step(std::move(written.error()));
  }
  auto commands = compile_commands(setup, sources, account.own ? work_in_unit : *work);
  SdkHeaderUse header =
      account.own ? SdkHeaderUse() : sdk_header_for(request.store, setup, base, sources, snapshot);
  auto build = std::make_shared<PreparedBuild>(
      PreparedBuild{request.store, std::move(base), request.listing.name, request.services_dir,
                    *std::move(work), std::move(sources), std::move(settings), std::move(snapshot),
                    std::move(commands), request.number, std::move(header), account});
  if (!account.own) return build;
  auto task = account_build_task(*build, account.own->spec);
  if (!task) {
    request.store.remove_work_folder(build->work);
    return failed_step(std::move(task.error()));
  }
  build->in_unit = *std::move(task);
  return build;
}

/// Adds the service's own build settings. Relative include paths are relative to the copy in which it is
/// built.
HostingResult<CompileSetup> setup_for_service(const ExaminationRequest& request,
                                              const ServiceSettings& settings) {
  CompileSetup setup = request.setup;
  setup.build = settings.build;
  for (std::string& include : setup.build.include) {
    if (include.starts_with('/')) continue;
    std::string inside = std::filesystem::path(include).lexically_normal().string();
    while (inside.ends_with('/')) inside.pop_back();
    if (inside == ".") inside.clear();
    const auto& folders = request.listing.folders;
    if (std::find(folders.begin(), folders.end(), inside) == folders.end())
      return failed_step("settings",
                         "build.include: " + include + " is not a folder in " + request.listing.name,
                         settings.file);
    include = request.listing.name + (inside.empty() ? "" : '/' + inside);
  }
  return setup;
}

ExaminationResult examine_sources(const ExaminationRequest& request, const ServiceAccount& account,
                                  const std::vector<std::string>& files, ServiceSettings settings,
                                  Snapshot files_so_far) {
  const std::string& folder = request.listing.name;
  if (request.setup.sdk_include.empty())
    return failed({"compile",
                   "the SDK for C++ is not installed; install the package p2p-admin-dev in the same version "
                   "as p2p_admin",
                   {},
                   0,
                   0,
                   {}});
  if (!request.compiler) return failed(request.compiler.error());
  auto setup = setup_for_service(request, settings);
  if (!setup) return failed(std::move(setup.error()));
  auto snapshot = Snapshot::of_sources(request.services_dir, request.listing, std::move(files_so_far));
  if (!snapshot) return failed(std::move(snapshot.error()));
  if (snapshot->is_being_written()) return changed_while_reading();
  std::vector<std::string> sources;
  for (const std::string& file : files) sources.push_back(folder + '/' + file);
  sources = with_helper_sources(*snapshot, folder, std::move(sources), setup->build.include);
  if (sources.size() > max_sources) return failed(too_many_sources(folder, sources.size()));
  BuildInputs base{*request.compiler, compile_flags(*setup), digest_of_tree(request.setup.sdk_include)};
  if (account.own) base.flags.emplace_back("account");  // what a unit has built must never run as the node
  if (const auto built = request.store.find(folder, base, sources, *snapshot)) {
    ExaminationResult done = result_for_code(built->key, std::move(settings), *snapshot, folder);
    done.used_folders = folders_used(built->dependencies, folder);
    return need_not_load(request, done)
               ? done
               : with_staged_library(std::move(done), request.store, folder, request.number, *built);
  }
  ExaminationResult done;
  if (request.serves && settings.reload == ReloadMode::manual) {
    done.outcome = Outcome::pending;
    return done;
  }
  auto build = prepare(request, account, *setup, std::move(base), std::move(sources), *std::move(snapshot),
                       std::move(settings));
  if (!build) return failed(std::move(build.error()));
  done.outcome = Outcome::compile;
  done.build = *std::move(build);
  return done;
}

/// A C++ service with the settings of a process gets one, so that no limit is silently ignored.
HostingResult<void> place_library(ServiceSettings& settings) {
  ProcessSettings in_node;
  in_node.isolation = settings.process.isolation;
  if (settings.process.own_process || settings.process == in_node) return {};
  if (settings.process.isolation == Isolation::shared)
    return failed_step(
        "settings",
        "the keys `limits`, `env`, `start` and `python` apply only to a service that runs in its "
        "own process; remove them, or `isolation = \"in_process\"`",
        settings.file);
  settings.process.own_process = true;
  return {};
}

ExaminationResult examine_program(const ExaminationRequest& request, const ServiceAccount& account,
                                  ServiceSettings settings, Snapshot files_so_far) {
  const FolderListing& listing = request.listing;
  const ProcessSettings::Limits &limits = settings.process.limits, usual;
  const bool sets_threads = limits.threads != usual.threads || limits.stream_threads != usual.stream_threads;
  const auto refuse_threads = [&] {
    return failed({"settings",
                   "limits.threads and limits.stream_threads apply only to Python; remove them",
                   settings.file,
                   0,
                   0,
                   {}});
  };
  if (sets_threads && (settings.process.program || !settings.process.nodejs.empty())) return refuse_threads();
  if (settings.process.program)
    return examine_package(request, account, std::move(settings), files_so_far.files().front().bytes);
  if (!settings.process.command.empty())
    return examine_script(request, account, ServiceSource::Kind::command, std::move(settings),
                          std::move(files_so_far));
  if (!settings.process.nodejs.empty())
    return examine_script(request, account, ServiceSource::Kind::nodejs, std::move(settings),
                          std::move(files_so_far));
  auto source = detect_source(listing.name, listing.files, settings.entry);
  if (!source) return failed(std::move(source.error()));
  if (source->kind == ServiceSource::Kind::python)
    return examine_script(request, account, source->kind, std::move(settings), std::move(files_so_far));
  if (sets_threads) return refuse_threads();
  if (const HostingResult<void> placed = place_library(settings); !placed) return failed(placed.error());
  const std::string misnamed = misnamed_files_text(listing.files);
  const std::string too_deep = folder_too_deep(listing.name, listing.files);
  if (source->kind == ServiceSource::Kind::none && !too_deep.empty())
    return failed({"load",
                   "the program is one folder too deep: move the files of " + listing.name + '/' + too_deep +
                       " to " + listing.name,
                   listing.name,
                   0,
                   0,
                   {}});
  if (source->kind == ServiceSource::Kind::none)
    return failed({"load",
                   "there is nothing to run: add a main.cpp, a main.py, a .so, or a `command` or [program] "
                   "in service.toml" +
                       (misnamed.empty() ? misnamed : " (" + misnamed + ')') + nodejs_advice(listing.files),
                   listing.name,
                   0,
                   0,
                   {}});
  if (is_portable_build)
    return failed({"load",
                   "this is the portable build of p2p_admin, which has its own C++ library linked in and so "
                   "cannot load services in C++; use the Debian package, or build p2p_admin on this system",
                   listing.name,
                   0,
                   0,
                   {}});
  if (source->kind == ServiceSource::Kind::library)
    return examine_library(request, source->files.front(), std::move(settings), std::move(files_so_far));
  return examine_sources(request, account, source->files, std::move(settings), std::move(files_so_far));
}

HostingResult<ServiceAccount> account_for(const ExaminationRequest& request, Isolation asked) {
  const std::string& name = request.listing.name;
  ServiceAccount account;
  if (request.accounts.inherited) account.version = installed_version(request.services_dir, name);
  const auto choice =
      choose_account(asked, request.accounts, find_account_facts(request.accounts, name, account.version));
  if (!choice) return failed_step(choice.error());
  account.choice = *choice;
  if (!choice->is_own) return account;
  auto package = pack_service(request.accounts, request.services_dir, request.listing);
  if (!package) return failed_step(package.error());
  account.own = *std::move(package);
  return account;
}

ExaminationResult with_account(ExaminationResult done, ServiceAccount account) {
  if (account.own && !done.staged_library.empty()) {
    auto library = pack_library(std::exchange(done.staged_library, {}));
    if (!library) return failed(std::move(library.error()));
    account.own->spec.archives.push_back(*std::move(library));
  }
  done.account = std::move(account);
  return done;
}

ExaminationResult examine_all(ExaminationRequest request) {
  const FolderListing& listing = request.listing;
  Snapshot files_so_far;
  ServiceSettings settings;
  if (listing.has(service_toml_name)) {
    const std::string file(service_toml_name);
    auto read = Snapshot::of_file(request.services_dir, listing, file, {}, Snapshot::source_limit);
    if (!read) return failed(std::move(read.error()));
    if (read->is_being_written()) return changed_while_reading();
    auto parsed = read_service_toml(listing.name, read->files().front().bytes);
    if (!parsed) return failed(std::move(parsed.error()));
    files_so_far = *std::move(read);
    settings = *std::move(parsed);
  }
  if (!settings.enabled) {
    ExaminationResult done;
    done.outcome = Outcome::disabled;
    return done;
  }
  const bool had_launcher = is_launcher_running();
  const auto account = account_for(request, settings.process.isolation);
  if (!account) {
    ExaminationResult done = failed(account.error());
    done.lacks_launcher = can_have_units(request.accounts) && !had_launcher;
    return done;
  }
  if (account->own) {
    if (const auto settled = settle_on_own_account(settings); !settled) return failed(settled.error());
    const auto time = time_for_copy(AccountRecord(request.accounts, listing.name, request.known_name));
    if (!time) return failed(time.error());
    settings.start += *time;
  }
  if (account->choice.returns_data)
    settings.start += time_for_return(AccountRecord(request.accounts, listing.name, request.known_name));
  // Its unit has a copy of the folder, so it sees other files than code only after a new start.
  if (account->digest() != request.known_package) request.known_code.clear();
  return with_account(examine_program(request, *account, std::move(settings), std::move(files_so_far)),
                      *account);
}

std::string output_of(const std::string& work, std::size_t command) {
  return read_text(work + "/output-" + std::to_string(command), output_limit);
}

/// Why the disk with the state directory is no place for a build, if it is none: the messages of compilers and pip, which
/// would say so, are on the same disk.
std::string trouble_of_state(const std::string& folder) {
  const std::string trouble = disk_error(folder, room_for_build);
  return trouble.empty() ? trouble : "the state directory cannot be written: " + trouble;
}

/// Whether an error names no cause: the program that knew it could not write it.
bool is_vague(std::string_view message) {
  return message.empty() || message.starts_with("linker command failed") ||
         message.starts_with("unable to execute command");
}

/// Each command line followed by its output, as on a terminal. The precompiled header of the SDK is left out: it changes
/// neither.
std::string whole_log(const PreparedBuild& build, const CompileResult& end) {
  std::string log = "# " + build.base.compiler.substr(0, build.base.compiler.find('\n')) + '\n';
  for (std::size_t i = 0; i < end.commands_run; ++i)
    log += shell_line(build.commands[i]) + '\n' + output_of(build.work, i);
  if (!end.error.empty()) log += "# " + end.error + '\n';
  return log;
}

ExaminationResult failed_build(const PreparedBuild& build, const CompileResult& end) {
  const std::string last =
      end.commands_run == 0 ? std::string() : output_of(build.work, end.commands_run - 1);
  FailureReason reason = compile_error(last, build.folder, build.services_dir);
  const std::string trouble = is_vague(reason.message) ? trouble_of_state(build.work) : std::string();
  // A timeout or signal is the real cause, not what the compiler had printed before.
  if (reason.message.empty() || end.error.find("exited with code") == end.error.npos)
    reason.message = end.error;
  if (!trouble.empty()) reason.message = trouble;
  reason.log =
      build.store.write_log(build.folder, snapshot_key(build.base, build.snapshot), whole_log(build, end));
  ExaminationResult done = failed(std::move(reason));
  done.used_folders = folders_used(read_dependencies(build.work, build.sources.size()), build.folder);
  return done;
}

}  // namespace

std::string content_of(const std::string& code, const ServiceSettings& settings) {
  if (settings.hash.empty()) return code;
  const Digest digest = sha256(code + '\n' + settings.hash);
  return hex(as_text(digest));
}

ExaminationResult examine(const ExaminationRequest& request) {
  ExaminationResult done = examine_all(request);
  const FolderListing after = list_service(request.services_dir, request.listing.name);
  if (after.unknown || !after.exists || after.stamp != request.listing.stamp)
    done.outcome = Outcome::changed_meanwhile;
  if (done.outcome != Outcome::changed_meanwhile) return done;
  std::error_code error;
  if (!done.staged_library.empty()) std::filesystem::remove(done.staged_library, error);
  if (done.build) request.store.remove_work_folder(done.build->work);
  return done;
}

std::optional<FailureReason> environment_error(const BuildStore& store, const std::string& service,
                                               const std::string& work, const CompileResult& end) {
  if (end.error.empty()) return std::nullopt;
  std::string log;
  for (std::size_t i = 0; i < end.commands_run; ++i) log += output_of(work, i);
  std::string why = pip_error(log);
  if (why.empty() && log.find("ensurepip") != log.npos)
    why =
        "the Python interpreter cannot create virtual environments: install the system package "
        "python3-venv";  // a separate package on Debian
  if (why.empty()) why = trouble_of_state(work);
  const Digest digest = sha256(log);
  return FailureReason{"dependencies",
                       why.empty() ? end.error : why,
                       service + "/requirements.txt",
                       0,
                       0,
                       store.write_log(service, hex(as_text(digest)), log + "# " + end.error + '\n')};
}

ExaminationResult finish_build(const PreparedBuild& build, CompileResult end) {
  if (build.in_unit) end = receive_account_build(build, std::move(end));
  ExaminationResult done;
  if (!end.error.empty()) {
    done = failed_build(build, end);
  } else if (auto built = build.store.store_library(build.folder, build.base, build.sources, build.snapshot,
                                                    build.work);
             !built) {
    done = failed(std::move(built.error()));
  } else {
    (void)build.store.write_log(build.folder, built->key, whole_log(build, end));
    done = result_for_code(built->key, build.settings, build.snapshot, build.folder);
    done.used_folders = folders_used(built->dependencies, build.folder);
    done = with_staged_library(std::move(done), build.store, build.folder, build.number, *built);
  }
  build.store.remove_work_folder(build.work);
  if (list_service(build.services_dir, build.folder).exists)
    return with_account(std::move(done), build.account);
  done.outcome = Outcome::changed_meanwhile;
  std::error_code error;
  if (!done.staged_library.empty()) std::filesystem::remove(done.staged_library, error);
  return done;
}

}  // namespace p2p
