#include "deploy/releases/restored_run.hpp"

#include <fmt/format.h>

#include "base/secrets/known_secrets.hpp"
#include "base/text/trimmed.hpp"
#include "deploy/releases/release_watch.hpp"
#include "framework/service_registry.hpp"
#include "hosting/service_loader.hpp"
#include "launcher/data_folder.hpp"

namespace p2p {
namespace {

/// Shorter than the start of a program, which must be unlisted before it is ready.
constexpr std::chrono::milliseconds restored_run_poll{20};
constexpr std::chrono::seconds pause_after_failed_read{1}, pause_between_kills{30};
constexpr std::size_t max_logged_output = 4096;

std::string restored_run_step(const ProgramSettings& program) {
  std::string step = "running its release command on the restored data";
  if (program.fixed_port == 0) return step;
  return step + fmt::format(
                    "; if that waits for port {}, stop the clients and start the copy with `service restart`",
                    program.fixed_port);
}

/// It is a task, because the node cannot read the data of a service that has its own account.
std::vector<std::string> command_to_find_change(WallTime since) {
  const auto time = std::chrono::duration_cast<std::chrono::milliseconds>(since.time_since_epoch()).count();
  return {"find",   "${DATA_DIR}/", "-name",    launcher::restore_folder_name,
          "-prune", "-o",           "-newerct", fmt::format("@{}.{:03}", time / 1000, time % 1000),
          "-print", "-quit"};
}

/// The copy does not linger when it stops, since no proxy has ever had its address.
void keep_unlisted(ServiceRegistry& services, LiveService* live, Instant now) {
  if (live == nullptr || live->is_unlisted()) return;
  *live->unlist().lock() = now;
  services.publisher().notify_any_changed();
}

}  // namespace

// ---------------------------------------------------------------- tasks

std::string RestoredRun::new_id() const {
  return fmt::format("restored-{}-{:016x}", folder_, node_.random.next());
}

void RestoredRun::run_task(const std::string& id, std::vector<std::string> command, const Ended& ended) {
  node_.release_tasks->start({.id = id,
                              .service = folder_,
                              .folder = "",
                              .command = std::move(command),
                              .timeout = program_.release_timeout},
                             [this, alive = std::weak_ptr(alive_), id, ended](const Result<void>& started) {
                               if (alive.expired()) return;
                               if (!started)
                                 return ended({Outcome::unstarted, started.error().message()}, "");
                               follow_task(id, 0, "", ended);
                             });
}

void RestoredRun::follow_task(const std::string& id, std::uint64_t after, std::string output,
                              const Ended& ended) {
  const std::weak_ptr alive = alive_;
  node_.release_tasks->read(id, after, [=, this](const Result<ReleaseTasks::Output>& read) mutable {
    if (alive.expired() || node_.is_stopping) return;
    if (!read && read.error().code() == Errc::not_found)
      return ended({Outcome::failed, "its process was killed, or the machine was restarted"}, output);
    if (!read) {
      node_.loop.post_at(node_.clock.now() + pause_after_failed_read, [=, this] {
        if (!alive.expired()) follow_task(id, after, output, ended);
      });
      return;
    }
    output += read->text;
    if (output.size() > max_logged_output) output.erase(0, output.size() - max_logged_output);
    const std::optional<std::string>& failure = read->ended;
    if (!failure) return follow_task(id, read->next, std::move(output), ended);
    node_.release_tasks->dismiss(id);
    ended({failure->empty() ? Outcome::done : Outcome::failed, *failure}, output);
  });
}

// ---------------------------------------------------------------- the command

void RestoredRun::begin(const std::string& id) {
  if (!program_.has_port()) copy_ = Copy::withheld;
  if (id.empty()) {
    launch();
  } else {
    id_ = id;
    const ServiceSlot* const slot = node_.services.find_folder(folder_);
    copy_ = slot != nullptr && slot->is_occupied() ? Copy::given : Copy::withheld;
    kill_at_ = node_.clock.now() + program_.release_timeout + ReleaseWatch::time_to_stop;
    follow_task(id_, 0, "", std::bind_front(&RestoredRun::take_outcome, this));
  }
  node_.loop.post([this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) poll();
  });
}

void RestoredRun::launch() {
  id_ = new_id();
  outcome_.reset();
  began_wall_ = node_.clock.wall();
  kill_at_ = node_.clock.now() + program_.release_timeout + ReleaseWatch::time_to_launch;
  if (auto recorded = hooks_.record_start(id_); !recorded)
    return take_outcome({Outcome::unstarted, recorded.error().message()}, "");
  run_task(id_, program_.release, std::bind_front(&RestoredRun::take_outcome, this));
}

void RestoredRun::take_outcome(const Outcome& outcome, const std::string& output) {
  outcome_ = outcome;
  if (const std::string_view lines = trimmed(output, " \t\r\n");
      outcome.kind == Outcome::failed && !lines.empty())
    outcome_->error.append(": ").append(lines.substr(lines.rfind('\n') + 1));
  if (outcome.kind == Outcome::unstarted) return;
  node_.audit.record_own("service.release", folder_ + " (restored data)",
                         outcome.kind == Outcome::done ? "ok" : "failed");
  const SecretScope secrets(folder_);
  if (!output.empty())
    node_.log.info("Deploy", "{}: the last output of its release command:\n{}", folder_,
                   node_.log.masked(output));
}

void RestoredRun::poll() {
  if (node_.is_stopping) return;
  const Instant now = node_.clock.now();
  const ServiceSlot* const slot = node_.services.find_folder(folder_);
  if (slot != nullptr) {
    if (slot->status == ServiceStatus::starting && slot->step == ServiceLoader::deferred_start_step)
      node_.services.report_step(folder_, restored_run_step(program_));
    keep_unlisted(node_.services, slot->candidate.get(), now);
    keep_unlisted(node_.services, slot->running.get(), now);
  }
  if (has_ended(slot) && stop_copy(slot)) {
    const auto ended = hooks_.ended;
    return ended(*outcome_);  // NOLINT(bugprone-unchecked-optional-access): `has_ended` implies it
  }
  node_.loop.post_at(now + restored_run_poll, [this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) poll();
  });
}

/// Takes the next step if there is one.
bool RestoredRun::has_ended(const ServiceSlot* slot) {
  const Instant now = node_.clock.now();
  if (!outcome_) {
    if (copy_ == Copy::undecided && is_copy_requested_) decide_on_copy();
    if (now < kill_at_) return false;
    kill_at_ = now + pause_between_kills;
    node_.release_tasks->kill(id_, folder_);
    return false;
  }
  if (copy_ == Copy::deciding) return false;
  if (outcome_->kind != Outcome::failed || copy_ == Copy::withheld || copy_ == Copy::given) return true;
  if (copy_ == Copy::undecided) {
    decide_on_copy();
    return false;
  }
  if (slot == nullptr || node_.loader.is_disabled(folder_)) {
    outcome_->kind = Outcome::unstarted;
    return true;
  }
  if (slot->running != nullptr) {
    copy_ = Copy::given;
    launch();
    return false;
  }
  const bool is_starting =
      node_.loader.is_busy(folder_) || !slot->is_idle() || slot->status == ServiceStatus::starting;
  return !is_starting || now > kill_at_;
}

void RestoredRun::decide_on_copy() {
  copy_ = Copy::deciding;
  const auto decide = [this, was_running = !outcome_](const Outcome& search, const std::string& changed) {
    if (search.kind != Outcome::done || !changed.empty()) {
      copy_ = Copy::withheld;
    } else if (was_running && outcome_) {
      copy_ = Copy::undecided;  // it may have written just before its end
    } else if (program_.fixed_port != 0 && !is_copy_allowed_) {
      copy_ = Copy::withheld;
      has_lacked_copy_ = true;
    } else {
      copy_ = was_running ? Copy::given : Copy::wanted;
      node_.log.info("Deploy", "{}: starting the copy unlisted, because its release command may need it",
                     folder_);
      node_.loader.force_load(folder_);
    }
  };
  run_task(new_id(), command_to_find_change(began_wall_), decide);
}

/// Returns whether it has stopped. It has read the data before the migration, so it must start anew.
bool RestoredRun::stop_copy(const ServiceSlot* slot) {
  copy_ = Copy::withheld;
  if (slot == nullptr || slot->order == ServiceSlot::Order::remove) return true;
  if (slot->order == ServiceSlot::Order::run &&
      (slot->is_occupied() || slot->last_good || slot->retry != 0)) {
    node_.services.disable(folder_, "stopping after its release command has run on the restored data");
    return false;
  }
  return !node_.loader.is_busy(folder_) && slot->is_idle() && !slot->is_occupied();
}

}  // namespace p2p
