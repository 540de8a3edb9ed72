#include "endpoints/report_exchange.hpp"

#include "model/protocol_level.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_reported_copies = 10'000;  // as many services as a catalogue has
constexpr std::size_t max_running_reports = 16;      // each needs a connection
constexpr std::chrono::milliseconds report_retry_pause{500};

}  // namespace

ReportExchange::ReportExchange(NodeContext& node, Apply apply) : node_(node), apply_(std::move(apply)) {
  node.peers.handle(program_report_route, [this](const PeerCall& call, NodeDone reply) {
    if (auto accepted = accept(call.from.subject, call.body); !accepted) return reply(fail(accepted.error()));
    apply_(std::move(reply));
  });
}

bool ReportExchange::set_own(ProgramReport report) {
  report.instance = node_.facts.instance;
  report.sequence = own_.sequence;
  std::ranges::sort(report.copies, {}, &ReportedCopy::folder);
  if (report == own_) return false;
  ++report.sequence;
  if (report.copies != own_.copies) last_change_ = report.sequence;
  reports_[node_.peers.self()] = own_ = std::move(report);
  return true;
}

Result<void> ReportExchange::accept(const std::string& id, const Value& document) {
  Result<ProgramReport> report = from_response<ProgramReport>(document);
  if (!report) return fail(Errc::invalid_params, report.error().message());
  if (report->copies.size() > max_reported_copies) return fail(Errc::too_large, "more than 10,000 programs");
  const ClusterViewPtr members = node_.peers.members();
  const ClusterMember* const member = members->find(id);
  if (member == nullptr || member->is_self || member->tag("inst") != report->instance)
    return fail(Errc::conflict, "gossip does not know this start of " + id + " yet");
  std::ranges::sort(report->copies, {}, &ReportedCopy::folder);
  ProgramReport& known = reports_[id];
  if (known.instance != report->instance || known.sequence < report->sequence) known = *std::move(report);
  return {};
}

const ProgramReports& ReportExchange::reports() {
  const CatalogueViewPtr before = std::exchange(catalogue_, node_.view.catalogue());
  if (before == catalogue_) return reports_;
  for (const CatalogueView::Node& node : catalogue_->nodes()) {
    if (node.self || node.document == nullptr || node.document->programs.empty()) continue;
    const CatalogueView::Node* const known = before ? before->node(node.id) : nullptr;
    if (known != nullptr && *known == node) continue;
    const Result<void> accepted = accept(node.id, json::parse(node.document->programs).value_or(Value()));
    if (!accepted && accepted.error().code() != Errc::conflict)
      node_.log.warn("Endpoints", "{}: its list of programs is ignored: {}", node.id,
                     accepted.error().message());
  }
  const ClusterViewPtr members = node_.peers.members();
  std::erase_if(reports_, [&](const auto& each) {
    return each.first != node_.peers.self() && members->find(each.first) == nullptr;
  });
  return reports_;
}

/// With the nodes that may be writers, because they start or their catalogue has not arrived yet.
std::vector<std::string> ReportExchange::writers() {
  const ProgramReports& known = reports();
  const ClusterViewPtr members = node_.peers.members();
  std::vector<std::string> ids{node_.peers.self()};
  for (const ClusterMember& member : members->members()) {
    if (member.is_self || member.level() < programs_level) continue;
    const auto report = known.find(member.id);
    if (!member.is_living()) {
      if (report != known.end() && report->second.writes_files && may_be_restarting(member))
        ids.push_back(member.id);
      continue;
    }
    const CatalogueView::Node* const node = catalogue_->node(member.id);
    const bool is_unknown = node == nullptr || node->document == nullptr;
    if (report == known.end() ? is_unknown : report->second.writes_files || report->second.is_starting)
      ids.push_back(member.id);
  }
  return ids;
}

/// Its proxy serves the old list meanwhile. A node that stops does not wait, since the whole cluster may be stopping.
bool ReportExchange::may_be_restarting(const ClusterMember& member) const {
  return member.status == MemberStatus::left && !node_.is_stopping &&
         node_.clock.now() - member.status_since < longest_confirmation;
}

void ReportExchange::confirm(Job done) {
  waiters_.push_back({last_change_, node_.clock.now() + longest_confirmation, std::move(done)});
  deliver();
}

std::vector<std::string> ReportExchange::overdue_writers() {
  if (std::ranges::none_of(deliveries_, [](const auto& each) { return each.second.is_overdue; })) return {};
  std::vector<std::string> ids = writers();
  std::erase_if(ids, [this](const std::string& id) { return !deliveries_[id].is_overdue; });
  return ids;
}

std::vector<std::string> ReportExchange::stopped_writers() {
  std::vector<std::string> ids;
  const ClusterViewPtr members = node_.peers.members();
  for (const auto& [id, report] : reports()) {
    const ClusterMember* const member = report.writes_files ? members->find(id) : nullptr;
    if (member != nullptr && member->status == MemberStatus::left && deliveries_[id].confirmed < last_change_)
      ids.push_back(id);
  }
  return ids;
}

void ReportExchange::deliver() {
  if (last_change_ == 0 && waiters_.empty()) return;
  const std::vector<std::string> ids = writers();
  for (const std::string& id : ids) send(id);
  // Coordinators answer `endpoints`, and the catalogue can be 30 s late. Nothing waits for them.
  const ClusterViewPtr members = node_.peers.members();
  for (const ClusterMember& member : members->members())
    if (member.role() == "coordinator" && member.is_living() && member.level() >= programs_level)
      send(member.id);
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    if (is_over(waiter, ids))
      node_.loop.post(std::move(waiter.done));
    else
      waiters_.push_back(std::move(waiter));
  }
}

void ReportExchange::send(const std::string& id) {
  Delivery& delivery = deliveries_[id];
  if (delivery.is_running || delivery.confirmed >= last_change_ || node_.clock.now() < delivery.next) return;
  if (running_ == max_running_reports) return;
  delivery.is_running = true;
  ++running_;
  NodeDone done = [this, &delivery, sequence = own_.sequence](const Result<Value>& response) {
    --running_;
    if (response)
      delivery = {.confirmed = sequence};
    else
      delivery = {delivery.confirmed, node_.clock.now() + report_retry_pause, false,
                  response.error().message(), delivery.is_overdue};
    node_.loop.post([this] { deliver(); });
  };
  if (id == node_.peers.self()) return apply_(std::move(done));
  node_.peers.request(program_report_route, {.node = id, .body = to_response(own_)}, std::move(done));
}

bool ReportExchange::is_over(const Waiter& waiter, const std::vector<std::string>& ids) {
  const auto is_behind = [&](const std::string& id) { return deliveries_[id].confirmed < waiter.sequence; };
  if (node_.clock.now() < waiter.deadline) return std::ranges::none_of(ids, is_behind);
  for (const std::string& id : ids) {
    const std::string& error = deliveries_[id].error;
    deliveries_[id].is_overdue |= is_behind(id);
    if (is_behind(id))
      node_.log.warn(
          "Endpoints",
          "{} has not confirmed a change of this node's programs within 30 s: {}; its proxies may send "
          "requests to a stopped copy",
          id, error.empty() ? "no response" : error);
  }
  return true;
}

}  // namespace p2p
