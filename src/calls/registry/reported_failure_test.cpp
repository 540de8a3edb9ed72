// Results that mean failure by the option `failed_if`: the caller gets them, and everything that counts or records calls
// sees a failure.
#include <gtest/gtest.h>

#include "testing/fake_node.hpp"

namespace p2p {
namespace {

struct Outcome {
  bool ok = false;
};

class Jobs : public BaseService {
 public:
  SERVICE_METHOD(run, (ok), public = true, role = "viewer", failed_if = "!ok");
  Outcome run(bool ok) { return {ok}; }
  SERVICE_METHOD(change, (ok), public = true, role = "admin", failed_if = "!ok");
  Outcome change(bool ok) { return {ok}; }
  SERVICE_METHOD(plain, (ok), public = true, role = "viewer");
  Outcome plain(bool ok) { return {ok}; }

  SERVICE_METHOD(call, (method, ok), public = true, role = "viewer");
  Task<std::string> call(std::string method, bool ok) {
    Call one = proxy["jobs"][method]("ok"_a = ok);
    const Value result = co_await one;
    co_return result.to_json() + (one.reported_failure() ? " failed" : "");
  }
};

struct ReportedFailureTest : testing::Test {
  std::string call(std::string_view path, Value params, Role role = Role::admin) {
    FakeCall call;
    node.rpc.call(FakeNode::request(path, std::move(params), role), call);
    node.audit.finish_writes(true);
    EXPECT_EQ(call.responses, 1) << path;
    return call.response + (call.reported_failure ? " failed" : "");
  }
  FakeNode node;
  FakeService<Jobs> jobs{node.registry, node.runner, node.log, "jobs"};
};

TEST_F(ReportedFailureTest, the_caller_gets_the_result_and_that_it_means_failure) {
  EXPECT_EQ(call("jobs/run", Value{{"ok", false}}), R"(ok {"ok":false} failed)");
  EXPECT_EQ(call("jobs/run", Value{{"ok", true}}), R"(ok {"ok":true})");
  EXPECT_EQ(call("jobs/plain", Value{{"ok", false}}), R"(ok {"ok":false})");
}

TEST_F(ReportedFailureTest, a_calling_service_can_see_it) {
  EXPECT_EQ(call("jobs/call", Value{{"method", "run"}, {"ok", false}}), R"(ok "{\"ok\":false} failed")");
  EXPECT_EQ(call("jobs/call", Value{{"method", "run"}, {"ok", true}}), R"(ok "{\"ok\":true}")");
}

TEST_F(ReportedFailureTest, it_is_counted_and_audited_as_a_failure) {
  const auto failed = [this] { return node.stats.ended() - node.stats.succeeded(); };
  (void)call("jobs/change", Value{{"ok", false}});
  EXPECT_EQ(failed(), 1U);
  (void)call("jobs/change", Value{{"ok", true}});
  EXPECT_EQ(failed(), 1U);
  ASSERT_EQ(node.audit.calls.size(), 2U);
  EXPECT_EQ(node.audit.calls[0].outcome, "failed");
  EXPECT_EQ(node.audit.calls[1].outcome, "ok");
}

}  // namespace
}  // namespace p2p
