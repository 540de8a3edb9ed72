#include "deploy/releases/local_releases.hpp"

#include <filesystem>

#include <fmt/format.h>

#include "base/secrets/known_secrets.hpp"
#include "base/threads/pool_job.hpp"
#include "deploy/changes/owner_checks.hpp"
#include "deploy/plans/new_settings.hpp"
#include "deploy/releases/release_watch.hpp"
#include "hosting/service_loader.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

constexpr const char* no_trace_of_release = "the node was restarted, and has no trace of the command";
/// The task stops the command at its time limit by itself, and the node only this much later.
constexpr std::chrono::seconds until_release_is_overdue{10};
constexpr std::chrono::seconds until_release_is_killed{30};
static_assert(until_release_is_killed < ReleaseWatch::time_to_stop);

std::string release_log_file(const std::string& home, const std::string& service) {
  return home + "/releases/" + service + ".log";
}

Result<void> delete_release_log(const StateDir& state, const std::string& file) {
  std::error_code error;
  std::filesystem::remove(state.path() / file, error);
  return error ? fail(Errc::unavailable, file + ": cannot be deleted: " + error.message()) : Result<void>();
}

/// Returns the release command.
Result<std::vector<std::string>> unpack_release(const ServiceFolders& folders, const PackageStore& store,
                                                const std::string& service, const std::string& package) {
  const Result<ArchiveFile> archive = store.load(package);
  if (!archive) return fail(archive.error());
  const HostingResult<ServiceSettings> settings = read_service_toml(service, packaged_service_toml(*archive));
  if (!settings || !settings->process.program || settings->process.program->release.empty())
    return fail(Errc::invalid_params, "this node cannot read program.release in the package's service.toml");
  if (auto unpacked = folders.unpack_for_release(service, *archive); !unpacked) return fail(unpacked.error());
  return settings->process.program->release;
}

}  // namespace

void LocalReleases::keep() {
  if (node_.is_stopping) return;
  const auto own_run_of = [this](const Deployment* deployment) -> const ReleaseRun* {
    const ReleaseRun* const active = deployment != nullptr ? deployment->active_release() : nullptr;
    return active != nullptr && active->node == node_.facts.node_id ? active : nullptr;
  };
  for (auto each = runs_.begin(); each != runs_.end();) {
    Run& run = each->second;
    const Deployment* const deployment = table_.snapshot().find(run.service);
    const ReleaseRun* const assigned = own_run_of(deployment);
    const bool is_current = assigned != nullptr && assigned->at == run.report.at;
    if (is_current || run.phase != Phase::ended) {
      advance(run, is_current ? deployment : nullptr);
      ++each;
      continue;
    }
    node_.release_tasks->dismiss(run.id());
    keeper_.set_release(run.service, std::nullopt);
    each = runs_.erase(each);
  }
  for (const Deployment& deployment : table_.snapshot().deployments)
    if (const ReleaseRun* const assigned = own_run_of(&deployment);
        assigned != nullptr && !runs_.contains(deployment.service))
      begin(deployment.service, *assigned);
  delete_logs_of_removed();
}

/// A first deployment that was undone has no package either, but its log says why.
void LocalReleases::delete_logs_of_removed() {
  std::vector<std::string> files;
  for (const Deployment& deployment : table_.snapshot().deployments)
    if (deployment.package.empty() && deployment.rollout.status == RolloutStatus::done &&
        !runs_.contains(deployment.service) && without_log_.insert(deployment.service).second)
      files.push_back(release_log_file(node_.home, deployment.service));
  if (files.empty()) return;
  run_on_pool(
      node_.loop, alive_,
      [&state = node_.state, files] {
        std::vector<std::string> failures;
        for (const std::string& file : files)
          if (auto deleted = delete_release_log(state, file); !deleted)
            failures.push_back(deleted.error().message());
        return failures;
      },
      [this](const std::vector<std::string>& failures) {
        for (const std::string& failure : failures) node_.log.warn("Deploy", "{}", failure);
      });
}

void LocalReleases::begin(const std::string& service, const ReleaseRun& assigned) {
  Run& run = runs_.emplace(service, Run{.service = service, .report = assigned}).first->second;
  without_log_.erase(service);
  run.report.ticket.clear();
  run.ready_at = node_.clock.now();
  if (node_.release_tasks->knows(run.id())) {
    run.report.status = ReleaseRun::Status::running;
    return follow(run);
  }
  if (assigned.status == ReleaseRun::Status::running)
    return end(run, ReleaseRun::Status::unknown, no_trace_of_release);
  if (auto confined = confine_owners_version(node_, *table_.snapshot().find(service), assigned.package);
      !confined)
    return end_unstarted(run, confined.error().message());
  fetches_.get(assigned.package, [this, &run, alive = std::weak_ptr(alive_)](const Result<void>& fetched) {
    if (alive.expired()) return;
    if (!fetched) return end_unstarted(run, fetched.error().message());
    unpack(run);
  });
}

void LocalReleases::unpack(Run& run) {
  run_on_pool(
      node_.loop, alive_,
      [folders = folders_, store = store_, service = run.service, package = run.report.package] {
        return unpack_release(folders, store, service, package);
      },
      [this, &run](Result<std::vector<std::string>> command) {
        if (!command) return end_unstarted(run, command.error().message());
        run.command = *std::move(command);
        run.phase = Phase::unpacked;
        offer_ticket(run);
      });
}

/// A release command and a backup or restore never overlap:
///
///  1. A backup holds the service, and the table then assigns a release command to this node. It gets no ticket yet.
///  2. The backup ends, and the command starts.
///  3. The next backup does not hold the service while the table has the command as active.
void LocalReleases::offer_ticket(Run& run) {
  if (node_.loader.is_held(run.service) || restored_.is_running(run.service)) return;
  run.phase = Phase::ready;
  run.ready_at = node_.clock.now();
  run.report.ticket = fmt::format("{:016x}", node_.random.next());
  keeper_.set_release(run.service, run.report);
}

void LocalReleases::advance(Run& run, const Deployment* deployment) {
  keeper_.set_release(run.service, run.report);
  const bool is_awaited = deployment != nullptr && deployment->awaits_release();

  if (run.phase == Phase::unpacked)
    return is_awaited ? offer_ticket(run) : end_unstarted(run, "the deployment was cancelled");
  if (run.phase == Phase::ready) {
    const bool is_recorded =
        deployment != nullptr && deployment->release->status == ReleaseRun::Status::running;
    if (is_recorded && deployment->release->ticket != run.report.ticket)
      return end(run, ReleaseRun::Status::unknown, no_trace_of_release);
    if (!is_awaited) return end_unstarted(run, "the deployment was cancelled");
    if (node_.clock.now() - run.ready_at > ReleaseWatch::ticket_lifetime)
      return end_unstarted(run, "the coordinator has not confirmed its start in time");
    // Any file that the command writes would let the copy start without its data.
    if (deployment->is_stateful() && deployment->had_data_on(node_.facts.node_id) &&
        keeper_.report(run.service).has_data == false)
      return end_unstarted(run,
                           "the service's data on this machine is missing; restore it, or accept the loss");
    if (is_recorded && !restored_.is_running(run.service)) start(run);
    return;
  }
  if (run.phase != Phase::starting && run.phase != Phase::running && run.phase != Phase::reading) return;
  if (!is_awaited || is_overdue(run)) stop(run);
  if (run.phase == Phase::running) read(run);
}

bool LocalReleases::is_overdue(const Run& run) const { return node_.clock.now() > run.overdue_at; }

/// A task that does not respond would hold up all later versions:
///
///  1. The command suspends its task with SIGSTOP, so nothing enforces the time limit.
///  2. The node asks the task to stop, and gets no response.
///  3. After `until_release_is_killed` it kills all of the task's processes, and reports an unknown outcome.
void LocalReleases::stop(Run& run) {
  node_.release_tasks->stop(run.id());
  if (run.phase == Phase::starting) return;
  const Instant now = node_.clock.now();
  if (!run.stopped_at) run.stopped_at = now;
  if (now - *run.stopped_at < until_release_is_killed) return;
  run.stopped_at = now;  // the kill is repeated as often
  run.was_killed = true;
  node_.log.warn("Deploy", "{}: the release command does not stop, and is killed", run.service);
  node_.release_tasks->kill(run.id(), run.service);
}

void LocalReleases::start(Run& run) {
  run.phase = Phase::starting;
  run.overdue_at = run.ready_at + run.report.timeout + ReleaseWatch::time_to_launch;
  run.report.status = ReleaseRun::Status::running;
  node_.log.info("Deploy", "{}: running the release command of {}", run.service,
                 short_hash(run.report.package));
  node_.audit.record_own("service.release", run.service + " sha256:" + run.report.package);
  node_.release_tasks->start({.id = run.id(),
                              .service = run.service,
                              .folder = folders_.release_folder(run.service),
                              .command = run.command,
                              .timeout = run.report.timeout},
                             [this, &run, alive = std::weak_ptr(alive_)](const Result<void>& started) {
                               if (alive.expired()) return;
                               if (!started) return end_unstarted(run, started.error().message());
                               follow(run);
                             });
}

void LocalReleases::follow(Run& run) {
  run.overdue_at =
      std::min<Instant>(run.overdue_at, node_.clock.now() + run.report.timeout + until_release_is_overdue);
  read(run);
}

void LocalReleases::read(Run& run) {
  run.phase = Phase::reading;
  node_.release_tasks->read(
      run.id(), run.next,
      [this, &run, alive = std::weak_ptr(alive_)](const Result<ReleaseTasks::Output>& output) {
        if (alive.expired() || node_.is_stopping) return;
        if (!output && output.error().code() == Errc::not_found)
          return end(run, ReleaseRun::Status::unknown,
                     run.was_killed ? "it did not stop when it was told to, and was killed"
                                    : "its process was killed, or the machine was restarted");
        if (!output) {
          run.phase = Phase::running;  // the next tick tries again
          return;
        }
        if (output->follows_gap) run.output.add("[output was lost while the node was down]\n", run.report);
        run.output.add(output->text, run.report);
        run.next = output->next;
        if (const std::optional<std::string>& failure = output->ended)
          return end(
              run, failure->empty() ? ReleaseRun::Status::done : ReleaseRun::Status::failed,
              !failure->empty() && is_overdue(run) ? "it has passed its time limit: " + *failure : *failure);
        keeper_.set_release(run.service, run.report);
        read(run);
      });
}

void LocalReleases::end_unstarted(Run& run, const std::string& why) {
  end(run, ReleaseRun::Status::failed, "it was not started: " + why);
}

/// The files are removed before the end is reported, because the next run may be on a node that shares them.
void LocalReleases::end(Run& run, ReleaseRun::Status status, const std::string& error) {
  run.phase = Phase::ending;
  const std::string file = release_log_file(node_.home, run.service);
  const SecretScope secrets(run.service);
  run_on_pool(
      node_.loop, alive_,
      [folders = folders_, &state = node_.state, service = run.service, file, text = run.output.log()] {
        folders.remove_release_folder(service);
        return text.empty() ? delete_release_log(state, file) : state.write(file, text);
      },
      [this, &run, status, file, error = release_line(node_.log.masked(error))](const Result<void>& saved) {
        if (!saved)
          node_.log.error("Deploy", "{}: the output of the release command cannot be saved: {}", run.service,
                          saved.error().message());
        if (saved && run.report.lines > 0) run.report.log = node_.state.path() / file;
        if (error.empty())
          node_.log.info("Deploy", "{}: the release command has succeeded", run.service);
        else
          node_.log.warn("Deploy", "{}: the release command has not succeeded: {}", run.service, error);
        if (status == ReleaseRun::Status::done) restored_.note_released(run.service);
        run.phase = Phase::ended;
        run.report.status = status;
        run.report.error = error;
        keeper_.set_release(run.service, run.report);
      });
}

}  // namespace p2p
