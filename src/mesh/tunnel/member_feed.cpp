#include "tunnel/member_feed.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "state/node_id.hpp"
#include "tunnel/tunnel_message.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_row_tags = 64, max_row_tag_bytes = 1024;  // gossip allows 512 bytes
constexpr std::size_t max_event_bytes = 1024;

std::unexpected<Error> invalid_row(std::string_view member) {
  return fail(Errc::invalid_params, "the row of a node has an invalid '" + std::string(member) + "'");
}

Result<gossip::Tags> read_row_tags(const Value& document) {
  if (!document.is_object() || document.size() > max_row_tags) return invalid_row("tags");
  gossip::Tags tags;
  std::size_t bytes = 0;
  for (const auto& [key, value] : document.as_object()) {
    if (!value.is_string() || (bytes += key.size() + value.as_string().size()) > max_row_tag_bytes)
      return invalid_row("tags");
    tags[key] = value.as_string();
  }
  return tags;
}

}  // namespace

Result<TunnelEvent> TunnelEvent::read(const Value& document) {
  const Value &name = document["name"], &payload = document["payload"];
  if (!name.is_string() || !payload.is_string() ||
      name.as_string().size() + payload.as_string().size() > max_event_bytes)
    return fail(Errc::invalid_params, "an event needs a name and a payload of at most 1 KiB");
  return TunnelEvent{name.as_string(), payload.as_string()};
}

Value member_row(const ClusterMember& member) {
  Value tags = Value::object();
  for (const auto& [key, value] : member.tags) tags.set(key, value);
  return {{"id", member.id},
          {"address", member.endpoint.address_text()},
          {"port", member.endpoint.port},
          {"status", status_name(member.status)},
          {"tags", std::move(tags)}};
}

Result<ClusterMember> read_member_row(const Value& row) {
  constexpr std::array statuses{MemberStatus::alive, MemberStatus::suspected, MemberStatus::dead,
                                MemberStatus::left};
  ClusterMember member;
  member.id = message_text(row["id"]);
  if (!is_node_id(member.id)) return invalid_row("id");
  const Value& port = row["port"];
  if (port.kind() != Value::Kind::integer || !std::in_range<std::uint16_t>(port.as_int()))
    return invalid_row("port");
  const Result<Endpoint> endpoint =
      Endpoint::parse(message_text(row["address"]), static_cast<std::uint16_t>(port.as_int()));
  if (!endpoint) return invalid_row("address");
  member.endpoint = *endpoint;
  const auto* const status = std::ranges::find(statuses, message_text(row["status"]),
                                               [](MemberStatus each) { return status_name(each); });
  if (status == statuses.end()) return invalid_row("status");
  member.status = *status;
  Result<gossip::Tags> tags = read_row_tags(row["tags"]);
  if (!tags) return fail(std::move(tags.error()));
  member.tags = *std::move(tags);
  if (!member.is_node()) return invalid_row("tags");
  if (member.dials_out()) member.tags.set("role", "worker");
  return member;
}

void MemberFeed::set(const ClusterMember& member) {
  Value row = member_row(member);
  if (Value& known = rows_[member.id]; known != row) {
    bytes_ = bytes_ + json::dump(row).size() - (known.is_null() ? 0 : json::dump(known).size());
    known = std::move(row);
    changed_.insert(member.id);
  }
}

void MemberFeed::erase(const std::string& id) {
  const auto row = rows_.extract(id);
  if (!row) return;
  bytes_ -= json::dump(row.mapped()).size();
  changed_.insert(id);
}

bool MemberFeed::add_event(const TunnelEvent& event, bool is_from_gossip) {
  if (events_.size() >= max_events) return false;
  events_.push_back(event.document().set("gossip", is_from_gossip));
  return true;
}

void MemberFeed::advance() {
  if (changed_.empty() && events_.empty()) return;
  Array rows, gone;
  for (const std::string& id : std::exchange(changed_, {})) {
    const auto found = rows_.find(id);
    found == rows_.end() ? gone.push_back(id) : rows.push_back(found->second);
  }
  change_ = encode_tunnel_message({{"type", "members"},
                                   {"rows", std::move(rows)},
                                   {"gone", std::move(gone)},
                                   {"events", std::exchange(events_, {})}});
  snapshot_.clear();
  ++version_;
}

std::string_view MemberFeed::since(std::uint64_t version) {
  if (version == version_) return {};
  if (version != 0 && version + 1 == version_) return change_;
  if (!snapshot_.empty()) return snapshot_;
  Array rows;
  for (const auto& [id, row] : rows_) rows.push_back(row);
  return snapshot_ =
             encode_tunnel_message({{"type", "members"}, {"complete", true}, {"rows", std::move(rows)}});
}

}  // namespace p2p
