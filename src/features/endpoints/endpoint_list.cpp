#include "endpoints/endpoint_list.hpp"

#include <algorithm>
#include <set>

#include "model/method_path.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds inherited_restart_time{30};  // the default of `deploy --replace-after`

const ReportedCopy* reported_copy(const ProgramReport& report, const std::string& folder) {
  const auto found = std::ranges::lower_bound(report.copies, folder, {}, &ReportedCopy::folder);
  return found == report.copies.end() || found->folder != folder || found->port == 0 ? nullptr : &*found;
}

class EndpointJudge {
 public:
  EndpointJudge(const EndpointSources& sources, Instant now) : sources_(sources), now_(now) {
    bool is_alone = true;
    for (const ClusterMember& member : sources.members.members()) {
      if (member.is_self) is_on_loopback_ = member.endpoint.is_loopback() && !member.dials_out();
      if (!member.is_self && member.is_living()) is_alone = false;
    }
    is_cut_off_ = is_alone || sources.members.detached || sources.members.is_joining;
  }

  /// `service` comes with the copies of the previous list.
  void update(ServiceEndpoints& service, const Placements::Program& program, bool is_deployed) const {
    auto before = std::exchange(service.copies, {});
    const bool keeps_inherited = sources_.keeps_inherited(program.folder);
    const auto is_inherited = [&](const std::string& id) {
      const auto known = before.find(id);
      return keeps_inherited && known != before.end() && known->second.is_inherited;
    };
    const auto is_selected = [&](const std::string& id) {
      return !is_deployed || is_inherited(id) || sources_.selects(program.folder, id);
    };
    std::set<std::string> nodes;
    for (const auto& [id, report] : sources_.reports)
      if (reported_copy(report, program.folder) != nullptr) nodes.insert(id);
    // Without its tags, nothing says whether a node is still selected.
    for (const auto& [id, copy] : before)
      if ((is_cut_off_ && sources_.members.find(id) == nullptr) || (is_deployed && is_selected(id)))
        nodes.insert(id);
    if (sources_.adds_unreported && is_deployed)
      for (const ClusterMember& member : sources_.members.members())
        if (member.is_node() && is_selected(member.id)) nodes.insert(member.id);

    for (const std::string& id : nodes) {
      if (!is_node_id(id)) continue;
      CopyEndpoint& copy = service.copies[id] = before[id];
      const ClusterMember* const member = sources_.members.find(id);
      copy.state = member == nullptr ? state_without_node(copy) : follow(copy, *member, program);
      copy.is_inherited = is_inherited(id);
      if (member == nullptr) continue;
      if (copy.at.port != 0 && !member->is_self && !is_usable(copy.at)) copy.state = bad_address;
      if (member->dials_out()) copy.state = dials_out;
      if (!is_selected(id)) copy.state = not_selected;
    }
    fall_back(service, drained, drained);
    fall_back(service, unhealthy, unreachable);
  }

 private:
  using enum EndpointState;

  /// If no copy is listed, lists those in this range of states.
  static void fall_back(ServiceEndpoints& service, EndpointState first, EndpointState last) {
    if (std::ranges::any_of(service.copies, [](const auto& each) { return each.second.is_listed(); })) return;
    for (auto& [id, copy] : service.copies)
      if (copy.state >= first && copy.state <= last) copy.state = last_resort;
  }

  /// That gossip does not know a node is no evidence that its copy is gone:
  ///
  ///  1. The node on db-1 is stopped, and its database keeps running.
  ///  2. This node restarts. The others tell it only about the nodes that they still know to be members.
  ///  3. The saved copy stays, for as long as the deployment selects db-1.
  [[nodiscard]] EndpointState state_without_node(const CopyEndpoint& copy) const {
    if (is_cut_off_ && copy.is_listed()) return remembered;
    return copy.is_listed() || copy.state == unreachable ? unreachable : node_down;
  }

  EndpointState follow(CopyEndpoint& copy, const ClusterMember& member,
                       const Placements::Program& program) const {
    if (member.status == MemberStatus::dead)
      return is_cut_off_ && (copy.is_listed() || copy.state == unreachable) ? unreachable : node_down;
    if (member.status == MemberStatus::left) return await_restart(copy, program).value_or(node_down);
    const auto found = sources_.reports.find(member.id);
    if (found == sources_.reports.end() || found->second.instance != member.tag("inst")) {
      if (copy.is_listed() && copy.instance == member.tag("inst")) return remembered;
      return await_restart(copy, program).value_or(not_ready);
    }
    const ProgramReport& report = found->second;
    if (const ReportedCopy* const reported = reported_copy(report, program.folder)) {
      copy = {.at = member.endpoint.unmapped(),
              .instance = report.instance,
              .outlives_node = reported->outlives_node};
      copy.at.port = reported->port;
      if (!reported->is_healthy) return unhealthy;
      return reported->is_drained ? drained : healthy;
    }
    const bool may_adopt = report.is_starting && copy.instance != report.instance;
    return may_adopt ? await_restart(copy, program).value_or(not_ready) : not_ready;
  }

  /// Nothing if the copy has ended with its node, or was not listed.
  std::optional<EndpointState> await_restart(CopyEndpoint& copy, const Placements::Program& program) const {
    if (!copy.outlives_node || (!copy.is_listed() && copy.state != unreachable)) return std::nullopt;
    const Instant began = copy.restart_began.value_or(now_);
    copy.restart_began = began;
    return now_ - began < program.replace_after ? restarting : unreachable;
  }

  /// Another machine must not point a proxy at the proxy's own loopback ports, or at a cloud's link-local services.
  [[nodiscard]] bool is_usable(const Endpoint& at) const {
    if (at.is_loopback()) return is_on_loopback_;
    const std::uint8_t first = at.address[0];
    if (at.v6) return first != 0 && first < 0xfe;
    return first != 0 && first < 224 && (first != 169 || at.address[1] != 254);
  }

  const EndpointSources& sources_;
  Instant now_;
  bool is_cut_off_ = false, is_on_loopback_ = false;
};

}  // namespace

EndpointList list_endpoints(const EndpointList& before, const EndpointSources& sources, Instant now) {
  const EndpointJudge judge(sources, now);
  EndpointList list;
  std::set<std::uint16_t> relays;
  const auto add = [&](const Placements::Program& program, bool is_deployed) {
    if (!is_service_name(program.folder) || list.services.contains(program.folder)) return;
    ServiceEndpoints& service = list.services[program.folder];
    if (const auto known = before.services.find(program.folder); known != before.services.end())
      service.copies = known->second.copies;
    if (relays.insert(program.relay).second) service.relay = program.relay;
    service.is_http = program.is_http;
    judge.update(service, program, is_deployed);
  };
  const auto add_name = [&](const std::string& name) {
    if (is_service_name(name) && list.services.size() < EndpointList::max_names)
      list.services.try_emplace(name);
  };
  for (const Placements::Program& program : sources.deployed)
    if (program.has_port) add(program, true);
  if (sources.is_local_mode)
    for (const auto& [id, report] : sources.reports)
      for (const ReportedCopy& copy : report.copies)
        add({.folder = copy.folder, .relay = copy.relay, .is_http = copy.is_http}, false);
  // 1. A machine with a proxy joins a new cluster, or loses its state directory. Its saved list is outside that directory.
  // 2. Its table has no deployment of a program whose copies still run.
  // 3. Those copies stay, and follow the reports of their nodes. No report adds another one.
  for (const auto& [name, saved] : before.services) {
    if (list.services.contains(name) || !sources.keeps_inherited(name)) continue;
    ServiceEndpoints service = saved;
    for (auto& [id, copy] : service.copies)
      if (copy.state != EndpointState::not_selected && sources.lacks_deployment(name))
        copy.is_inherited = true;
    if (std::ranges::none_of(service.copies, [](const auto& each) { return each.second.is_inherited; }))
      continue;
    if (!relays.insert(service.relay).second) service.relay = 0;
    judge.update(service, {.folder = name, .replace_after = inherited_restart_time}, true);
    list.services[name] = std::move(service);
  }
  for (const std::string& name : sources.expected) add_name(name);
  for (const auto& [name, service] : before.services) add_name(name);
  return list;
}

}  // namespace p2p
