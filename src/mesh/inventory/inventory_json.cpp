// Inventory as JSON, the same in its file and between nodes. Times are seconds since 1970.
#include <algorithm>
#include <array>
#include <utility>

#include "inventory/inventory.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

/// In the order of Machine::State.
constexpr std::array<std::string_view, 6> machine_states{"joining", "online",    "dead",
                                                         "left",    "forgotten", "removed"};
constexpr std::int64_t latest_last_seen = 9'000'000'000;  // 2255; WallTime ends in 2262
constexpr std::int64_t max_revision = std::int64_t{1} << 53;
constexpr std::size_t max_machine_tags = 256;  // more than fit into gossip

bool is_count(const Value& value, std::int64_t most) {
  return value.kind() == Value::Kind::integer && value.as_int() >= 0 && value.as_int() <= most;
}

std::int64_t inventory_seconds(WallTime time) {
  return std::clamp<std::int64_t>(std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count(),
                                  0, latest_last_seen);
}

WallTime optional_inventory_time(const Value& value) {
  return WallTime(std::chrono::seconds(is_count(value, latest_last_seen) ? value.as_int() : 0));
}

std::unexpected<Error> invalid_inventory(std::string_view member) {
  return fail(Errc::invalid_params, "inventory: '" + std::string(member) + "' is missing or invalid");
}

Result<gossip::Tags> read_machine_tags(const Value& document) {
  if (!document.is_object() || document.size() > max_machine_tags) return invalid_inventory("tags");
  gossip::Tags tags;
  for (const auto& [key, value] : document.as_object()) {
    if (!value.is_string() || std::max(key.size(), value.as_string().size()) > Inventory::max_text)
      return invalid_inventory("tags");
    tags[key] = value.as_string();
  }
  return tags;
}

}  // namespace

Value Machine::document() const {
  Value all_tags = Value::object();
  for (const auto& [key, value] : tags) all_tags.set(key, value);
  Value row{{"name", name},
            {"hostname", hostname},
            {"address", endpoint.address_text()},
            {"port", endpoint.port},
            {"tags", std::move(all_tags)},
            {"state", machine_states.at(static_cast<std::size_t>(state))},
            {"ephemeral", is_ephemeral},
            {"last_seen", inventory_seconds(last_seen)},
            {"revision", static_cast<std::int64_t>(revision)}};
  if (labels.serial != 0) row.set("labels", labels.document());
  if (!joined_with.empty()) row.set("joined_with", joined_with);
  if (shares_name) row.set("shares_name", true);
  if (!issuer.empty()) row.set("issuer", issuer);
  if (!suspended_labels.values.empty()) row.set("suspended_labels", suspended_labels.document());
  if (dropped_at != WallTime()) row.set("dropped_at", inventory_seconds(dropped_at));
  if (replaced_at != WallTime()) row.set("replaced_at", inventory_seconds(replaced_at));
  if (!token_use.first.empty()) row.set("series", token_use.first).set("use", token_use.second);
  if (reads_journals) row.set("reads_journals", true);
  if (permits_databases) row.set("permits_databases", true);
  return row;
}

Result<Machine> Machine::read(const Value& document) {
  for (const char* member : {"name", "hostname", "address", "state"})
    if (!document[member].is_string()) return invalid_inventory(member);
  const std::string &name = document["name"].as_string(), &hostname = document["hostname"].as_string();
  if (!is_node_id(name)) return invalid_inventory("name");
  if (!hostname.empty() && !is_host_name(hostname)) return invalid_inventory("hostname");
  if (!is_count(document["port"], UINT16_MAX)) return invalid_inventory("port");
  if (!is_count(document["last_seen"], latest_last_seen)) return invalid_inventory("last_seen");
  if (!is_count(document["revision"], max_revision)) return invalid_inventory("revision");
  const auto state = std::ranges::find(machine_states, document["state"].as_string());
  if (state == machine_states.end()) return invalid_inventory("state");
  const Result<Endpoint> endpoint =
      Endpoint::parse(document["address"].as_string(), static_cast<std::uint16_t>(document["port"].as_int()));
  if (!endpoint) return invalid_inventory("address");
  Result<gossip::Tags> tags = read_machine_tags(document["tags"]);
  if (!tags) return fail(std::move(tags.error()));
  Result<SignedLabels> labels = SignedLabels::read(document["labels"]);
  if (!labels) return fail(std::move(labels.error()));
  Result<SignedLabels> suspended = SignedLabels::read(document["suspended_labels"]);
  if (!suspended) return fail(std::move(suspended.error()));
  return Machine{
      .name = name,
      .hostname = hostname,
      .endpoint = *endpoint,
      .tags = *std::move(tags),
      .state = static_cast<State>(state - machine_states.begin()),
      .is_ephemeral = document["ephemeral"] == Value(true),
      .last_seen = WallTime(std::chrono::seconds(document["last_seen"].as_int())),
      .revision = static_cast<std::uint64_t>(document["revision"].as_int()),
      .labels = *std::move(labels),
      .joined_with = document["joined_with"].get<std::string>("").substr(0, Inventory::max_text),
      .shares_name = document["shares_name"] == Value(true),
      .issuer =
          document["issuer"].is_string() ? document["issuer"].as_string().substr(0, Inventory::max_text) : "",
      .suspended_labels = *std::move(suspended),
      .dropped_at = optional_inventory_time(document["dropped_at"]),
      .replaced_at = optional_inventory_time(document["replaced_at"]),
      .token_use = {document["series"].is_string()
                        ? document["series"].as_string().substr(0, Inventory::max_text)
                        : "",
                    is_count(document["use"], INT32_MAX) ? static_cast<int>(document["use"].as_int()) : 0},
      .reads_journals = document["reads_journals"] == Value(true),
      .permits_databases = document["permits_databases"] == Value(true)};
}

Array Inventory::retired() const {
  std::multimap<WallTime, const Machine*, std::greater<>> by_time;
  for (const auto& [name, machine] : machines_)
    if (machine.is_dropped() || machine.replaced_at != WallTime())
      by_time.emplace(machine.is_dropped() ? machine.dropped_at : machine.replaced_at, &machine);
  Array rows;
  for (const auto& [time, machine] : by_time)
    rows.push_back(
        Value{{"node_id", machine->name},
              {"reason", machine->is_dropped() ? machine_states.at(static_cast<std::size_t>(machine->state))
                                               : "replaced"},
              {"retired_at", time == WallTime() ? Value() : Value(rfc3339(time))}});
  return rows;
}

Value Inventory::changes(std::uint64_t since) const {
  const bool is_complete = since == 0 || since < horizon_ || since > revision_;
  Array rows;
  if (is_complete || since < revision_)
    for (const auto& [name, machine] : machines_)
      if (is_complete || machine.revision > since) rows.push_back(machine.document());
  return document_with(std::move(rows), is_complete);
}

Value Inventory::unsaved_changes() const {
  Array rows, deleted;
  for (const std::string& name : unsaved_)
    if (const Machine* const machine = find(name))
      rows.push_back(machine->document());
    else
      deleted.emplace_back(name);
  return document_with(std::move(rows), false).set("deleted", std::move(deleted));
}

Value Inventory::document_with(Array rows, bool is_complete) const {
  return {{"revision", static_cast<std::int64_t>(revision_)},
          {"horizon", static_cast<std::int64_t>(horizon_)},
          {"label_horizon", static_cast<std::int64_t>(label_horizon_)},
          {"complete", is_complete},
          {"machines", std::move(rows)}};
}

/// The sender's rows replace this node's, except for their labels and for when a machine was last seen:
///
/// 1. An administrator labels web-1, and this worker gets the signed labels.
/// 2. The coordinator is restored from an earlier backup, and sends its rows without that change.
/// 3. This worker keeps the newer labels, so that it can return them to the coordinator.
Result<std::vector<std::string>> Inventory::merge(const Value& changes, bool is_own_file) {
  const Value& rows = changes["machines"];
  if (!is_count(changes["revision"], max_revision)) return invalid_inventory("revision");
  if (!is_count(changes["horizon"], max_revision)) return invalid_inventory("horizon");
  if (!rows.is_array() || rows.size() > max_machines) return invalid_inventory("machines");
  decltype(machines_) merged;
  for (const Value& row : rows.as_array()) {
    Result<Machine> machine = Machine::read(row);
    if (!machine) return fail(std::move(machine.error()));
    const Machine* const known = find(machine->name);
    if (!is_own_file)
      machine->labels = newer_labels(*machine, known == nullptr ? SignedLabels() : known->labels);
    if (known != nullptr && machine->is_expected())
      machine->last_seen = std::max(machine->last_seen, known->last_seen);
    merged.insert_or_assign(row["name"].as_string(), *std::move(machine));
  }
  revision_ = static_cast<std::uint64_t>(changes["revision"].as_int());
  horizon_ = static_cast<std::uint64_t>(changes["horizon"].as_int());
  if (const Value& serial = changes["label_horizon"]; is_count(serial, max_revision))
    label_horizon_ = static_cast<std::uint64_t>(serial.as_int());
  const Value& deleted = changes["deleted"];
  for (std::size_t i = 0; deleted.is_array() && i < deleted.size(); ++i)
    if (deleted[i].is_string() && machines_.erase(deleted[i].as_string()) > 0)
      unsaved_.insert(deleted[i].as_string());
  for (auto& [name, machine] : merged) {
    machines_.insert_or_assign(name, std::move(machine));
    unsaved_.insert(name);
  }
  if (deleted.is_array() && machines_.size() <= max_machines) return std::vector<std::string>();
  return prune(merged, changes["complete"] == Value(true));
}

std::vector<std::string> Inventory::prune(const std::map<std::string, Machine, std::less<>>& rows,
                                          bool is_complete) {
  std::vector<std::string> lost;
  std::size_t kept = rows.size();
  std::erase_if(machines_, [&](const auto& entry) {
    const auto& [name, machine] = entry;
    if (rows.contains(name)) return false;
    // The coordinator deletes only entries of dropped machines, and only up to the horizon.
    const bool is_old = machine.revision <= horizon_;
    const bool is_deleted = is_complete ? is_old || machine.is_dropped() : is_old && machine.is_dropped();
    if (is_deleted || kept >= max_machines) {
      unsaved_.insert(name);
      return true;
    }
    ++kept;
    if (is_complete) lost.push_back(name);
    return false;
  });
  return lost;
}

}  // namespace p2p
