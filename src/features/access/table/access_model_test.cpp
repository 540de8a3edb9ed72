// A seeded model test of the access table. Random grants, removals, logins with single sign-on, changes of roles, groups and
// rules, backups, restores, restarts, clock steps and partitions are applied to real stores. The model knows nothing of epochs or
// merges: it only tracks which removals end which credentials and rights, and which removals each node has been sent.
#include <algorithm>
#include <cstdlib>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "access/access_kit_test.hpp"
#include "access/users/rule_texts.hpp"

namespace p2p {
namespace {

class AccessModel {
 public:
  explicit AccessModel(std::uint64_t seed) : cluster_(seed) {
    cluster_.on_document = [this](const Node& from, const Node& to, std::string_view document) {
      if (from.id == "web1") carried_.try_emplace(std::string(document), seen_["web1"]);
      const Removals& removals = carried_[std::string(document)];
      seen_[to.id].insert(removals.begin(), removals.end());
    };
    for (const char* name : {"group:g0", "group:g1"})
      EXPECT_TRUE(cluster_.add_user({{"name", name}, {"role", "operator"}}));
    for (int i = 0; i < 4; ++i) {  // so that early backups have devices
      add_user();
      use_claim();
    }
  }

  void step() {
    using Action = void (AccessModel::*)();
    using M = AccessModel;
    // clang-format off
    constexpr auto actions = std::to_array<Action>({
        &M::add_user, &M::add_user, &M::use_claim, &M::use_claim, &M::issue_join_token, &M::join, &M::join,
        &M::get_token, &M::get_token, &M::get_token, &M::get_token,
        &M::remove_user, &M::revoke_subject, &M::revoke_one, &M::revoke_one, &M::remove_device, &M::remove_device,
        &M::log_in_with_sso, &M::log_in_with_sso, &M::log_in_with_sso, &M::add_sso_row, &M::add_sso_row,
        &M::remove_sso_row, &M::set_role, &M::set_role, &M::set_role,
        &M::add_rule, &M::add_rule, &M::add_rule, &M::remove_rule, &M::remove_rule,
        &M::back_up, &M::back_up, &M::restore, &M::restore, &M::restart, &M::step_clock,
        &M::cut_or_heal, &M::cut_or_heal, &M::gossip, &M::gossip});
    // clang-format on
    (this->*actions[below(actions.size())])();
  }

  /// No node accepts a credential, or grants a right, of which it has seen a removal.
  void check() {
    for (const auto& [name, node] : cluster_.nodes)
      for (const Limit& limit : limits_)
        ASSERT_TRUE(!seen_[name].contains(limit.removal) || limit.holds(*node->table()))
            << name << " has undone the " << limit.situation << " of removal " << limit.removal << '\n'
            << story_;
    for (const auto& [name, node] : cluster_.nodes)
      for (const Held& held : held_) {
        const auto removal =
            std::ranges::find_if(held.ended_by, [&](int one) { return seen_[name].contains(one); });
        if (removal == held.ended_by.end()) continue;
        ++refusals;
        ASSERT_FALSE(is_accepted(held, *node))
            << name << " accepts credential " << &held - held_.data() << " after removal " << *removal << '\n'
            << story_;
      }
  }

  /// With all nodes connected, they agree, all have seen every removal that a node had, and a new user gets in.
  void heal_and_check() {
    for (const auto& [name, node] : cluster_.nodes) node->is_reachable = true;
    cluster_.loop.advance(std::chrono::minutes(2));
    cluster_.settle();
    Removals all;
    for (const auto& [name, removals] : seen_) all.insert(removals.begin(), removals.end());
    for (const auto& [name, node] : cluster_.nodes) {
      ASSERT_EQ(node->store->hash(), coordinator().store->hash()) << name << '\n' << story_;
      ASSERT_FALSE(node->store->has_diverged()) << name << '\n' << story_;
      seen_[name] = all;
    }
    check();
    check_last_roles(all);
    const Result<Value> added = cluster_.add_user({{"name", "newcomer"}});
    ASSERT_TRUE(added && cluster_.claim((*added)["claim"], '\xff'));
    const auto token = coordinator().authenticator->issue({"newcomer", Role::viewer, {}, "token"},
                                                          coordinator().clock.wall());
    for (const auto& [name, node] : cluster_.nodes) {
      EXPECT_TRUE(cluster_.logs_in('\xff', "newcomer", name)) << name;
      EXPECT_TRUE(node->authenticator->authenticate(token->text, coordinator().clock.wall())) << name;
    }
  }

  std::size_t refusals = 0;  ///< that were checked
  std::map<std::string, std::size_t> situations;
  [[nodiscard]] bool has_merged() { return !coordinator().sync->problems().empty(); }

 private:
  using Node = test_access::Cluster::Node;
  using Removals = std::set<int>;
  enum class Kind : std::uint8_t { key, api_key, token, claim, join_token, certificate, sso_login };
  struct Held {
    Kind kind;
    std::string name, text, id{};  // `text` of a key or SSO login: its seed
    WallTime issued{};
    std::uint64_t epoch = 0;              // of a certificate
    std::optional<std::size_t> parent{};  // the credential with which a token was obtained
    Removals ended_by{};
  };
  /// What holds on every node that has seen `removal`, until `right` is granted again.
  struct Limit {
    int removal;
    std::string situation, right;
    std::function<bool(const AccessTable&)> holds;
  };
  struct GivenRole {
    int removal;
    std::int64_t user_id;
    Role role;
    Removals known;  // to the coordinator at that time
  };

  std::size_t below(std::size_t count) { return cluster_.random.next() % count; }
  Node& coordinator() { return cluster_.node("web1"); }
  Node& any_node() { return cluster_.node(fmt::format("web{}", 1 + below(3))); }
  std::string any_user() { return fmt::format("user{}", below(3)); }
  std::string any_person() { return fmt::format("person{}", below(3)); }
  std::string any_sso_row() { return below(2) == 0 ? any_person() : fmt::format("group:g{}", below(2)); }
  Role any_role() { return std::array{Role::viewer, Role::operator_, Role::admin}[below(3)]; }
  void tell(const std::string& text) { story_ += text + '\n'; }

  std::optional<std::size_t> any_held(const std::set<Kind>& kinds) {
    std::vector<std::size_t> all;
    for (std::size_t i = 0; i < held_.size(); ++i)
      if (kinds.contains(held_[i].kind)) all.push_back(i);
    if (all.empty()) return std::nullopt;
    return all[all.size() - 1 - below(std::min<std::size_t>(all.size(), 6))];  // a recent one
  }
  void hold(Held held, Node* issuer = nullptr) {
    tell(fmt::format("  credential {} of kind {} for {}", held_.size(), static_cast<int>(held.kind),
                     held.name));
    // Otherwise a later refusal would prove nothing.
    EXPECT_TRUE(is_accepted(held, issuer == nullptr ? coordinator() : *issuer)) << story_;
    held_.push_back(std::move(held));
  }

  /// Tokens are checked at the time of their issue, so that no expiry hides a revocation that does not hold.
  bool is_accepted(const Held& held, Node& node) {
    switch (held.kind) {
      case Kind::key: return node.table()->find_user_of_key(held.id) != nullptr;
      case Kind::api_key: return node.enrolment && node.control->authenticate(held.text);
      case Kind::token: return node.authenticator->authenticate(held.text, held.issued).has_value();
      case Kind::certificate: return !node.table()->is_removed(held.name, held.issued, held.epoch);
      case Kind::sso_login: return node.enrolment && accepts_sso_login(held);
      case Kind::claim:
      case Kind::join_token: break;
    }
    return node.enrolment && std::ranges::any_of(node.enrolment->tokens(), [&](const JoinTokenRow& token) {
             return token.id == held.id && token.uses_left != 0;
           });
  }

  bool accepts_sso_login(const Held& held) {
    const auto then = std::chrono::round<std::chrono::seconds>(held.issued - cluster_.clock.wall());
    const auto error = std::exchange(coordinator().clock.error, then);
    const bool is_caller = cluster_.sso_caller(held.text.front(), held.name).has_value();
    coordinator().clock.error = error;
    return is_caller;
  }

  /// Runs a removal on the coordinator. If it succeeds, it ends the credentials that match and the tokens from them.
  bool remove(const std::string& what, const std::function<Result<Value>()>& run,
              const std::function<bool(const Held&)>& matches) {
    const int removal = ++removals_;
    seen_["web1"].insert(removal);
    const bool is_done = run().has_value();
    tell(fmt::format("removal {}: {}{}", removal, what, is_done ? "" : " (refused)"));
    if (!is_done) return false;
    for (Held& held : held_)
      if (matches(held) || (held.parent && held_[*held.parent].ended_by.contains(removal)))
        held.ended_by.insert(removal);
    return true;
  }

  void add_user() {
    const std::string name = any_user();
    const bool has_api_key = below(3) == 0;
    const Result<Value> added = cluster_.add_user({{"name", name}, {"api_key", has_api_key}});
    if (!added) return;
    const std::string text = (*added)[has_api_key ? "api_key" : "claim"].as_string();
    hold({has_api_key ? Kind::api_key : Kind::claim, name, text, text.substr(6, 12)});
  }
  void use_claim() {
    const std::optional<std::size_t> at = any_held({Kind::claim});
    if (!at) return;
    const Held claim = held_[*at];
    const char seed = static_cast<char>(++keys_);
    if (remove(
            fmt::format("use claim {}", *at), [&] { return cluster_.claim(claim.text, seed); },
            [&](const Held& held) { return held.id == claim.id; }))
      hold({Kind::key, claim.name, std::string(1, seed), test_access::Cluster::user_keys(seed).public_key()});
  }
  void get_token() {
    const std::optional<std::size_t> at = any_held({Kind::key, Kind::api_key, Kind::token, Kind::sso_login});
    if (!at) return;
    Node& node = held_[*at].kind == Kind::sso_login ? coordinator() : any_node();
    if (!is_accepted(held_[*at], node)) return;
    const Held& parent = held_[*at];
    TokenGrant grant{parent.name, Role::viewer, {}, "token"};
    if (parent.kind == Kind::token) {
      grant.ancestors = (*node.authenticator->authenticate(parent.text, parent.issued))
                            ->credential.value_or(TokenOrigin())
                            .ancestors;
      grant.ancestors.push_back(parent.id);
    }
    const IssuedToken token = node.authenticator->issue(grant, node.clock.wall()).value();
    tell(fmt::format("token from {} for credential {}", node.id, *at));
    hold({Kind::token, parent.name, token.text, token.jti, node.clock.wall(), 0, at, parent.ended_by}, &node);
  }
  void issue_join_token() {
    const Value token = to_response(coordinator().enrolment->issue_join_token({}, {}).value());
    hold({Kind::join_token, {}, token["token"].as_string(), token["id"].as_string()});
  }
  void join() {
    const std::optional<std::size_t> at = any_held({Kind::join_token});
    if (!at) return;
    const Held token = held_[*at];
    const std::string name = fmt::format("db{}", below(2));
    if (remove(
            fmt::format("join with {}", *at), [&] { return cluster_.join(token.text, name); },
            [&](const Held& held) { return held.id == token.id; }))
      hold({Kind::certificate,
            name,
            {},
            {},
            coordinator().clock.wall(),
            coordinator().table()->node_epoch(name)});
  }

  void remove_user() {
    const std::string name = any_user();
    // A claim token that this coordinator does not know is refused until a later restore brings it back.
    remove(
        "user " + name, [&] { return cluster_.remove_user(name); },
        [&](const Held& held) { return held.name == name && held.kind != Kind::claim; });
  }
  void revoke_subject() {
    const std::string name = below(3) == 0 ? any_person() : any_user();
    remove(
        "tokens of " + name, [&] { return cluster_.revoke({{"subject", name}}); },
        [&](const Held& held) {
          return held.name == name && (held.kind == Kind::token || held.kind == Kind::sso_login);
        });
  }
  void revoke_one() {
    const std::optional<std::size_t> at =
        any_held({Kind::token, Kind::api_key, Kind::claim, Kind::join_token, Kind::certificate});
    if (!at) return;
    const Held one = held_[*at];
    const auto run = [&] {
      if (one.kind == Kind::token || one.kind == Kind::api_key) return cluster_.revoke({{"id", one.id}});
      return cluster_.run([&](AccessControl& control, auto done) {
        one.kind == Kind::certificate ? control.remove_node(one.name, done)
                                      : coordinator().enrolment->revoke_token(one.id, done);
      });
    };
    remove(fmt::format("credential {}", *at), run, [&](const Held& held) {
      return one.kind == Kind::certificate ? held.name == one.name : held.id == one.id;
    });
  }

  static Role highest_role(const AccessTable& table, const User& user) {
    Role role = user.own_role();
    for (const User& group : table.users)
      if (is_member(table, user.name, group.name)) role = std::max(role, group.role);
    return role;
  }
  static bool is_member(const AccessTable& table, const std::string& name, const std::string& group) {
    const User* const user = table.find_user(name);
    return user != nullptr && user->sso && table.find_user(group) != nullptr &&
           std::ranges::count(user->sso->groups, group) > 0;
  }
  /// Null unless it is the same user, and not another one of this name.
  static const User* user_in(const AccessTable& table, const std::string& name, std::int64_t id) {
    const User* const user = table.find_user(name);
    return user != nullptr && user->id() == id ? user : nullptr;
  }

  /// A removal that ends the tokens of all who lose a role or a group by it, and all credentials of a user who is gone.
  bool change_rights(const std::string& what, const std::function<Result<Value>()>& run) {
    const AccessTablePtr before = coordinator().table();
    AccessTablePtr after;
    cluster_.loop.post(
        [&] { after = coordinator().table(); });  // before a worker's response leads to a merge
    return remove(what, run, [&](const Held& held) {
      const User *const was = before->find_user(held.name), *const is = after->find_user(held.name);
      if (was == nullptr || (held.kind != Kind::token && held.kind != Kind::sso_login)) return false;
      const auto has_left = [&](const User& group) {
        return is_member(*before, held.name, group.name) && !is_member(*after, held.name, group.name);
      };
      return is == nullptr ||
             (held.kind == Kind::token && (highest_role(*after, *is) < highest_role(*before, *was) ||
                                           std::ranges::any_of(before->users, has_left)));
    });
  }
  /// Of the last removal.
  void limit(const std::string& situation, const std::string& right,
             std::function<bool(const AccessTable&)> holds) {
    ++situations[situation];
    limits_.push_back({removals_, situation, right, std::move(holds)});
  }
  void grant(const std::string& right) {
    std::erase_if(limits_, [&](const Limit& one) { return one.right == right; });
  }

  void log_in_with_sso() {
    const std::string name = any_person();
    std::vector<std::string> groups;
    for (const char* group : {"g0", "g1"})
      if (below(3) != 0) groups.emplace_back(group);
    const AccessTablePtr before = coordinator().table();
    const char seed = static_cast<char>(++keys_);
    if (!change_rights(fmt::format("login of {} in {}", name, fmt::join(groups, ",")),
                       [&] { return cluster_.log_in_with_sso(name, groups, seed); }))
      return;
    for (const std::string& group : groups) grant(fmt::format("{} in group:{}", name, group));
    for (const User& group : before->users) {
      if (!is_member(*before, name, group.name) || std::ranges::count(groups, group.claim_value()) > 0)
        continue;
      limit("lost membership", name + " in " + group.name,
            [name, id = before->find_user(name)->id(), left = group.name](const AccessTable& table) {
              return user_in(table, name, id) == nullptr || !is_member(table, name, left);
            });
    }
    const std::string key = test_access::Cluster::user_keys(seed).public_key();
    if (!cluster_.sso.logins.contains(login_key_id(key))) return;
    ++situations["SSO login"];
    hold({Kind::sso_login, name, std::string(1, seed), key, coordinator().clock.wall()});
  }
  void add_sso_row() {
    const std::string name = any_sso_row();
    if (coordinator().table()->find_user(name) != nullptr) return;
    const Role role = any_role();
    tell(fmt::format("add {} as {}", name, role_name(role)));
    grant(name);
    EXPECT_TRUE(cluster_.add_user({{"name", name}, {"sso", true}, {"role", role_name(role)}})) << story_;
  }
  void remove_sso_row() {
    const std::string name = any_sso_row();
    if (!change_rights(name, [&] { return cluster_.remove_user(name); })) return;
    if (is_group_name(name))
      return limit("group removal", name,
                   [name](const AccessTable& table) { return table.find_user(name) == nullptr; });
    limit("block", name, [name](AccessTable table) {
      return !admit_identity(table, {identity_of("https://id.example.com", name), name, {"g0", "g1"}}, {});
    });
  }
  void set_role() {
    const std::string name = below(2) == 0 ? any_user() : any_sso_row();
    const AccessTablePtr before = coordinator().table();
    const User* const user = before->find_user(name);
    if (user == nullptr) return;
    const Role role = any_role();
    const Removals known = seen_["web1"];
    std::vector<Held> logins;
    std::ranges::copy_if(held_, std::back_inserter(logins), [&](const Held& held) {
      return (held.kind == Kind::key || held.kind == Kind::sso_login) && is_accepted(held, coordinator());
    });
    if (!change_rights(fmt::format("role {} for {}", role_name(role), name),
                       [&] { return cluster_.set_role(name, role); }))
      return;
    if (seen_["web1"].size() == known.size() + 1)  // otherwise it has also heard of other removals
      for (const Held& held : logins) EXPECT_TRUE(is_accepted(held, coordinator())) << story_;
    given_roles_[name].push_back({removals_, user->id(), role, known});
    if (role > user->own_role()) ++situations["promotion"];
    for (const Role lower : {Role::viewer, Role::operator_})
      if (lower < role) grant(fmt::format("{} above {}", name, role_name(lower)));
    if (role >= user->own_role()) return;
    limit("demotion", fmt::format("{} above {}", name, role_name(role)),
          [name, id = user->id(), role](const AccessTable& table) {
            const User* const same = user_in(table, name, id);
            return same == nullptr || same->own_role() <= role;
          });
  }
  /// A role that was given with knowledge of all other changes that some node still has, is the final one.
  void check_last_roles(const Removals& all) {
    for (const auto& [name, changes] : given_roles_) {
      const GivenRole& last = changes.back();
      const User* const user = user_in(*coordinator().table(), name, last.user_id);
      const auto is_rival = [&](const GivenRole& other) {
        return &other != &last && all.contains(other.removal) && !last.known.contains(other.removal);
      };
      if (user == nullptr || !all.contains(last.removal) || std::ranges::any_of(changes, is_rival)) continue;
      ++situations["final role"];
      EXPECT_EQ(user->own_role(), last.role) << name << '\n' << story_;
    }
  }
  /// Whether anybody, also a member of a group, is admitted by this rule for `own:shop` or `review`.
  static bool admits_somebody(const AccessTable& table, const Rule& rule) {
    const Rights rights(rule_holders(table), std::bind_front(&rule_machines, nullptr));
    return std::ranges::any_of(table.users, [&](const User& user) {
      auto caller = std::make_shared<Caller>();
      caller->subject = user.name;
      caller->role = Role::viewer;
      caller->user_id = user.id();
      const auto admitted = rights.admit(caller, WantedAction::parse(rule.action).value(), {"web2"});
      return admitted && std::ranges::count((*admitted)->rules, rule.id) > 0;
    });
  }
  void add_rule() {
    const AccessTablePtr before = coordinator().table();
    const User* const user = before->find_user(below(2) == 0 ? any_user() : any_sso_row());
    const Rule rule{.action = below(2) == 0 ? "own:shop" : "review",
                    .nodes = {"*"},
                    .created = coordinator().clock.wall(),
                    .created_by = "root"};
    if (user == nullptr || std::ranges::count(user->rules, rule.action, &Rule::action) > 0) return;
    tell(fmt::format("allow {} {}", user->name, rule.action));
    EXPECT_TRUE(cluster_.run([&](AccessControl& control, auto done) { control.add_rule(*user, rule, done); }))
        << story_;
  }
  void remove_rule() {
    const AccessTablePtr before = coordinator().table();
    std::vector<Rule> in_use;
    for (const User& user : before->users)
      std::ranges::copy_if(user.rules, std::back_inserter(in_use),
                           [&](const Rule& rule) { return admits_somebody(*before, rule); });
    if (in_use.empty()) return;
    const Rule rule = in_use[below(in_use.size())];
    const auto run = [&] {
      return cluster_.run([&](AccessControl& control, auto done) { control.remove_rule(rule.id, done); });
    };
    if (remove("rule " + rule.id, run, [](const Held&) { return false; }))
      limit("removal of " + rule.action, rule.id,
            [rule](const AccessTable& table) { return !admits_somebody(table, rule); });
  }
  void remove_device() {
    const std::optional<std::size_t> at = any_held({below(2) == 0 ? Kind::key : Kind::sso_login});
    if (!at) return;
    const Held device = held_[*at];
    const std::string id = login_key_id(device.id);
    if (remove(
            fmt::format("device {}", *at), [&] { return cluster_.revoke({{"id", id}}); },
            [&](const Held& held) {
              return held.id == device.id || (held.name == device.name && held.kind == Kind::token);
            }))
      limit(device.kind == Kind::key ? "device removal" : "SSO device removal", id,
            [id](const AccessTable& table) { return table.has_removed_key(id); });
  }

  void back_up() {
    tell(fmt::format("backup {}", backups_.size()));
    backups_.emplace_back(cluster_.back_up(), seen_["web1"]);
  }
  void restore() {
    if (backups_.empty()) return;
    const std::size_t at = below(backups_.size());
    tell(fmt::format("restore {}", at));
    seen_["web1"] = backups_[at].second;
    cluster_.restore(backups_[at].first);
    for (const Limit& one : limits_)
      if (!one.holds(*coordinator().table()) &&
          (seen_["web2"].contains(one.removal) || seen_["web3"].contains(one.removal)))
        ++situations["restore from before a " + one.situation];
    cluster_.loop.run_ready();
  }
  void restart() {
    Node& node = any_node();
    tell("restart " + node.id);
    node.start();
    cluster_.loop.run_ready();
  }
  void step_clock() {
    constexpr auto errors = std::to_array({0, 0, -1, -180, 180, -3 * 86'400, 3 * 86'400});
    Node& node = any_node();
    node.clock.error = std::chrono::seconds(errors[below(errors.size())]);
    tell(fmt::format("the clock of {} is off by {} s", node.id, node.clock.error.count()));
  }
  void cut_or_heal() {
    Node& node = any_node();
    node.is_reachable = !node.is_reachable;
    tell(node.id + (node.is_reachable ? " returns" : " is cut off"));
  }
  void gossip() {
    const Node& node = any_node();
    tell(node.id + " hears gossip");
    cluster_.gossip(node.id);
  }

  test_access::Cluster cluster_;
  std::vector<Held> held_;
  std::vector<Limit> limits_;
  std::map<std::string, std::vector<GivenRole>> given_roles_;
  std::map<std::string, Removals> seen_, carried_;  // by node, and by signed document
  std::vector<std::pair<test_access::Cluster::Backup, Removals>> backups_;
  int removals_ = 0, keys_ = 0;
  std::string story_;
};

/// P2P_MODEL_SEEDS=1000 searches longer.
TEST(AccessModelTest, no_ended_credential_is_accepted_by_a_node_that_has_seen_its_removal) {
  const char* const wanted =
      std::getenv("P2P_MODEL_SEEDS");  // NOLINT(concurrency-mt-unsafe): no other thread runs
  const std::uint64_t seeds = wanted == nullptr ? 8 : std::stoull(wanted);
  std::size_t refusals = 0, merges = 0;
  std::map<std::string, std::size_t> situations;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    AccessModel model(seed);
    for (int step = 0; step < 200; ++step) {
      model.step();
      ASSERT_NO_FATAL_FAILURE(model.check());
    }
    ASSERT_NO_FATAL_FAILURE(model.heal_and_check());
    refusals += model.refusals;
    merges += model.has_merged() ? 1 : 0;
    for (const auto& [name, count] : model.situations) situations[name] += count;
  }
  EXPECT_GT(refusals, 100 * seeds);
  EXPECT_GT(merges, 0U);
  for (const char* name : {"SSO login", "promotion", "final role"})
    EXPECT_GE(situations[name], seeds) << name;
  for (const std::string name : {"demotion", "lost membership", "group removal", "block", "device removal",
                                 "SSO device removal", "removal of own:shop", "removal of review"})
    EXPECT_GT(situations["restore from before a " + name], 0U) << name;
}

}  // namespace
}  // namespace p2p
