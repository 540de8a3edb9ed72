#include "jobs/machine/command_owners.hpp"

#include <unistd.h>

#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {

CommandOwners::CommandOwners(NodeContext& node, CommandTasks& tasks)
    : node_(node), tasks_(tasks), folder_(node.home + "/run/command-owners") {
  std::error_code error;  // the folder is created for the first command
  for (std::filesystem::directory_iterator at(node.state.path() / folder_, error), end; !error && at != end;
       at.increment(error))
    if (at->path().extension() == ".json") load(at->path());
}

std::string CommandOwners::file_of(const std::string& job) const {
  return node_.state.path() / folder_ / (hex(as_text(sha256(job))) + ".json");
}

void CommandOwners::load(const std::string& file) {
  constexpr std::size_t max_bytes = std::size_t{64} << 10;
  const Value saved = json::parse(read_text(file, max_bytes)).value_or(Value());
  if (auto credential = TokenOrigin::read(saved["credential"]); credential && saved["job"].is_string()) {
    owners_[saved["job"].as_string()] = {std::move(credential)};
    return;
  }
  node_.log.warn("Jobs", "{} is damaged and is deleted; if its command still runs, only its job can stop it",
                 file);
  (void)::unlink(file.c_str());
}

/// No command survives a power failure.
Result<void> CommandOwners::save(const std::string& job, const TokenOrigin& credential) const {
  if (auto made = node_.state.directory(folder_); !made) return fail(made.error());
  return write_atomically(file_of(job),
                          json::dump(Value{{"job", job}, {"credential", credential.to_value()}}),
                          {.is_durable = false});
}

/// A full disk must not refuse the command that would free it.
void CommandOwners::add(const std::string& job, const Value& credential) {
  const std::optional<TokenOrigin> origin = TokenOrigin::read(credential);
  const Result<void> saved = origin ? save(job, *origin) : Result<void>();
  if (!saved)
    node_.log.warn("Jobs",
                   "job {}: cannot save who started it: {}; the node keeps retrying, but if it restarts "
                   "first, it cannot stop the command by itself when that user's access is revoked",
                   job, saved.error().message());
  owners_[job] = {origin, saved.has_value()};
}

void CommandOwners::note_end(const std::string& job) {
  if (const auto owner = owners_.find(job); owner != owners_.end()) owner->second.has_ended = true;
}

void CommandOwners::remove(const std::string& job) {
  if (owners_.erase(job) > 0) (void)::unlink(file_of(job).c_str());
}

std::vector<std::string> CommandOwners::running_jobs() const {
  std::vector<std::string> jobs;
  for (const auto& [job, owner] : owners_)
    if (!owner.has_ended && tasks_.is_alive(job)) jobs.push_back(job);
  return jobs;
}

void CommandOwners::tick() {
  for (auto at = owners_.begin(); at != owners_.end();) {
    const std::string job = at->first;
    Owner& owner = (at++)->second;
    if (!owner.is_saved && owner.credential) owner.is_saved = save(job, *owner.credential).has_value();
    if (!tasks_.knows(job))
      remove(job);
    else if (node_.peers.revocations().is_revoked(owner.credential) &&
             !std::exchange(owner.is_stopping, true))
      stop(job);
  }
}

/// After a failure, the next tick tries again.
void CommandOwners::stop(const std::string& job) {
  tasks_.stop(job, [this, job](const Result<Value>& was_running) {
    if (const auto owner = owners_.find(job); owner != owners_.end()) owner->second.is_stopping = false;
    if (!was_running) return;
    if (*was_running == Value(true))
      node_.log.warn("Jobs", "the command of job {} is stopped: its user's access was revoked", job);
    remove(job);
  });
}

}  // namespace p2p
