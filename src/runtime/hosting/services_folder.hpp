// ServicesFolder: keeps the running services in step with the services folder. New and changed services are
// compiled, loaded and handed to the ServiceRegistry; removed ones are stopped. Broken or half-copied files
// never replace a running service.
//
//   step           file                    what happens
//   list           folder_listing          names, sizes, times, permissions; at every scan and every change
//   settle         services_folder_reload  waits for 300 ms without a change and without a file being written
//   examine        examination             reads and hashes the files, finds a build or prepares one
//   build          compiler                compiles it if necessary
//   load           library                 loads the library and hands it to the ServiceRegistry
//
// States of a folder, with the members of `Folder` that hold them:
//
//            event, scan, operator              quiet for 300 ms
//      idle ──────────────▶ listed [listing, timer] ─────────▶ examined, built, loaded [job]
//      ▲                        ▲                                     │ has ended
//      │                        └─── `request`: something came ◀──────┤
//      └──────────────────────────── `request` is none ◀──────────────┘
//
// Threads: the loop's own; files are read on the pool. Lifetime: call `stop` before the registry stops its
// services; loop and pool must outlive it.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/log/log.hpp"
#include "framework/service_registry.hpp"
#include "hosting/accounts/inherited_types.hpp"
#include "hosting/accounts/owned_service.hpp"
#include "hosting/compiling/compiler.hpp"
#include "hosting/compiling/sdk_header_maker.hpp"
#include "hosting/folder/examination.hpp"
#include "hosting/folder/folder_watch.hpp"
#include "hosting/folder/installation_load.hpp"
#include "hosting/processes/host_launch.hpp"
#include "hosting/processes/start_queue.hpp"
#include "hosting/processes/surviving_programs.hpp"
#include "hosting/service_loader.hpp"

namespace p2p {

class EnvironmentCleaner;

struct HostingSettings {
  std::string services_dir = "./services";
  std::string state_dir;  ///< contains `build/`; paths of logs are relative to it
  std::string compiler = "clang++-19";
  std::chrono::milliseconds compile_timeout{120'000};
  int compile_jobs = 0;                             ///< parallel builds; 0: as many as there are idle cores
  ContainerLimits limits = {};                      ///< of the container that the node runs in
  bool watch = true;                                ///< false: changes are only found by scans
  std::chrono::milliseconds scan_interval{60'000};  ///< finds changes that inotify has missed
  /// A service whose folder or main file is missing runs on for this time: it may be about to be replaced.
  std::chrono::milliseconds missing_grace{5'000};
  std::string sdk_include;  ///< the folder of p2p/service.hpp
  std::string sdk_library;  ///< libp2psdk.so
  HostPaths hosts = {};
  AccountPolicy accounts = {};
  /// Read and write the list of disabled services, one name per line. Without these functions the list is
  /// lost when the node stops. `read_disabled` returns not_found when there is no list yet.
  std::function<Result<std::string>()> read_disabled = {};
  std::function<Result<void>(const std::string&)> write_disabled = {};
  InheritedTypes inherited_types = {};
};

class ServicesFolder final : public ServiceLoader {
 public:
  /// A folder is loaded when nothing has changed for this time; copying files does not pause for so long.
  static constexpr std::chrono::milliseconds settle_time{300};
  /// Shorter for a single library, which is complete after one change.
  static constexpr std::chrono::milliseconds library_settle_time{20};

  ServicesFolder(Loop& loop, Log& log, ServiceRegistry& registry, HostingSettings settings);
  ServicesFolder(const ServicesFolder&) = delete;
  ServicesFolder& operator=(const ServicesFolder&) = delete;
  ~ServicesFolder();

  /// Starts with a scan.
  void start();
  /// Loads nothing more, and kills running compilers.
  void stop();

  /// For a node that is stopping: whether even the programs that could outlive it must stop.
  [[nodiscard]] bool must_end_programs() const;

  [[nodiscard]] const std::shared_ptr<ProcessWatch>& process_watch() const { return settings_.hosts.watch; }

  /// Scans the whole folder now.
  void rescan();

  /// Stops the service, and lets nothing start it until `release` or the node's end. The folder need not exist yet.
  void hold(const std::string& folder, const std::string& why);
  void release(const std::string& folder);
  /// Whether no process of a held service remains.
  [[nodiscard]] bool has_stopped(const std::string& folder) const;
  [[nodiscard]] bool is_held(std::string_view folder) const override { return held_.contains(folder); }

  void force_load(const std::string& folder) override;
  [[nodiscard]] bool reload(const std::string& folder) override;
  [[nodiscard]] bool load_installed(const std::string& folder) override;
  void expect_change(const std::string& folder) override;
  void stand_by(const std::string& folder, const std::string& why) override;
  [[nodiscard]] Result<void> disable(const std::string& folder) override;
  [[nodiscard]] Result<void> enable(const std::string& folder) override;
  [[nodiscard]] bool is_disabled(std::string_view folder) const override {
    return disabled_.contains(folder);
  }
  [[nodiscard]] bool is_busy(std::string_view folder) const override;
  [[nodiscard]] bool has_stopping_unit(const std::string& folder) const override;
  [[nodiscard]] bool first_scan_done() const override { return first_scan_done_; }
  [[nodiscard]] bool gives_accounts() const override { return p2p::gives_accounts(settings_.accounts); }
  [[nodiscard]] Result<void> require_own_account(const std::string& folder) override {
    return p2p::require_own_account(settings_.accounts, folder);
  }
  [[nodiscard]] bool shares_inherited_account(const std::string& folder) const override;
  [[nodiscard]] std::set<std::string> inherited_versions(const std::string& folder) const override;
  [[nodiscard]] bool misses_launcher() const override;
  [[nodiscard]] std::vector<std::string> inherited_services() const override;
  [[nodiscard]] bool follow_renewal(const std::string& folder, Renewal step,
                                    const std::string& package) override;
  [[nodiscard]] bool is_renewing(const std::string& folder) const override;
  [[nodiscard]] bool keeps_text_vars(const std::string& folder,
                                     const ServiceSettings& settings) const override;
  [[nodiscard]] bool has_inherited_types(const std::string& folder) const override;
  void look_for_data(const std::string& folder, DataDone done) override;

 private:
  /// What is to happen to a folder as soon as its running job has ended. Each includes the ones before.
  enum class Request {
    none,
    list,     ///< files have changed: see whether it must be examined
    examine,  ///< examine it, even if no file of its own has changed
    load      ///< load it, even if its code has not changed
  };
  enum class Listing {
    none,
    running,
    outdated  ///< something has changed since it began, so it is repeated
  };

  struct Folder {
    explicit Folder(std::string name_in) : name(std::move(name_in)) {}

    std::string name;
    bool is_registered = false;  ///< the registry has an entry for it
    std::uint64_t inode = 0;     ///< FolderListing::inode of the last listing
    Request request = Request::none;
    bool is_installed = false;  ///< a deployment waits for the load of its files
    InstallationLoad installation_load;
    std::string examined_installation;  ///< FolderListing::installation of the last examination
    bool was_forced = false;            ///< the last examination had Request::load

    Listing listing = Listing::none;
    Executor::TimerId timer = 0;  ///< of the next listing
    Instant unsettled_since{};    ///< since when new events have delayed the examination
    std::string listed_stamp;     ///< stamp of the last listing, and when it was first seen
    Instant listed_at{};
    std::int64_t change = 0;  ///< number of the last change by somebody; 0: none since the node has started

    std::uint64_t job = 0;           ///< number of the running examination, build or start; 0: none
    std::uint64_t examination = 0;   ///< equal to `job` while that is an examination
    std::string work_dir;            ///< folder of its running build
    std::shared_ptr<void> starting;  ///< its place in the queue or its process, until that has sent `hello`

    std::shared_ptr<void> adopting;   ///< until its surviving program is the running version
    std::string adopted_environment;  ///< as in ProgramRecord

    std::vector<std::string> listed_files;  ///< when it was examined last
    std::vector<std::string> main_files;    ///< of the version that was loaded last (main_files.hpp)
    std::string missing;                    ///< the one that is missing now, and since when
    Instant missing_since{};
    bool lacks_program = false;  ///< shown as failed, because its program was removed and the folder was not

    std::string examined_stamp;    ///< stamp of the listing that was examined last
    std::string examined_package;  ///< FolderListing::package of those files
    std::string
        examined_content;       ///< the content hash of the process that has them; empty until there is one
    std::string code;           ///< digest of the code that was loaded last; empty after a failure
    std::string content;        ///< digest of that code and its service.toml
    std::string settings;       ///< digest of the service.toml that was applied last; "?": it had an error
    std::string package;        ///< ServiceAccount::digest of that version
    bool is_inherited = false;  ///< as in AccountChoice, of the last version under the node's account
    std::set<std::string> used_folders;
    std::set<std::string> linked_folders;  ///< FolderListing::linked
    std::string shared_packages;  ///< digest of the files outside the folder from which its packages come
    bool lacks_header = false;    ///< the build failed because of a missing header
  };

  static constexpr std::chrono::milliseconds next_loop_turn{1};
  static constexpr const char* disabled_by_operator =
      "disabled by the operator; enable it with `p2p_admin service enable`";

  void request_load(const std::string& name, Request request = Request::load);
  void try_again(const Folder& at);
  void watch_disk(bool was_full = false);
  /// Null when the name is not valid for a service, or there are too many folders.
  Folder* find_or_add(const std::string& name);
  void schedule_listing(Folder& at, std::chrono::milliseconds delay);
  void start_listing(const std::string& name);
  void notice_new_name(Folder& at, const FolderListing& listing);
  void on_listing(FolderListing listing);
  void follow_installation(Folder& at, const FolderListing& listing);
  [[nodiscard]] bool is_settled(Folder& at, const FolderListing& listing);
  [[nodiscard]] bool waits_for_missing(Folder& at, const FolderListing& listing);
  void on_no_program(Folder& at, bool exists);
  void on_program_removed(Folder& at);
  void examine_dependents(const std::string& name);

  void examine_folder(Folder& at, FolderListing listing);
  void start_examination(const std::string& name, std::uint64_t job, bool force,
                         HostingResult<std::string> compiler, FolderListing listing);
  void on_prepared(const std::string& name, std::uint64_t job, ExaminationResult result);
  void build(Folder& at, const std::shared_ptr<PreparedBuild>& build);
  void note_change(Folder& at);
  [[nodiscard]] std::int64_t urgency_of(const std::string& name) const;
  void on_compiled(const std::string& name);
  void report_compiling();
  void load(Folder& at, ExaminationResult& result);
  void look_before_update(const std::string& folder, Job done);
  void register_service(Folder& at, ExaminationResult& result, std::unique_ptr<ServiceInstance> instance);
  void prepare_host(Folder& at, ExaminationResult result);
  void make_environment(Folder& at, ExaminationResult result);
  void start_host(Folder& at, ExaminationResult result);
  void wait_for_lease(Folder& at, ExaminationResult result, const LeaseAnswer& answer);
  [[nodiscard]] std::shared_ptr<void> start_process(const std::string& name, std::uint64_t job,
                                                    ExaminationResult result,
                                                    std::shared_ptr<ProcessFence> fence);
  [[nodiscard]] HostInstance::Launcher launcher_for(const std::string& name, const ExaminationResult& result,
                                                    std::shared_ptr<ProcessFence> fence);
  static void note_loaded(Folder& at, const ExaminationResult& result);
  void note_package(Folder& at, const std::string& content);
  void adopt_programs();
  void adopt(Folder& at, const ProgramRecord& record, const ServiceSettings& settings);
  void finish_adoption(Folder& at);
  [[nodiscard]] bool keeps_adopted(Folder& at, const ExaminationResult& result);
  [[nodiscard]] ProgramRecorder recorder_for(const std::string& name, const ExaminationResult& result) const;
  void await_launcher(const std::string& name);
  [[nodiscard]] HostingResult<void> enter_account(const std::string& folder, ExaminationResult& result,
                                                  ServiceInstance& instance);
  void leave_account(const std::string& folder, ExaminationResult& result, ServiceInstance& instance);
  void check_shared_packages(const Folder& at);
  void rescan_soon();
  void apply_settings(Folder& at, ExaminationResult& result);
  void stop_service(Folder& at, const std::string& why, ServiceSlot::Lease lease = {});
  void cancel_build(Folder& at);
  void cancel_work(Folder& at);
  void read_disabled();
  [[nodiscard]] Result<void> save_disabled();
  void discard(const ExaminationResult& result);
  void discard_work(const std::string& work_dir);
  void on_failure(Folder& at, FailureReason reason);
  void on_work_done(Folder& at);
  Folder* folder_of_job(const std::string& name, std::uint64_t job);

  void on_scan(ServicesListing all);
  void remove_unused_builds();
  void log_scan(const ServicesListing& all);
  void report_problems(const ServicesListing& all);

  Loop& loop_;
  Log& log_;
  ServiceRegistry& registry_;
  StartQueue starts_{loop_};
  HostingSettings settings_;
  CompileSetup setup_;
  BuildStore store_;
  std::unique_ptr<Compiler> compiler_;
  std::unique_ptr<SdkHeaderMaker> sdk_header_;
  std::set<std::string> compiling_;  ///< services that are being compiled, or wait for it
  std::size_t compiled_ = 0;         ///< since there were none
  std::int64_t last_change_ = 0;
  Instant last_change_at_{};
  std::unique_ptr<FolderWatch> watch_;
  std::unique_ptr<EnvironmentCleaner> environment_cleaner_;
  std::shared_ptr<SurvivingPrograms> survivors_;
  std::map<std::string, std::unique_ptr<Folder>, std::less<>> folders_;
  std::set<std::string, std::less<>> disabled_;
  std::map<std::string, std::string, std::less<>> held_;  ///< with the reason
  std::set<std::string> logged_;                          ///< warnings that were logged already
  Executor::TimerId scan_timer_ = 0, disk_timer_ = 0;
  Instant scan_wanted_since_{};  ///< since when new events have delayed a scan
  Instant removed_unused_at_{};  ///< when unused builds were removed last
  std::uint64_t last_job_ = 0;
  Listing scan_ = Listing::none;  // of the whole folder
  bool first_scan_done_ = false, stopped_ = false;
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
