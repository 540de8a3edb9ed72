#include "endpoints/report_exchange.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_reported_copies = 10'000;  // as many services as a catalogue has
constexpr std::size_t max_running_reports = 16;      // each needs a connection
constexpr std::size_t max_proxy_failure = 500;       // bytes of another node's message
constexpr std::chrono::milliseconds report_retry_pause{500};
constexpr const char* old_workers_member = "old_workers_age_ms";

std::optional<Instant> workers_replaced_at(const Value& confirmation, Instant now) {
  constexpr std::int64_t max_age_ms = std::int64_t{1} << 40;  // fits into nanoseconds
  if (!confirmation.is_object()) return std::nullopt;
  const Value& age = confirmation[old_workers_member];
  if (age.kind() != Value::Kind::integer) return std::nullopt;
  return now - std::chrono::milliseconds(std::clamp<std::int64_t>(age.as_int(), 0, max_age_ms));
}

}  // namespace

ReportExchange::ReportExchange(NodeContext& node, Apply apply) : node_(node), apply_(std::move(apply)) {
  node.peers.handle(program_report_route, [this](const PeerCall& call, NodeDone reply) {
    if (auto accepted = accept(call.from.subject, call.body); !accepted) return reply(fail(accepted.error()));
    apply_(std::move(reply));
  });
}

Value ReportExchange::confirmation(std::optional<std::chrono::milliseconds> old_workers_age) {
  Value response = Value::object();
  if (old_workers_age) response.set(old_workers_member, old_workers_age->count());
  return response;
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
    if (member.is_self) continue;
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

void ReportExchange::await_old_workers(const std::string& service, std::chrono::milliseconds limit,
                                       Job done) {
  workers_waiters_.push_back({service, node_.clock.now(), limit, std::move(done)});
  deliver();
}

std::vector<std::string> ReportExchange::overdue_writers() {
  if (std::ranges::none_of(deliveries_, [](const auto& each) { return each.second.is_overdue; })) return {};
  std::vector<std::string> ids = writers();
  std::erase_if(ids, [this](const std::string& id) { return !deliveries_[id].is_overdue; });
  return ids;
}

std::map<std::string, std::string> ReportExchange::failed_writers() {
  const auto has_failed = [this](const Delivery& each) {
    return each.has_proxy_failed && each.confirmed < last_change_;
  };
  if (std::ranges::none_of(deliveries_, [&](const auto& each) { return has_failed(each.second); })) return {};
  std::map<std::string, std::string> causes;
  for (const std::string& id : writers())
    if (has_failed(deliveries_[id])) causes[id] = deliveries_[id].error.substr(0, max_proxy_failure);
  return causes;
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
  if (last_change_ == 0 && waiters_.empty() && workers_waiters_.empty()) return;
  const std::vector<std::string> ids = writers();
  for (const std::string& id : ids) send_change(id);
  // Coordinators answer `endpoints`, and the catalogue can be 30 s late. Nothing waits for them.
  const ClusterViewPtr members = node_.peers.members();
  for (const ClusterMember& member : members->members())
    if (member.role() == "coordinator" && member.is_living()) send_change(member.id);
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    if (is_over(waiter, ids))
      node_.loop.post(std::move(waiter.done));
    else
      waiters_.push_back(std::move(waiter));
  }
  for (WorkersWaiter& waiter : std::exchange(workers_waiters_, {})) {
    if (follow_workers(waiter, ids))
      node_.loop.post(std::move(waiter.done));
    else
      workers_waiters_.push_back(std::move(waiter));
  }
}

void ReportExchange::send_change(const std::string& id) {
  if (deliveries_[id].confirmed < last_change_) send(id);
}

void ReportExchange::send(const std::string& id) {
  Delivery& delivery = deliveries_[id];
  if (delivery.is_running || node_.clock.now() < delivery.next || running_ == max_running_reports) return;
  delivery.is_running = true;
  ++running_;
  NodeDone done = [this, &delivery, sequence = own_.sequence,
                   asked_at = node_.clock.now()](const Result<Value>& response) {
    --running_;
    if (response) {
      delivery = {.confirmed = sequence,
                  .asked_at = asked_at,
                  .workers_replaced_at = workers_replaced_at(*response, node_.clock.now())};
    } else {
      delivery.is_running = false;
      delivery.next = node_.clock.now() + report_retry_pause;
      delivery.error = response.error().message();
      delivery.has_proxy_failed = response.error().code() == proxy_failure;
    }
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

/// Returns whether the wait is over. The limit counts from the reload, so that one long connection delays only one update:
///   1. A reload replaces a worker that has a WebSocket. The version that was unlisted waits for its whole limit.
///   2. An hour later, that worker still runs, and the next version is unlisted.
///   3. No upload of that worker can still be within the limit, so this version does not wait for it.
bool ReportExchange::follow_workers(WorkersWaiter& waiter, const std::vector<std::string>& ids) {
  const Instant now = node_.clock.now();
  bool is_waiting = false;
  std::string silent;
  for (const std::string& id : ids) {
    const Delivery& delivery = deliveries_[id];
    if (delivery.is_overdue) continue;  // that has been reported
    const bool is_known = delivery.asked_at >= waiter.began;
    const bool has_workers =
        delivery.workers_replaced_at && now - *delivery.workers_replaced_at < waiter.limit;
    if (is_known && !has_workers) continue;
    is_waiting = true;
    if (!is_known) silent = id;
    if (is_known && waiter.awaited.insert(id).second)
      node_.log.info("Endpoints",
                     "{}: the old version stays until nginx on {} has finished its earlier requests",
                     waiter.service, id);
    if (!is_known || now - delivery.asked_at >= report_retry_pause) send(id);
  }
  if (is_waiting && now - waiter.began < waiter.limit) return false;
  if (!silent.empty())
    node_.log.warn("Endpoints", "{}: {} has not said whether its proxies still need the old version: {}",
                   waiter.service, silent,
                   deliveries_[silent].error.empty() ? "no response" : deliveries_[silent].error);
  for (const std::string& id : waiter.awaited)
    if (deliveries_[id].workers_replaced_at)
      node_.log.warn(
          "Endpoints",
          "{}: nginx on {} has not finished its earlier requests within timeouts.stop, so an upload "
          "may fail; raise timeouts.stop if uploads take longer",
          waiter.service, id);
  return true;
}

}  // namespace p2p
