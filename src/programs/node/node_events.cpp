#include "node/node_events.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/json/json.hpp"
#include "framework/viewer_reason.hpp"
#include "model/method_path.hpp"
#include "model/unexpected_error.hpp"

namespace p2p {
namespace {

/// Without the beginning of a UTF-8 character at the end.
std::string whole_characters(std::string text) {
  while (!text.empty() && (static_cast<unsigned char>(text.back()) & 0xC0) == 0x80) text.pop_back();
  if (!text.empty() && static_cast<unsigned char>(text.back()) >= 0xC0) text.pop_back();
  return text;
}

/// The event's `change` and the node's status after it; empty for changes that are reported elsewhere or not
/// at all.
struct EventWords {
  std::string_view change, status;
};
EventWords event_words(gossip::MemberEventKind kind) {
  using Kind = gossip::MemberEventKind;
  switch (kind) {
    case Kind::joined: return {"joined", "alive"};
    case Kind::suspected: return {"suspected", "suspected"};
    case Kind::alive_again: return {"alive", "alive"};
    case Kind::failed: return {"dead", "dead"};
    case Kind::left: return {"left", "left"};
    case Kind::forgotten: return {"forgotten", {}};
    case Kind::updated:
    case Kind::user_event:
    case Kind::conflict: return {};
  }
  return {};
}

/// The state according to the tags of a living node.
std::string_view state_of(const ClusterMember* member) {
  if (member == nullptr || !member->is_living()) return "ready";
  if (member->draining() && !member->is_self)
    return "draining";  // this node's own is reported by drain_changed
  return member->degraded_reasons().empty() ? "ready" : "degraded";
}

std::set<std::string_view> names_in(std::string_view svc) {
  std::set<std::string_view> names;
  while (!svc.empty()) {
    names.insert(svc.substr(0, svc.find(',')));
    svc.remove_prefix(std::min(svc.size(), svc.substr(0, svc.find(',')).size() + 1));
  }
  return names;
}
/// Whether the tag was shortened, so that not all names are known.
bool is_cut(std::string_view svc) { return svc.find('+') != svc.npos; }

}  // namespace

void NodeEvents::publish_node_event(const ClusterMember& member, std::string_view change,
                                    std::string_view status) {
  NodeRow row = row_(member);
  row.status = status;  // as of this event; the view may be newer
  if (status != "alive") row.state = status;
  Value data{{"node_id", member.id}, {"change", change}, {"status", status}};
  if (change == "degraded") data.set("degraded", member.degraded_reasons());
  data.set("by", self_);
  events_.publish(EventTopic::nodes, std::move(data), row, clock_.wall());
  on_change();
}

void NodeEvents::cluster_changed(const ClusterViewPtr& view, const std::vector<gossip::MemberEvent>& events) {
  std::set<std::string_view> joined;
  for (const gossip::MemberEvent& event : events) {
    if (event.kind == gossip::MemberEventKind::user_event && event.name == shared_event)
      on_shared_event(*view, event.payload);
    const auto [change, status] = event_words(event.kind);
    if (change.empty() || !event.node || event.node->name == self_) continue;
    const ClusterMember* member = view->find(event.node->name);
    if (member == nullptr) member = last_->find(event.node->name);
    ClusterMember unseen;
    unseen.id = event.node->name;
    unseen.endpoint = event.node->endpoint;
    if (member == nullptr) member = &unseen;  // it joined and left between two views
    if (change == "joined") joined.insert(event.node->name);
    publish_node_event(*member, change, status.empty() ? status_name(member->status) : status);
  }
  view->compare_with(*last_, [&](const ClusterMember* before, const ClusterMember& member) {
    const bool has_joined = joined.contains(member.id);
    if (has_joined || before == nullptr || before->status != member.status || before->tags != member.tags)
      compare(before, member, has_joined);
  });
  last_ = view;
}

void NodeEvents::drain_changed(bool drain_changed, const NodeRow& row) {
  Value data{{"node_id", self_},
             {"change", drain_changed ? "draining" : "ready"},
             {"status", "alive"},
             {"by", self_}};
  events_.publish(EventTopic::nodes, std::move(data), row, clock_.wall());
  on_change();
}

void NodeEvents::compare(const ClusterMember* before, const ClusterMember& now, bool has_joined) {
  if (!now.is_living()) return;
  const bool restarted = before != nullptr && before->tag("inst") != now.tag("inst");
  if (restarted && before->is_living() && !has_joined && !now.is_self)
    publish_node_event(now, "joined", status_name(now.status));
  const bool is_new = before == nullptr || restarted || has_joined;
  const std::string_view was = is_new ? "ready" : state_of(before), is = state_of(&now);
  if (was != is) publish_node_event(now, is, status_name(now.status));
  if (!is_new && !now.is_self) compare_services(*before, now);
}

void NodeEvents::compare_services(const ClusterMember& before, const ClusterMember& now) {
  const std::string_view was = before.tag("svc"), is = now.tag("svc");
  if (was == is || is_cut(was) || is_cut(is)) return;
  const auto names_then = names_in(was), names_now = names_in(is);
  for (const std::string_view name : names_now)
    if (!names_then.contains(name)) publish_service_event(now.id, name, "loaded", row_(now));
  for (const std::string_view name : names_then)
    if (!names_now.contains(name)) publish_service_event(now.id, name, "removed", row_(now));
}

void NodeEvents::publish_service_event(std::string_view node, std::string_view service,
                                       std::string_view change, const NodeRow& row, Value more) {
  if (change == "reloaded" && reloaded_) reloaded_(node, service);
  Value data{{"node_id", node}, {"service", service}, {"change", change}};
  for (Member& member : more.make_object()) data.set(member.first, std::move(member.second));
  events_.publish(EventTopic::services, std::move(data), row, clock_.wall());
  on_change();
}

void NodeEvents::publish_and_share(std::string_view service, std::string_view change, const NodeRow& row,
                                   Value more) {
  Value event{{"node_id", self_}, {"service", service}, {"change", change}};
  for (const auto& [name, value] : more.as_object()) event.set(name, value);
  publish_service_event(self_, service, change, row, std::move(more));
  if (!share_) return;
  std::string text = json::dump(event);
  while (text.size() > max_shared_bytes && event["reason"].is_string() &&
         !event["reason"].as_string().empty()) {
    const std::string& reason = event["reason"].as_string();
    const std::size_t over = text.size() - max_shared_bytes;
    event.set("reason", whole_characters(reason.substr(0, reason.size() - std::min(over, reason.size()))));
    text = json::dump(event);
  }
  share_(std::move(text));
}

void NodeEvents::health_changed(std::string_view service, const std::string& reason, const NodeRow& row) {
  if (reason.empty()) return publish_and_share(service, "healthy", row, Value::object());
  publish_and_share(service, "unhealthy", row, Value{{"reason", reason}});
}

/// Each node is believed what it says of its own services; only members can send events.
void NodeEvents::on_shared_event(const ClusterView& view, std::string_view text) {
  const Result<Value> event = json::parse(text);
  if (!event || !event->is_object()) return;
  const Value &node = (*event)["node_id"], &service = (*event)["service"], &change = (*event)["change"];
  if (!node.is_string() || !service.is_string() || !is_service_name(service.as_string())) return;
  const ClusterMember* const member = view.find(node.as_string());
  if (member == nullptr || member->is_self) return;
  constexpr std::array<std::string_view, 5> shared{"reloaded", "failed", "pending", "healthy", "unhealthy"};
  if (!change.is_string() || std::ranges::count(shared, change.as_string()) == 0) return;
  Value more = Value::object();
  for (const char* name : {"reason", "generation"})
    if (const Value& value = (*event)[name]; !value.is_null()) more.set(name, value);
  publish_service_event(member->id, service.as_string(), change.as_string(), row_(*member), std::move(more));
}

NodeEvents::Service NodeEvents::snapshot_of(const ServiceSlot& slot) {
  Service service;
  service.name = slot.service;
  service.status = slot.status;
  service.generation = slot.running == nullptr ? 0 : slot.running->number();
  service.pending = slot.pending;
  const bool failed =
      slot.has_given_up || slot.status == ServiceStatus::failed || slot.status == ServiceStatus::error;
  if (failed && slot.reason) service.failure = without_exception(for_viewers(*slot.reason).text());
  if (!failed && slot.update_reason)
    service.failure = without_exception(for_viewers(*slot.update_reason).text());
  return service;
}

void NodeEvents::services_changed(const ServiceRegistry& services, const NodeRow& row) {
  std::map<std::string, Service> now;
  for (const std::string& folder : services.names())
    if (const ServiceSlot* slot = services.find_folder(folder); slot != nullptr) {
      const auto known = services_.find(folder);
      const Service before = known == services_.end() ? Service{} : known->second;
      Service& is = now[folder] = snapshot_of(*slot);
      if (is.generation == 0 && slot->is_occupied())
        is.generation = before.generation;  // it is being reloaded
      compare(before, is, row);
    }
  for (const auto& [folder, was] : services_)
    if (!now.contains(folder)) publish_service_event(self_, was.name, "removed", row);
  services_ = std::move(now);
  on_change();
}

void NodeEvents::compare(const Service& before, const Service& now, const NodeRow& row) {
  const Value generation{{"generation", now.generation}};
  if (now.generation != 0 && before.generation == 0)
    publish_service_event(self_, now.name, "loaded", row, generation);
  else if (now.generation != 0 && now.generation != before.generation)
    publish_and_share(now.name, "reloaded", row, generation);
  if (!now.failure.empty() && now.failure != before.failure)
    publish_and_share(now.name, "failed", row,
                      Value{{"reason", now.failure}, {"generation", now.generation}});
  if (now.pending && !before.pending) publish_and_share(now.name, "pending", row, Value::object());
  if (now.status == ServiceStatus::stopped && before.status != ServiceStatus::stopped)
    publish_service_event(self_, now.name, "removed", row);
}

}  // namespace p2p
