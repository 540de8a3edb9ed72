#include "inventory/inventory_sync.hpp"

#include <algorithm>
#include <ctime>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "audit/audit_reader.hpp"
#include "base/json/json.hpp"
#include "base/threads/pool_job.hpp"
#include "net/addresses/host_port.hpp"
#include "state/cluster_keys.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

constexpr std::int64_t inventory_format = 1;
constexpr std::uint16_t usual_port = 8001;  // an audit record has only the port of the connection
constexpr std::size_t max_seed_records = 100'000, max_seed_bytes = std::size_t{1} << 30;

/// The writer; null when it is not alive. `table` may be null.
const ClusterMember* coordinator_with_inventory(const ClusterView& view, const AccessTablePtr& table) {
  const bool has_roster = table != nullptr && !table->roster.members.empty();
  const auto found = std::ranges::find_if(view.members(), [&](const ClusterMember& member) {
    return member.role() == "coordinator" && member.status == MemberStatus::alive &&
           (!has_roster || member.id == table->roster.members.front().node_id);
  });
  return found == view.members().end() ? nullptr : &*found;
}

bool are_all_hubs_off(const ClusterView& view, const AccessTablePtr& table) {
  const std::vector<AccessTable::Hub> hubs =
      table == nullptr ? std::vector<AccessTable::Hub>() : table->hubs();
  return !hubs.empty() && std::ranges::none_of(hubs, [&view](const AccessTable::Hub& hub) {
    const ClusterMember* const member = view.find(hub.node_id);
    return member != nullptr && member->is_living();
  });
}

Result<void> merge_journal(Inventory& inventory, const Result<Array>& entries, bool is_own_file) {
  if (!entries) return fail(entries.error());
  for (const Value& changes : *entries)
    if (auto merged = inventory.merge(changes, is_own_file); !merged) return fail(std::move(merged.error()));
  return {};
}

/// Returns whether a release without labels has written it.
Result<bool> merge_inventory_file(Inventory& inventory, std::string_view text,
                                  const std::string& cluster_id) {
  const Result<Array> entries = Journal::parse(text, InventorySync::route.response_limits);
  if (!entries) return fail(entries.error());
  const Value& document = entries->front();
  if (document["format"] != Value(inventory_format)) return fail(Errc::invalid_params, "unknown format");
  if (document["cluster_id"] != Value(cluster_id)) return false;  // the machine has joined another cluster
  if (auto merged = merge_journal(inventory, entries, true); !merged) return fail(std::move(merged.error()));
  return document["label_horizon"].is_null();
}

bool have_same_node_epochs(const AccessTablePtr& one, const AccessTablePtr& other) {
  return one == other ||
         (one != nullptr && other != nullptr &&
          std::ranges::equal(one->removed_nodes, other->removed_nodes, [](const auto& a, const auto& b) {
            return a.node_id == b.node_id && a.epoch.current == b.epoch.current;
          }));
}

/// Whether `changes` has only machines that have just joined, which `view` neither has nor gains.
bool leaves_view_alone(const Value& changes, const ClusterViewPtr& view) {
  return view != nullptr && changes["deleted"].size() == 0 &&
         std::ranges::all_of(changes["machines"].as_array(), [&view](const Value& row) {
           return row["last_seen"].as_int() == 0 && view->find(row["name"].as_string()) == nullptr;
         });
}

/// `completed` was made from `before`. Null unless only live members have changed since, as their tags do at each join.
ClusterViewPtr with_live_members(const ClusterView& completed, const ClusterView& before,
                                 const ClusterView& now) {
  const auto is_alike = [](const ClusterMember& a, const ClusterMember& b) {
    return a.id == b.id && a.status == b.status && a.tag("inst") == b.tag("inst") &&
           (a.is_living() || (a.tags == b.tags && a.incarnation == b.incarnation &&
                              a.status_since == b.status_since && a.via == b.via));
  };
  if (!std::ranges::equal(before.members(), now.members(), is_alike)) return nullptr;
  std::vector<ClusterMember> members;
  members.reserve(completed.members().size());
  completed.compare_with(now, [&members](const ClusterMember* live, const ClusterMember& known) {
    ClusterMember& member = members.emplace_back(live != nullptr && live->is_living() ? *live : known);
    member.hostname = known.hostname;
    member.labels = known.labels;
    member.is_ephemeral = known.is_ephemeral;
    member.is_dropped = known.is_dropped;
  });
  return std::make_shared<const ClusterView>(now.with_members(std::move(members)));
}

/// What an audit record says about the machine that is its object; nothing if it is not about enrolment.
std::optional<Machine::State> state_after_record(std::string_view line) {
  constexpr std::string_view key = R"("action":")";
  const std::size_t at = line.find(key);
  if (at == std::string_view::npos) return std::nullopt;
  line.remove_prefix(at + key.size());
  const std::string_view action = line.substr(0, line.find('"'));
  if (action == "node.join" || action == "certificate.renew") return Machine::State::dead;
  if (action == "node.forget") return Machine::State::forgotten;
  if (action == "node.remove") return Machine::State::removed;
  return std::nullopt;
}

/// The machine of a successful enrolment record, with the little that the record knows about it.
std::optional<Machine> machine_of_record(const std::string& line) {
  const std::optional<Machine::State> state = state_after_record(line);
  const Value record = json::parse(line).value_or(Value::object());
  Machine machine{.name = record["object"].get<std::string>("")};
  if (!state || record["outcome"] != Value("ok") || !is_node_id(machine.name)) return std::nullopt;
  machine.state = *state;
  if (machine.is_dropped()) return machine;
  const Result<HostPort> peer = split_host_port(record["peer"].get<std::string>(""), usual_port);
  const Result<Endpoint> endpoint = peer ? Endpoint::parse(peer->host, usual_port) : fail(peer.error());
  if (endpoint) machine.endpoint = endpoint->unmapped();
  std::tm time{};
  if (::strptime(record["ts"].get<std::string>("").c_str(), "%Y-%m-%dT%H:%M:%S", &time) == nullptr)
    return std::nullopt;
  machine.last_seen = WallTime(std::chrono::seconds(::timegm(&time)));
  machine.tags = {{"role", "worker"}, {"inst", std::string(Machine::unknown_instance)}, {"svc", "system"}};
  return machine;
}

}  // namespace

// ---------------------------------------------------------------- the file

Result<void> InventorySync::load() {
  loaded_at_ = saved_at_ = parts_.clock.now();
  const Result<Secret> text = parts_.state.read(parts_.file);
  if (!text && text.error().code() == Errc::not_found) return {};
  const Result<bool> stored =
      text ? merge_inventory_file(inventory_, text->reveal(), parts_.cluster_id) : fail(text.error());
  if (stored) {
    is_from_earlier_release_ = *stored;
    begin_journal_when_due();
    return {};
  }
  const std::string what = fmt::format(
      "{}: cannot be read ({})", (parts_.state.path() / parts_.file).native(), stored.error().message());
  if (parts_.is_coordinator)
    return fail(Errc::unavailable,
                what + "; delete it, and the workers will send their copy of the inventory");
  parts_.log.warn("Inventory", "{}; the coordinator's copy replaces it", what);
  return {};
}

void InventorySync::seed(const std::filesystem::path& audit_file) {
  if (is_from_earlier_release_) {
    if (auto cleared = inventory_.clear_reusable_names(parts_.clock.wall()); !cleared)
      parts_.log.warn("Inventory", "cannot sign labels: {}", cleared.error().message());
    changed();
  }
  // A file of its own, because it has to outlast a deleted inventory: the log does not say which machines are ephemeral.
  constexpr std::string_view marker = "inventory.seeded";
  if (parts_.state.read(marker)) return;
  const AuditPageQuery query{.limit = max_seed_records, .filter = [](std::string_view line) {
                               return state_after_record(line).has_value();
                             }};
  const Result<AuditPage> page = read_audit_page(audit_file, query, max_seed_bytes);
  if (!page || page->next != 0)
    parts_.log.warn("Inventory",
                    "{}; machines that are off may not be listed in the inventory until they return",
                    page ? "the inventory was created from the machines named in the audit log, but only the "
                           "newest part of that log was searched"
                         : "cannot create the inventory from the machines named in the audit log: " +
                               page.error().message());
  if (!page) return;
  for (const std::string& line : page->lines)  // the newest record of a name comes first, and decides
    if (std::optional<Machine> machine = machine_of_record(line)) inventory_.seed(*std::move(machine));
  changed();
  save();
  if (is_unsaved_) return;
  if (auto written = parts_.state.write(marker, "1\n"); !written)
    parts_.log.warn("Inventory",
                    "{}; this is harmless: the next start searches the audit log again for machines to add "
                    "to the inventory",
                    written.error().message());
}

std::string InventorySync::shared_text_of(const Inventory& inventory) {
  constexpr std::int64_t day = 24 * 3600;
  Value document = inventory.changes(0);
  Array rows = document["machines"].as_array();
  for (Value& row : rows)
    if (const std::int64_t seen = row["last_seen"].as_int(); row["state"] == Value("online") && seen > day)
      row.set("last_seen", seen - seen % day);
  return json::dump(document.set("machines", std::move(rows)));
}

std::string_view InventorySync::shared_changes() const {
  if (parts_.store == nullptr) return {};
  const StoredDocuments& all = parts_.store->documents();
  const auto whole = all.find(shared_name), changes = all.find(shared_changes_name);
  if (whole == all.end() || changes == all.end() || changes->second.revision < whole->second.revision)
    return {};
  return changes->second.text;
}

Result<void> InventorySync::adopt(std::string_view document) {
  if (auto merged = merge_journal(inventory_, Journal::parse(document, route.response_limits), false);
      !merged)
    return merged;
  adopted_changes_.clear();
  changed();
  return adopt_changes();
}

Result<void> InventorySync::adopt_changes() {
  const std::string_view all = shared_changes();
  if (!all.starts_with(adopted_changes_)) adopted_changes_.clear();
  if (const std::string_view added = all.substr(adopted_changes_.size()); !added.empty()) {
    const ClusterViewPtr before = view_;
    changed();
    const Result<Array> entries = Journal::parse(added, route.response_limits);
    if (auto merged = merge_journal(inventory_, entries, false); !merged) return merged;
    if (std::ranges::all_of(*entries,
                            [&before](const Value& each) { return leaves_view_alone(each, before); }))
      view_ = before;
    adopted_changes_ += added;
  }
  if (is_unsaved_) save_later();
  return save_error_.empty() ? Result<void>() : fail(Errc::unavailable, save_error_);
}

void InventorySync::begin_journal_when_due() {
  if (uses_journal_ || inventory_.machines().size() < min_for_journal) return;
  uses_journal_ = allow_journals(parts_.state);
  if (uses_journal_) poll_at_ = {};  // tells the writer
}

void InventorySync::check_own_permit() {
  const AccessTablePtr table = parts_.access_table ? parts_.access_table() : nullptr;
  const bool permits = table != nullptr && table->coordinators().size() > 1 &&
                       table->is_coordinator(parts_.node_id) && permits_databases(parts_.state);
  if (std::exchange(reports_permit_, permits) != permits) poll_at_ = {};  // tells the writer
}

bool InventorySync::has_reported_permit(std::string_view coordinator) const {
  const Machine* const machine = inventory_.find(coordinator);
  return machine != nullptr && machine->permits_databases;
}

bool InventorySync::all_read_journals() const {
  const AccessTablePtr table = parts_.access_table ? parts_.access_table() : nullptr;
  return uses_journal_ && table != nullptr &&
         std::ranges::all_of(table->coordinators(), [this](const auto& each) {
           const Machine* const machine = inventory_.find(each.node_id);
           return each.node_id == parts_.node_id || (machine != nullptr && machine->reads_journals);
         });
}

std::vector<AccessTable::SpentToken> InventorySync::series_uses() const {
  std::vector<AccessTable::SpentToken> all;
  for (const auto& [name, machine] : inventory_.machines())
    if (const auto& [series, number] = machine.token_use; !series.empty())
      all.push_back({.id = {},
                     .until = {},
                     .node_id = name,
                     .epoch = machine.labels.epoch,
                     .series = series,
                     .uses = number});
  return all;
}

/// A new writer may have entries that the store lacks, so it begins with all of them.
Result<void> InventorySync::share(const Inventory& inventory, const std::string& change) {
  // Each commit hashes all changes, and each whole document is parsed by all coordinators. This balances the two.
  const std::size_t room = (std::size_t{32} << 10) + 24 * inventory.machines().size();
  ControlStore& store = *parts_.store;
  if (!change.empty() && store.term() == shared_term_ && shared_changes().size() + change.size() < room &&
      all_read_journals())
    return store.commit(shared_changes_name, std::string(shared_changes()) + change + '\n');
  Result<void> committed = store.commit(shared_name, shared_text_of(inventory));
  if (committed) shared_term_ = store.term();
  return committed;
}

Result<WriteQueue::Write> InventorySync::prepare_write(const Inventory& inventory, bool is_whole) {
  begin_journal_when_due();
  const bool is_part =
      !is_whole && uses_journal_ && inventory.unsaved_count() < inventory.machines().size() / 2;
  std::string change = is_part ? json::dump(inventory.unsaved_changes()) : std::string(), whole;
  const bool appends = is_part && journal_.has_room(change.size());
  if (!appends)
    whole =
        json::dump(inventory.changes(0).set("format", inventory_format).set("cluster_id", parts_.cluster_id));
  if (whole.size() >= StateDir::max_file_bytes)
    return fail(Errc::too_large,
                "the inventory exceeds 16 MiB and cannot be saved; remove machines that no longer exist: "
                "p2p_admin forget NODE");
  if (auto committed = shares() ? share(inventory, change) : Result<void>(); !committed)
    return fail(std::move(committed.error()));
  if (!appends) saved_at_ = parts_.clock.now();
  return WriteQueue::Write(
      [&journal = journal_, appends, text = std::move(appends ? change : whole)]() mutable {
        return appends ? journal.append(std::move(text)) : journal.replace(std::move(text));
      });
}

Result<void> InventorySync::write(Inventory& inventory, bool is_whole) {
  if (auto earlier = WriteQueue::finish_all(); !earlier) return earlier;
  Result<WriteQueue::Write> prepared = prepare_write(inventory, is_whole);
  if (!prepared) return fail(std::move(prepared.error()));
  if (auto written = (*prepared)(); !written)
    return shares() ? parts_.store->saved(shared_name, written) : written;
  inventory.mark_saved();
  is_unsaved_ = false;
  save_error_.clear();
  return {};
}

void InventorySync::save() {
  if (auto written = write(inventory_, true); !written) note_failure(written.error());
}

void InventorySync::save_later(bool is_whole) {
  is_save_due_ = writes_.is_busy();
  if (is_save_due_) return;
  Result<WriteQueue::Write> prepared = prepare_write(inventory_, is_whole);
  if (!prepared) return note_failure(prepared.error());
  inventory_.mark_saved();  // after a failure the journal has no room, so that all is written again
  is_unsaved_ = false;
  writes_.push(*std::move(prepared), [this](const Result<void>& written) {
    if (!written) {
      note_failure(written.error());
      if (parts_.store != nullptr) (void)parts_.store->saved(shared_name, written);  // a writer steps down
      return;
    }
    save_error_.clear();
    if (is_save_due_ && is_unsaved_) save_later();
  });
}

void InventorySync::note_failure(const Error& error) {
  is_unsaved_ = true;
  if (is_store_error(error)) return;  // the next writer makes the same observations
  if (std::exchange(save_error_, error.message()).empty())
    parts_.log.error("Inventory", "{}; retrying every second",
                     make_problem(ProblemCode::inventory_not_saved, {save_error_}).reason);
}

Result<void> InventorySync::commit(Inventory changed) {
  if (parts_.store != nullptr && !parts_.store->may_write()) return fail(parts_.store->refusal());
  if (auto written = write(changed); !written) return written;
  inventory_ = std::move(changed);
  view_ = nullptr;
  return {};
}

void InventorySync::changed() {
  is_unsaved_ = true;
  view_ = nullptr;
}

std::vector<FeatureProblem> InventorySync::problems() const {
  if (!save_error_.empty()) return {make_problem(ProblemCode::inventory_not_saved, {save_error_})};
  if (!parts_.is_coordinator || !inventory_.is_full()) return {};
  return {make_problem(ProblemCode::inventory_full)};
}

ClusterViewPtr InventorySync::view() const {
  ClusterViewPtr source = parts_.peers.members();
  AccessTablePtr table = parts_.access_table ? parts_.access_table() : nullptr;
  if (!have_same_node_epochs(table, view_table_)) view_ = nullptr;
  if (view_ != nullptr && source != view_source_) view_ = with_live_members(*view_, *view_source_, *source);
  if (view_ == nullptr)
    view_ = std::make_shared<const ClusterView>(
        inventory_.complete(*source, parts_.clock.now(), parts_.clock.wall()));
  view_source_ = std::move(source);
  view_table_ = std::move(table);
  return view_;
}

void InventorySync::cluster_changed(bool was_announced) {
  if (parts_.is_coordinator) return observe();
  if (was_announced) poll_at_ = {};
  request_when_due();
}

void InventorySync::tick() {
  check_own_permit();
  begin_journal_when_due();
  const ClusterViewPtr members = parts_.peers.members();
  if (parts_.is_coordinator) {
    observe();
    current_at_ = parts_.clock.now();
    const bool lacks_hubs = are_all_hubs_off(*members, parts_.access_table ? parts_.access_table() : nullptr);
    if (!members->detached)  // otherwise it is the coordinator that is away
      for (const std::string& name :
           inventory_.expire_ephemeral(parts_.clock.now(), parts_.clock.wall(), lacks_hubs)) {
        changed();
        parts_.peers.forget(name);
      }
    announce_when_due();
  } else {
    inventory_.touch(*members, parts_.clock.wall());
    request_when_due();
  }
  if (const bool is_due = parts_.clock.now() - saved_at_ >= save_interval; is_due || is_unsaved_)
    save_later(is_due);
}

std::chrono::seconds InventorySync::spacing() const {
  return std::chrono::seconds(parts_.peers.members()->members().size() / requests_per_second);
}

// ---------------------------------------------------------------- the coordinator

void InventorySync::observe() {
  const std::uint64_t before = inventory_.revision();
  const bool has_entered =
      inventory_.observe(*parts_.peers.members(), parts_.services_of, parts_.clock.wall());
  inventory_.set_hostname(parts_.node_id, parts_.hostname);
  inventory_.set_issuer(parts_.node_id, issuer_);
  inventory_.set_reads_journals(parts_.node_id, uses_journal_);
  inventory_.set_permits_databases(parts_.node_id, reports_permit_);
  if (inventory_.revision() != before) changed();
  if (has_entered) save_later();  // at once: a machine that was listed must not be lost by a crash
}

void InventorySync::announce_when_due() {
  const Instant now = parts_.clock.now();
  if (announced_revision_ == inventory_.revision() || now - announced_at_ < spacing()) return;
  announced_revision_ = inventory_.revision();
  announced_at_ = now;
  parts_.peers.send_event(std::string(changed_event));
}

Result<void> InventorySync::enrol(Machine joining) {
  const std::string name = joining.name;
  if (parts_.store != nullptr && !parts_.store->may_write()) return fail(parts_.store->refusal());
  const ClusterViewPtr members = parts_.peers.members();
  const ClusterMember* const predecessor = members->find(name);
  if (predecessor != nullptr)
    joining.tags["inst"] = predecessor->tag("inst");  // gossip shows it for a moment longer
  const bool is_known = inventory_.find(name) != nullptr || predecessor != nullptr;
  Result<void> enrolled =
      inventory_.enrol(std::move(joining), parts_.clock.wall(), [this] { return write(inventory_); });
  if (is_known) view_ = nullptr;  // a new machine is not listed until it is online
  if (!enrolled) return enrolled;
  // Gossip would otherwise keep the name for the address of the earlier machine.
  if (parts_.peers.members()->find(name) != nullptr) parts_.peers.forget(name);
  return {};
}

Result<void> InventorySync::drop(const std::string& name, Machine::State state) {
  Inventory next = inventory_;
  next.drop(name, state, parts_.clock.wall());
  return commit(std::move(next));
}

Result<Value> InventorySync::exchange(const std::string& worker, const Value& request) {
  const Value &since = request["since"], &hostname = request["hostname"], &lost = request["lost"];
  if (since.kind() != Value::Kind::integer || since.as_int() < 0 || !hostname.is_string() ||
      !lost.is_array() || lost.size() > max_returned)
    return fail(Errc::invalid_request,
                "the coordinator refused a worker's request for the inventory, because the request is "
                "malformed; check that both nodes run the same release");
  std::vector<Machine> returned;
  for (const Value& row : lost.as_array()) {
    Result<Machine> machine = Machine::read(row);
    if (!machine) return fail(std::move(machine.error()));
    returned.push_back(*std::move(machine));
  }
  if (inventory_.find(worker) == nullptr) observe();  // its request may overtake the news from gossip
  const std::uint64_t before = inventory_.revision();
  for (const Machine& machine : returned) {
    inventory_.recover(machine);
    if (auto taken = inventory_.recover_labels(machine.name, machine.labels, parts_.clock.wall()); !taken)
      parts_.log.warn("Inventory", "cannot sign the labels of {}: {}", machine.name, taken.error().message());
  }
  inventory_.set_hostname(worker, hostname.as_string());
  inventory_.set_reads_journals(worker, request["reads_journals"] == Value(true));
  inventory_.set_permits_databases(worker, request["permits_databases"] == Value(true));
  if (const Value& issuer = request["issuer"]; issuer.is_string())
    inventory_.set_issuer(worker, issuer.as_string());
  if (inventory_.revision() != before) changed();
  return inventory_.changes(static_cast<std::uint64_t>(since.as_int()));
}

// ---------------------------------------------------------------- labels

LabelNotary InventorySync::notary() const {
  if (!parts_.signer) return {};
  return {.sign = [this](std::string_view machine, SignedLabels& labels) -> Result<void> {
            const ClusterCa* const ca = parts_.signer().ca;
            if (ca == nullptr) return fail(Errc::unavailable, "only the coordinator can change labels");
            return labels.sign(*ca, parts_.cluster_id, machine);
          },
          .is_genuine =
              [this](std::string_view machine, const SignedLabels& labels) {
                if (const auto known = verified_.find(machine);
                    known != verified_.end() && known->second == labels)
                  return true;
                const std::string* const ca = parts_.signer().ca_certificate;
                return ca != nullptr && labels.is_signed_by(*ca, parts_.cluster_id, machine);
              },
          .epoch_of =
              [this](std::string_view machine) {
                const AccessTablePtr table = parts_.access_table();
                return table == nullptr ? 0 : table->node_epoch(machine);
              }};
}

Result<std::vector<LabelledMachine>> InventorySync::change_labels(const LabelChange& change,
                                                                  bool is_dry_run) {
  return change_labels(std::span(&change, 1), is_dry_run);
}

Result<std::vector<LabelledMachine>> InventorySync::change_labels(std::span<const LabelChange> changes,
                                                                  bool is_dry_run) {
  observe();
  Inventory next = inventory_;
  std::vector<LabelledMachine> rows;
  for (const LabelChange& change : changes)
    for (const std::string& name : change.nodes) {
      const Machine* const machine = next.find(name);
      if (machine == nullptr || machine->is_dropped())
        return fail(Errc::node_not_found,
                    "no machine " + name.substr(0, 64) + " is in the inventory; nothing was changed",
                    Value{{"hint", "p2p_admin nodes"}});
      const Labels before = next.labels_of(*machine);
      Labels labels = change.set;
      labels.insert(before.begin(), before.end());
      for (const std::string& key : change.remove) labels.erase(key);
      if (labels.size() > max_labels)
        return fail(Errc::invalid_params,
                    fmt::format("{} would have {} labels, but the limit is {}; nothing was changed", name,
                                labels.size(), max_labels));
      rows.push_back({.node_id = name, .labels = labels, .is_changed = labels != before});
      if (machine->shares_name && !change.set.empty())
        rows.back().warning = fmt::format(
            "{0}: an earlier ephemeral machine of this name still has a valid "
            "certificate, and could use these labels; to revoke both "
            "machines: p2p_admin forget {0} --remove",
            name);
      if (is_dry_run) continue;
      // Also without a change: a machine that is off may hold labels that a restore has lost.
      if (auto set = next.set_labels(name, std::move(labels), parts_.clock.wall()); !set)
        return fail(set.error());
    }
  if (is_dry_run) return rows;
  if (auto saved = commit(std::move(next)); !saved) return fail(saved.error());
  announce_when_due();
  return rows;
}

Result<void> InventorySync::sign_labels_again() {
  Inventory next = inventory_;
  for (const auto& [name, machine] : inventory_.machines())
    if (!machine.is_dropped() && machine.labels.serial != 0)
      if (auto set = next.set_labels(name, inventory_.labels_of(machine), parts_.clock.wall()); !set)
        return set;
  return commit(std::move(next));
}

Result<void> InventorySync::take_own_labels(const Value& document) {
  const Result<SignedLabels> labels = SignedLabels::read(document);
  if (!labels) return fail(labels.error());
  if (parts_.is_coordinator) return fail(Errc::conflict, "a coordinator signs its own labels");
  const bool is_taken = inventory_.take_labels(parts_.node_id, *labels);
  changed();
  poll_at_ = not_before_ = {};
  request_when_due();
  if (is_taken) {
    Result<void> written = write(inventory_);
    if (!written) note_failure(written.error());
    return written;
  }
  return fail(Errc::conflict,
              "its copy of the inventory does not agree with the coordinator's yet; repeat the command");
}

// ---------------------------------------------------------------- a worker

void InventorySync::refresh(const std::function<void(bool)>& done) {
  not_before_ = {};
  await_refresh(parts_.clock.now(), done);
}

void InventorySync::await_refresh(Instant asked, const std::function<void(bool)>& done) {
  constexpr std::chrono::milliseconds longest_wait{3000}, time_to_find_writer{8000}, pause{5};
  if (parts_.is_coordinator || current_at_ >= asked) return done(true);
  const Instant now = parts_.clock.now();
  const bool may_respond =
      now - loaded_at_ < time_to_find_writer ||
      coordinator_with_inventory(*parts_.peers.members(), parts_.access_table()) != nullptr;
  if (!may_respond || now - asked >= longest_wait) return done(false);
  if (!is_requesting_) poll_at_ = {};
  request_when_due();
  parts_.loop->post_at(now + pause, [this, alive = std::weak_ptr(alive_), asked, done] {
    if (!alive.expired()) await_refresh(asked, done);
  });
}

void InventorySync::request_when_due() {
  const Instant now = parts_.clock.now();
  const ClusterViewPtr members = parts_.peers.members();
  const AccessTablePtr table = parts_.access_table ? parts_.access_table() : nullptr;
  const ClusterMember* const coordinator = coordinator_with_inventory(*members, table);
  if (coordinator == nullptr || coordinator->id == parts_.node_id || is_requesting_ || now < not_before_)
    return;
  std::string instance(coordinator->tag("inst"));
  // A new writer repeats revisions that the earlier one has not committed, and a new CA signs labels that were refused before.
  if (table != nullptr) instance += fmt::format(" {} {}", table->roster.serial, table->authority.serial);
  const bool is_synced = instance == synced_instance_;
  if (is_synced && lost_.empty() && now < poll_at_) return;
  Value lost = Value::array();
  const std::size_t returned = is_synced ? std::min(lost_.size(), max_returned) : 0;
  for (const Machine& machine : std::span(lost_).last(returned)) lost.push_back(machine.document());
  check_own_permit();
  Value request{{"since", static_cast<std::int64_t>(is_synced ? inventory_.revision() : 0)},
                {"hostname", parts_.hostname},
                {"lost", std::move(lost)}};
  if (!issuer_.empty()) request.set("issuer", issuer_);
  if (uses_journal_ && table != nullptr && table->is_coordinator(parts_.node_id))
    request.set("reads_journals", true);
  if (reports_permit_) request.set("permits_databases", true);
  is_requesting_ = true;
  requested_at_ = now;
  // Changes come in series. The regular polls are further apart than a connection is kept.
  PeerRoute this_request = route;
  this_request.keeps_connection = poll_at_ == Instant{};
  poll_at_ = now + poll_interval + spacing();
  parts_.peers.request(
      this_request, {.node = coordinator->id, .body = request},
      [this, instance = std::move(instance), returned](Result<Value> response) {
        const auto kept = std::make_shared<const Result<Value>>(std::move(response));
        verify_labels(*kept, [this, kept, instance, returned] { finish_request(*kept, instance, returned); });
      });
}

/// The first response has a signature for every machine, and a thousand of them would hold up the loop.
void InventorySync::verify_labels(const Result<Value>& changes, Job done) {
  const std::string* const ca = parts_.signer ? parts_.signer().ca_certificate : nullptr;
  if (!changes || ca == nullptr) return done();
  LabelsByMachine unverified = inventory_.unverified_labels(*changes);
  if (unverified.empty()) return done();
  run_on_pool(
      *parts_.loop, alive_,
      [all = std::move(unverified), certificate = *ca, cluster_id = parts_.cluster_id]() mutable {
        std::erase_if(all, [&](const auto& each) {
          return !each.second.is_signed_by(certificate, cluster_id, each.first);
        });
        return std::move(all);
      },
      [this, done = std::move(done)](LabelsByMachine genuine) mutable {
        verified_ = std::move(genuine);
        done();
        verified_.clear();
      });
}

void InventorySync::finish_request(const Result<Value>& response, const std::string& instance,
                                   std::size_t returned) {
  is_requesting_ = false;
  if (parts_.is_coordinator) return;  // it has become the writer meanwhile
  if (response) lost_.resize(lost_.size() - returned);
  const Result<void> taken = take_response(response);
  if (taken) {
    synced_instance_ = instance;
    current_at_ = requested_at_;
    // A standby may have to work with this copy after a crash.
    if (const AccessTablePtr table = parts_.access_table ? parts_.access_table() : nullptr;
        is_unsaved_ && table != nullptr && table->is_coordinator(parts_.node_id) && !table->uses_etcd())
      save_later();
    return;
  }
  parts_.log.debug(
      "Inventory",
      "cannot fetch the inventory from the coordinator, so this node keeps its own copy for now: {}",
      taken.error().message());
  if (returned > 0) synced_instance_.clear();  // the next full copy shows again what is lost
  poll_at_ = {};
  not_before_ = parts_.clock.now() + retry_pause + spacing();
}

/// Besides entries of the copy, members that the coordinator has never seen online, because it was off or not yet upgraded.
void InventorySync::find_lost(const std::vector<std::string>& of_copy) {
  // The copy no longer shows that these are ephemeral, so they are kept until they are sent.
  std::erase_if(lost_, [&](const Machine& machine) {
    const Machine* const now = inventory_.find(machine.name);
    return !machine.is_ephemeral || now == nullptr || now->is_ephemeral;
  });
  for (const std::string& name : of_copy) lost_.push_back(*inventory_.find(name));
  const ClusterViewPtr members = parts_.peers.members();
  Inventory of_gossip;
  of_gossip.observe(*members, parts_.services_of, parts_.clock.wall());
  for (const ClusterMember& member : members->members()) {
    const Machine* const machine = of_gossip.find(member.id);
    if (machine == nullptr || member.is_living()) continue;
    const Machine* const known = inventory_.find(member.id);
    if (known != nullptr && known->state != Machine::State::joining) continue;
    lost_.emplace_back(*machine).last_seen -= parts_.clock.now() - member.last_seen;
  }
}

/// After a merge of `rows`. A coordinator of an earlier release ignores what it gets back.
void InventorySync::find_lost_labels(const Value& rows) {
  for (const Value& row : rows.as_array()) {
    const Machine* const own = inventory_.find(row["name"].as_string());
    if (own == nullptr || own->is_dropped() || own->labels.signature.empty()) continue;
    if (own->labels.serial > static_cast<std::uint64_t>(row["labels"]["serial"].get<std::int64_t>(0)))
      lost_.push_back(*own);
  }
}

Result<void> InventorySync::take_response(const Result<Value>& changes) {
  if (!changes) return fail(changes.error());
  const bool is_complete = (*changes)["complete"] == Value(true);
  // A restored coordinator enters a live machine from gossip, which does not say that it is ephemeral.
  if (const Value& rows = (*changes)["machines"]; is_complete && rows.is_array())
    for (const Value& row : rows.as_array())
      if (const Machine* const own = inventory_.find(row["name"].get<std::string>(""));
          own != nullptr && own->is_ephemeral && !own->is_dropped() && row["ephemeral"] != Value(true))
        lost_.push_back(*own);
  Result<std::vector<std::string>> lost = inventory_.merge(*changes);
  if (!lost) return fail(std::move(lost.error()));
  if (is_complete) find_lost(*lost);
  find_lost_labels((*changes)["machines"]);
  if ((*changes)["machines"].size() > 0) is_unsaved_ = true;
  if (is_complete || !leaves_view_alone(*changes, view_)) view_ = nullptr;
  return {};
}

}  // namespace p2p
