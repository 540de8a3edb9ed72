#include "access/sso/single_sign_on.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "access/cluster_files.hpp"
#include "access/table/access_preview.hpp"
#include "access/users/user_texts.hpp"
#include "base/secrets/digest.hpp"
#include "fleet/format_permit.hpp"
#include "fleet/table_preview.hpp"

namespace p2p {
namespace {

constexpr TableSpec sso_table_spec{
    .format = {.name = "SSO logins", .prefix = "sso\n", .max_bytes = SsoTable::max_bytes},
    .path = "/peer/sso",
    .logger = "Access"};

std::unexpected<Error> sso_is_off() {
  return fail(Errc::not_found, "single sign-on is not set up in this cluster",
              Value{{"hint", "an administrator can set it up with 'p2p_admin sso set'"}});
}

Value compared_settings(const SsoProvider* provider) {
  if (provider == nullptr) return {};
  Value members = to_response(*provider);
  std::erase_if(members.make_object(),
                [](const Member& member) { return member.first.starts_with("updated_"); });
  if (!provider->ca.empty()) members.set("ca_sha256", hex(as_text(sha256(provider->ca))));
  return members;
}

void compare_providers(const SsoProvider* before, const SsoProvider* after, Differences& differences) {
  differences.compare("single sign-on", compared_settings(before), compared_settings(after));
  const std::string old_secret = before != nullptr ? before->client_secret : "";
  const std::string new_secret = after != nullptr ? after->client_secret : "";
  Differences::Action action = Differences::Action::change;
  if (before == nullptr) action = Differences::Action::add;
  if (after == nullptr) action = Differences::Action::remove;
  if (old_secret != new_secret)
    differences.add_secret("single sign-on", "client_secret", !old_secret.empty(), !new_secret.empty(),
                           action);
}

std::vector<std::string> setup_warnings(const SsoProvider& provider, const AccessTable& table) {
  std::vector<std::string> warnings;
  if (std::ranges::none_of(table.users,
                           [](const User& user) { return user.sso && user.effective_role() != Role::none; }))
    warnings.emplace_back(
        "nobody has access yet; add a group, for example: p2p_admin user add group:ops --role operator");
  if (provider.urls.empty())
    warnings.emplace_back(
        "without --url, single sign-on works on the command line, but not in the dashboard");
  if (provider.name_claim != "email" && provider.name_claim != "sub")
    warnings.push_back(
        "the first person to log in with a name gets it, with its role and rules; make sure that people "
        "cannot set " +
        provider.name_claim + " themselves");
  if (!can_administrator_log_in(table, false))
    warnings.emplace_back(
        "no local administrator has logged in; while the provider is down, only root on a coordinator's "
        "machine can administer the cluster");
  return warnings;
}

/// Where others reach the cluster: the first of the provider's URLs, or else this node.
std::string login_address(const NodeContext& node, const std::vector<std::string>& urls) {
  const Result<ProviderUrl> url = ProviderUrl::parse(urls.empty() ? "" : urls.front());
  return url ? url->server.text() : node.advertised().text();
}

/// The nodes that lack either of two changes.
Confirmations confirmations_of_both(Confirmations first, const Confirmations& second) {
  for (const std::string& node : second.unreachable) {
    if (std::ranges::count(first.unreachable, node) > 0) continue;
    first.unreachable.insert(std::ranges::upper_bound(first.unreachable, node), node);
    first.confirmed -= std::min<std::size_t>(first.confirmed, 1);
  }
  first.unsaved.insert(second.unsaved.begin(), second.unsaved.end());
  first.slow.insert(second.slow.begin(), second.slow.end());
  return first;
}

}  // namespace

SingleSignOn::SingleSignOn(NodeContext& node, AccessControl* control, const Enrolment* enrolment)
    : node_(node),
      control_(control),
      enrolment_(enrolment),
      table_(node.peers, node.leadership, node.log, node.state, sso_table_spec, sso_file),
      client_(node) {}

Result<SsoProvider> SingleSignOn::provider() {
  const Result<const SsoTable*> table = table_.read();
  if (!table) return fail(table.error());
  if ((*table)->provider() == nullptr) return sso_is_off();
  return *(*table)->provider();
}

Result<std::vector<SsoLogin>> SingleSignOn::logins_of(const std::string& user) {
  const Result<const SsoTable*> table = table_.read();
  if (!table) return fail(table.error());
  std::vector<SsoLogin> logins;
  if ((*table)->provider() == nullptr) return logins;
  for (const auto& [id, login] : (*table)->logins)
    if (login.user == user) logins.push_back(login);
  // A merge may leave a user with more.
  std::ranges::sort(logins, std::greater(), &SsoLogin::began);
  logins.resize(std::min(logins.size(), AccessTable::max_keys));
  return logins;
}

Result<void> SingleSignOn::permit() const {
  if (auto permitted = check_format_5(node_.leadership, node_.state); !permitted)
    return fail(permitted.error().code(), "single sign-on: " + permitted.error().message(),
                permitted.error().detail());
  return {};
}

SsoStatus SingleSignOn::describe(const SsoTable& table) const {
  SsoStatus status{.ca_hash = enrolment_->ca().key_hash()};
  const SsoProvider* const provider = table.provider();
  if (provider == nullptr) return status;
  status.provider = *provider;
  status.has_client_secret = !provider->client_secret.empty();
  status.has_ca = !provider->ca.empty();
  for (const std::string& url : provider->urls) status.redirect_uris.push_back(url + sso_page_path);
  status.redirect_uris.push_back(sso_loopback_address(sso_default_port));
  status.login_command =
      fmt::format("p2p_admin login {} --sso {}", login_address(node_, provider->urls), status.ca_hash);
  const AccessTablePtr users = control_->table();
  for (const auto& [id, login] : table.logins)
    if (const User* const user = users->find_user(login.user);
        user != nullptr && login.is_valid(*users, *user, node_.clock.wall()))
      ++status.logins;
  status.warnings = setup_warnings(*provider, *users);
  return status;
}

Result<SsoStatus> SingleSignOn::status() {
  const Result<const SsoTable*> table = table_.read();
  if (!table) return fail(table.error());
  return describe(**table);
}

void SingleSignOn::set(const SsoSettings& settings, const CallerPtr& by, AccessDone<SsoStatus> done,
                       const Preview& preview) {
  Result<void> ready = node_.leadership.check_may_write();
  if (ready) ready = permit();
  const Result<const SsoTable*> table = ready ? table_.read() : fail(ready.error());
  Result<SsoProvider> next = table ? settings.applied_to((*table)->provider()) : fail(table.error());
  if (!next) return done(fail(next.error()));
  next->updated_by = by->subject;
  next->updated_at = node_.clock.wall();
  client_.check(*next, [this, next = *next, known = compared_settings((*table)->provider()), by, preview,
                        done = std::move(done)](const Result<void>& checked) mutable {
    if (!checked)
      return done(fail(checked.error().code(), checked.error().message() + "; nothing was changed",
                       checked.error().detail()));
    if (node_.peers.revocations().is_revoked(*by)) return done(fail(Errc::unauthenticated, "revoked"));
    if (compared_settings(table_.snapshot().provider()) != known)
      return done(fail(Errc::conflict,
                       "someone else has just changed single sign-on; check it, and repeat the command"));
    replace(next, std::move(done), preview);
  });
}

void SingleSignOn::remove(AccessDone<SsoStatus> done, const Preview& preview) {
  if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  if (auto known = provider(); !known && table_.snapshot().providers.skipped.empty())
    return done(fail(known.error()));
  replace(std::nullopt, std::move(done), preview);
}

/// The logins end first, so that repeating the command completes one that was interrupted. Both tables are committed in one turn
/// of the loop, so that no login comes between them.
void SingleSignOn::replace(const std::optional<SsoProvider>& next, AccessDone<SsoStatus> done,
                           const Preview& preview) {
  struct Steps {
    AccessDone<SsoStatus> done;
    std::optional<Result<AccessChange>> ended{};
    std::optional<Result<SsoStatus>> saved{};

    void finish() {
      if (!ended || !saved) return;
      if (!*ended) return done(fail(ended->error()));
      const AccessChange& change = **ended;
      if (!*saved && change.ended_work.empty()) return done(*saved);
      if (!*saved)
        return done(fail(partly_done(
            saved->error(), "all logins were ended, but the provider was not changed; repeat the command")));
      SsoStatus& status = **saved;
      status.ended_work = change.ended_work;
      if (change.confirmations.confirmed + change.confirmations.unreachable.size() > 0)
        status.confirmations = confirmations_of_both(change.confirmations, status.confirmations);
      done(std::move(status));
    }
  };
  const auto steps = std::make_shared<Steps>(std::move(done));
  const AccessTablePtr users_before = control_->table();
  const SsoProvider* const old = table_.snapshot().provider();
  // After a restore, the access table may know users of a provider that this table lacks.
  if (next && old != nullptr ? old->issuer == next->issuer : next && !control_->table()->uses_sso())
    steps->ended = AccessChange();
  else
    control_->revoke([now = node_.clock.wall()](AccessTable& table) { return table.end_sso_logins(now); }, {},
                     [steps](Result<AccessChange> ended) {
                       steps->ended = std::move(ended);
                       steps->finish();
                     },
                     preview);
  if (steps->ended && !*steps->ended) return steps->done(fail(steps->ended->error()));
  save(
      next, *users_before,
      [steps](Result<SsoStatus> saved) {
        steps->saved = std::move(saved);
        steps->finish();
      },
      preview);
}

void SingleSignOn::save(const std::optional<SsoProvider>& next, const AccessTable& users_before,
                        AccessDone<SsoStatus> done, const Preview& preview) {
  Differences differences;
  compare_providers(table_.snapshot().provider(), next ? &*next : nullptr, preview ? *preview : differences);
  compare_access_tables(users_before, *control_->table(), differences);
  const auto edit = [&](SsoTable& table) -> Result<void> {
    if (!next || table.provider() == nullptr || table.provider()->issuer != next->issuer)
      table.logins.clear();
    remove_skipped(table, std::string("provider ") + SsoTable::provider_name);
    table.providers.clear();
    if (next) table.providers[SsoTable::provider_name] = *next;
    return {};
  };
  const auto report = [this, is_removal = !next](const SsoTable& table) {
    SsoStatus status = describe(table);
    if (is_removal && !can_administrator_log_in(*control_->table(), false))
      status.warnings.emplace_back(no_administrator_warning);
    return status;
  };
  if (preview) {
    const Result<SsoTable> edited = preview_edit(table_, sso_table_spec, edit);
    return done(edited ? Result<SsoStatus>(report(*edited)) : fail(edited.error()));
  }
  if (auto raised = next ? raise_format_for_databases(node_.state) : Result<void>(); !raised)
    return done(fail(raised.error()));
  table_.propose(edit, [this, report, differences,
                        done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
    if (!confirmations) return done(fail(confirmations.error()));
    SsoStatus status = report(table_.snapshot());
    status.has_changed_table = true;
    status.confirmations = *confirmations;
    status.differences = differences;
    done(std::move(status));
  });
}

void SingleSignOn::tick() {
  table_.tick();
  if (has_format_ || table_.snapshot().provider() == nullptr) return;
  format_writes_.replace([&state = node_.state] { return raise_format_for_databases(state); },
                         [this](const Result<void>& raised) {
                           has_format_ = raised.has_value();
                         });  // or the next tick tries again
}

std::vector<LeftBehind> SingleSignOn::left_by(const std::string& user) const {
  const SsoProvider* const provider = table_.snapshot().provider();
  if (provider == nullptr || !is_actor(provider->updated_by, user)) return {};
  return {{"settings of single sign-on", provider->issuer, "p2p_admin sso set --client-secret-file FILE"}};
}

}  // namespace p2p
