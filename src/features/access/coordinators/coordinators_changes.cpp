// Coordinators: adding and removing them, and the recovery after the writer or the majority is lost.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "access/coordinators/coordinators.hpp"
#include "access/table/access_preview.hpp"
#include "access/table/change_outcome.hpp"
#include "etcd/etcd_program.hpp"
#include "state/cluster_keys.hpp"
#include "state/generation.hpp"
#include "state/restore_mark.hpp"

namespace p2p {
namespace {

// The protocol levels from which nodes tell a standby from the writer, and from which coordinators run etcd.

std::unexpected<Error> lacks_etcd(const std::string& machine) {
  return fail(Errc::conflict, "three or more coordinators need etcd, which is not installed on " + machine,
              Value{{"hint", fmt::format("on each coordinator, run: {}", install_etcd)}});
}

std::unexpected<Error> unfit_etcd(const std::string& machine, const std::string& problem) {
  return fail(Errc::conflict,
              fmt::format("three or more coordinators need etcd, but on {}, {}", machine, problem));
}

}  // namespace

Result<void> Coordinators::check_addition(const std::string& node_id, const JoinRequest* request) const {
  AccessTable trial = *parts_.store.table();
  if (auto added = trial.add_coordinator(own_entry(), node_id, {}); !added) return added;
  if (trial.authority.is_rotating())
    return fail(Errc::conflict, "no coordinator can join while the CA is being replaced",
                Value{{"hint", "first run: p2p_admin keys rotate ca --finish"}});
  const bool has_journals = trial.has_series() || parts_.etcd->all_read_journals();
  const bool has_databases = state_format(parts_.node.state) >= databases_format;
  if (request != nullptr &&
      ((has_journals && !request->reads_journals) || (has_databases && !request->permits_databases)))
    return fail(Errc::conflict,
                node_id +
                    " runs or may return to an earlier release, which cannot read this cluster's state; "
                    "upgrade it and run `p2p_admin upgrade finish` first; the join token is still valid");
  if (!trial.uses_etcd()) return {};
  // etcd starts with this node's stores of services, which then replace those of the standby.
  const Value report = parts_.node.view.own_problems();
  for (const Value& problem : report["problems"].as_array())
    if (!is_shared() && problem["kind"] == Value("store"))
      return fail(Errc::conflict, "a third coordinator cannot join yet: " + problem["reason"].as_string());
  if (parts_.etcd->program().empty()) return lacks_etcd(parts_.node.facts.node_id);
  const std::string own = parts_.etcd->version();
  if (const std::string problem = etcd_version_problem(own); !problem.empty())
    return unfit_etcd(parts_.node.facts.node_id, problem);
  if (request == nullptr) return {};
  if (!request->has_etcd) return lacks_etcd(node_id + "; the join token is still valid");
  if (request->etcd_version)
    if (const std::string problem = etcd_version_problem(*request->etcd_version, own, is_shared());
        !problem.empty())
      return unfit_etcd(node_id, problem + "; the join token is still valid");
  return {};
}

Result<void> Coordinators::add(const AccessTable::SpentToken& use, const Endpoint& address) {
  return parts_.control.spend_token(use, [&](AccessTable& table) {
    return table.add_coordinator(own_entry(), use.node_id, address.text());
  });
}

/// A removed member is cut off at once, and the others must then still be enough to take it out of etcd.
Result<void> Coordinators::check_removal(const std::string& node_id) const {
  const AccessTablePtr table = parts_.store.table();
  if (!is_shared() || !table->is_coordinator(node_id)) return {};
  const std::size_t members = table->coordinators().size(), needed = parts_.etcd->majority();
  if (members == AccessTable::Roster::min_for_etcd) return parts_.etcd->give_up_records(node_id);
  std::vector<std::string> remaining = voters();
  std::erase(remaining, node_id);
  if (remaining.size() >= needed) return {};
  return fail(Errc::conflict,
              fmt::format("without {}, only {} coordinators would vote, but {} are needed", node_id,
                          remaining.size(), needed),
              Value{{"hint", "first start or remove those that are off: p2p_admin coordinators"}});
}

Result<HandoverResponse> Coordinators::hand_over(const std::optional<std::string>& from) {
  if (!is_shared())
    return fail(
        Errc::conflict, "only three or more coordinators elect their writer",
        Value{{"hint",
               "to replace the writer by its standby, stop it, and run: p2p_admin coordinators recover"}});
  const std::string& self = parts_.node.facts.node_id;
  if (from && *from != self) return HandoverResponse{*from};
  std::vector<std::string> others = voters();
  std::erase(others, self);
  // By chance, so that two coordinators with full disks do not hand over to each other for ever.
  if (others.empty() || !parts_.etcd->hand_over(others[parts_.node.random.next() % others.size()]))
    return fail(Errc::conflict, "no other coordinator could take over from " + self,
                Value{{"hint", "p2p_admin coordinators"}});
  return HandoverResponse{self};
}

// ---------------------------------------------------------------- recovery

Result<void> Coordinators::check_recovery() const {
  const Leadership& leadership = parts_.node.leadership;
  if (is_shared() && (!parts_.etcd->is_down() || !with_majority_.empty()))
    return fail(
        Errc::conflict,
        with_majority_.empty()
            ? "a majority of the coordinators is running, or has only just stopped responding, so there is "
              "nothing to recover"
            : with_majority_ + " reaches a majority of the coordinators, so there is nothing to recover",
        Value{{"hint", "to remove a lost coordinator: p2p_admin coordinators rm NODE"}});
  if (leadership.check_may_write())
    return fail(Errc::conflict,
                parts_.node.facts.node_id + " is the writer already, so there is nothing to recover");
  if (!leadership.is_standby()) return fail(leadership.not_leader());
  if (const std::string& writer = leadership.coordinators().front(); !is_shared() && is_alive(writer))
    return fail(Errc::conflict, "the writer " + writer + " is running, or has only just stopped responding",
                Value{{"hint", "stop it, and wait until 'p2p_admin coordinators' shows it as off"}});
  return {};
}

/// The others may have newer tables, or a majority that this node is cut off from.
void Coordinators::recover(const RecoveryRequest& request, AccessDone<RecoveryResponse> done,
                           const Preview& preview) {
  with_majority_.clear();
  // After a start or a failure, it takes a few seconds to know that no majority forms.
  if (is_shared() && !parts_.etcd->has_majority() && !parts_.etcd->is_down()) {
    parts_.node.loop.post_at(parts_.node.clock.now() + std::chrono::milliseconds(250),
                             [this, request, preview, done = std::move(done)]() mutable {
                               recover(request, std::move(done), preview);
                             });
    return;
  }
  if (auto possible = check_recovery(); !possible) return done(fail(std::move(possible.error())));
  if (!is_shared()) return replace_others(request, std::move(done), preview);
  ask_all(parts_.node.peers, partners(), [this, request, preview, done = std::move(done)]() mutable {
    if (auto possible = check_recovery(); !possible) return done(fail(std::move(possible.error())));
    replace_others(request, std::move(done), preview);
  });
}

std::string Coordinators::recovery_warning() const {
  return recovery_.text(parts_.node.facts.node_id, parts_.store.table()->roster.term,
                        parts_.node.clock.wall());
}

Result<RecoveryDismissal> Coordinators::dismiss_recovery_warning(const Preview& preview) {
  const bool has_warning = !recovery_warning().empty();
  if (preview && has_warning)
    preview->add("coordinator " + parts_.node.facts.node_id, "warning", recovery_warning(), Value());
  if (auto saved = has_warning && !preview ? recovery_.dismiss() : Result<void>(); !saved)
    return fail(saved.error());
  return RecoveryDismissal{parts_.node.facts.node_id, has_warning};
}

/// Before this node becomes the writer, so that no schedule starts first and a crash loses neither mark. If the recovery fails, the
/// scheduler drops its mark once it has caught up with a writer.
Result<void> Coordinators::mark_recovery(bool pauses_schedules) {
  NodeContext& node = parts_.node;
  if (auto saved = recovery_.save(parts_.store.table()->roster.term, node.clock.wall(), may_lack_writes());
      !saved)
    return saved;
  if (!pauses_schedules) return {};
  return node.state.write(restore_mark_file, fmt::format("{}{}", recovery_mark_prefix, node.random.next()));
}

/// With a second gossip key in the same version, AccessControl::resume finishes the key change after a crash.
Result<void> Coordinators::take_over(AccessTable& table) const {
  NodeContext& node = parts_.node;
  table.gossip_keys = {table.gossip_keys.front(), std::string(random_key(node.random).reveal())};
  AccessControl::retire_signing_key(table, node.clock.wall());
  return table.recover_with(node.facts.node_id, node.clock.wall());
}

Result<RecoveryResponse> Coordinators::preview_recovery(bool pauses_schedules,
                                                        Differences& differences) const {
  const NodeContext& node = parts_.node;
  const std::string& self = node.facts.node_id;
  differences.add("coordinator " + self, "writer", false, true);
  const auto edit = [this](AccessTable& table) {
    parts_.enrolment->revoke_all_tokens(table);
    return take_over(table);
  };
  if (auto possible =
          preview_access_edit(*parts_.store.table(), edit, *parts_.enrolment, node.clock.wall(), differences);
      !possible)
    return fail(possible.error());
  if (pauses_schedules) differences.add("all schedules", "paused", Value(), true);
  return RecoveryResponse{self,
                          node.leadership.other_coordinators(),
                          {},
                          outdated_copy_text(self, may_lack_writes()),
                          pauses_schedules};
}

void Coordinators::replace_others(const RecoveryRequest& request, AccessDone<RecoveryResponse> done,
                                  const Preview& preview) {
  if (auto allowed = request.accept.check(parts_.stores->recovery_risks()); !allowed)
    return done(fail(allowed.error()));
  const bool pauses_schedules = request.pauses_schedules;
  if (preview) return done(preview_recovery(pauses_schedules, *preview));
  NodeContext& node = parts_.node;
  const std::string& self = node.facts.node_id;
  const std::vector<std::string> others = node.leadership.other_coordinators();
  const std::string warning = outdated_copy_text(self, may_lack_writes());
  const bool was_shared = is_shared();
  if (auto raised = raise_generation(node.state, node.clock.wall()); !raised)
    return done(fail(raised.error()));
  // The lost coordinators may have accepted any of the tokens.
  if (auto voided = parts_.enrolment->forget_tokens(); !voided) return done(fail(std::move(voided.error())));
  if (auto marked = mark_recovery(pauses_schedules); !marked) return done(fail(marked.error()));
  const Result<void> promoted = parts_.store.change([this](AccessTable& table) { return take_over(table); });
  if (!promoted) return done(fail(promoted.error()));
  parts_.table.changed(true);  // also merges the tables that have diverged
  parts_.control.forget_removed(node.peers.members());
  parts_.control.replace_retired_signing_key();
  if (auto issued = was_shared ? parts_.etcd->reissue_all() : Result<void>(); !issued)
    node.log.warn("Access",
                  "the deployments could not be given a new version: {}; if a removed coordinator has "
                  "changed them, check them with: p2p_admin deploy ls",
                  issued.error().message());
  parts_.control.rotate_key(KeyRotationRequest::Key::gossip, [self, others, warning, pauses_schedules,
                                                              done = std::move(done)](
                                                                 Result<AccessChange> rotated) mutable {
    if (!rotated)
      return done(fail(partly_done(
          rotated.error(),
          fmt::format(
              "{} is the writer, but the gossip key is still known to {}; run: p2p_admin keys rotate gossip",
              self, fmt::join(others, ", ")))));
    for (const std::string& other : others) std::erase(rotated->confirmations.unreachable, other);
    done(RecoveryResponse{self, others, rotated->confirmations, warning, pauses_schedules});
  });
}

}  // namespace p2p
