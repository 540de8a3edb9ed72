#include "notify/ledger_sharing.hpp"

#include <algorithm>

#include "base/files/disk_wait.hpp"
#include "feature/job_spec.hpp"
#include "fleet/conditional_write.hpp"
#include "model/value_text.hpp"
#include "notify/cluster_files.hpp"

namespace p2p {
namespace {

constexpr PeerRoute ledger_route{.verb = "POST",
                                 .pattern = "/peer/notify/queue",
                                 .scope = "admin:nodes",
                                 .max_request = StateDir::max_file_bytes,
                                 .timeout = std::chrono::seconds(3),
                                 .keeps_connection = true};
constexpr std::chrono::seconds partner_silence{10};
/// For a coordinator that restarts its own machine, and so cannot say when its job gives up.
constexpr std::chrono::minutes longest_own_restart{10};

}  // namespace

LedgerSharing::LedgerSharing(NotifyContext& node, NotifyLedger& ledger) : node_(node), ledger_(ledger) {
  node.peers.handle(ledger_route, [this](const PeerCall& call, NodeDone reply) { reply(receive(call)); });
}

void LedgerSharing::tick() {
  const Instant now = node_.clock.now();
  if (std::exchange(ticked_at_, now) < now - partner_silence) awake_since_ = now;
  flush();
}

void LedgerSharing::flush(Job done) {
  sync_file();
  fan_out(
      node_.loop, node_.leadership.other_coordinators(), {},
      [this](std::size_t, const std::string& id, NodeDone pushed) { push(id, std::move(pushed)); },
      [this, done = std::move(done)](const std::vector<FanOutRow>&) mutable {
        writes_.after_writes([done = std::move(done)](const Result<void>&) mutable { done(); });
      });
}

Result<void> LedgerSharing::load_file() {
  const Result<Secret> file = node_.state.read(notify_queue_file.file_name());
  if (!file && file.error().code() != Errc::not_found) return fail(file.error());
  const std::string_view text = file ? file->reveal() : std::string_view();
  if (!text.empty() && text != file_text_)
    if (auto merged = ledger_.merge(json::parse(text).value_or(Value())); !merged) return merged;
  file_text_ = text;
  return {};
}

void LedgerSharing::sync_file() {
  if (writes_.is_busy()) {
    if (queued_change_ != ledger_.changes() && check_disk_responds()) write_file();
  } else if (!is_changed()) {
    if (file_text_.empty() || !node_.leadership.is_networked()) saved_ = load_file();
    saved_change_ = ledger_.changes();
  } else {
    ledger_.prune();
    if (Result<void> loaded = load_file())
      write_file();
    else
      saved_ = std::move(loaded);
  }
}

void LedgerSharing::write_file() {
  std::string text = json::dump(ledger_.changes_after(0));
  if (text.size() > StateDir::max_file_bytes) {
    saved_ = fail(Errc::too_large, "it is larger than 16 MiB");
    return;
  }
  Secret expected(std::exchange(file_text_, text));
  queued_change_ = ledger_.changes();
  writes_.push(write_if_unchanged(node_.state, notify_queue_file.file_name(), std::move(expected),
                                  Secret(std::move(text))),
               [this, change = queued_change_](const Result<void>& written) {
                 if (written) saved_change_ = change;
                 if (written || written.error().code() != Errc::conflict)
                   saved_ = written;  // else the next tick merges the file
               });
}

Result<void> LedgerSharing::check_saved(std::uint64_t change) const {
  if (!saved_ || saved_change_ >= change) return saved_;
  return fail(Errc::unavailable, "the notification is being saved", Value{{"reason", "being_saved"}});
}

void LedgerSharing::push(const std::string& id, NodeDone done) {
  Partner& partner = partners_[id];
  const std::vector<std::string> machines = node_.jobs->machines_in_maintenance();
  Value body{{"for", partner.instance},
             {"entries", partner.instance.is_null() ? Value() : ledger_.changes_after(partner.confirmed)},
             {"leader", node_.leadership.is_leader()},
             {"maintenance", Array(machines.begin(), machines.end())}};
  node_.peers.request(ledger_route, {.node = id, .body = std::move(body)},
                      [&partner, asked = partner.instance, change = ledger_.changes(),
                       done = std::move(done)](Result<Value> response) mutable {
                        partner.instance = response.value_or(Value())["instance"];
                        partner.confirmed = response && partner.instance == asked ? change : 0;
                        done(std::move(response));
                      });
}

/// Changes that were meant for an earlier process are incomplete. The response makes the other node send everything.
Result<Value> LedgerSharing::receive(const PeerCall& call) {
  if (std::ranges::count(node_.leadership.other_coordinators(), call.from.subject) == 0)
    return fail(Errc::forbidden, "only coordinators exchange notifications");
  if (call.body["for"] == Value(node_.facts.instance)) {
    if (auto merged = ledger_.merge(call.body["entries"]); !merged) return fail(merged.error());
    Partner& partner = partners_[call.from.subject];
    partner.heard_at = node_.clock.now();
    partner.is_leader = call.body["leader"] == Value(true);
    partner.maintenance.clear();
    for (std::size_t i = 0; i < call.body["maintenance"].size(); ++i)
      partner.maintenance.insert(plain_text(call.body["maintenance"][i]));
  }
  return Value{{"instance", node_.facts.instance}};
}

bool LedgerSharing::is_sender() const {
  const bool is_leader = node_.leadership.is_leader();
  if (!is_leader && (!node_.leadership.is_networked() || !node_.leadership.is_standby())) return false;
  const Instant recently = node_.clock.now() - partner_silence;
  return std::ranges::all_of(node_.leadership.other_coordinators(), [&](const std::string& id) {
    const auto found = partners_.find(id);
    // After a start or a pause, first learn what the others have sent meanwhile.
    if (found == partners_.end() || found->second.heard_at < recently) return awake_since_ < recently;
    return is_leader || (!found->second.is_leader && node_.facts.node_id < id);
  });
}

std::set<std::string> LedgerSharing::in_maintenance() const {
  const std::vector<std::string> own = node_.jobs->machines_in_maintenance();
  std::set<std::string> all(own.begin(), own.end());
  for (const auto& [id, partner] : partners_)
    if (partner.heard_at >
        node_.clock.now() - (partner.maintenance.contains(id) ? longest_own_restart : partner_silence))
      all.insert(partner.maintenance.begin(), partner.maintenance.end());
  return all;
}

}  // namespace p2p
