#include "hosting/environments/environment_cleaner.hpp"

#include <algorithm>
#include <utility>

#include <sys/mman.h>

#include "base/files/file_io.hpp"
#include "base/json/json.hpp"
#include "base/threads/pool_job.hpp"
#include "base/time/backoff.hpp"
#include "hosting/accounts/account_package.hpp"
#include "hosting/compiling/compiler.hpp"
#include "hosting/environments/environment_sweep.hpp"
#include "hosting/processes/host_launch.hpp"

namespace p2p {
namespace {

constexpr std::chrono::minutes sweep_timeout{10};
constexpr std::size_t max_sweep_output = 64 * 1024;

}  // namespace

EnvironmentCleaner::EnvironmentCleaner(Loop& loop, Log& log, EnvironmentPlaces places,
                                       EnvironmentHolds& holds, std::function<KeptVersions()> kept)
    : loop_(loop), log_(log), places_(std::move(places)), holds_(holds), kept_(std::move(kept)) {
  begin_round();
}

EnvironmentCleaner::~EnvironmentCleaner() {
  if (timer_ != 0) loop_.cancel(timer_);
}

void EnvironmentCleaner::folder_changed(const std::string& service) {
  changed_.insert(service);
  if (timer_ != 0) begin_round();
}

void EnvironmentCleaner::begin_round() {
  if (timer_ != 0) loop_.cancel(std::exchange(timer_, 0));
  if (needs_) {
    unread_.merge(std::exchange(changed_, {}));
    return run_on_pool(
        loop_, alive_, [places = places_, changed = unread_] { return survey_environments(places, changed); },
        [this](const EnvironmentSurvey& survey) {
          if (survey.folders) unread_.clear();
          decide(survey);
        });
  }
  run_on_pool(
      loop_, alive_,
      [places = places_] {
        return std::pair(read_environment_record(places), survey_environments(places, std::nullopt));
      },
      [this](std::pair<std::optional<EnvironmentRecord>, EnvironmentSurvey> found) {
        // Without a record, only the folders say what the services need.
        if (!found.first && !found.second.folders && !found.second.present.empty()) return end_round();
        begin_needs(std::move(found.first), found.second);
        decide(found.second);
      });
}

void EnvironmentCleaner::begin_needs(std::optional<EnvironmentRecord> saved,
                                     const EnvironmentSurvey& survey) {
  const Instant now = loop_.clock().now();
  const DueSweep soon{.at = now + EnvironmentNeeds::grace};
  if (!survey.present.empty()) due_[""] = soon;
  if (saved) {
    saved_ = json::dump(to_stored(*saved));
    for (const std::string& service : saved->unswept) due_[service] = soon;
  } else {  // an earlier release has left the environments of the services that it removed
    for (const std::string& service : survey.has_run)
      if (survey.folders && !survey.folders->contains(service)) due_[service] = soon;
  }
  needs_.emplace(std::move(saved), now);
}

void EnvironmentCleaner::decide(const EnvironmentSurvey& survey) {
  const Instant now = loop_.clock().now();
  for (const std::string& service : needs_->update(survey, kept_(), holds_.collect(), now)) {
    due_[service] = {.at = now};
    if (!survey.present.empty()) due_[""] = {.at = now};
  }
  save();
}

/// A failure does not prevent sweeps, which may be what a full disk needs.
void EnvironmentCleaner::save() {
  EnvironmentRecord record = needs_->record();
  std::set<std::string> unswept;
  for (const auto& [place, due] : due_) unswept.insert(place);
  if (sweep_) unswept.insert(sweep_->place);
  unswept.erase("");
  record.unswept.assign(unswept.begin(), unswept.end());
  const std::string text = json::dump(to_stored(record));
  if (text == saved_) return end_round();
  run_on_pool(
      loop_, alive_, [places = places_, text] { return write_environment_record(places, text); },
      [this, text](const Result<void>& written) {
        if (written) saved_ = text;
        if (!written && !has_save_failed_)
          log_.warn("Hosting", "cannot record which Python environments are needed: {}; retrying",
                    written.error().message());
        has_save_failed_ = !written;
        end_round();
      });
}

void EnvironmentCleaner::end_round() {
  if (needs_ && !changed_.empty()) return begin_round();
  timer_ = loop_.post_at(loop_.clock().now() + round_interval, [this] {
    timer_ = 0;
    begin_round();
  });
  sweep_next();
}

void EnvironmentCleaner::sweep_next() {
  const auto next = std::ranges::min_element(due_, {}, [](const auto& each) { return each.second.at; });
  if (sweep_ || next == due_.end() || next->second.at > loop_.clock().now()) return;
  sweep_.emplace(RunningSweep{.place = next->first, .tries = next->second.tries});
  due_.erase(next);
  if (sweep_->place.empty()) return sweep_state_directory();
  sweep_account(sweep_->place);
}

/// Each node saves its own needs before it reads those of the others, so the last one to give up an environment removes it.
void EnvironmentCleaner::sweep_state_directory() {
  run_on_pool(
      loop_, alive_, [places = places_] { return read_neighbour_needs(places); },
      [this, now = loop_.clock().wall()](NeighbourNeeds others) {
        others.names.merge(needs_->record().needed());
        const bool is_known = others.unrecorded.empty();
        if (std::exchange(unrecorded_node_, others.unrecorded) != others.unrecorded && !is_known)
          log_.info("Hosting",
                    "unused Python environments are kept for a year, because the node of {} has not recorded "
                    "which it needs; start that node with this release, or move that folder elsewhere if the "
                    "node is gone for good",
                    others.unrecorded);
        const std::chrono::seconds recent = is_known ? EnvironmentNeeds::grace : unrecorded_lifetime;
        run_sweep(sweep_command(places_.root, others.names, now - recent));
      });
}

void EnvironmentCleaner::sweep_account(const std::string& service) {
  run_on_pool(
      loop_, alive_, [policy = places_.accounts, service] { return has_service_account(policy, service); },
      [this, service, now = loop_.clock().wall()](bool has_account) {
        std::set<std::string> needed;
        if (const auto& all = needs_->record().services; all.contains(service))
          needed.insert(all.at(service).needed.begin(), all.at(service).needed.end());
        if (!has_account || needed.contains(unknown_environment)) return end_sweep(false);
        run_sweep(sweep_command("", needed, now - EnvironmentNeeds::grace));
      });
}

void EnvironmentCleaner::run_sweep(std::vector<std::string> command) {
  sweep_->output = UniqueFd(::memfd_create("sweep", MFD_CLOEXEC));
  if (!sweep_->output) return end_sweep(true, system_failure("its output", "memfd_create").error().message());
  ChildSpec spec;
  spec.argv = std::move(command);
  spec.environment = {std::string("PATH=") + default_path, "LC_ALL=C"};
  spec.output = spec.errors = sweep_->output.get();
  spec.time_limit = sweep_timeout;
  spec.nice = Compiler::niceness;
  const auto ended = [this](const ChildResult& result) { on_sweep_ended(result); };
  if (sweep_->place.empty()) {
    auto child = ChildProcess::start(loop_, spec, ended);
    if (!child) return end_sweep(true, child.error().message());
    sweep_->child = *std::move(child);
    return;
  }
  auto unit = AccountProcess::start(loop_, {.port = places_.accounts.port, .service = sweep_->place},
                                    std::move(spec), {.limits = limits_of_tools}, ended);
  if (!unit) return end_sweep(true, unit.error().message());
  sweep_->unit = *std::move(unit);
}

void EnvironmentCleaner::on_sweep_ended(const ChildResult& result) {
  const SweepOutcome outcome =
      sweep_outcome(read_at(sweep_->output.get(), 0, max_sweep_output, "its output").value_or(""));
  for (const std::string& name : outcome.removed)
    log_.info("Hosting", "removed the Python environment {} from {}, because nothing needs it any more", name,
              place_text());
  if (result.ok()) return end_sweep(outcome.is_unfinished);
  if (result.not_started) return end_sweep(true, result.not_started->message());
  if (result.timed_out) return end_sweep(true, "it took too long");
  end_sweep(true, outcome.error.empty() ? "the command was interrupted" : outcome.error);
}

void EnvironmentCleaner::end_sweep(bool must_repeat, const std::string& error) {
  const auto pause = Backoff{first_pause, longest_pause}.pause(sweep_->tries);
  if (!error.empty())
    log_.warn("Hosting", "cannot remove unused Python environments from {}: {}; retrying in {} s",
              place_text(), error, pause.count());
  if (must_repeat) due_.try_emplace(sweep_->place, DueSweep{loop_.clock().now() + pause, sweep_->tries + 1});
  sweep_.reset();
  if (timer_ != 0) sweep_next();
}

std::string EnvironmentCleaner::place_text() const {
  return sweep_->place.empty() ? places_.root : "the account of " + sweep_->place;
}

}  // namespace p2p
