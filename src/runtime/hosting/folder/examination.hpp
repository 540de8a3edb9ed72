// Examination: turns the files of a service folder into something that can be loaded. examine() reads and
// hashes the files, and either finds an existing build or prepares a new one for the compiler; finish_build()
// takes over when the compiler is done.
//
// Threads: any; run on the pool. The functions use only their arguments.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>

#include "hosting/accounts/account_package.hpp"
#include "hosting/compiling/build_store.hpp"
#include "hosting/compiling/compile_command.hpp"
#include "hosting/compiling/compiler.hpp"
#include "hosting/compiling/sdk_header.hpp"
#include "hosting/folder/folder_listing.hpp"
#include "hosting/folder/service_source.hpp"
#include "hosting/processes/program_copy.hpp"
#include "hosting/processes/python_environment.hpp"

namespace p2p {

struct ExaminationRequest {
  std::string services_dir;
  BuildStore store;
  CompileSetup setup;
  HostingResult<std::string> compiler;  ///< its version, or an error; only needed for C++ sources
  FolderListing listing;
  std::string known_code;      ///< digest of the code that was loaded last; the same code is not loaded again
  std::string known_settings;  ///< digest of the service.toml that was applied last
  bool serves = false;         ///< a version is running; with reload = "manual" it is kept
  std::uint64_t number = 0;    ///< unique for each examination
  std::string search_path{}, environments{};  ///< PATH for finding python; folder of the virtual environments
  AccountPolicy accounts{};
  std::string known_package{};  ///< AccountPackage::digest of the version that was loaded last
  std::string known_name{};     ///< of the service, if a version has been loaded
};

/// Under which account the examined version runs.
struct ServiceAccount {
  std::optional<AccountPackage> own{};  ///< none: the node's
  AccountChoice choice{};
  std::string version{};  ///< as in InheritedVersions

  [[nodiscard]] std::string digest() const { return own ? own->digest : std::string(); }
};

/// A build that is ready for the compiler, with all that finish_build() needs.
struct PreparedBuild {
  BuildStore store;
  BuildInputs base;
  std::string folder, services_dir, work;
  std::vector<std::string> sources;  ///< "my_service/main.cpp"
  ServiceSettings settings;
  Snapshot snapshot;
  std::vector<Arguments> commands;
  std::uint64_t number = 0;
  SdkHeaderUse header;
  ServiceAccount account{};
  std::optional<CompileTask> in_unit{};  ///< runs `commands` under its own account
};

struct ExaminationResult {
  enum class Outcome {
    load,               ///< load `staged_library`, or start the process
    compile,            ///< compile `build` first
    unchanged,          ///< neither code nor service.toml have changed
    settings_only,      ///< only service.toml has changed
    pending,            ///< changed, but reload = "manual": waits for the operator
    disabled,           ///< service.toml has enabled = false
    changed_meanwhile,  ///< files changed while they were read: examine again
    incomplete,         ///< failed, possibly because the file is not completely copied yet
    failed              ///< it cannot be loaded
  };
  Outcome outcome = Outcome::load;
  FailureReason reason;  ///< with `failed` and `incomplete`
  ServiceSource::Kind kind = ServiceSource::Kind::sources;
  std::string staged_library;  ///< path of the library to load; delete it afterwards
  std::shared_ptr<PreparedBuild> build;
  std::optional<PythonEnvironment> environment;  ///< virtual environment of a Python service
  ServiceAccount account;
  std::shared_ptr<const ProgramCopy> copy;  ///< of a program or a script without its own account

  ServiceSettings settings;
  std::string service_toml;            ///< its text, for a program
  bool lacks_launcher = false;         ///< a program has failed only for that reason
  std::string code;                    ///< SHA-256 of the library, or of all build inputs
  std::string content;                 ///< SHA-256 of code and service.toml
  std::string program;                 ///< SHA-256 of the service's own files: the same on every machine
  std::string shown;                   ///< name of the file in messages
  std::set<std::string> used_folders;  ///< other folders whose headers it includes
  std::string shared_packages;  ///< PipInputs::for_service, if some of it is outside the service's folder

  [[nodiscard]] bool has_failed() const noexcept {
    return outcome == Outcome::failed || outcome == Outcome::incomplete;
  }
  [[nodiscard]] bool own_process() const noexcept {
    return settings.process.own_process || kind == ServiceSource::Kind::python ||
           kind == ServiceSource::Kind::nodejs || kind == ServiceSource::Kind::command;
  }
};

/// One digest for the code and service.toml.
[[nodiscard]] std::string content_of(const std::string& code, const ServiceSettings& settings);
[[nodiscard]] ExaminationResult examine(const ExaminationRequest& request);
/// Why the virtual environment could not be created, with its log; none on success.
[[nodiscard]] std::optional<FailureReason> environment_error(const BuildStore& store,
                                                             const std::string& service,
                                                             const std::string& work,
                                                             const CompileResult& end);
[[nodiscard]] ExaminationResult finish_build(const PreparedBuild& build, CompileResult end);

}  // namespace p2p
