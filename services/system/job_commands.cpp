#include "job_commands.hpp"

#include <algorithm>
#include <utility>

#include <p2p/error.hpp>
#include <unistd.h>

namespace system_service {

JobCommands::Running::~Running() {
  if (!script.empty()) (void)::unlink(script.c_str());
}

std::shared_ptr<JobCommands::Running> JobCommands::find(const std::string& job) const {
  const auto found = std::ranges::find_if(all_, [&](const auto& each) { return each->job == job; });
  return found == all_.end() ? nullptr : *found;
}

void JobCommands::refuse_if_cancelled(const std::string& job) const {
  if (std::ranges::find(cancelled_early_, job) != cancelled_early_.end())
    throw p2p::Error(p2p::Errc::conflict, "the job was cancelled before its command started");
}

void JobCommands::start(const std::string& job, CommandRequest request, std::string script) {
  drop_old();
  auto running = std::make_shared<Running>();
  running->job = job;
  running->script = std::move(script);
  refuse_if_cancelled(job);
  if (pool_.running() >= CommandPool::max_commands)
    throw p2p::Error(p2p::Errc::overloaded,
                     std::to_string(CommandPool::max_commands) +
                         " job commands are already running on this node; try again when one has finished",
                     p2p::Value{{"hint", "p2p_admin jobs"}, {"retry_after", 60}});
  request.sink = running->output;
  running->ticket.emplace(pool_.start(std::move(request), [output = running->output, file = running->script] {
    if (!file.empty()) (void)::unlink(file.c_str());
    output->finish();
  }));
  all_.push_back(std::move(running));
  note_start(job);
}

bool JobCommands::cancel(const std::string& job) {
  const std::shared_ptr<Running> running = find(job);
  if (running == nullptr && std::ranges::find(cancelled_early_, job) == cancelled_early_.end()) {
    if (cancelled_early_.size() >= max_ended) cancelled_early_.pop_front();
    cancelled_early_.push_back(job);
  }
  if (running == nullptr || running->output->is_finished()) return false;
  running->is_cancelled = true;
  running->ticket->stop();
  return true;
}

bool JobCommands::has_unreported() const {
  return std::ranges::any_of(all_, [](const auto& each) { return !each->is_end_read; });
}

std::vector<std::string> JobCommands::running_jobs() const {
  std::vector<std::string> jobs;
  for (const auto& each : all_)
    if (each->ticket && !each->is_end_read) jobs.push_back(each->job);
  return jobs;
}

void JobCommands::await_start(const std::string& job, std::function<void()> wake) {
  early_readers_.emplace(job, std::move(wake));
}

void JobCommands::note_start(const std::string& job) {
  while (const auto reader = early_readers_.extract(job)) reader.mapped()();
}

void JobCommands::wake_readers() {
  for (const auto& [job, wake] : std::exchange(early_readers_, {})) wake();
  for (const auto& each : all_)
    if (each->ticket) each->output->wake_reader();
}

/// Output that was read is dropped before output that was not. An outcome is kept much longer than its output.
void JobCommands::drop_old() {
  std::size_t count = 0, bytes = 0;
  for (const auto& each : all_) {
    if (each->ticket && each->output->is_finished()) {
      each->ended = each->ticket->outcome();
      each->ticket.reset();
    }
    if (each->ticket) continue;
    ++count;
    bytes += each->output->bytes();
  }
  for (const bool is_unread : {false, true})
    for (const auto& each : all_) {
      // All commands that can run at once may end before their readers have caught up.
      if (bytes <= (is_unread ? CommandPool::max_commands * OutputBuffer::max_bytes : max_ended_bytes)) break;
      if (each->ticket || each->output->has_unread() != is_unread) continue;
      bytes -= each->output->bytes();
      each->output->drop_all();
    }
  if (count <= max_ended) return;
  const auto oldest = std::ranges::find_if(all_, [](const auto& each) { return !each->ticket; });
  forgotten_until_ns_ = std::max(forgotten_until_ns_, (*oldest)->started_ns);
  all_.erase(oldest);
}

}  // namespace system_service
