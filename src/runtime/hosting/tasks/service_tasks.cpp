#include "hosting/tasks/service_tasks.hpp"

#include <filesystem>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/files/free_room.hpp"
#include "base/json/json.hpp"
#include "base/threads/pool_job.hpp"
#include "host/task_runner.hpp"
#include "hosting/accounts/account_record.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/folder/remove_tree.hpp"
#include "hosting/processes/pip_task.hpp"
#include "hosting/tasks/remembered_name.hpp"
#include "hosting/tasks/task_plan.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

UniqueFd lock_task_folder(const fs::path& path, int how) {
  UniqueFd folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (folder && ::flock(folder.get(), how) != 0) folder.reset();
  return folder;
}

/// A runner locks its folder, so the others are left from a kill or a power cut. The caller has locked `root`.
void remove_unlocked_task_folders(const fs::path& root) {
  std::error_code error, ignored;
  for (fs::directory_iterator each(root, error), end; !error && each != end; each.increment(error))
    if (lock_task_folder(each->path(), LOCK_EX | LOCK_NB)) remove_tree(each->path(), ignored);
}

Result<void> make_private_folder(const fs::path& path) {
  if (::mkdir(path.c_str(), S_IRWXU) == 0 || errno == EEXIST) return {};
  return system_failure(path.native(), "mkdir");
}

fs::path numbered_task_folder(const fs::path& root, std::uint32_t number) {
  return root / ("task-" + std::to_string(number));
}

Result<SharedTaskPlace> make_place_on_disk(const fs::path& root, const fs::path& data, std::uint32_t number) {
  if (auto made = make_private_folder(root); !made) return fail(made.error());
  const UniqueFd root_lock = lock_task_folder(root, LOCK_EX);
  if (!root_lock) return system_failure(root.native(), "lock");
  remove_unlocked_task_folders(root);
  std::string folder = number != 0 ? numbered_task_folder(root, number) : root / "XXXXXX";
  const bool is_made =
      number != 0 ? ::mkdir(folder.c_str(), S_IRWXU) == 0 : ::mkdtemp(folder.data()) != nullptr;
  if (!is_made) return system_failure(root.native(), "mkdir");
  UniqueFd lock = lock_task_folder(folder, LOCK_EX);
  if (!lock) return system_failure(folder, "lock");
  return SharedTaskPlace{.data = data, .folder = folder, .lock = std::move(lock)};
}

/// Without room even for a folder, it is made in memory. `kill` could not find a task with a number there.
Result<SharedTaskPlace> make_task_place(const fs::path& root, const fs::path& data, std::uint32_t number) {
  for (const fs::path& folder : {data.parent_path(), data})
    if (auto made = make_private_folder(folder); !made) return fail(made.error());
  Result<SharedTaskPlace> on_disk = make_place_on_disk(root, data, number);
  std::string folder = std::string(memory_folder) + "/p2p-task-XXXXXX";
  if (on_disk || number != 0 || ::mkdtemp(folder.data()) == nullptr) return on_disk;
  return SharedTaskPlace{.data = data, .folder = folder, .lock = lock_task_folder(folder, LOCK_EX)};
}

/// The service must later find what a task writes under its account, even if the launcher is off by then. A service that
/// has started here before gets its record from its next start.
Result<void> record_task_account(const AccountRecord& record) {
  std::error_code ignored;
  return record.exists() || fs::exists(record.old_data(), ignored) ? Result<void>() : record.write();
}

}  // namespace

struct ServiceTasks::Start {
  Request request;
  Done done;
  std::shared_ptr<const void> place;
  TaskSource source{};
  std::string warning{};
  TaskPlan plan{};
  std::shared_ptr<const void> environment_hold{};
  TaskOrder order{};

  void finish(const Result<void>& result) {
    if (result) return done({});
    done(fail(result.error().code(), request.service + ": " + result.error().message()));
  }
};

ServiceTasks::ServiceTasks(Loop& loop, const ServiceRegistry& registry, ServiceLoader& loader,
                           HostingSettings settings, Hooks hooks)
    : loop_(loop),
      registry_(registry),
      loader_(loader),
      settings_(std::move(settings)),
      hooks_(std::move(hooks)),
      store_(settings_.state_dir),
      pip_(loop, {.jobs = 4}) {
  const auto sweep = [root = settings_.hosts.run_dir + "/tasks"] {
    if (const UniqueFd lock = lock_task_folder(root, LOCK_EX)) remove_unlocked_task_folders(root);
    return true;
  };
  // The pool may not exist yet.
  loop_.post([&loop, alive = std::weak_ptr(alive_), sweep] { run_on_pool(loop, alive, sweep, [](bool) {}); });
}

void ServiceTasks::start(Request request, Done done) {
  if (classify_folder_name(request.service) != FolderName::service &&
      registry_.find(request.service) == nullptr)
    return done(fail(Errc::invalid_params, "service: expected the name of a service, such as shop"));
  const auto start = std::make_shared<Start>(std::move(request), std::move(done), places_);
  if (places_.use_count() - 1 > max_starting)
    return start->finish(
        fail(Errc::overloaded, "too many commands are being prepared; try again in a minute"));
  const std::string& name = start->request.service;
  const ServiceSlot* slot = registry_.find_folder(name);
  if (slot == nullptr && start->request.other_version.empty()) slot = registry_.find(name);
  const std::string folder = slot == nullptr ? name : slot->folder;
  if (classify_folder_name(folder) != FolderName::service)
    return start->finish(fail(Errc::invalid_params, "it is built into the node, and has no environment"));
  std::error_code ignored;
  const std::string& other = start->request.other_version;
  const fs::path files =
      fs::absolute(other.empty() ? settings_.services_dir + '/' + folder : other, ignored).lexically_normal();
  // Until its code is loaded, a service is listed under the name of its folder.
  const bool is_loaded =
      slot != nullptr && !slot->service.empty() && (slot->is_occupied() || slot->service != folder);
  start->source = {.service = folder,
                   .name = is_loaded ? slot->service : remembered_name(settings_.accounts, folder),
                   .files = files.has_filename() ? files : files.parent_path(),
                   .is_installed = other.empty(),
                   .needs_only_data = start->request.needs_only_data,
                   .accounts = settings_.accounts,
                   .search_path = settings_.hosts.path(),
                   .environments = settings_.hosts.environments};
  if (!start->request.needs_only_data) return check_data(start);
  if (slot != nullptr) return enqueue(start);
  find_place(start);
}

/// A failure matters only if the plan finds neither files nor data here.
void ServiceTasks::find_place(const StartPtr& start) {
  auto take = [this, alive = std::weak_ptr(alive_), start](const Result<DataPlace>& place) {
    if (alive.expired()) return;
    // The writer gives the folder's name if it knows no other.
    if (place && place->name != start->source.service) start->source.name = place->name;
    start->source.deployed_isolation = place ? Result<Isolation>(place->isolation) : fail(place.error());
    enqueue(start);
  };
  hooks_.find_place(start->source.service, std::move(take));
}

/// A job may start long after it was planned, so this is checked here:
///
///  1. db-1 is off, and a job waits for it in order to dump the database into its data folder.
///  2. db-1 returns with an empty disk. The stateful copy stays stopped.
///  3. If the job created its file, the folder would no longer be empty, and the database would start without its data.
void ServiceTasks::check_data(const StartPtr& start) {
  if (!hooks_.expects_files(start->source.service)) return enqueue(start);
  loader_.look_for_data(start->source.service, [this, alive = std::weak_ptr(alive_),
                                                start](const Result<ServiceLoader::DataLook>& found) {
    if (alive.expired()) return;
    if (found && found->has_files) return enqueue(start);
    const std::string state = found ? "its data is missing on this machine"
                                    : "its data folder cannot be checked (" + found.error().message() + ')';
    if (!start->request.may_fill_lost_data)
      return start->finish(fail(
          Errc::conflict, state + "; see `p2p_admin status`, or choose this machine by its id with --node"));
    start->warning = start->source.service + ": " + state + "; any file in DATA_DIR lets the copy start";
    enqueue(start);
  });
}

void ServiceTasks::enqueue(const StartPtr& start) {
  waiting_.push_back(start);
  plan_next();
}

void ServiceTasks::kill(const std::string& service, std::uint32_t number) {
  kill_task_in_unit(settings_.accounts.port, service, number);
  const auto kill_shared = [folder = numbered_task_folder(settings_.hosts.run_dir + "/tasks", number)] {
    kill_shared_task(folder);
    return true;
  };
  run_on_pool(loop_, alive_, kill_shared, [](bool) {});
}

void ServiceTasks::plan_next() {
  if (planning_ == max_planning || waiting_.empty()) return;
  ++planning_;
  const StartPtr start = std::move(waiting_.front());
  waiting_.pop_front();
  run_on_pool(
      loop_, alive_, [source = start->source] { return plan_task(source); },
      [this, start](Result<TaskPlan> plan) {
        --planning_;
        plan_next();
        if (!plan) return start->finish(fail(plan.error()));
        start->plan = *std::move(plan);
        on_planned(start);
      });
}

/// A command may use a guessed folder if the service fails to load, because it is the way to find out why.
Result<void> ServiceTasks::check_data_folder(const Start& start) const {
  const bool needs_only_data = start.request.needs_only_data;
  if (start.plan.is_name_guessed && (needs_only_data || loader_.is_disabled(start.source.service)))
    return fail(Errc::conflict,
                "its data folder is not known, because its code has not been loaded on this machine yet; "
                "enable the service, or fix what keeps it from loading");
  if (!needs_only_data) return {};
  // Two folders can hold the same service. Holding the one that is not used would not stop the copy that has the data open.
  const ServiceSlot* const user = registry_.find(start.plan.name);
  if (start.plan.has_own_account || user == nullptr || !user->is_occupied() ||
      user->folder == start.source.service)
    return {};
  return fail(Errc::conflict, "its data is in use by the folder " + user->folder + "; name that one instead");
}

/// A command can do all that the service's own code can, and a service may load code from its data. So the same conditions apply as to an owner's deployment.
Result<void> ServiceTasks::check_for_owner(const Start& start) const {
  const auto& owned = start.request.owned_services;
  if (!owned) return {};
  if (!start.plan.has_own_account)
    return fail(Errc::forbidden,
                "it does not have its own account on this machine, so this requires the admin role; ask an "
                "administrator");
  const TaskPlan& plan = start.plan;
  if (start.request.needs_only_data && !plan.installed)
    return fail(
        Errc::forbidden,
        "this machine has no readable version of it, so this requires the admin role; deploy it there first");
  const ServiceSettings& version = plan.installed ? *plan.installed : plan.settings;
  if (const std::string obstacle = obstacle_to_owner(version); !obstacle.empty())
    return fail(Errc::forbidden,
                "an owner cannot use the commands or the data of this version, because " + obstacle);
  return hooks_.check_secrets(start.source.service, version, *owned);
}

void ServiceTasks::on_planned(const StartPtr& start) {
  if (auto allowed = check_for_owner(*start); !allowed) return start->finish(allowed);
  if (auto usable = check_data_folder(*start); !usable) return start->finish(usable);
  TaskPlan& plan = start->plan;
  const ProcessSettings& process = plan.settings.process;
  // A version that is not installed yet has inherited no types.
  if (!start->source.is_installed) plan.settings.implied_types.clear();
  Result<std::vector<std::string>> secrets = hooks_.fill_vars(start->source.service, plan.settings);
  if (!secrets) return start->finish(fail(secrets.error()));
  ProgramOrder program{.settings = process.program.value_or(ProgramSettings()),
                       .host = settings_.hosts.ports->host()};
  program.settings.run = start->request.command;
  program.port = program.settings.fixed_port;
  if (const ServiceSlot* slot = registry_.find_folder(start->source.service);
      program.settings.auto_port && slot != nullptr && slot->running != nullptr)
    program.port = slot->running->instance().program().port;
  if (program.settings.auto_port && program.port == 0) program.variables["PORT"] = "0";
  if (!start->warning.empty()) program.variables["P2P_WARNING"] = start->warning;
  for (const auto& [name, value] : plan.settings.config.as_object())
    if (process.program || plan.settings.vars.contains(std::string(name)))
      program.variables[name] = value.is_string() ? value.as_string() : json::dump(value);
  start->order = {.service = start->source.service,
                  .program = std::move(program),
                  .secrets = *std::move(secrets),
                  .environment = environment_of(settings_.hosts, plan.kind, process),
                  .search_prefix = plan.environment ? plan.environment->folder + "/bin" : "",
                  .archives = plan.files.archives,
                  .directory = plan.directory,
                  .limits = process.limits,
                  .channel = std::move(start->request.channel),
                  .number = start->request.number};
  if (plan.environment)
    start->environment_hold =
        settings_.hosts.environment_holds->add({start->source.service, plan.environment->names});
  if (plan.needs_pip) return install_packages(start);
  run(start);
}

void ServiceTasks::install_packages(const StartPtr& start) {
  const std::string& service = start->source.service;
  const auto work = store_.create_work_folder(service, settings_.hosts.random->next());
  if (!work) return start->finish(fail(Errc::unavailable, work.error().text()));
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): `needs_pip` implies it
  CompileTask task = pip_task(service, *start->plan.environment, *work, settings_.hosts);
  if (start->plan.has_own_account) task.account = in_service_folder(start->plan.files);
  auto done = [this, alive = std::weak_ptr(alive_), start, work = *work](const CompileResult& end) {
    if (alive.expired()) return;
    const auto conclude = [store = store_, service = start->source.service, work, end] {
      std::optional<FailureReason> failure = environment_error(store, service, work, end);
      store.remove_work_folder(work);
      return failure;
    };
    run_on_pool(loop_, alive_, conclude, [this, start](const std::optional<FailureReason>& failure) {
      if (failure) return start->finish(fail(Errc::unavailable, failure->text()));
      run(start);
    });
  };
  pip_.compile(std::move(task), [] {}, std::move(done));
}

void ServiceTasks::run(const StartPtr& start) {
  if (!start->request.needs_only_data && loader_.is_held(start->source.service))
    return start->finish(fail(Errc::conflict,
                              "a backup or restore is using its data folder; try again when that has ended, "
                              "or see `p2p_admin status`"));
  const auto started = [start, alive = std::weak_ptr(alive_)](const Result<void>& result) {
    if (!alive.expired()) start->finish(result);
  };
  if (start->plan.has_own_account)
    return run_on_pool(
        loop_, alive_,
        [record = AccountRecord(settings_.accounts, start->source.service)] {
          return record_task_account(record);
        },
        [this, start, started](const Result<void>& recorded) {
          if (!recorded) return start->finish(recorded);
          start_task_in_unit(loop_, settings_.accounts.port, std::move(start->order), started);
        });
  run_on_pool(
      loop_, alive_,
      [root = settings_.hosts.run_dir + "/tasks",
       data = AccountRecord(settings_.accounts, start->plan.name).old_data(),
       number = start->request.number] { return make_task_place(root, data, number); },
      [this, start, started](Result<SharedTaskPlace> place) {
        if (!place) return start->finish(fail(place.error()));
        place->runner = fs::path(settings_.hosts.program).replace_filename("p2p_runner");
        start_shared_task(loop_, *place, std::move(start->order), started);
      });
}

}  // namespace p2p
