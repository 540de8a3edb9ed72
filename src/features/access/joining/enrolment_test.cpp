#include "access/joining/enrolment.hpp"

#include <optional>
#include <set>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "pki/certificate.hpp"
#include "pki/enrolment_token.hpp"
#include "pki/pki_test_kit.hpp"
#include "state/state_test_kit.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_clock.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using test_pki::problem;

class EnrolmentTest : public testing::Test {
 protected:
  EnrolmentTest() { open(); }

  void open() {
    Result<Enrolment> opened = Enrolment::open(
        ClusterCa::load(ca_.certificate(), ca_.private_key().clone()).value(),
        {.state = state_,
         .clock = clock_,
         .random = random_,
         .cluster_id = test_pki::cluster_id,
         .access_document = [] { return std::string_view("the access table"); },
         .is_member = [this](const std::string& id) { return members_.contains(id); },
         .inventory = &inventory_,
         .access_table = [this] { return std::make_shared<const AccessTable>(table_); },
         .revoke =
             [this](const std::string& id, Enrolment::Done done) {
               EXPECT_TRUE(table_.remove_node(id, clock_.wall()));
               done(AccessChange());
             },
         .spend = [this](const AccessTable::SpentToken& use) { return table_.spend_token(use); }});
    ASSERT_TRUE(opened) << opened.error().message();
    enrolment_.emplace(*std::move(opened));
  }
  Result<IssuedJoinToken> try_issue(const Value& body) {
    const auto request = from_request<JoinTokenRequest>(body);
    return request ? enrolment_->issue_join_token(*request, {}) : fail(request.error());
  }
  EnrolmentToken issue(const Value& parameters = Value::object()) {
    const Result<IssuedJoinToken> issued = try_issue(parameters);
    EXPECT_TRUE(issued) << problem(issued);
    return EnrolmentToken::parse(issued->token).value();
  }
  Result<GrantedJoin> join(const EnrolmentToken& token, const std::string& node_id = "web2",
                           const std::string& request = test_pki::new_request()) {
    Result<GrantedJoin> joined;
    enrolment_->join({.token_id = token.id,
                      .secret = std::string(token.secret.reveal()),
                      .node_id = node_id,
                      .certificate_request = request},
                     from_, [&](Result<GrantedJoin> result) { joined = std::move(result); });
    return joined;
  }

  const test_state::TempFolder folder_;
  const StateDir state_ = StateDir::open(folder_.path()).value();
  ManualClock clock_;
  SystemRandom random_;
  const ClusterCa ca_ = ClusterCa::create(test_pki::cluster_id, clock_.wall()).value();
  Endpoint from_ = Endpoint::parse("10.0.0.6", 40'000).value();
  std::set<std::string> members_;
  AccessTable table_;
  CaptureLog log_;
  ManualExecutor loop_{clock_};
  Peers peers_{loop_,
               "web1",
               {.members = [] { return std::make_shared<const ClusterView>(); },
                .send_event = [](const std::string&) {}}};
  InventorySync inventory_{{.state = state_,
                            .clock = clock_,
                            .log = log_,
                            .peers = peers_,
                            .file = "inventory.json",
                            .cluster_id = test_pki::cluster_id,
                            .node_id = "web1",
                            .hostname = "web1",
                            .is_coordinator = true}};
  std::optional<Enrolment> enrolment_;
};

TEST_F(EnrolmentTest, a_token_is_exchanged_for_a_certificate_and_the_access_table) {
  const Result<GrantedJoin> joined = join(issue());
  ASSERT_TRUE(joined) << problem(joined);
  const Result<CertificateInfo> info = read_certificate(joined->certificate);
  ASSERT_TRUE(info) << problem(info);
  EXPECT_EQ(info->identity, (CertificateIdentity{test_pki::cluster_id, "worker", "web2"}));
  EXPECT_EQ(joined->ca_certificate, ca_.certificate());
  EXPECT_EQ(joined->access_table, "the access table");
}

TEST_F(EnrolmentTest, a_used_token_stays_used_after_a_restart) {
  const EnrolmentToken token = issue();
  ASSERT_TRUE(join(token));
  EXPECT_TRUE(problem(join(token, "web3")).contains("already used"));
  open();
  EXPECT_TRUE(problem(join(token, "web3")).contains("already used"));
}

TEST_F(EnrolmentTest, a_token_is_not_spent_when_joining_fails) {
  const EnrolmentToken token = issue();
  members_ = {"web2"};
  EXPECT_EQ(join(token).error().code(), Errc::conflict);
  EXPECT_EQ(join(token, "Web 3").error().code(), Errc::invalid_params);
  EXPECT_FALSE(join(token, "web3", "no request"));
  EXPECT_TRUE(join(token, "web3"));
}

TEST_F(EnrolmentTest, a_name_passes_to_another_machine_only_with_a_token_that_replaces_it) {
  ASSERT_TRUE(join(issue()));
  EXPECT_TRUE(join(issue())) << "the same machine may try again until it was online";
  from_ = Endpoint::parse("10.0.0.7", 40'000).value();
  EXPECT_TRUE(problem(join(issue())).contains("web2 belongs to another machine"));
  const EnrolmentToken token = issue({{"replace", "web2"}});
  open();
  EXPECT_TRUE(problem(join(token, "web3")).contains("replaces web2"));
  EXPECT_FALSE(join(token, "web2", "no request"));
  EXPECT_TRUE(table_.removed_nodes.empty());
  const Result<GrantedJoin> joined = join(token);
  ASSERT_TRUE(joined) << problem(joined);
  const WallTime issued = read_certificate(joined->certificate)->valid_until - certificate_lifetime;
  EXPECT_TRUE(table_.is_removed("web2", std::chrono::floor<std::chrono::seconds>(clock_.wall()), 0));
  EXPECT_GT(issued, table_.removed_nodes.front().at) << "nodes of earlier releases compare the times";
}

TEST_F(EnrolmentTest, the_name_of_a_forgotten_or_ephemeral_machine_is_free) {
  ASSERT_TRUE(join(issue()));
  ASSERT_TRUE(join(issue({{"ephemeral", true}}), "auto-1"));
  from_ = Endpoint::parse("10.0.0.7", 40'000).value();
  EXPECT_TRUE(join(issue({{"ephemeral", true}}), "auto-1"));
  EXPECT_TRUE(table_.removed_nodes.empty());
  ASSERT_TRUE(inventory_.drop("web2", Machine::State::forgotten));
  EXPECT_TRUE(join(issue()));
  EXPECT_EQ(table_.removed_nodes.size(), 1U) << "the forgotten machine must not return under this name";
}

TEST_F(EnrolmentTest, an_ephemeral_machine_is_revoked_when_its_name_gets_labels_that_it_did_not_have) {
  int address = 10;
  const auto revokes = [&](const Value& labels) {
    from_ = Endpoint::parse("10.0.0." + std::to_string(++address), 40'000).value();
    const std::uint64_t before = table_.node_epoch("auto-1");
    EXPECT_TRUE(join(issue({{"ephemeral", true}, {"labels", labels}}), "auto-1"));
    return table_.node_epoch("auto-1") != before;
  };
  const Value lab{{"env", "lab"}}, prod{{"env", "prod"}};
  EXPECT_FALSE(revokes(lab));
  EXPECT_FALSE(revokes(lab));
  EXPECT_TRUE(revokes(prod));
  ASSERT_TRUE(inventory_.drop("auto-1", Machine::State::forgotten));
  ASSERT_TRUE(inventory_.load());
  EXPECT_FALSE(revokes(prod)) << "the entry remembers them after it has expired";
  EXPECT_FALSE(revokes(Value::object()));
  EXPECT_TRUE(revokes(prod)) << "the machine in between had none";
  ASSERT_TRUE(inventory_.change_labels({.nodes = {"auto-1"}, .set = {}, .remove = {"env"}}));
  EXPECT_TRUE(revokes(prod)) << "an administrator has taken them away";
}

TEST_F(EnrolmentTest, labelling_a_name_that_an_earlier_machine_can_still_use_gives_a_warning) {
  const auto warns = [&] {
    const LabelChange change{.nodes = {"auto-1"}, .set = {{"env", "prod"}}, .remove = {}};
    return !inventory_.change_labels(change).value().at(0).warning.empty();
  };
  ASSERT_TRUE(join(issue({{"ephemeral", true}}), "auto-1"));
  EXPECT_FALSE(warns());
  from_ = Endpoint::parse("10.0.0.7", 40'000).value();
  ASSERT_TRUE(join(issue({{"ephemeral", true}}), "auto-1"));
  EXPECT_TRUE(warns());
  ASSERT_TRUE(join(issue({{"ephemeral", true}, {"labels", Value{{"env", "lab"}}}}), "auto-1"));
  EXPECT_FALSE(warns());
}

TEST_F(EnrolmentTest, a_token_replaces_one_known_machine) {
  ASSERT_TRUE(join(issue()));
  EXPECT_EQ(try_issue({{"replace", "wbe2"}}).error().code(), Errc::node_not_found);
  for (const Value& parameters :
       {Value{{"replace", "web2"}, {"uses", 2}}, Value{{"replace", 2}}, Value{{"ephemeral", 1}}})
    EXPECT_EQ(try_issue(parameters).error().code(), Errc::invalid_params);
}

TEST_F(EnrolmentTest, without_a_valid_token_nobody_learns_which_nodes_there_are) {
  EnrolmentToken token = issue();
  token.secret = Secret(std::string(22, 'A'));
  members_ = {"web2"};
  EXPECT_EQ(join(token, "web2").error().code(), Errc::unauthenticated);
  EXPECT_EQ(problem(join(token, "web2")), problem(join(token, "web3")));
}

TEST_F(EnrolmentTest, a_token_that_cannot_be_saved_is_not_issued) {
  std::filesystem::create_directory(folder_ / "enrolment.json");
  EXPECT_FALSE(try_issue(Value::object()));
  EXPECT_EQ(enrolment_->tokens().size(), 0U);
}

TEST_F(EnrolmentTest, uses_and_lifetime_have_limits) {
  for (const Value& parameters : {Value{{"uses", 0}}, Value{{"uses", 10'001}}, Value{{"uses", "many"}},
                                  Value{{"ttl_seconds", 0}}, Value{{"ttl_seconds", 31 * 24 * 3600}}})
    EXPECT_EQ(try_issue(parameters).error().code(), Errc::invalid_params) << json::dump(parameters);
  const EnrolmentToken token = issue({{"uses", 2}, {"ttl_seconds", 60}});
  EXPECT_TRUE(join(token, "web2"));
  clock_.advance(std::chrono::seconds(61));
  EXPECT_TRUE(problem(join(token, "web3")).contains("expired"));
}

TEST_F(EnrolmentTest, a_node_renews_the_certificate_of_itself_only) {
  Caller node;
  node.subject = "web2";
  Result<Value> renewed;
  enrolment_->renew(node, {}, Value{{"node_id", "web3"}, {"certificate_request", test_pki::new_request()}},
                    from_, [&](Result<Value> result) { renewed = std::move(result); });
  ASSERT_TRUE(renewed) << problem(renewed);
  EXPECT_EQ(read_certificate((*renewed)["certificate"].as_string())->identity.node_id, "web2");
}

TEST_F(EnrolmentTest, a_damaged_file_is_named) {
  test_state::put(folder_ / "enrolment.json", "{");
  const auto opened = Enrolment::open(ClusterCa::load(ca_.certificate(), ca_.private_key().clone()).value(),
                                      {.state = state_,
                                       .clock = clock_,
                                       .random = random_,
                                       .cluster_id = {},
                                       .access_document = {},
                                       .is_member = {}});
  EXPECT_TRUE(problem(opened).contains("enrolment.json")) << problem(opened);
}

}  // namespace
}  // namespace p2p
