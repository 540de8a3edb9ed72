#include "exec/exec_feature.hpp"

#include <algorithm>
#include <cctype>
#include <map>

#include <fmt/format.h>

#include "channel/sockets.hpp"
#include "exec/exec_supervisor.hpp"
#include "model/rights.hpp"

namespace p2p {
namespace {

/// Also counts those whose channel has closed while their command still runs. Each costs a descriptor.
constexpr std::size_t max_exec_tasks = 512;

Result<void> check_exec_params(const Value& params) {
  for (const auto& [name, value] : params.as_object())
    if (name != "title" && name != "group")
      return fail(Errc::invalid_params, "params: expected only the members title and group");
  if (const Result<std::string> title = read_bounded_text(params, "title", max_exec_name); !title)
    return fail(title.error());
  const Result<std::string> group = read_bounded_text(params, "group", max_exec_id);
  if (!group) return fail(group.error());
  if (!std::ranges::all_of(*group, [](unsigned char c) { return std::isalnum(c) != 0; }))
    return fail(Errc::invalid_params, "group: expected only letters and digits");
  return {};
}

class ExecFeature final : public Feature {
 public:
  ExecFeature(NodeContext& node, Loop& loop) : node_(node), loop_(loop) {
    node.channels.add({.name = "exec",
                       .open = std::bind_front(&ExecFeature::open, this),
                       .admit = [&node](const ChannelRequest& request) {
                         return node.peers.rights().admit(request.caller,
                                                          {.action = Action::run, .account = request.user},
                                                          {request.node});
                       }});
  }

  void begin_stop() override {
    while (!supervisors_.empty()) supervisors_.begin()->second->end();
  }

 private:
  void open(const ChannelRequest& request, SocketDone done) {
    if (auto checked = check_exec_params(request.params); !checked) return done(fail(checked.error()));
    if (supervisors_.size() >= max_exec_tasks)
      return done(fail(Errc::overloaded,
                       fmt::format("{} has reached its limit of {} channels that run commands; wait until "
                                   "some of their commands have ended",
                                   request.node, max_exec_tasks)));
    auto ends = socket_pair();
    if (!ends) return done(fail(ends.error()));
    const std::uint64_t number = ++last_;
    supervisors_[number] = std::make_unique<ExecSupervisor>(node_, loop_, request, std::move(ends->first),
                                                            [this, number] { supervisors_.erase(number); });
    TaskRequest task{.kind = "exec", .user = request.user, .is_by_rule = request.is_by_rule()};
    task.descriptors.push_back(std::move(ends->second));
    node_.channels.start_task(std::move(task), std::move(done));
  }

  NodeContext& node_;
  Loop& loop_;
  std::map<std::uint64_t, std::unique_ptr<ExecSupervisor>> supervisors_;
  std::uint64_t last_ = 0;
};

}  // namespace

Installed install_exec(NodeContext& node, Loop& loop) { return std::make_unique<ExecFeature>(node, loop); }

}  // namespace p2p
