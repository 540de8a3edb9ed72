#include "access/access.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "access/tokens/token_keys.hpp"
#include "access/users/rule_texts.hpp"
#include "access/users/user_texts.hpp"
#include "net/addresses/host_port.hpp"

namespace p2p {
namespace {

constexpr std::chrono::hours first_login_lifetime{1};

std::vector<std::string> expired_rules_in(const AccessTable& table, WallTime now) {
  std::vector<std::string> ids;
  for (const User& user : table.users)
    for (const Rule& rule : user.rules)
      if (rule.expires && *rule.expires <= now) ids.push_back(rule.id);
  return ids;
}

Result<void> remove_rules_from(const std::vector<std::string>& ids, AccessTable& table) {
  for (const std::string& id : ids) (void)table.remove_rule(id);  // it fails only for one that is gone
  return {};
}

}  // namespace

void AccessFeature::activate(const ClusterKeys& keys) {
  constexpr std::chrono::seconds until_others_are_known{10};
  // By then, workers that the inventory lacks, or has under another address, have sent their tables by themselves.
  constexpr auto until_workers_have_reported = Replication::poll_interval + std::chrono::seconds(2);
  start_certificate_files();
  if (!tls_)
    return node_.peers.set_tag(token_keys_tag, token_key_marks(authenticator_.keys(), keys.cluster_key));
  coordinators_->ask_before_start();
  if (enrolment_ && !sync_->survey_before_start()) {
    enrolment_->hold_tokens();
    node_.loop.post_at(node_.clock.now() + until_workers_have_reported,
                       [this] { enrolment_->release_tokens(); });
  }
  sync_->table().changed(false);
  control_->replace_retired_signing_key();
  node_.loop.post_at(node_.clock.now() + until_others_are_known, [this] { control_->resume(); });
}

/// The certificate of tls.cert, for browsers.
void AccessFeature::start_certificate_files() {
  if (!tls_) {
    if (!node_.config.tls_cert.empty())
      node_.log.warn("Main",
                     "tls.cert and tls.key have no effect: this node is in local mode, which does not use "
                     "TLS; to accept other machines, start the coordinator with --listen 0.0.0.0");
    return;
  }
  certificate_files_.emplace(node_.loop, node_.log, [this](const PublicCertificate* certificate) {
    Result<void> used = tls_->set_public_certificate(certificate);
    if (used) hooks_.use_tls(tls_->server());
    return used;
  });
  certificate_files_->start(node_.config);
}

void AccessFeature::tick() {
  if (!tls_) return;
  if (const Instant now = node_.clock.now(); now >= drop_expired_at_) {
    drop_expired_at_ = now + std::chrono::hours(1);
    control_->drop_expired();
  }
  expire_rules();
  sso_->tick();
  rotation_->tick();
  renewal_->tick();
  sync_->tick();
  coordinators_->tick();
  inventory_->set_hostname(node_.facts.hostname);
  if (store_->table()->authority.serial != 0) inventory_->set_issuer(tls_->issuer());
  inventory_->tick();
  if (search_) search_->tick();
  control_->forget_removed(node_.peers.members());
  const bool has_rules =
      std::ranges::any_of(store_->table()->users, [](const User& user) { return !user.rules.empty(); });
  ClusterViewPtr machines = has_rules ? node_.peers.machines() : nullptr;
  const std::lock_guard lock(shared_machines_->mutex);
  shared_machines_->view.swap(machines);
}

/// Each node treats expired rules as removed, so that it needs no coordinator for that.
void AccessFeature::apply_table() {
  expired_rules_ = expired_rules_in(*store_->table(), node_.clock.wall());
  if (expired_rules_.empty()) return hooks_.use_table(store_->table());
  const auto in_force = std::make_shared<AccessTable>(*store_->table());
  (void)remove_rules_from(expired_rules_, *in_force);
  hooks_.use_table(in_force);
}

/// The writer also removes them, which reaches nodes with a slow clock or an earlier release.
void AccessFeature::expire_rules() {
  constexpr std::chrono::seconds retry_interval{10};
  const std::vector<std::string> expired = expired_rules_in(*store_->table(), node_.clock.wall());
  if (expired != expired_rules_) apply_table();
  if (expired.empty() || node_.clock.now() < prune_rules_at_ || !node_.leadership.check_may_write()) return;
  sync_->table().commit_later(std::bind_front(&remove_rules_from, expired),
                              [this, expired, retry_interval](const Result<void>& removed) {
                                if (!removed)
                                  prune_rules_at_ = node_.clock.now() + retry_interval;
                                else
                                  for (const std::string& id : expired)
                                    node_.audit.record_own("rule.expire", id);
                              });
}

std::shared_ptr<const Rights> AccessFeature::rights(const AccessTable& table) const {
  return std::make_shared<const Rights>(rule_holders(table),
                                        [&peers = node_.peers](const Rights::Nodes& ids) {
                                          return rule_machines(peers.machines().get(), ids);
                                        });
}

std::shared_ptr<const Rights> AccessFeature::rights_for_side_loops(const AccessTable& table) const {
  return std::make_shared<const Rights>(rule_holders(table),
                                        [shared = shared_machines_](const Rights::Nodes& ids) {
                                          const std::lock_guard lock(shared->mutex);
                                          return rule_machines(shared->view.get(), ids);
                                        });
}

void AccessFeature::cluster_changed(const ClusterViewPtr& view, std::span<const std::string_view> events) {
  if (!tls_) return identity_->report_other_secrets(*view);
  inventory_->cluster_changed(std::ranges::count(events, InventorySync::changed_event) > 0);
  sync_->table().cluster_changed(*view);
  renewal_->renew_at_coordinator(*view);
  control_->cluster_changed(view);
}

void AccessFeature::change_table(const AccessStore::Edit& edit, Replication::Confirmed done) {
  sync_->table().propose(edit, std::move(done));
}

void AccessFeature::config_changed() {
  if (certificate_files_) certificate_files_->reload(node_.config);
}

void AccessFeature::begin_stop() {
  if (etcd_) etcd_->begin_stop();
}

void AccessFeature::finish(Job done) { etcd_ ? etcd_->finish(std::move(done)) : done(); }

void AccessFeature::save() {
  if (inventory_) inventory_->save();
}

std::optional<ClusterMember> AccessFeature::unlisted_machine(const std::string& id) const {
  const Machine* const machine = inventory_ ? inventory_->inventory().find(id) : nullptr;
  if (machine == nullptr || !machine->can_be_forgotten()) return std::nullopt;
  ClusterMember member;
  member.id = id;
  member.endpoint = machine->endpoint;
  member.status = MemberStatus::dead;
  member.status_since = member.last_seen = node_.clock.now();
  return member;
}

std::vector<std::string> AccessFeature::hub_ids() const {
  std::vector<std::string> ids;
  if (const AccessTablePtr current = table())
    for (const AccessTable::Hub& hub : current->hubs()) ids.push_back(hub.node_id);
  return ids;
}

void AccessFeature::refresh_labels(const std::function<void(bool is_current)>& done) {
  if (!inventory_) return done(true);
  inventory_->refresh(done);
}

/// Gossip refuses to forget a live member.
void AccessFeature::forget_machine(std::string id, std::move_only_function<void(Result<void>)> done) {
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const member = view->find(id);
  const Machine* const machine = inventory_ ? inventory_->inventory().find(id) : nullptr;
  if (store_ && store_->table()->uses_etcd() && store_->table()->is_coordinator(id))
    return done(fail(Errc::conflict, id + " is a coordinator, and would still count for the majority",
                     Value{{"hint", "p2p_admin coordinators rm " + id}}));
  if (machine != nullptr && machine->can_be_forgotten() && (member == nullptr || !member->is_living())) {
    if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(allowed);
    if (auto dropped = inventory_->drop(id, Machine::State::forgotten); !dropped)
      return done(is_store_error(dropped.error())
                      ? dropped
                      : fail(dropped.error().code(),
                             dropped.error().message() + "; " + id + " was not removed from the inventory"));
  }
  if (member == nullptr) return done({});
  node_.peers.forget(std::move(id), std::move(done));
}

// ---------------------------------------------------------------- for administrators

std::string AccessFeature::introduction() {
  if (!enrolment_ || !node_.leadership.is_leader() || !store_->table()->users.empty()) return {};
  if (!store_->table()->users.skipped.empty()) return {};
  const Result<IssuedJoinToken> token = enrolment_->issue_join_token({}, {});
  const Result<Secret> claim = enrolment_->issue_claim({}, first_login_lifetime, {});
  const std::string address = node_.advertised().text();
  if (!token || !claim) return "to add a machine, create a join token: p2p_admin token join\n";
  return fmt::format(
      "serving https://{0}   cluster {1}\n"
      "add a machine:  p2p_admin worker --coord {0} --join-token {2}\n"
      "                (works once, within an hour; for more machines: "
      "p2p_admin token join --uses 40 --ttl 24h)\n"
      "log in:         p2p_admin login {0} --claim {3}\n"
      "                (from any machine; makes you an administrator; works once, within an hour)\n",
      address, node_.facts.cluster_id.substr(0, 8), token->token, claim->reveal());
}

std::string AccessFeature::browser_address(std::string_view requested) const {
  if (!certificate_files_) return {};
  const std::vector<std::string>& names = certificate_files_->dns_names();
  const Endpoint own = node_.advertised();
  if (const auto asked = split_host_port(requested, own.port);
      asked && asked->host != "localhost" && covers_host(names, asked->host))
    return std::string(requested);
  const std::string host = covered_host(names, own_host_claim(own, node_.config.advertise).names);
  return host.empty() ? "" : HostPort{host, own.port}.text();
}

Value AccessFeature::certificates() const {
  if (!tls_) return {};
  Value all{{"cluster", rfc3339(tls_->certificate().valid_until)},
            {"ca", rfc3339(tls_->ca_validity().until)}};
  if (const auto end = tls_->public_valid_until()) all.set("public", rfc3339(*end));
  if (certificate_files_->ends_soon()) all.set("public_ends_soon", true);
  if (!certificate_files_->problem().empty()) all.set("public_problem", certificate_files_->problem());
  return all;
}

/// As Unix time: an alert compares it with time().
void AccessFeature::add_metrics(MetricsText& text) const {
  if (!tls_) return;
  const auto add = [&text](const char* which, WallTime valid_until) {
    text.gauge("p2p_certificate_expiry_timestamp_seconds",
               "Expiry time of each certificate of this node, in seconds since the Unix epoch",
               seconds(valid_until.time_since_epoch()), {{"certificate", which}});
  };
  add("cluster", tls_->certificate().valid_until);
  add("ca", tls_->ca_validity().until);
  if (const auto end = tls_->public_valid_until()) add("public", *end);
  coordinators_->add_metrics(text);
}

std::vector<LeftBehind> AccessFeature::left_by(const std::string& user) const {
  if (!store_) return {};
  std::vector<LeftBehind> all = access_left_by(*store_->table(), user, node_.clock.wall());
  std::ranges::move(sso_->left_by(user), std::back_inserter(all));
  return all;
}

std::vector<FeatureProblem> AccessFeature::problems() const {
  std::vector<FeatureProblem> all;
  if (!tls_) return all;
  append_problems(all, inventory_->problems());
  append_problems(all, sync_->problems());
  append_problems(all, rotation_->problems());
  append_problems(all, sso_->problems());
  append_problems(all, coordinators_->problems());
  if (certificate_files_) append_problems(all, certificate_files_->problems());
  if (const std::string warning = coordinators_->recovery_warning(); !warning.empty())
    all.push_back(make_problem(ProblemCode::recovered_from_copy, {warning}));
  return all;
}

}  // namespace p2p
