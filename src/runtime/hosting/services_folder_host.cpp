// The part of ServicesFolder for services in separate processes: installs Python packages and starts the
// process.
#include <algorithm>
#include <utility>

#include <fmt/ranges.h>

#include "base/files/read_text.hpp"
#include "base/threads/pool_job.hpp"
#include "framework/program_times.hpp"
#include "hosting/processes/pip_task.hpp"
#include "hosting/services_folder.hpp"

namespace p2p {
namespace {

/// Deleting many files would block the loop.
std::shared_ptr<const ProgramCopy> deleted_on_pool(Loop& loop, std::weak_ptr<const void> alive,
                                                   std::shared_ptr<const ProgramCopy> copy) {
  if (!copy) return {};
  const ProgramCopy* const same = copy.get();
  return {same, [&loop, alive = std::move(alive), copy = std::move(copy)](const ProgramCopy*) mutable {
            if (!alive.expired())
              (void)loop.run_blocking([last = std::move(copy)]() mutable { last.reset(); });
          }};
}

void log_left_out(Log& log, const std::string& name, const std::vector<std::string>& paths) {
  if (paths.empty()) return;
  log.info("Hosting", "{}: as with `deploy`, its copy of the folder lacks {}", name,
           fmt::format("{}", fmt::join(paths, ", ")));
}

}  // namespace

void ServicesFolder::prepare_host(Folder& at, ExaminationResult result) {
  if (!result.environment) return start_host(at, std::move(result));
  at.job = ++last_job_;
  if (result.account.own)
    return make_environment(at, std::move(result));  // only its unit sees whether it is ready
  run_on_pool(
      loop_, alive_, [environment = *result.environment] { return environment.ready(); },
      [this, name = at.name, job = at.job, result = std::move(result)](bool ready) mutable {
        Folder* folder = folder_of_job(name, job);
        if (folder == nullptr) return;
        if (ready) return start_host(*folder, std::move(result));
        make_environment(*folder, std::move(result));
      });
}

void ServicesFolder::make_environment(Folder& at, ExaminationResult result) {
  const auto work_dir = store_.create_work_folder(at.name, at.job);
  if (!work_dir) {
    at.job = 0;
    return on_failure(at, work_dir.error());
  }
  registry_.report_step(at.name, "dependencies");
  CompileTask task = pip_task(at.name, *result.environment, *work_dir, settings_.hosts);
  task.urgency = [this, name = at.name] { return urgency_of(name); };
  if (result.account.own) task.account = in_service_folder(result.account.own->spec);
  auto started = [this, name = at.name,
                  verb = result.environment->may_be_reused ? "preparing" : "installing"] {
    log_.info("Hosting", "{} the Python packages of {}", verb, name);
  };
  auto done = [this, alive = std::weak_ptr(alive_), name = at.name, job = at.job, store = store_,
               folder = *work_dir, result = std::move(result)](CompileResult end) mutable {
    if (alive.expired()) return;
    auto finish = [store, name, folder, end,
                   environment = *result.environment]() -> std::optional<FailureReason> {
      auto failure = environment_error(store, name, folder, end);
      store.remove_work_folder(folder);
      return failure;
    };
    run_on_pool(loop_, alive_, std::move(finish),
                [this, name, job, result = std::move(result)](std::optional<FailureReason> failure) mutable {
                  Folder* at = folder_of_job(name, job);
                  if (at == nullptr) return;
                  at->job = 0;
                  failure ? on_failure(*at, *std::move(failure)) : start_host(*at, std::move(result));
                });
  };
  compiler_->compile(std::move(task), std::move(started), std::move(done));
}

/// The files of other folders are not watched like those of the service.
void ServicesFolder::check_shared_packages(const Folder& at) {
  if (at.shared_packages.empty()) return;
  run_on_pool(
      loop_, alive_,
      [folder = settings_.services_dir + '/' + at.name] {
        return read_pip_inputs(read_text(folder + "/requirements.txt"), folder).for_service;
      },
      [this, name = at.name](const std::string& digest) {
        const auto found = folders_.find(name);
        if (found == folders_.end() || found->second->shared_packages.empty()) return;
        if (std::exchange(found->second->shared_packages, digest) == digest) return;
        found->second->request = std::max(found->second->request, Request::examine);
        if (found->second->timer == 0) schedule_listing(*found->second, next_loop_turn);
      });
}

/// Starts the process when it is its turn. The service is handed to the registry when the process has sent `hello`
/// with its methods.
void ServicesFolder::start_host(Folder& at, ExaminationResult result) {
  at.job = ++last_job_;
  note_package(at, result.content);
  const bool needs_lease = result.settings.exclusive && ask_lease;
  const LeaseAnswer answer = needs_lease ? ask_lease(at.name) : LeaseAnswer();
  if (needs_lease && !answer.fence) return wait_for_lease(at, std::move(result), answer);
  const bool manual = result.settings.process.manual;
  registry_.report_step(at.name, manual ? ServiceRegistry::manual_start_step : "start");
  const bool ran_before = !at.content.empty();  // then somebody waits for its new version
  auto start = [this, name = at.name, job = at.job, result = std::move(result),
                fence = answer.fence]() mutable {
    return start_process(name, job, std::move(result), fence);
  };
  at.starting = manual ? start() : starts_.enter(std::move(start), ran_before);
}

void ServicesFolder::wait_for_lease(Folder& at, ExaminationResult result, const LeaseAnswer& answer) {
  using enum ServiceSlot::Lease;
  constexpr std::chrono::milliseconds pause{100};
  if (answer.lease != awaited) {
    discard(result);
    at.job = 0;
    at.starting.reset();
    if (answer.may_pass) {
      at.code.clear();
      registry_.report_start_failure(at.name, {"lease", answer.reason, {}, 0, 0, {}});
      return on_work_done(at);
    }
    if (answer.lease == none) return on_failure(at, {"lease", answer.reason, {}, 0, 0, {}});
    const Request request = at.is_installed ? Request::load : at.request;
    stop_service(at, answer.reason, elsewhere);
    at.request = request;
    return on_work_done(at);
  }
  const std::string step = answer.reason.empty() ? "start" : "waiting for its lease: " + answer.reason;
  if (const ServiceSlot* slot = registry_.find_folder(at.name);
      slot == nullptr || slot->step != step || slot->retry != 0)
    registry_.report_step(at.name, step, answer.reason.empty() ? none : awaited);
  at.starting = std::make_shared<int>();  // a change of the folder ends the wait, as it ends a start
  auto again = [this, alive = std::weak_ptr(alive_), name = at.name, job = at.job,
                result = std::move(result)]() mutable {
    if (alive.expired()) return;
    Folder* folder = folder_of_job(name, job);
    folder == nullptr ? discard(result) : start_host(*folder, std::move(result));
  };
  loop_.post_at(loop_.clock().now() + pause, std::move(again));
}

HostInstance::Launcher ServicesFolder::launcher_for(const std::string& name, const ExaminationResult& result,
                                                    std::shared_ptr<ProcessFence> fence) {
  std::string runs = result.staged_library;
  if (result.kind == ServiceSource::Kind::python)
    runs = result.environment ? result.environment->python() : result.settings.process.python;
  if (result.kind == ServiceSource::Kind::program && result.environment) runs = result.environment->folder;
  auto plain = make_launcher(settings_.hosts, settings_.services_dir, name, result.kind, runs,
                             result.settings, std::move(fence));
  std::optional<AccountSpec> account;
  if (result.account.own)
    account = as_host(result.account.own->spec, result.kind, result.environment.has_value());
  ProgramRecorder record;
  if (account && result.settings.process.program) {
    account->program = {.outlives_node = !result.settings.exclusive, .stop_timeout = result.settings.stop};
    if (!result.settings.exclusive) record = recorder_for(name, result);
  }
  std::shared_ptr<const void> hold;
  if (result.environment)
    hold = settings_.hosts.environment_holds->add(
        {.service = name, .names = result.environment->names, .is_complete = true});
  return [plain = std::move(plain), account, record, hold, why_shared = result.account.choice.why_shared,
          content = result.content, copy = deleted_on_pool(loop_, alive_, result.copy)] {
    HostLaunch launch = plain();
    launch.account = account;
    launch.record = record;
    if (account && account->program) launch.start_timeout += longest_program_unpacking;
    if (copy) (launch.program ? launch.directory : launch.saved_directory) = copy->directory();
    launch.why_shared = why_shared;
    launch.content = content;
    return launch;
  };
}

std::shared_ptr<void> ServicesFolder::start_process(const std::string& name, std::uint64_t job,
                                                    ExaminationResult result,
                                                    std::shared_ptr<ProcessFence> fence) {
  const std::size_t waiting = starts_.waiting();
  log_.info("Hosting", "starting the process of {}{}", name,
            waiting > 0 ? "; " + std::to_string(waiting) + " more waiting" : "");
  auto orders = launcher_for(name, result, std::move(fence));
  if (!result.copy && !result.account.own && !result.settings.process.manual && result.staged_library.empty())
    log_.warn("Hosting",
              "{}: its code could not be saved in the state directory, so it cannot be started again if an "
              "update fails",
              name);
  if (const auto copy = std::exchange(result.copy, nullptr)) log_left_out(log_, name, copy->left_out());
  if (result.account.own) log_left_out(log_, name, result.account.own->left_out);
  const std::string content = result.content;
  return HostInstance::start({loop_, log_, registry_.home_runner()}, std::move(orders), content,
                             [this, name, job, result = std::move(result)](auto instance) mutable {
                               Folder* folder = folder_of_job(name, job);
                               if (folder == nullptr) return;
                               const auto started = std::exchange(
                                   folder->starting, nullptr);  // keep it alive: this is its callback
                               folder->job = 0;
                               if (instance) return register_service(*folder, result, *std::move(instance));
                               folder->code.clear();
                               FailureReason reason = start_failure_reason(instance.error());
                               reason.message += start_hint(result.kind, instance.error());
                               registry_.report_start_failure(name, std::move(reason));
                               this->on_work_done(*folder);
                             });
}

}  // namespace p2p
