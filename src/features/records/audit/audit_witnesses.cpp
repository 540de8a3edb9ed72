#include "records/audit/audit_witnesses.hpp"

#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>

#include "base/secrets/digest.hpp"
#include "base/time/backoff.hpp"

namespace p2p {
namespace {

// Every node reports to the coordinator, which thus gets at most ten reports per second; the others get far fewer.
constexpr std::chrono::milliseconds coordinator_spacing_per_node{100}, spacing_per_node{10};
// Each report makes a witness write a file, which would be most of the cost of the short commands of a playbook.
constexpr std::chrono::seconds routine_spacing{60};
// Only timeouts lengthen the pause: such a witness may be overloaded, and still store the reports that were given up.
constexpr Backoff<std::chrono::seconds> retries{std::chrono::seconds(5), std::chrono::seconds(60)};

bool is_coordinator_member(const ClusterMember& member) { return member.role() == "coordinator"; }

/// Coordinators come first.
std::vector<const ClusterMember*> rank_witnesses(const ClusterView& view, const std::vector<Digest>& hashes,
                                                 const std::string& node_id) {
  std::vector<std::tuple<bool, bool, Digest, const ClusterMember*>> order;
  order.reserve(hashes.size());
  for (std::size_t i = 0; i < hashes.size(); ++i) {
    const ClusterMember& member = view.members()[i];
    if (member.id == node_id || !member.is_node() || member.is_dropped) continue;
    order.emplace_back(!is_coordinator_member(member), member.is_ephemeral || member.dials_out(), hashes[i],
                       &member);
  }
  std::ranges::sort(order);
  std::vector<const ClusterMember*> ranked(order.size());
  std::ranges::transform(order, ranked.begin(), [](const auto& entry) { return std::get<3>(entry); });
  return ranked;
}

}  // namespace

void AuditWitnesses::follow_cluster() {
  ClusterViewPtr view = parts_.peers.machines();
  if (view == ranked_view_) return;
  std::vector<Digest> hashes;
  hashes.reserve(view->members().size());
  view->compare_with(*ranked_view_, [&](const ClusterMember* before, const ClusterMember& member) {
    hashes.push_back(before != nullptr
                         ? hashes_[static_cast<std::size_t>(before - ranked_view_->members().data())]
                         : sha256(parts_.peers.self() + ' ' + member.id));
  });
  hashes_ = std::move(hashes);
  ranked_ = rank_witnesses(*view, hashes_, parts_.peers.self());
  ranked_view_ = std::move(view);
  std::erase_if(witnesses_, [&](const auto& entry) {
    return !entry.second.is_requesting && ranked_view_->find(entry.first) == nullptr;
  });
}

std::vector<std::string> AuditWitnesses::choose(std::size_t wanted, bool with_missing) {
  follow_cluster();
  std::vector<std::string> ids;
  for (const ClusterMember* member : ranked_) {
    if (wanted == 0 && !is_coordinator_member(*member)) break;
    if (!member->is_living() && !(with_missing && member->is_missing())) continue;
    Witness& witness = witnesses_[member->id];
    if (member->is_living() && witness.instance != member->tag("inst")) {  // it may have lost its files
      witness.instance = member->tag("inst");
      witness.is_of_older_release = false;
      witness.not_before = {};
      witness.is_planned = false;
      witness.settled.push_back({parts_.installation, std::exchange(witness.told, {})});
    }
    if (witness.is_of_older_release) continue;
    ids.push_back(member->id);
    if (!is_coordinator_member(*member)) --wanted;
  }
  return ids;
}

bool AuditWitnesses::has_news(const Witness& witness) const {
  return witness.told != parts_.head() || !witness.settled.empty() ||
         (witness.heads.size() < max_audit_heads && std::ranges::any_of(missing_, [&](const AuditHead& head) {
            return std::ranges::count(witness.heads, head) == 0;
          }));
}

std::chrono::milliseconds AuditWitnesses::spacing_for(const ClusterMember& witness) const {
  const auto per_node = is_coordinator_member(witness) ? coordinator_spacing_per_node : spacing_per_node;
  return std::max(spacing, per_node * static_cast<int>(ranked_.size()));
}

/// Zero in a small cluster. It uses the end of the hash, because chosen witnesses have hashes that begin alike.
std::chrono::milliseconds AuditWitnesses::delay_for(const ClusterMember& witness) const {
  const Digest& hash = hashes_[static_cast<std::size_t>(&witness - ranked_view_->members().data())];
  return (spacing_for(witness) - spacing) * hash.back() / 256;
}

void AuditWitnesses::tick() {
  const Instant now = parts_.executor.clock().now();
  bool has_prompt_witness = false;
  for (const std::string& id : choose(count, false)) {
    Witness& witness = witnesses_[id];
    const ClusterMember& member = *ranked_view_->find(id);
    const bool is_prompt =
        !is_coordinator_member(member) && !witness.has_failed && !std::exchange(has_prompt_witness, true);
    const bool may_wait = parts_.last_urgent && witness.told.seq >= parts_.last_urgent() &&
                          witness.settled.empty() && missing_.empty() &&
                          now < witness.told_at + routine_spacing;
    if (may_wait || !has_news(witness)) continue;
    if (!std::exchange(witness.is_planned, true) && !is_prompt)
      witness.not_before = std::max(witness.not_before, now + delay_for(member));
    if (now >= witness.not_before) report(id);
  }
}

void AuditWitnesses::flush(std::function<void()> done) {
  const auto finish = [last = std::make_shared<std::function<void()>>(std::move(done))] {
    if (*last) std::exchange(*last, nullptr)();
  };
  parts_.executor.post_at(parts_.executor.clock().now() + stop_timeout, finish);
  const std::vector<std::string> ids = choose(count, false);
  when_responded(ids, [this, ids, finish] {
    for (const std::string& id : ids)
      if (has_news(witnesses_[id])) report(id);
    when_responded(ids, finish);
  });
}

/// Mostly only reads, so that checking all nodes at once does not make the coordinator write a file for each.
void AuditWitnesses::ask(std::function<void(AuditTestimony)> done) {
  const std::vector<std::string> regular = choose(count, false);
  std::vector<std::string> ids = choose(asked, false);
  for (const std::string& id : ids) {
    if (witnesses_[id].told.seq == 0 && std::ranges::count(regular, id) > 0)
      report(id);
    else
      send(id, {.head = {.installation = parts_.installation, .link = {}}});
  }
  when_responded(ids, [this, ids, done = std::move(done)] { done(testimony(ids)); });
}

AuditTestimony AuditWitnesses::testimony(const std::vector<std::string>& ids) {
  AuditTestimony found;
  for (const std::string& id : choose(count, true))
    if (std::ranges::count(ids, id) == 0 || !witnesses_[id].has_responded) found.unreachable.push_back(id);
  found.has_other_nodes = !ranked_.empty();
  for (const std::string& id : ids) {
    const Witness& witness = witnesses_[id];
    const std::size_t before = found.heads.size();
    for (const AuditHead& head : witness.heads) {
      if (head.installation == parts_.installation)
        found.heads.push_back({.link = head.link, .witness = id});
      else if (std::ranges::count(witness.settled, head) == 0)
        found.knows_earlier_installation = true;
    }
    if (witness.has_responded && found.heads.size() > before) found.witnesses.push_back(id);
  }
  for (const AuditHead& head : missing_) found.heads.push_back({.link = head.link, .witness = "a witness"});
  std::ranges::sort(found.witnesses);
  std::ranges::sort(found.unreachable);
  return found;
}

void AuditWitnesses::settle(const std::vector<AuditLink>& links) {
  const auto is_settled = [&](const AuditHead& head) { return std::ranges::count(links, head.link) > 0; };
  std::erase_if(missing_, is_settled);
  for (auto& [id, witness] : witnesses_) {
    const std::size_t before = witness.settled.size();
    for (const AuditHead& head : witness.heads)
      if (is_settled(head) && head.link != witness.told && std::ranges::count(witness.settled, head) == 0)
        witness.settled.push_back(head);
    if (witness.settled.size() > before) report(id);  // now, since `tick` does not reach former witnesses
  }
}

/// A head that this process has reported needs no search: its chain continues in memory, whatever happens to the files.
void AuditWitnesses::report(const std::string& id) {
  const Witness& witness = witnesses_[id];
  AuditHeads settled = witness.settled;
  settled.resize(std::min(settled.size(), max_audit_heads - 1));
  settled.push_back({parts_.installation, witness.told});
  send(id,
       {.head = {parts_.installation, parts_.head()}, .settled = std::move(settled), .missing = missing_});
}

void AuditWitnesses::send(const std::string& id, const AuditReport& report) {
  if (std::exchange(witnesses_[id].is_requesting, true)) return;
  parts_.peers.request(route, {.node = id, .body = report.document(), .purpose = "audit"},
                       [this, id, told = report.head.link](const Result<Value>& response) {
                         take_response(id, told, response);
                         for (const auto& done : std::exchange(witnesses_[id].waiting, {})) done();
                       });
}

void AuditWitnesses::take_response(const std::string& id, const AuditLink& told, const Result<Value>& body) {
  Witness& witness = witnesses_[id];
  const Instant now = parts_.executor.clock().now();
  Result<AuditHeads> heads = body ? read_audit_heads((*body)["heads"]) : fail(body.error());
  witness.is_requesting = false;
  witness.has_responded = heads.has_value();
  witness.has_failed = !heads;
  if (!heads) {
    witness.is_of_older_release = heads.error().code() == Errc::not_found;
    witness.not_before = now + retries.pause(witness.timeouts);
    witness.timeouts = heads.error().code() == Errc::timeout ? witness.timeouts + 1 : 0;
    if (heads.error().code() == Errc::unavailable)  // it responds, but cannot store the head
      return parts_.log.warn(
          "Audit",
          "cannot store the hash of this node's latest audit record on node {}: {}; this node will retry", id,
          heads.error().message());
    return parts_.log.debug(
        "Audit",
        "cannot store the hash of this node's latest audit record on node {}: {}; this node will retry", id,
        heads.error().message());
  }
  witness.timeouts = 0;
  witness.heads = *std::move(heads);
  const auto is_gone = [&](const AuditHead& head) {
    return head.link == told || std::ranges::count(witness.heads, head) == 0;
  };
  std::erase_if(witness.settled, is_gone);
  std::erase_if(witness.searched, is_gone);
  if (told.seq > 0) {
    const ClusterMember* const member = ranked_view_->find(id);
    witness.told = told;
    witness.told_at = now;
    witness.not_before = now + (member != nullptr ? spacing_for(*member) : spacing);
    witness.is_planned = false;
  }
  search_log(id);
}

/// Looks for the heads that the witness has from before this process.
void AuditWitnesses::search_log(const std::string& id) {
  Witness& witness = witnesses_[id];
  AuditHeads unknown;
  for (const AuditHead& head : witness.heads)
    if (head != AuditHead{parts_.installation, witness.told} &&
        std::ranges::count(witness.searched, head) == 0)
      unknown.push_back(head);
  if (unknown.empty()) return;
  const bool is_accepted = parts_.executor.run_blocking([this, id, unknown] {
    for (const AuditHead& head : unknown)
      parts_.executor.post([this, id, head, is_found = parts_.contains(head.link)] {
        take_search_result(id, head, is_found);
      });
  });
  if (is_accepted) std::ranges::copy(unknown, std::back_inserter(witness.searched));
}

void AuditWitnesses::take_search_result(const std::string& id, const AuditHead& head, bool is_found) {
  Witness& witness = witnesses_[id];
  if (std::ranges::count(witness.heads, head) == 0 || std::ranges::count(witness.settled, head) > 0)
    return;  // it was settled during the search
  if (is_found) return witness.settled.push_back(head);
  if (head.installation != parts_.installation || std::ranges::count(missing_, head) > 0 ||
      missing_.size() == max_audit_heads)
    return;
  missing_.push_back(head);
  parts_.log.warn("Audit",
                  "node {} has the hash of record {} of this node's audit log, but the log lacks that "
                  "record, so audit records may have been "
                  "deleted; run: p2p_admin audit verify",
                  id, head.link.seq);
}

void AuditWitnesses::when_responded(const std::vector<std::string>& ids, std::function<void()> done) {
  auto left = std::make_shared<std::size_t>(1);
  const auto one_less = [left, done = std::move(done)] {
    if (--*left == 0) done();
  };
  for (const std::string& id : ids) {
    if (!witnesses_[id].is_requesting) continue;
    ++*left;
    witnesses_[id].waiting.emplace_back(one_less);
  }
  one_less();
}

}  // namespace p2p
