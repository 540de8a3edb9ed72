#include "shell/shell_feature.hpp"

#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/threads/pool_job.hpp"
#include "model/rights.hpp"
#include "shell/open_shells.hpp"

namespace p2p {
namespace {

constexpr std::chrono::hours prune_interval{1};

Result<std::string> read_shell_id(const Value& params, const char* name) {
  if (params[name].is_string() && is_shell_id(params[name].as_string())) return params[name].as_string();
  return fail(Errc::invalid_params,
              "expected the id of a shell; list the ids with: p2p_admin audit --action channel.shell");
}

class ShellFeature final : public Feature {
 public:
  explicit ShellFeature(NodeContext& node)
      : node_(node), recordings_(node.state.path() / node.home / "recordings"), shells_(node, recordings_) {
    node.channels.add({.name = "shell",
                       .open = std::bind_front(&ShellFeature::open_shell, this),
                       .admit = std::bind_front(&ShellFeature::admit, this, "attach")});
    node.channels.add({.name = "shell.in",
                       .open = std::bind_front(&ShellFeature::open_shell_in_service, this),
                       .admit = std::bind_front(&ShellFeature::admit_owner, this)});
    node.channels.add({.name = "recording",
                       .open = std::bind_front(&ShellFeature::open_recording, this),
                       .admit = std::bind_front(&ShellFeature::admit, this, "id")});
  }

  void tick() override {
    if (shells_.check()) prune_at_ = {};
    // A recording is removed only when the audit log can say so.
    if (!is_pruning_ && node_.clock.now() >= prune_at_ && node_.audit.has_room()) prune();
  }

 private:
  /// `member`: the parameter that names an earlier shell. Only the node that has it knows whose it is.
  [[nodiscard]] Result<CallerPtr> admit(const char* member, const ChannelRequest& request) const {
    const bool is_earlier = !request.params[member].is_null();
    Result<CallerPtr> admitted = node_.peers.rights().admit(
        request.caller, {.action = Action::shell, .account = request.user, .is_follow_up = is_earlier},
        {request.node});
    if (const Result<CallerPtr> owner = node_.peers.rights().admit(
            request.caller, {.action = Action::own, .is_follow_up = true}, {request.node});
        is_earlier && !admitted && owner)
      admitted = owner;
    if (!admitted || !is_earlier || request.node != node_.peers.self()) return admitted;
    const Result<std::string> id = read_shell_id(request.params, member);
    if (!id) return fail(id.error());
    if (recordings_.belongs_to(*id, *request.caller)) return admitted;
    return fail(Errc::not_found, request.node + " has no shell " + *id + " of " + request.caller->subject);
  }

  [[nodiscard]] Result<CallerPtr> admit_owner(const ChannelRequest& request) const {
    const Value& service = request.params["in"];
    return node_.peers.rights().admit(
        request.caller, {.action = Action::own, .object = service.is_string() ? service.as_string() : ""},
        {request.node});
  }

  void open_shell(const ChannelRequest& request, SocketDone done) {
    if (!request.params["in"].is_null())
      return done(fail(Errc::invalid_params,
                       "in: this kind of channel starts only ordinary shells; open the kind shell.in"));
    if (request.params["attach"].is_null()) return shells_.start(request, {}, std::move(done));
    const Result<std::string> id = read_shell_id(request.params, "attach");
    done(id ? shells_.attach(*id, request) : fail(id.error()));
  }

  void open_shell_in_service(const ChannelRequest& request, SocketDone done) {
    const Value& service = request.params["in"];
    if (!service.is_string() || service.as_string().empty() || request.params.size() != 1)
      return done(fail(Errc::invalid_params,
                       "in (--in): expected the name of a service, such as shop, and no other parameter"));
    shells_.start(request, service.as_string(), std::move(done));
  }

  void open_recording(const ChannelRequest& request, SocketDone done) const {
    const Result<std::string> id = read_shell_id(request.params, "id");
    Result<UniqueFd> file = id ? recordings_.open(*id) : fail(id.error());
    if (!file) return done(fail(file.error()));
    const bool is_running = recordings_.is_running(*id);  // first, so that an ended one has its full size
    struct stat facts{};
    if (::fstat(file->get(), &facts) != 0) return done(system_failure("the recording", "stat"));
    TaskRequest task{.kind = "recording", .params = Value{{"size", facts.st_size}, {"running", is_running}}};
    task.descriptors.push_back(*std::move(file));
    node_.channels.start_task(std::move(task), std::move(done));
  }

  void prune() {
    is_pruning_ = true;
    prune_at_ = node_.clock.now() + prune_interval;
    run_on_pool(
        node_.loop, alive_, [files = recordings_, now = node_.clock.wall()] { return files.prune({}, now); },
        [this](const std::vector<RemovedRecording>& removed) {
          is_pruning_ = false;
          for (const RemovedRecording& each : removed) report(each);
        });
  }

  void report(const RemovedRecording& removed) const {
    if (removed.has_failed) return node_.log.warn("Shell", "{}", removed.reason);
    node_.log.info("Shell", "removed the recording {}: {}", removed.id, removed.reason);
    AuditEvent event;
    event.action = "recording.removed";
    event.object = removed.id;
    event.outcome = "ok";
    event.params = Value{{"reason", removed.reason}};
    node_.audit.record(event);
  }

  NodeContext& node_;
  const RecordingFiles recordings_;
  OpenShells shells_;
  Instant prune_at_{};
  bool is_pruning_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace

Installed install_shell(NodeContext& node) { return std::make_unique<ShellFeature>(node); }

}  // namespace p2p
