#include "node/inventory_sync.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/json.hpp"

namespace p2p {
namespace {

constexpr std::int64_t inventory_format = 1;
constexpr json::Limits inventory_limits{.depth = 8, .values = 2'000'000, .string = Inventory::max_text};

/// Null when none is alive, or it is of a release without an inventory.
const ClusterMember* coordinator_with_inventory(const ClusterView& view) {
  const auto found = std::ranges::find_if(view.members(), [](const ClusterMember& member) {
    return member.role() == "coordinator" && member.status == MemberStatus::alive &&
           !member.tag("proto_level").empty();
  });
  return found == view.members().end() ? nullptr : &*found;
}

Result<Inventory> parse_inventory_file(std::string_view text, const std::string& cluster_id) {
  const Result<Value> document = json::parse(text, inventory_limits);
  if (!document) return fail(document.error());
  if ((*document)["format"] != Value(inventory_format)) return fail(Errc::invalid_params, "unknown format");
  Inventory inventory;
  if ((*document)["cluster_id"] != Value(cluster_id))
    return inventory;  // the machine has joined another cluster
  if (auto merged = inventory.merge(*document); !merged) return fail(std::move(merged.error()));
  return inventory;
}

}  // namespace

// ---------------------------------------------------------------- the file

Result<void> InventorySync::load() {
  saved_at_ = parts_.clock.now();
  const Result<Secret> text = parts_.state.read(parts_.file);
  if (!text && text.error().code() == Errc::not_found) return {};
  Result<Inventory> stored =
      text ? parse_inventory_file(text->reveal(), parts_.cluster_id) : fail(text.error());
  if (stored) {
    inventory_ = *std::move(stored);
    return {};
  }
  const std::string what = fmt::format(
      "{}: cannot be read ({})", (parts_.state.path() / parts_.file).native(), stored.error().message());
  if (parts_.is_coordinator)
    return fail(Errc::unavailable, what + "; delete it, and the workers send their copy of the inventory");
  parts_.log.warn("Inventory", "{}; the coordinator's copy replaces it", what);
  return {};
}

Result<void> InventorySync::write(const Inventory& inventory) {
  Value document = inventory.changes(0);
  document.set("format", inventory_format).set("cluster_id", parts_.cluster_id);
  const std::string text = json::dump(document) + '\n';
  if (text.size() > StateDir::max_file_bytes)
    return fail(Errc::too_large, "the inventory exceeds 16 MiB; forget machines that no longer exist");
  if (auto written = parts_.state.write(parts_.file, text); !written) return written;
  is_unsaved_ = false;
  saved_at_ = parts_.clock.now();
  save_error_.clear();
  return {};
}

void InventorySync::save() {
  const Result<void> written = write(inventory_);
  if (written) return;
  is_unsaved_ = true;
  if (std::exchange(save_error_, written.error().message()).empty())
    parts_.log.error("Inventory", "{}; retrying every second", problem());
}

Result<void> InventorySync::commit(Inventory changed) {
  if (auto written = write(changed); !written) return written;
  inventory_ = std::move(changed);
  view_ = nullptr;
  return {};
}

void InventorySync::changed() {
  is_unsaved_ = true;
  view_ = nullptr;
}

std::string InventorySync::problem() const {
  if (!save_error_.empty()) return "the inventory cannot be saved: " + save_error_;
  if (!parts_.is_coordinator || !inventory_.is_full()) return {};
  return "the inventory is full, so new machines are not recorded; forget those that no longer exist";
}

ClusterViewPtr InventorySync::view() const {
  ClusterViewPtr source = parts_.gossip_view();
  if (view_ == nullptr || source != view_source_) {
    view_ = std::make_shared<const ClusterView>(
        inventory_.complete(*source, parts_.clock.now(), parts_.clock.wall()));
    view_source_ = std::move(source);
  }
  return view_;
}

void InventorySync::cluster_changed(bool was_announced) {
  if (parts_.is_coordinator) return observe();
  if (was_announced) poll_at_ = {};
  request_when_due();
}

void InventorySync::tick() {
  const ClusterViewPtr members = parts_.gossip_view();
  if (parts_.is_coordinator) {
    observe();
    if (!members->detached)  // otherwise it is the coordinator that is away
      for (const std::string& name : inventory_.expire_ephemeral(parts_.clock.now())) {
        changed();
        parts_.forget_member(name);
      }
    announce_when_due();
  } else {
    inventory_.touch(*members, parts_.clock.wall());
    request_when_due();
  }
  if (is_unsaved_ || parts_.clock.now() - saved_at_ >= save_interval) save();
}

std::chrono::seconds InventorySync::spacing() const {
  return std::chrono::seconds(parts_.gossip_view()->members().size() / requests_per_second);
}

// ---------------------------------------------------------------- the coordinator

void InventorySync::observe() {
  const std::uint64_t before = inventory_.revision();
  const bool has_entered = inventory_.observe(*parts_.gossip_view(), parts_.services_of, parts_.clock.wall());
  inventory_.set_hostname(parts_.node_id, parts_.hostname);
  if (inventory_.revision() != before) changed();
  if (has_entered) save();  // at once: a machine that was listed must not be lost by a crash
}

void InventorySync::announce_when_due() {
  const Instant now = parts_.clock.now();
  if (announced_revision_ == inventory_.revision() || now - announced_at_ < spacing()) return;
  announced_revision_ = inventory_.revision();
  announced_at_ = now;
  parts_.announce();
}

Result<void> InventorySync::enrol(Machine joining) {
  const std::string name = joining.name;
  Inventory next = inventory_;
  if (auto enrolled = next.enrol(std::move(joining)); !enrolled) return enrolled;
  if (auto saved = commit(std::move(next)); !saved) return saved;
  // Gossip would otherwise keep the name for the address of the earlier machine.
  if (parts_.gossip_view()->find(name) != nullptr) parts_.forget_member(name);
  return {};
}

Result<void> InventorySync::drop(const std::string& name, Machine::State state) {
  Inventory next = inventory_;
  next.drop(name, state);
  return commit(std::move(next));
}

Result<Value> InventorySync::exchange(const std::string& worker, const Value& request) {
  const Value &since = request["since"], &hostname = request["hostname"], &lost = request["lost"];
  if (since.kind() != Value::Kind::integer || since.as_int() < 0 || !hostname.is_string() ||
      !lost.is_array() || lost.size() > max_returned)
    return fail(Errc::invalid_request, "body: expected the members since, hostname and lost");
  std::vector<Machine> returned;
  for (const Value& row : lost.as_array()) {
    Result<Machine> machine = Machine::read(row);
    if (!machine) return fail(std::move(machine.error()));
    returned.push_back(*std::move(machine));
  }
  if (inventory_.find(worker) == nullptr) observe();  // its request may overtake the news from gossip
  const std::uint64_t before = inventory_.revision();
  for (Machine& machine : returned) inventory_.recover(std::move(machine));
  inventory_.set_hostname(worker, hostname.as_string());
  if (inventory_.revision() != before) changed();
  return inventory_.changes(static_cast<std::uint64_t>(since.as_int()));
}

// ---------------------------------------------------------------- a worker

void InventorySync::request_when_due() {
  const Instant now = parts_.clock.now();
  const ClusterViewPtr members = parts_.gossip_view();
  const ClusterMember* const coordinator = coordinator_with_inventory(*members);
  if (coordinator == nullptr || is_requesting_ || now < not_before_) return;
  std::string instance(coordinator->tag("inst"));
  const bool is_synced = instance == synced_instance_;
  if (is_synced && lost_.empty() && now < poll_at_) return;
  Value lost = Value::array();
  for (; is_synced && !lost_.empty() && lost.size() < max_returned; lost_.pop_back())
    lost.push_back(lost_.back().document());
  const bool returns_entries = lost.size() > 0;
  const Value request{{"since", static_cast<std::int64_t>(is_synced ? inventory_.revision() : 0)},
                      {"hostname", parts_.hostname},
                      {"lost", std::move(lost)}};
  is_requesting_ = true;
  poll_at_ = now + poll_interval + spacing();
  parts_.send({.node = coordinator->id,
               .purpose = "inventory",
               .target = "/peer/inventory",
               .json = json::dump(request),
               .body_limit = StateDir::max_file_bytes},
              [this, instance = std::move(instance), returns_entries](const Result<std::string>& response) {
                is_requesting_ = false;
                const Result<void> taken = take_response(response);
                if (taken) {
                  synced_instance_ = instance;
                  return;
                }
                parts_.log.debug("Inventory", "not received: {}", taken.error().message());
                if (returns_entries) synced_instance_.clear();  // the next full copy shows again what is lost
                poll_at_ = {};
                not_before_ = parts_.clock.now() + retry_pause + spacing();
              });
}

/// Besides entries of the copy, members that went off before the coordinator was upgraded: it has never recorded them.
void InventorySync::find_lost(const std::vector<std::string>& of_copy) {
  lost_.clear();
  for (const std::string& name : of_copy) lost_.push_back(*inventory_.find(name));
  const ClusterViewPtr members = parts_.gossip_view();
  Inventory of_gossip;
  of_gossip.observe(*members, parts_.services_of, parts_.clock.wall());
  for (const ClusterMember& member : members->members()) {
    const Machine* const machine = of_gossip.find(member.id);
    if (machine == nullptr || member.is_living() || inventory_.find(member.id) != nullptr) continue;
    lost_.emplace_back(*machine).last_seen -= parts_.clock.now() - member.last_seen;
  }
}

Result<void> InventorySync::take_response(const Result<std::string>& response) {
  const Result<Value> changes = response ? json::parse(*response, inventory_limits) : fail(response.error());
  if (!changes) return fail(changes.error());
  Result<std::vector<std::string>> lost = inventory_.merge(*changes);
  if (!lost) return fail(std::move(lost.error()));
  if ((*changes)["complete"] == Value(true)) find_lost(*lost);
  if ((*changes)["machines"].size() > 0) changed();
  return {};
}

}  // namespace p2p
