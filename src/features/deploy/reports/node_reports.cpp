#include "deploy/reports/node_reports.hpp"

#include <utility>

#include "fleet/writer_relay.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

constexpr PeerRoute relayed_report_route = relayed_route(report_route, "/peer/deployments/relayed");
/// The second attempt overlaps the first, so that a node that is off delays no command for longer than one timeout.
constexpr std::chrono::seconds direct_head_start{1};
constexpr std::size_t max_stale_proxies = 64;   // in one report; each node also reports itself
constexpr std::size_t max_found_files = 1'000;  // in one report; as many as a node searches

}  // namespace

struct NodeReports::Poll {
  std::string node;
  std::uint64_t version;
  Value body;
  NodeDone done;  // empty once the outcome is known
  Executor::TimerId timer = 0;
  int in_flight = 0;
  bool is_relayed = false;
};

NodeReports::NodeReports(Peers& peers, const Leadership& leadership)
    : peers_(peers), leadership_(leadership) {
  handle_relayed(peers, leadership, relayed_report_route,
                 [this](const std::string& node, const Value& body, NodeDone reply) {
                   // An error would close the sender's connection.
                   peers_.request(report_route, {.node = node, .body = body},
                                  [reply = std::move(reply)](Result<Value> report) mutable {
                                    reply(std::move(report).value_or(Value::object()));
                                  });
                 });
}

void NodeReports::refresh(std::vector<std::string> nodes, std::chrono::milliseconds max_age,
                          std::uint64_t version, const std::string& also, Job done, std::string_view data) {
  const Instant now = peers_.loop().clock().now();
  std::erase_if(nodes, [&](const std::string& node) {
    const Report* const known = find(node);
    return known != nullptr && now - known->at < max_age;
  });
  Value body{{"version", version}, {"service", also}};
  if (!data.empty()) body.set("data", data);
  const auto ask = [this, version, body = std::move(body)](std::size_t, const std::string& node,
                                                           NodeDone asked) {
    ask_directly(std::make_shared<Poll>(Poll{node, version, body, std::move(asked)}));
  };
  fan_out(peers_.loop(), std::move(nodes), Peers::request_rules, ask,
          [done = std::move(done)](const std::vector<FanOutRow>&) mutable { done(); });
}

void NodeReports::ask_directly(const PollPtr& poll) {
  Executor& loop = peers_.loop();
  poll->timer =
      loop.post_at(loop.clock().now() + direct_head_start, [this, poll] { ask_through_coordinator(poll); });
  ++poll->in_flight;
  peers_.request(report_route, {.node = poll->node, .body = poll->body},
                 [this, poll](const Result<Value>& response) {
                   peers_.loop().cancel(poll->timer);
                   if (!response && response.error().code() != Errc::not_found) ask_through_coordinator(poll);
                   on_response(*poll, response);
                 });
}

void NodeReports::ask_through_coordinator(const PollPtr& poll) {
  if (std::exchange(poll->is_relayed, true)) return;
  const ClusterViewPtr view = peers_.members();
  std::vector<std::string> others = leadership_.other_coordinators();
  std::erase_if(others, [&](const std::string& id) {
    const ClusterMember* const member = view->find(id);
    return id == poll->node || member == nullptr || !member->is_living();
  });
  if (others.empty()) return;
  const std::size_t failures = failed_relays_[poll->node];
  poll->body.set("node", poll->node);
  ++poll->in_flight;
  peers_.request(relayed_report_route,
                 {.node = others[failures % others.size()],
                  .body = poll->body,
                  .timeout = report_route.timeout - direct_head_start},
                 [this, poll, failures](const Result<Value>& response) {
                   if (response && (*response)["services"].is_array()) return on_response(*poll, response);
                   failed_relays_[poll->node] = failures + 1;
                   on_response(*poll, fail(Errc::node_unreachable, poll->node + " does not respond"));
                 });
}

void NodeReports::on_response(Poll& poll, const Result<Value>& response) {
  --poll.in_flight;
  const bool has_failed = !response && response.error().code() != Errc::not_found;
  if (!poll.done || (has_failed && poll.in_flight > 0)) return;
  take(poll.node, poll.version, response);
  std::exchange(poll.done, {})(Value());
}

void NodeReports::take(const std::string& node, std::uint64_t asked_version, const Result<Value>& document) {
  if (!document && document.error().code() != Errc::not_found) {
    failed_.insert(node);
    return;
  }
  failed_.erase(node);
  if (!document) {
    reports_[node] = {.at = peers_.loop().clock().now(), .folder = {}, .services = {}, .is_unsuitable = true};
    return;
  }
  const Value &folder = (*document)["folder"], &services = (*document)["services"];
  Report report{.at = peers_.loop().clock().now(),
                .folder = folder.is_string() ? folder.as_string() : "",
                .services = {},
                .asked_version = asked_version};
  if (const Value& problem = (*document)["problem"]; problem.is_string())
    report.problem = problem.as_string().substr(0, 500);
  report.lacks_accounts = (*document)["accounts"] != Value(true);
  if (const Value& drain = (*document)["drain"]; drain.is_string())
    report.drain = drain == Value("idle") ? DrainStage::idle : DrainStage::leaving;
  if (const Value& stale = (*document)["stale_proxies"]; stale.is_object())
    for (const auto& [id, cause] : stale.as_object())
      if (cause.is_string() && (id == node || report.stale_proxies.size() < max_stale_proxies))
        report.stale_proxies[id.substr(0, 128)] = cause.as_string().substr(0, 500);
  if (const Value& found = (*document)["found_files"]; found.is_object())
    for (const auto& [service, has_files] : found.as_object())
      if (is_service_name(service) && report.found_files.size() < max_found_files)
        report.found_files[service] = has_files == Value(true);
  if (services.is_array())
    for (const Value& row : services.as_array())
      if (const Result<ServiceReport> service = ServiceReport::parse(row))
        report.services[service->service] = *service;
  reports_[node] = std::move(report);
}

const NodeReports::Report* NodeReports::find(std::string_view node) const {
  const auto found = reports_.find(node);
  return found == reports_.end() ? nullptr : &found->second;
}

bool NodeReports::is_silent(const std::string& node) const {
  const Report* const last = find(node);
  return failed_.contains(node) &&
         (last == nullptr || peers_.loop().clock().now() - last->at > 2 * report_route.timeout);
}

void NodeReports::forget_except(const std::function<bool(std::string_view node)>& is_known) {
  const Instant recent = peers_.loop().clock().now() - 2 * report_route.timeout;
  std::erase_if(reports_, [&](const auto& each) { return !is_known(each.first) && each.second.at < recent; });
  const auto is_gone = [&](const std::string& node) { return !is_known(node) && !reports_.contains(node); };
  std::erase_if(failed_, is_gone);
  std::erase_if(failed_relays_, [&](const auto& each) { return is_gone(each.first); });
}

}  // namespace p2p
