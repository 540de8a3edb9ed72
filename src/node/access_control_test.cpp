// AccessControl and AccessSync on a cluster of three nodes, without a network: requests are function calls.
#include "node/access_control.hpp"

#include <map>

#include <gtest/gtest.h>

#include "auth/jwt.hpp"
#include "base/digest.hpp"
#include "base/json.hpp"
#include "state/cluster_keys.hpp"
#include "state/network_files.hpp"
#include "state/state_test_kit.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_clock.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using test_state::TempFolder;

const std::string cluster_id(32, 'a');

struct AccessControlTest : testing::Test {
  struct Node {
    Node(AccessControlTest& test, std::string name, const ClusterCa& cluster_ca)
        : id(std::move(name)), role(id == "web1" ? "coordinator" : "worker") {
      AccessTable first;
      first.version = 1;
      first.token_keys = {{KeyRing::from_seed(Secret(std::string(32, 's')))->public_key(), {}}};
      first.gossip_keys = {std::string(32, 'g')};
      EXPECT_TRUE(state.write(access_file, AccessStore::sign(cluster_ca, first)->reveal()));
      if (role == "coordinator") {
        auto opened = Enrolment::open(
            std::move(*ClusterCa::load(cluster_ca.certificate(), cluster_ca.private_key().clone())),
            {state, test.clock, test.random, cluster_id, [this] { return store->document(); }, {}});
        EXPECT_TRUE(opened);
        enrolment.emplace(*std::move(opened));
      }
      store = std::move(*AccessStore::open(state, cluster_ca.certificate(),
                                           enrolment ? &enrolment->ca() : nullptr, test.clock));
      AccessSync::Hooks hooks;
      hooks.node_id = id;
      hooks.version = [this] { return store->table()->version; };
      hooks.hash = [this] { return store->hash(); };
      hooks.accept = [this](std::string_view document, bool also_equal) {
        return store->accept(document, also_equal);
      };
      hooks.view = [&test, this] { return test.view_of(id); };
      hooks.send = [&test, this](PeerHttpRequest request, PeerHttpClient::Done done) {
        test.send(id, std::move(request), std::move(done));
      };
      sync.emplace(test.loop, test.log, std::move(hooks));
      control.emplace(AccessControl::Parts{
          *store, *sync, enrolment ? &*enrolment : nullptr, test.clock, test.random,
          CertificateIdentity{cluster_id, role, id}, 1h, [&test, this] { return test.view_of(id); }, [] {},
          [this](std::string_view document) { return store->accept(document); },
          [this] { return KeyRing::from_seed(signing_seed)->public_key(); },
          [this](Secret seed) {
            signing_seed = std::move(seed);
            return Result<void>();
          },
          [&test](const std::string& node) { test.forgotten.push_back(node); },
          [](const std::string&) { return Result<void>(); }});
    }
    const std::string id, role;
    TempFolder folder;
    StateDir state = std::move(*StateDir::open(folder / "state"));
    std::optional<Enrolment> enrolment;
    std::unique_ptr<AccessStore> store;
    std::optional<AccessSync> sync;
    std::optional<AccessControl> control;
    Secret signing_seed{std::string(32, 's')};
    bool is_reachable = true;
  };

  ManualClock clock;
  ManualExecutor loop{clock};
  SystemRandom random;
  CaptureLog log;
  const ClusterCa ca = std::move(*ClusterCa::create(cluster_id, clock.wall()));
  std::map<std::string, std::unique_ptr<Node>> nodes;
  std::vector<std::string> forgotten;

  void SetUp() override {
    for (const char* name : {"web1", "web2", "web3"}) nodes[name] = std::make_unique<Node>(*this, name, ca);
  }
  Node& node(const char* name) { return *nodes.at(name); }

  ClusterViewPtr view_of(const std::string& self) {
    std::vector<ClusterMember> members;
    for (const auto& [name, one] : nodes) {
      ClusterMember& member = members.emplace_back();
      member.id = name;
      member.is_self = name == self;
      member.status = one->is_reachable ? MemberStatus::alive : MemberStatus::dead;
      member.tags = {{"inst", "1"},
                     {"role", one->role},
                     {std::string(access_version_tag), std::to_string(one->store->table()->version)}};
    }
    return std::make_shared<const ClusterView>(std::move(members));
  }
  /// As the routes of /peer/access.
  void send(const std::string& from, PeerHttpRequest request, PeerHttpClient::Done done) {
    Node& to = *nodes.at(request.node);
    loop.post([from, &to, request = std::move(request), done = std::move(done)]() mutable {
      if (!to.is_reachable) return done(fail(Errc::node_unreachable, "gone"));
      if (request.json.empty()) return done(std::string(to.control->document()));
      const auto version = static_cast<std::uint64_t>((*json::parse(request.json))["version"].as_int());
      to.control->notice_version(
          from, version, [done = std::move(done)](const Result<Value>& result) mutable {
            done(result ? Result<std::string>(json::dump(*result)) : fail(result.error()));
          });
    });
  }

  /// Runs a request of the coordinator to its end.
  template <class Start>
  Result<Value> run(Start start) {
    std::optional<Result<Value>> result;
    start(*node("web1").control, [&](Result<Value> done) { result = std::move(done); });
    loop.run_ready();
    return result ? *result : fail(Errc::timeout, "no result");
  }
  Result<Value> add_user(Value request) {
    return run([&](AccessControl& control, auto done) { control.add_user(request, done); });
  }
  Result<Value> claim(const Value& claim_text, char key, const char* name = nullptr) {
    const auto token = EnrolmentToken::parse(claim_text.as_string());
    Value request{{"token_id", token->id},
                  {"secret", std::string(token->secret.reveal())},
                  {"public_key", base64url(user_keys(key).public_key())}};
    if (name != nullptr) request.set("name", name);
    return run([&](AccessControl& control, auto done) { control.claim(request, done); });
  }
  static KeyRing user_keys(char seed) {
    return std::move(*KeyRing::from_seed(Secret(std::string(32, seed))));
  }
  std::string assertion(char seed, const char* user, const char* to, std::chrono::seconds clock_error = 0s) {
    TokenClaims claims;
    claims.subject = user;
    claims.jti = std::to_string(random.next());
    claims.role = Role::viewer;
    claims.amr = "key";
    claims.issued = claims.not_before = std::chrono::floor<std::chrono::seconds>(clock.wall() + clock_error);
    claims.expires = claims.issued + 60s;
    const CertificateIdentity server{cluster_id, node(to).role, to};
    return *sign_token(claims, user_keys(seed), {.issuer = "p2p://" + cluster_id, .audience = server.uri()});
  }
};

TEST_F(AccessControlTest, a_user_logs_in_with_a_claim_and_then_at_any_node_with_the_key) {
  const auto added = add_user({{"name", "eve"}, {"role", "operator"}});
  ASSERT_TRUE(added) << added.error().message();
  const auto claimed = claim((*added)["claim"], 'e');
  ASSERT_TRUE(claimed) << claimed.error().message();
  EXPECT_EQ((*claimed)["user"], Value("eve"));
  EXPECT_EQ((*claimed)["confirmed"], Value(2));
  EXPECT_EQ(claim((*added)["claim"], 'f').error().code(), Errc::unauthenticated) << "it has one use";
  for (const char* name : {"web1", "web2", "web3"}) {
    const std::string text = assertion('e', "eve", name);
    ASSERT_TRUE(node(name).control->is_credential(text));
    const auto caller = node(name).control->authenticate(text);
    ASSERT_TRUE(caller) << name << ": " << caller.error().message();
    EXPECT_EQ((*caller)->subject, "eve");
    EXPECT_EQ((*caller)->role, Role::operator_);
    EXPECT_FALSE(node(name).control->authenticate(text)) << "an assertion has one use";
  }
  EXPECT_FALSE(node("web3").control->authenticate(assertion('e', "eve", "web2"))) << "for another node";
  EXPECT_FALSE(node("web3").control->authenticate(assertion('x', "eve", "web3"))) << "another key";
}

TEST_F(AccessControlTest, a_wrong_clock_is_named) {
  const auto added = add_user({{"name", "eve"}});
  ASSERT_TRUE(added && claim((*added)["claim"], 'e'));
  const auto ahead = node("web2").control->authenticate(assertion('e', "eve", "web2", 300s));
  EXPECT_EQ(ahead.error().message(), "the clock of your machine is 5 min ahead of that of web2");
  const auto behind = node("web2").control->authenticate(assertion('e', "eve", "web2", -300s));
  EXPECT_EQ(behind.error().message(), "the clock of your machine is 5 min behind that of web2");
}

TEST_F(AccessControlTest, the_first_administrator_chooses_a_name) {
  const auto token = node("web1").enrolment->issue_claim("", 1h);
  ASSERT_TRUE(token);
  const Value text = std::string(token->reveal());
  EXPECT_EQ(claim(text, 'a', "No Name").error().code(), Errc::invalid_params);
  const auto claimed = claim(text, 'a', "alice");
  ASSERT_TRUE(claimed) << "a wrong name has not spent the token: " << claimed.error().message();
  EXPECT_EQ((*claimed)["role"], Value("admin"));
}

TEST_F(AccessControlTest, a_removed_user_is_refused_by_all_who_can_be_reached) {
  const auto added = add_user({{"name", "eve"}});
  ASSERT_TRUE(added && claim((*added)["claim"], 'e'));
  node("web3").is_reachable = false;
  const auto removed =
      run([&](AccessControl& control, auto done) { control.remove_user("eve", false, done); });
  ASSERT_TRUE(removed) << removed.error().message();
  EXPECT_EQ(json::dump(*removed), R"({"name":"eve","confirmed":1,"unreachable":["web3"]})");
  EXPECT_FALSE(node("web2").control->authenticate(assertion('e', "eve", "web2")));
  EXPECT_TRUE(node("web2").store->table()->is_revoked("x", "eve", clock.wall()));
  node("web3").is_reachable = true;
  node("web3").sync->cluster_changed(view_of("web3"));
  loop.run_ready();
  EXPECT_FALSE(node("web3").control->authenticate(assertion('e', "eve", "web3")))
      << "it has learnt it on its return";
}

TEST_F(AccessControlTest, a_node_whose_disk_was_full_learns_afterwards_who_was_removed) {
  const auto added = add_user({{"name", "eve"}});
  ASSERT_TRUE(claim((*added)["claim"], 'e'));
  {
    const test_state::Blocked full(node("web3").folder / "state" / "unfinished.json");
    (void)run([](AccessControl& control, auto done) { control.remove_user("eve", false, done); });
    node("web3").sync->cluster_changed(view_of("web3"));
    loop.run_ready();
    EXPECT_TRUE(node("web3").control->authenticate(assertion('e', "eve", "web3")));
  }
  loop.advance(61s);  // gossip has nothing new to report
  loop.run_ready();
  EXPECT_FALSE(node("web3").control->authenticate(assertion('e', "eve", "web3")));
}

TEST_F(AccessControlTest, an_api_key_is_accepted_by_the_coordinator_alone) {
  const auto added = add_user({{"name", "ci"}, {"role", "operator"}, {"api_key", true}});
  ASSERT_TRUE(added);
  const std::string key = (*added)["api_key"].as_string();
  ASSERT_TRUE(node("web1").control->is_credential(key));
  EXPECT_EQ((*node("web1").control->authenticate(key))->subject, "ci");
  const auto refused = node("web2").control->authenticate(key);
  EXPECT_EQ(refused.error().code(), Errc::unavailable);
  EXPECT_FALSE(refused.error().detail()["coordinator"].is_null());
  EXPECT_FALSE(node("web1").control->authenticate(key + "x"));
}

TEST_F(AccessControlTest, a_restored_coordinator_learns_what_has_happened_since_the_backup) {
  const std::string backup(node("web1").control->document());
  ASSERT_TRUE(add_user({{"name", "eve"}}) && add_user({{"name", "bob"}}));
  ASSERT_TRUE(node("web1").state.write(access_file, backup));
  node("web1").store = std::move(
      *AccessStore::open(node("web1").state, ca.certificate(), &node("web1").enrolment->ca(), clock));
  nodes["web1"]->control.emplace(
      AccessControl::Parts{*node("web1").store,
                           *node("web1").sync,
                           &*node("web1").enrolment,
                           clock,
                           random,
                           CertificateIdentity{cluster_id, "coordinator", "web1"},
                           1h,
                           [this] { return view_of("web1"); },
                           [] {},
                           [this](std::string_view document) { return node("web1").store->accept(document); },
                           [] { return std::string(); },
                           [](const Secret&) { return Result<void>(); },
                           [](const std::string&) {},
                           {}});
  const auto added = add_user({{"name", "new"}});
  ASSERT_TRUE(added) << added.error().message();
  for (const char* name : {"web1", "web2", "web3"})
    for (const char* user : {"eve", "bob", "new"})
      EXPECT_NE(node(name).store->table()->find_user(user), nullptr) << user << " on " << name;
}

TEST_F(AccessControlTest, removing_a_node_changes_the_gossip_key_of_the_others) {
  const std::string before = node("web1").store->table()->gossip_keys.front();
  const auto removed = run([&](AccessControl& control, auto done) { control.remove_node("web3", done); });
  ASSERT_TRUE(removed) << removed.error().message();
  const AccessTablePtr table = node("web2").store->table();
  EXPECT_EQ(table->gossip_keys.size(), 1U);
  EXPECT_NE(table->gossip_keys.front(), before);
  EXPECT_TRUE(table->is_removed("web3", clock.wall()));
  node("web3").is_reachable = false;
  node("web1").control->cluster_changed(view_of("web1"));
  EXPECT_EQ(forgotten, std::vector<std::string>{"web3"});
  EXPECT_EQ(run([&](AccessControl& control, auto done) { control.remove_node("web1", done); }).error().code(),
            Errc::conflict);
}

TEST_F(AccessControlTest, a_new_signing_key_is_known_everywhere_before_it_is_used) {
  const auto rotated =
      run([&](AccessControl& control, auto done) { control.rotate_key({{"key", "jwt"}}, done); });
  ASSERT_TRUE(rotated) << rotated.error().message();
  const std::string fresh = KeyRing::from_seed(node("web1").signing_seed)->public_key();
  const auto& keys = node("web2").store->table()->token_keys;
  ASSERT_EQ(keys.size(), 2U);
  EXPECT_TRUE(keys.front().until) << "the old one is accepted until its last token has expired";
  EXPECT_EQ(keys.back().key, fresh);
  clock.advance(26h);
  node("web1").control->drop_expired();
  loop.run_ready();
  EXPECT_EQ(node("web2").store->table()->token_keys.size(), 1U);
}

TEST_F(AccessControlTest, the_last_administrator_is_removed_only_on_purpose) {
  ASSERT_TRUE(add_user({{"name", "alice"}, {"role", "admin"}}) && add_user({{"name", "eve"}}));
  const auto remove = [&](bool on_purpose) {
    return run([&](AccessControl& control, auto done) { control.remove_user("alice", on_purpose, done); });
  };
  EXPECT_EQ(remove(false).error().code(), Errc::conflict);
  EXPECT_TRUE(remove(true));
}

TEST_F(AccessControlTest, what_a_crash_has_interrupted_is_finished_after_the_next_start) {
  ASSERT_TRUE(
      node("web1").store->change([](AccessTable& table) {  // keys are being replaced: the new ones are known
        table.gossip_keys = {std::string(32, 'g'), std::string(32, 'n')};
        table.token_keys.front().until = WallTime::max();
        table.token_keys.push_back({std::string(32, 'n'), {}});
        return table.remove_node("web3", WallTime());
      }));
  node("web1").control->resume();
  loop.run_ready();
  const AccessTablePtr table = node("web2").store->table();
  EXPECT_EQ(table->gossip_keys.size(), 1U);
  EXPECT_NE(table->gossip_keys.front(), std::string(32, 'g')) << "a removed node knows it";
  EXPECT_EQ(table->token_keys.back().key, KeyRing::from_seed(node("web1").signing_seed)->public_key());
  EXPECT_FALSE(table->token_keys.back().until) << "the coordinator still signs with its old key";
}

TEST_F(AccessControlTest, keys_are_replaced_one_after_another) {
  int done = 0;
  for (int i = 0; i < 3; ++i)
    node("web1").control->rotate_key({{"key", "gossip"}},
                                     [&done](const Result<Value>& result) { done += result ? 1 : 0; });
  loop.run_ready();
  EXPECT_EQ(done, 3);
  EXPECT_EQ(node("web2").store->table()->gossip_keys.size(), 1U);
  EXPECT_EQ(node("web2").store->hash(), node("web1").store->hash());
}

TEST_F(AccessControlTest, a_machine_that_is_no_longer_listed_can_be_removed) {
  const auto removed = run([&](AccessControl& control, auto done) { control.remove_node("web9", done); });
  ASSERT_TRUE(removed) << removed.error().message();
  EXPECT_TRUE(node("web2").store->table()->is_removed("web9", clock.wall()));
}

TEST_F(AccessControlTest, another_table_of_the_same_version_does_not_count_as_confirmed) {
  const std::string backup(node("web1").control->document());
  ASSERT_TRUE(add_user({{"name", "eve"}}));
  const auto restored = AccessStore::verify(backup, ca.certificate());
  ASSERT_TRUE(restored);
  AccessTable other = *restored;  // a change of the restored coordinator, made before it heard of the others
  ++other.version;
  ASSERT_TRUE(other.add_user({.name = "bob", .role = Role::viewer}));
  ASSERT_EQ(other.version, node("web2").store->table()->version);
  ASSERT_TRUE(node("web1").store->accept(AccessStore::sign(ca, other)->reveal(), true).value());
  std::optional<AccessSync::Confirmations> result;
  node("web1").sync->push(
      [&](AccessSync::Confirmations confirmations) { result = std::move(confirmations); });
  loop.run_ready();
  ASSERT_TRUE(result);
  EXPECT_TRUE(result->is_outdated);
  EXPECT_NE(node("web1").store->table()->find_user("eve"), nullptr);
}

TEST_F(AccessControlTest, wrong_requests_are_refused_with_a_reason) {
  ASSERT_TRUE(add_user({{"name", "eve"}}));
  EXPECT_EQ(add_user({{"name", "eve"}, {"role", "admin"}}).error().code(), Errc::conflict);
  EXPECT_EQ(add_user({{"name", "x y"}}).error().code(), Errc::invalid_params);
  EXPECT_EQ(add_user({{"name", "bob"}, {"role", "root"}}).error().code(), Errc::invalid_params);
  EXPECT_TRUE(add_user({{"name", "eve"}})) << "another login for the same user";
  const auto revoke = [&](const Value& request) {
    return run([&](AccessControl& control, auto done) { control.revoke_tokens(request, done); });
  };
  EXPECT_EQ(revoke(Value::object()).error().code(), Errc::invalid_params);
  EXPECT_EQ(revoke({{"id", "short"}}).error().code(), Errc::invalid_params);
  EXPECT_TRUE(revoke({{"id", "4fa1c07e"}}));
  EXPECT_TRUE(revoke({{"subject", "eve"}}));
}

}  // namespace
}  // namespace p2p
