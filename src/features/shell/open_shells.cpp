#include "shell/open_shells.hpp"

#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "channel/channel.hpp"
#include "feature/task_socket.hpp"
#include "model/rights.hpp"
#include "net/sockets/try_connect_unix.hpp"
#include "state/spare_files.hpp"

namespace p2p {
namespace {

constexpr int shell_backlog = 16;
constexpr std::size_t max_owner_file = std::size_t{64} << 10;
constexpr std::string_view unrecorded_end =
    "its end was not recorded, because the process that recorded the shell was killed or the node's disk was "
    "full";
/// Less than the time for which clients and other nodes wait for a channel.
constexpr std::chrono::seconds time_to_enter_service{23};

/// Reports a slow start while the client still listens. The task then finds its channel closed, and starts no shell.
SocketDone with_deadline(NodeContext& node, const std::string& service, SocketDone done) {
  auto answer = [waiting = std::make_shared<SocketDone>(std::move(done))](Result<UniqueFd> socket) {
    if (*waiting) std::exchange(*waiting, nullptr)(std::move(socket));
  };
  node.loop.post_at(node.clock.now() + time_to_enter_service, [answer, service] {
    answer(fail(Errc::unavailable, service + ": its files or Python packages are still being prepared, so no "
                                             "shell was started; try again in a minute"));
  });
  return answer;
}

}  // namespace

OpenShells::OpenShells(NodeContext& node, RecordingFiles recordings)
    : node_(node), recordings_(std::move(recordings)), folder_(node.home + "/run/shells") {
  std::error_code error;
  for (std::filesystem::directory_iterator at(node.state.path() / folder_, error), end; !error && at != end;
       at.increment(error))
    if (at->path().extension() == ".json") load(at->path().stem());
}

std::string OpenShells::path(const std::string& id, std::string_view extension) const {
  return (node_.state.path() / folder_ / id).string().append(extension);
}

/// A damaged file leaves the subject empty, which counts as revoked.
void OpenShells::load(const std::string& id) {
  Owner& owner = shells_[id];
  const Result<Value> saved = json::parse(read_text(path(id, ".json"), max_owner_file));
  if (!saved || !(*saved)["subject"].is_string() || !(*saved)["as"].is_string())
    return node_.log.warn("Shell", "{} is damaged; ending that shell", path(id, ".json"));
  owner = {(*saved)["subject"].as_string(), (*saved)["as"].as_string(),
           TokenOrigin::read((*saved)["opened_with"]), TokenOrigin::read((*saved)["attached_with"])};
  if (const Value& role = (*saved)["role"]; role.is_string()) owner.role = role_of(role.as_string());
  if (const Value& service = (*saved)["in"]; service.is_string()) owner.service = service.as_string();
}

Result<void> OpenShells::save(const std::string& id, const Owner& owner) const {
  Value saved{{"subject", owner.subject}, {"as", owner.account}, {"role", role_name(owner.role)}};
  if (!owner.service.empty()) saved.set("in", owner.service);
  if (owner.opened_with) saved.set("opened_with", owner.opened_with->to_value());
  if (owner.attached_with) saved.set("attached_with", owner.attached_with->to_value());
  const std::string file = path(id, ".json"), text = json::dump(saved);
  // No shell survives a power failure.
  return SpareFiles(node_.state.path() / folder_)
      .retry(write_atomically(file, text, {.is_durable = false}), file, text);
}

Result<std::vector<UniqueFd>> OpenShells::create_files(const std::string& id, const Owner& owner) const {
  for (const std::string& folder : {folder_, node_.home + "/recordings"})
    if (auto made = node_.state.directory(folder); !made) return fail(made.error());
  if (auto saved = save(id, owner); !saved) return fail(saved.error());
  Result<UniqueFd> listener = listen_for_task(path(id, ".sock"), shell_backlog);
  if (!listener) return fail(listener.error());
  Result<UniqueFd> recording = recordings_.create(id);
  if (!recording) return fail(recording.error());
  std::vector<UniqueFd> descriptors;
  descriptors.push_back(*std::move(listener));
  descriptors.push_back(*std::move(recording));
  return descriptors;
}

void OpenShells::remove_files(const std::string& id) const {
  for (const char* extension : {".sock", ".json"}) (void)::unlink(path(id, extension).c_str());
}

void OpenShells::start(const ChannelRequest& request, const std::string& service, SocketDone done) {
  if (shells_.contains(request.id))
    return done(fail(Errc::conflict, "there is already a shell " + request.id));
  if (shells_.size() >= max_shells)
    return done(fail(Errc::overloaded, fmt::format("{} has reached its limit of {} shells; close one of them",
                                                   request.node, max_shells)));
  Owner owner{request.caller->subject, request.user, request.caller->credential};
  owner.role = request.caller->role;
  owner.service = service;
  Result<std::vector<UniqueFd>> descriptors = create_files(request.id, owner);
  if (descriptors && request.is_by_rule())
    if (auto marked = recordings_.set_owner(request.id, *request.caller); !marked)
      descriptors = fail(marked.error());
  if (!descriptors) {
    remove_files(request.id);
    return done(fail(Errc::unavailable, "no shell was started, because it cannot be recorded: " +
                                            descriptors.error().message()));
  }
  // If the task does not start, its lock is released, and `check` cleans up.
  shells_.emplace(request.id, std::move(owner));
  TaskRequest task{.kind = "shell",
                   .user = request.user,
                   .params = Value{{"id", request.id}},
                   .descriptors = *std::move(descriptors),
                   .is_by_rule = request.is_by_rule()};
  if (!service.empty()) {
    // The choice of a machine for a client that has named none leaves out those whose data is missing.
    task.service = TaskService{.name = service, .may_fill_lost_data = true};
    if (request.is_by_rule())
      task.service->owned_services =
          node_.peers.rights().owned_services(request.caller->subject, request.node);
    done = with_deadline(node_, service, std::move(done));
  }
  node_.channels.start_task(std::move(task), std::move(done));
}

Result<UniqueFd> OpenShells::attach(const std::string& id, const ChannelRequest& request) {
  const auto found = shells_.find(id);
  if (found == shells_.end() && !recordings_.open(id))
    return fail(Errc::not_found, request.node + " has no shell " + id);
  if (found == shells_.end() || has_ended(id))
    return fail(Errc::not_found,
                "the shell has ended: " + recordings_.end_of(id).value_or(std::string(unrecorded_end)));
  Owner& owner = found->second;
  if (owner.subject != request.caller->subject)
    return fail(
        Errc::forbidden,
        "only the user who opened a shell can attach to it; log in as that user, or open a new shell");
  if (is_revoked(owner)) return fail(Errc::not_found, "the shell has ended: the user's access was revoked");
  if (!request.user.empty() && request.user != owner.account)
    return fail(Errc::invalid_params, "--as " + request.user + ": the shell runs under another account");
  if (request.is_by_rule()) {  // her rule for another account must not be enough
    const WantedAction act = owner.service.empty()
                                 ? WantedAction{.action = Action::shell, .account = owner.account}
                                 : WantedAction{.action = Action::own, .object = owner.service};
    const Result<CallerPtr> admitted = node_.peers.rights().admit(request.caller, act, {request.node});
    if (!admitted) return fail(admitted.error());
  }
  owner.attached_with = request.caller->credential;
  if (owner.attached_with)
    owner.attached_with->rules.clear();  // the shell depends on the rule that opened it
  // A full disk must not lock the user out. The credential that opened the shell is saved in any case.
  if (auto saved = save(id, owner); !saved)
    node_.log.warn("Shell",
                   "shell {}: cannot save which token last attached to it: {}; the shell continues, but once "
                   "this node restarts, revoking that token will not end it",
                   id, saved.error().message());
  return try_connect_unix(path(id, ".sock"));
}

bool OpenShells::is_revoked(const Owner& owner) const {
  const Revocations& revocations = node_.peers.revocations();
  return owner.subject.empty() || revocations.is_revoked(owner.opened_with) ||
         revocations.is_revoked(owner.attached_with);
}

/// Someone may have deleted the recording of a running shell. Its socket then still accepts connections.
bool OpenShells::has_ended(const std::string& id) const {
  return !recordings_.is_running(id) && !try_connect_unix(path(id, ".sock"));
}

/// `check` repeats it until the shell has ended, so a failure needs no handling.
void OpenShells::kill(const std::string& id, const char* why) const {
  Result<UniqueFd> socket = try_connect_unix(path(id, ".sock"));
  if (!socket) return;
  Channel channel(*std::move(socket));
  channel.queue(Value{{"revoked", true}, {"why", why}});
  (void)channel.flush_some();
}

void OpenShells::record_end(const std::string& id, const Owner& owner) const {
  Value params{{"id", id}, {"reason", recordings_.end_of(id).value_or(std::string(unrecorded_end))}};
  if (!owner.account.empty()) params.set("as", owner.account);
  if (!owner.service.empty()) params.set("in", owner.service);
  auto caller = std::make_shared<Caller>();
  caller->subject = owner.subject;
  caller->role = owner.role;
  if (owner.opened_with) caller->rules = owner.opened_with->rules;
  node_.audit.record({.caller = std::move(caller),
                      .peer = {},
                      .action = "shell.end",
                      .object = node_.peers.self(),
                      .outcome = "ended",
                      .kind = {},
                      .params = std::move(params)});
}

bool OpenShells::check() {
  return 0 < std::erase_if(shells_, [this](const auto& shell) {
           const auto& [id, owner] = shell;
           if (is_revoked(owner))
             kill(id, "revoked");
           else if (has_login_ended(owner.attached_with ? owner.attached_with : owner.opened_with,
                                    node_.clock.wall()))
             kill(id, "login_expired");
           if (!has_ended(id)) return false;
           record_end(id, owner);
           remove_files(id);
           return true;
         });
}

}  // namespace p2p
