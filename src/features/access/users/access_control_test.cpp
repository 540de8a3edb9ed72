// AccessControl and AccessSync on a cluster of three nodes, without a network: requests are function calls.
#include "access/users/access_control.hpp"

#include "access/access_kit_test.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct AccessControlTest : testing::Test, test_access::Cluster {
  Value join_token(const Caller& by = {}) {
    return node("web1").enrolment->issue_join_token({}, by).value().token;
  }
  void cut_off_workers(bool is_cut = true) {
    node("web2").is_reachable = node("web3").is_reachable = !is_cut;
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
  const auto token = node("web1").enrolment->issue_claim("", 1h, {});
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
  EXPECT_EQ(json::dump(*removed),
            R"({"name":"eve","confirmed":1,"unreachable":["web3"],"old_role":"viewer"})");
  EXPECT_FALSE(node("web2").control->authenticate(assertion('e', "eve", "web2")));
  EXPECT_TRUE(node("web2").store->table()->is_revoked({"eve", "x", clock.wall(), 0}));
  node("web3").is_reachable = true;
  node("web3").sync->table().cluster_changed(*view_of("web3"));
  loop.run_ready();
  EXPECT_FALSE(node("web3").control->authenticate(assertion('e', "eve", "web3")))
      << "it has learnt it on its return";
}

TEST_F(AccessControlTest, a_node_whose_disk_is_full_enforces_a_removal_and_saves_it_later) {
  const auto added = add_user({{"name", "eve"}});
  ASSERT_TRUE(claim((*added)["claim"], 'e'));
  {
    const test_state::Blocked full(node("web3").folder / "state" / "unfinished.json");
    const Value removed = remove_user("eve").value();
    EXPECT_EQ(json::dump(removed["unreachable"]), R"(["web3"])");
    EXPECT_EQ(removed["unsaved"][0]["node_id"], Value("web3"));
    EXPECT_FALSE(logs_in('e', "eve", "web3"));
    EXPECT_EQ(node("web3").sync->problems().size(), 1U);
  }
  loop.advance(Replication::poll_interval);
  node("web3").sync->tick();
  EXPECT_TRUE(node("web3").sync->problems().empty());
  node("web3").start();
  EXPECT_FALSE(logs_in('e', "eve", "web3"));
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
  const Backup backup = back_up();
  ASSERT_TRUE(add_user({{"name", "eve"}}) && add_user({{"name", "bob"}}));
  restore(backup);
  const auto added = add_user({{"name", "new"}});
  ASSERT_TRUE(added) << added.error().message();
  EXPECT_EQ((*added)["confirmed"], Value(2));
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
  EXPECT_TRUE(table->is_removed("web3", clock.wall(), 0));
  node("web3").is_reachable = false;
  node("web1").control->cluster_changed(view_of("web1"));
  EXPECT_EQ(std::exchange(forgotten, {}), std::vector<std::string>{"web3"});
  node("web2").control->forget_removed(view_of("web2"));
  EXPECT_EQ(std::exchange(forgotten, {}), std::vector<std::string>{"web3"});
  ASSERT_TRUE(join(join_token(), "web3"));
  node("web1").control->forget_removed(view_of("web1"));
  EXPECT_TRUE(forgotten.empty()) << "it has joined again, so it is missed when it is off";
  EXPECT_EQ(run([&](AccessControl& control, auto done) { control.remove_node("web1", done); }).error().code(),
            Errc::conflict);
}

TEST_F(AccessControlTest, a_new_signing_key_is_known_everywhere_before_it_is_used) {
  const auto rotated =
      run([&](AccessControl& control, auto done) { control.rotate_key(KeyRotationRequest::Key::jwt, done); });
  ASSERT_TRUE(rotated) << rotated.error().message();
  const std::string fresh = node("web1").signing_keys().public_key();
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
        table.token_keys.front().until = WallTime(4'000'000'000s);
        table.token_keys.push_back({std::string(32, 'n'), {}});
        return table.remove_node("web3", WallTime());
      }));
  node("web1").control->resume();
  loop.run_ready();
  const AccessTablePtr table = node("web2").store->table();
  EXPECT_EQ(table->gossip_keys.size(), 1U);
  EXPECT_NE(table->gossip_keys.front(), std::string(32, 'g')) << "a removed node knows it";
  EXPECT_EQ(table->token_keys.back().key, node("web1").signing_keys().public_key());
  EXPECT_FALSE(table->token_keys.back().until);
}

TEST_F(AccessControlTest, keys_are_replaced_one_after_another) {
  int done = 0;
  for (int i = 0; i < 3; ++i)
    node("web1").control->rotate_key(KeyRotationRequest::Key::gossip,
                                     [&done](const Result<AccessChange>& result) { done += result ? 1 : 0; });
  loop.run_ready();
  EXPECT_EQ(done, 3);
  EXPECT_EQ(node("web2").store->table()->gossip_keys.size(), 1U);
  EXPECT_EQ(node("web2").store->hash(), node("web1").store->hash());
}

TEST_F(AccessControlTest, a_machine_that_is_no_longer_listed_can_be_removed) {
  const auto removed = run([&](AccessControl& control, auto done) { control.remove_node("web9", done); });
  ASSERT_TRUE(removed) << removed.error().message();
  EXPECT_TRUE(node("web2").store->table()->is_removed("web9", clock.wall(), 0));
}

TEST_F(AccessControlTest, a_removal_survives_a_restored_coordinator_that_has_reached_a_higher_version) {
  ASSERT_TRUE(claim(add_user({{"name", "eve"}}).value()["claim"], 'e'));
  const Backup backup = back_up();
  ASSERT_TRUE(remove_user("eve"));
  cut_off_workers();
  restore(backup);
  for (const char* name : {"a", "b", "c"}) ASSERT_TRUE(add_user({{"name", name}}));
  ASSERT_EQ(node("web2").sync->table().accept(node("web1").store->document()), true);
  node("web2").start();
  EXPECT_FALSE(logs_in('e', "eve", "web2")) << "the worker keeps both tables, also over a restart";
  EXPECT_TRUE(node("web2").sync->problems().at(0).reason.contains("diverged"));
  cut_off_workers(false);
  settle();
  for (const char* name : {"web1", "web2", "web3"}) {
    EXPECT_FALSE(logs_in('e', "eve", name)) << name;
    EXPECT_NE(node(name).table()->find_user("c"), nullptr) << name;
  }
  EXPECT_TRUE(node("web1").sync->problems().at(0).reason.ends_with("the user eve stays removed"));
  EXPECT_TRUE(node("web2").sync->problems().empty());
  EXPECT_FALSE(std::filesystem::exists(node("web2").state.path() / "access.other-1.json"));
}

TEST_F(AccessControlTest, a_restore_does_not_bring_back_a_retired_signing_key) {
  const std::string retired = node("web1").signing_keys().public_key();
  const Backup backup = back_up();
  ASSERT_TRUE(run(
      [&](AccessControl& control, auto done) { control.rotate_key(KeyRotationRequest::Key::jwt, done); }));
  restore(backup);
  settle();
  const AccessTable::VerificationKey current = node("web2").table()->token_keys.back();
  EXPECT_NE(current.key, retired);
  EXPECT_EQ(current.key, node("web1").signing_keys().public_key());
}

TEST_F(AccessControlTest, unused_tokens_end_with_the_token_that_requested_them) {
  Caller thief, colleague;
  thief.credential = TokenOrigin{"alice", "stolen-token", clock.wall(), 0};
  colleague.credential = TokenOrigin{"alice", "another-token", clock.wall(), 0};
  const Value of_thief = join_token(thief), of_colleague = join_token(colleague);
  const Value claim_of_thief = add_user({{"name", "mallory"}}, thief).value()["claim"];
  EXPECT_EQ(revoke({{"id", "stolen-t"}}).value()["ended_tokens"].size(), 2U);
  EXPECT_FALSE(join(of_thief, "db1"));
  EXPECT_FALSE(claim(claim_of_thief, 'm'));
  EXPECT_TRUE(join(of_colleague, "db1"));
}

TEST_F(AccessControlTest, the_beginning_of_the_id_of_a_key_or_join_token_is_not_reported_as_revoked) {
  const Value key = add_user({{"name", "ci"}, {"api_key", true}}).value()["api_key"];
  for (const Value& text : {key, join_token()})
    EXPECT_EQ(revoke({{"id", text.as_string().substr(6, 8)}}).error().code(), Errc::invalid_params);
}

TEST_F(AccessControlTest, a_removed_machine_cannot_repeat_its_request_to_join) {
  const Value token = join_token();
  ASSERT_TRUE(join(token, "db1"));
  ASSERT_TRUE(join(token, "db1")) << "the response may have been lost";
  ASSERT_TRUE(run([&](AccessControl& control, auto done) { control.remove_node("db1", done); }));
  EXPECT_EQ(join(token, "db1").error().code(), Errc::unauthenticated);
}

TEST(AccessRequests, a_member_of_the_wrong_type_is_ignored_only_where_releases_did_so) {
  JoinRequest join;
  std::vector<std::string> ignored;
  ASSERT_TRUE(decode_document(JoinRequest::document, DocumentForm::request,
                              {{"token_id", 1}, {"dial_out", "no"}, {"port", "80"}}, &join, &ignored));
  EXPECT_EQ(ignored, (std::vector<std::string>{"token_id", "dial_out"}));
  EXPECT_FALSE(join.dials_out.has_value());
  EXPECT_EQ(join.port, 0);
  EXPECT_TRUE(from_request<LoginRequest>(Value::object()));
  EXPECT_FALSE(from_request<JoinTokenRequest>({{"no_calls", "true"}}));
  EXPECT_FALSE(from_request<RuleRequest>({{"user", "eve"}, {"action", "logs"}, {"label", "env=lab"}}));
}

TEST_F(AccessControlTest, an_unreadable_revocation_is_enforced_and_reported_by_all_nodes) {
  ASSERT_TRUE(claim(add_user({{"name", "eve"}}).value()["claim"], 'e'));
  ASSERT_TRUE(node("web1").store->change([](AccessTable& table) {
    table.revoked_subjects.skipped.push_back({.value = {{"subject", "eve"}, {"min_level", 999}}});
    return Result<void>();
  }));
  ASSERT_TRUE(claim(add_user({{"name", "bob"}}).value()["claim"], 'b'));
  for (const char* name : {"web1", "web2"}) {
    EXPECT_FALSE(logs_in('e', "eve", name));
    EXPECT_TRUE(logs_in('b', "bob", name));
  }
  EXPECT_TRUE(node("web2").sync->problems().at(0).reason.contains("a revocation refuses the user eve"));
}

TEST_F(AccessControlTest, a_change_whose_row_could_not_be_read_back_is_refused) {
  EXPECT_FALSE(node("web1").store->change(
      [](AccessTable& table) { return table.revoke_token("4fa1c07e", WallTime(-1s)); }));
}

TEST_F(AccessControlTest, wrong_requests_are_refused_with_a_reason) {
  ASSERT_TRUE(add_user({{"name", "eve"}}));
  EXPECT_EQ(add_user({{"name", "eve"}, {"role", "admin"}}).error().code(), Errc::conflict);
  EXPECT_EQ(add_user({{"name", "x y"}}).error().code(), Errc::invalid_params);
  EXPECT_EQ(add_user({{"name", "bob"}, {"role", "root"}}).error().code(), Errc::invalid_params);
  EXPECT_TRUE(add_user({{"name", "eve"}})) << "another login for the same user";
  EXPECT_EQ(revoke(Value::object()).error().code(), Errc::invalid_params);
  EXPECT_EQ(revoke({{"id", "short"}}).error().code(), Errc::invalid_params);
  EXPECT_TRUE(revoke({{"id", "4fa1c07e"}}));
  EXPECT_TRUE(revoke({{"subject", "eve"}}));
}

}  // namespace
}  // namespace p2p
