// Users and groups, and logging in with a claim token. Only in network mode.
#include <algorithm>

#include "access/access.hpp"
#include "access/route_checks.hpp"
#include "access/users/user_texts.hpp"
#include "feature/job_spec.hpp"
#include "feature/service_impact.hpp"

namespace p2p {
namespace {

void claim(AccessControl* control, const RouteChange<LoginRequest, GrantedLogin>& change) {
  control->claim(change.body(), [change](Result<GrantedLogin> login) {
    if (login) record_login(*login, "invitation", change.call().event);
    ending(change)(std::move(login));
  });
}

void list_users(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (control == nullptr) return respond_error(api, request, exchange, no_users());
  if (auto admitted = admit_to_rights(api, request); !admitted)
    return respond_error(api, request, exchange, admitted.error());
  respond_json(api, request, exchange, to_response(describe_users(*control)));
}

/// The id of an invitation is the object of the record of its use.
void record_credential(const UserCredential& issued, AuditEvent& event) {
  event.params.set("role", role_name(issued.role));
  if (const Result<EnrolmentToken> claim = EnrolmentToken::parse(issued.claim))
    event.params.set("invitation", claim->id);
}

void add_user(const AccessFeature& access, AccessControl* control,
              const RouteChange<UserRequest, UserCredential>& change) {
  const std::string address = access.browser_address(change.call().request.headers.host);
  const Preview preview = preview_of(change.call());
  if (!change.body().is_for_sso() && !change.body().claim_value.empty())
    change.call().ignored.emplace_back("claim_value");
  if (auto known = check_no_member_ignored(change.call()); !known) return change.done(fail(known.error()));
  const auto report = [change, address, preview](Result<UserCredential> issued) {
    if (issued) {
      if (!issued->claim.empty()) issued->browser_address = address;
      record_credential(*issued, change.call().event);
    }
    ending(change, preview)(std::move(issued));
  };
  change_matching_user<UserCredential>(
      *control, change.body().name, change.call(), report, [&](AccessDone<UserCredential> done) {
        control->add_user(change.body(), *change.call().request.caller, std::move(done), preview);
      });
}

/// Adds what remains of the work of a user who has lost rights, or of a group's members.
void add_left_behind(const AccessContext& node, const AccessControl& control, AccessChange& change) {
  const bool is_group = is_group_name(change.name);
  if (!is_group && change.role && change.role >= change.old_role) return;
  for (const std::string& user : is_group ? change.ended_work : std::vector{change.name}) {
    std::ranges::move(node.jobs->schedules_of(user), std::back_inserter(change.schedules));
    std::ranges::move(node.view.left_by(user), std::back_inserter(change.left_behind));
  }
  if (!is_group && change.old_role == Role::admin)
    std::ranges::move(unattributed_key_warnings(*control.table(), change.name, node.clock.wall()),
                      std::back_inserter(change.warnings));
}

/// Runs `proceed`, which ends the work of the users for whom `ends_work` is true, and reports the consequences.
template <class In, class Proceed>
void change_user(const AccessContext& node, AccessControl* control,
                 const RouteChange<In, AccessChange>& change, std::function<bool(const User&)> ends_work,
                 Proceed proceed) {
  const auto revokes = [table = control->table(),
                        ends_work = std::move(ends_work)](const ServiceCopies& service) {
    const User* const user = service.credential ? table->find_user(service.credential->subject) : nullptr;
    return user != nullptr && ends_work(*user);
  };
  const Preview preview = preview_of(change.call());
  const bool is_local = change.call().request.http.local_peer != nullptr;
  const auto report = [&node, control, change, preview](Result<AccessChange> made) {
    if (made) {
      add_left_behind(node, *control, *made);
      std::ranges::move(made->warnings, std::back_inserter(made->impact.warnings));
    }
    ending(change, preview)(std::move(made));
  };
  assess_change<AccessChange>(
      node, *node.maintenance, {.change = {.revokes = revokes}, .options = ImpactOptions::of(change.call())},
      report,
      [control, change,
       commit = std::bind_front(std::move(proceed), is_local, preview)](AccessControl::Done done) {
        change_matching_user<AccessChange>(*control, change.call().event.object, change.call(),
                                           std::move(done), commit);
      });
}

bool is_or_belongs_to(const User& user, const std::string& name) {
  return user.name == name || (user.sso && std::ranges::count(user.sso->groups, name) > 0);
}

void set_user(const AccessContext& node, AccessControl* control,
              const RouteChange<UserUpdate, AccessChange>& change) {
  const std::string name = change.call().event.object;
  const auto is_lowered = [name, update = change.body()](const User& user) {
    const bool loses_group = update.claim_value && user.name != name;
    return is_or_belongs_to(user, name) && (loses_group || (update.role && *update.role < user.role));
  };
  change_user(node, control, change, is_lowered,
              [control, name, change](bool is_local, const Preview& preview, AccessControl::Done done) {
                control->set_user(name, change.body(), is_local, std::move(done), preview);
              });
}

void remove_user(const AccessContext& node, AccessControl* control,
                 const RouteChange<NoBody, AccessChange>& change) {
  const std::string name = change.call().event.object;
  change_user(
      node, control, change, [name](const User& user) { return is_or_belongs_to(user, name); },
      [control, name](bool is_local, const Preview& preview, AccessControl::Done done) {
        control->remove_user(name, is_local, std::move(done), preview);
      });
}

}  // namespace

std::vector<Route> user_routes(const AccessContext& node, const AccessFeature& access,
                               AccessControl* control) {
  // clang-format off
  return {
      checked_first(&check_login_rate, checked_first(needs_users(control), change_route<LoginRequest, GrantedLogin>(
        {.verb = "POST", .pattern = "/auth/claim",
         .policy = policies::credential, .needs_writer = true,
         .doc = {.id = "claimUser", .tag = "Access", .summary = "Log in for the first time with a claim token",
                 .description = "`p2p_admin login` sends this request.",
                 .errors = {Errc::unauthenticated, Errc::conflict, Errc::invalid_params, Errc::rate_limited,
                            Errc::unavailable}}},
        "user.login", std::bind_front(&claim, control)))),
      {.verb = "GET", .pattern = "/admin/users", .handler = bound(&list_users, control),
       .policy = policies::reviewable(policies::read_rights),
       .doc = {.id = "listUsers", .tag = "Access", .summary = "Users and groups",
               .response_type = &UserList::document,
               .errors = {Errc::unavailable}}},
      checked_first(needs_users(control), change_route<UserRequest, UserCredential>(
        {.verb = "POST", .pattern = "/admin/users",
         .policy = policies::manage_access, .query = {"dry_run", "if_match"},
         .needs_writer = true, .accepts_idempotency_key = true,
         .doc = {.id = "createUser", .tag = "Access", .summary = "Create a user, a group, a claim token or an API key",
                 .description = "The claim token or API key is shown only in this response.",
                 .example = R"({"name": "alice", "role": "operator"})",
                 .errors = {Errc::invalid_params, Errc::conflict, Errc::unavailable}}},
        "user.add", std::bind_front(&add_user, std::cref(access), control))),
      checked_first(needs_users(control), change_route<UserUpdate, AccessChange>(
        {.verb = "POST", .pattern = "/admin/users/{name}",
         .policy = policies::reviewable(policies::manage_access), .query = {"dry_run", "if_match"}, .needs_writer = true, .accepts_idempotency_key = true,
         .doc = {.id = "updateUser", .tag = "Access", .summary = "Change the role or claim value of a user or group",
                 .description = "Logins, API keys and rules remain. Whoever gets a lower role loses their tokens and running work.",
                 .parameters = {{"name", "user_name"}}, .example = R"({"role": "operator"})",
                 .errors = {Errc::not_found, Errc::conflict, Errc::unavailable}}},
        "user.set", std::bind_front(&set_user, std::cref(node), control),
        [](UserUpdate&, ChangeCall& call) { return prepare_named_change(call); })),
      checked_first(needs_users(control), change_route<NoBody, AccessChange>(
        {.verb = "DELETE", .pattern = "/admin/users/{name}",
         .policy = policies::reviewable(policies::manage_access), .query = {"dry_run", "if_match"}, .needs_writer = true,
         .doc = {.id = "deleteUser", .tag = "Access",
                 .summary = "Remove a user and revoke their tokens on all nodes",
                 .parameters = {{"name", "user_name"}},
                 .errors = {Errc::not_found, Errc::conflict, Errc::unavailable}}},
        "user.remove", std::bind_front(&remove_user, std::cref(node), control), &prepare_removal)),
  };
  // clang-format on
}

}  // namespace p2p
