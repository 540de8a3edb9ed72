// A seeded model test of the access table. Random grants, removals, backups, restores, restarts, clock steps and
// partitions are applied to real stores. The model knows nothing of epochs or merges: it only tracks which removals end
// which credentials, and which removals each node has been sent.
#include <algorithm>
#include <cstdlib>
#include <set>

#include <fmt/format.h>

#include "access/access_kit_test.hpp"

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
  }

  void step() {
    using Action = void (AccessModel::*)();
    constexpr auto actions = std::to_array<Action>(
        {&AccessModel::add_user,    &AccessModel::add_user,         &AccessModel::use_claim,
         &AccessModel::use_claim,   &AccessModel::get_token,        &AccessModel::get_token,
         &AccessModel::get_token,   &AccessModel::issue_join_token, &AccessModel::join,
         &AccessModel::join,        &AccessModel::remove_user,      &AccessModel::revoke_subject,
         &AccessModel::revoke_one,  &AccessModel::revoke_one,       &AccessModel::back_up,
         &AccessModel::restore,     &AccessModel::restart,          &AccessModel::step_clock,
         &AccessModel::cut_or_heal, &AccessModel::cut_or_heal,      &AccessModel::gossip,
         &AccessModel::gossip});
    (this->*actions[below(actions.size())])();
  }

  /// No node accepts a credential of which it has seen a removal.
  void check() {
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
  [[nodiscard]] bool has_merged() { return !coordinator().sync->problems().empty(); }

 private:
  using Node = test_access::Cluster::Node;
  using Removals = std::set<int>;
  enum class Kind : std::uint8_t { key, api_key, token, claim, join_token, certificate };
  struct Held {
    Kind kind;
    std::string name, text, id{};  // `text` of a key: its seed
    WallTime issued{};
    std::uint64_t epoch = 0;              // of a certificate
    std::optional<std::size_t> parent{};  // the credential with which a token was obtained
    Removals ended_by{};
  };

  std::size_t below(std::size_t count) { return cluster_.random.next() % count; }
  Node& coordinator() { return cluster_.node("web1"); }
  Node& any_node() { return cluster_.node(fmt::format("web{}", 1 + below(3))); }
  std::string any_user() { return fmt::format("user{}", below(3)); }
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
      case Kind::claim:
      case Kind::join_token: break;
    }
    return node.enrolment && std::ranges::any_of(node.enrolment->tokens(), [&](const JoinTokenRow& token) {
             return token.id == held.id && token.uses_left != 0;
           });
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
    const std::optional<std::size_t> at = any_held({Kind::key, Kind::api_key, Kind::token});
    Node& node = any_node();
    if (!at || !is_accepted(held_[*at], node)) return;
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
    const std::string name = any_user();
    remove(
        "tokens of " + name, [&] { return cluster_.revoke({{"subject", name}}); },
        [&](const Held& held) { return held.name == name && held.kind == Kind::token; });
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
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    AccessModel model(seed);
    for (int step = 0; step < 120; ++step) {
      model.step();
      ASSERT_NO_FATAL_FAILURE(model.check());
    }
    ASSERT_NO_FATAL_FAILURE(model.heal_and_check());
    refusals += model.refusals;
    merges += model.has_merged() ? 1 : 0;
  }
  EXPECT_GT(refusals, 100 * seeds);
  EXPECT_GT(merges, 0U);
}

}  // namespace
}  // namespace p2p
