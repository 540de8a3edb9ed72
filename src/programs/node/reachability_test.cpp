#include "node/reachability.hpp"

#include <gtest/gtest.h>

#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

ClusterMember member(std::string id, MemberStatus status = MemberStatus::alive) {
  ClusterMember one;
  one.id = std::move(id);
  one.endpoint = *Endpoint::parse("10.0.0.6", 8001);
  one.status = status;
  one.tags.set("inst", "x");
  one.is_self = one.id == "self";
  return one;
}

/// No key can be read, so that no packet is sent; the requests to other nodes are answered by the test.
struct ReachabilityTest : testing::Test {
  void cluster(std::vector<ClusterMember> members) {
    members.push_back(member("self"));
    view = std::make_shared<const ClusterView>(std::move(members));
  }
  void respond(const Result<std::string>& response) {
    auto [request, done] = std::move(requests.front());
    requests.erase(requests.begin());
    done(response);
  }

  ManualClock clock;
  SystemRandom random;
  Loop loop{clock, nullptr};
  ClusterViewPtr view;
  std::vector<std::pair<PeerHttpRequest, PeerHttpClient::Done>> requests;
  Peers peers{loop,
              "self",
              {.members = [this] { return view; },
               .send =
                   [this](PeerHttpRequest request, PeerHttpClient::Done done) {
                     requests.emplace_back(std::move(request), std::move(done));
                   }}};
  Reachability checks{loop, random, peers,
                      []() -> Result<std::vector<Secret>> { return fail(Errc::not_found, "no key"); }};
};

TEST_F(ReachabilityTest, the_result_has_both_directions_and_the_clocks) {
  cluster({member("a"), member("b"), member("gone", MemberStatus::left)});
  Value result;
  checks.check_all([&](const Result<Value>& found) { result = *found; });
  const auto now =
      std::chrono::duration_cast<std::chrono::milliseconds>(clock.wall().time_since_epoch()).count();
  respond(R"({"time_ms":)" + std::to_string(now + 5000) +
          R"(,"address":"10.0.0.5:8001","tcp":true,"udp":false})");
  EXPECT_TRUE(result.is_null());
  respond(fail(Errc::node_unreachable, "cannot reach b"));
  ASSERT_EQ(result["nodes"].size(), 2U);
  const Value &a = result["nodes"][0], &b = result["nodes"][1];
  EXPECT_EQ(a["clock_ahead_ms"], Value(5000));
  EXPECT_EQ(a["back"]["tcp"], Value(true));
  EXPECT_EQ(a["back"]["udp"], Value(false));
  EXPECT_EQ(a["tcp"], Value(false));
  EXPECT_EQ(a["tcp_error"], Value("no key"));
  EXPECT_EQ(b["error"], Value("cannot reach b"));
}

TEST_F(ReachabilityTest, a_large_cluster_is_sampled_and_callers_share_a_run) {
  std::vector<ClusterMember> members;
  for (int i = 0; i < 100; ++i) members.push_back(member("n" + std::to_string(100 + i)));
  members.back().status = MemberStatus::suspected;
  cluster(std::move(members));
  int ended = 0;
  Value result;
  for (int i = 0; i < 3; ++i)
    checks.check_all([&](const Result<Value>& found) {
      ++ended;
      result = *found;
    });
  EXPECT_EQ(requests.size(), 16U);
  int responses = 0;
  for (; !requests.empty(); ++responses) respond("{}");
  EXPECT_EQ(responses, 64);
  EXPECT_EQ(ended, 3);
  EXPECT_EQ(result["nodes"][0]["node_id"], Value("n199")) << "those that are not well come first";
  EXPECT_EQ(result["omitted"], Value(36));
}

TEST_F(ReachabilityTest, only_known_nodes_are_probed) {
  cluster({});
  Errc code{};
  checks.check_one("stranger", [&](const Result<Value>& found) { code = found.error().code(); });
  EXPECT_EQ(code, Errc::node_not_found);
}

}  // namespace
}  // namespace p2p
