// The methods that read what the node has recorded.
#include <string>
#include <vector>

#include <gmock/gmock.h>

#include "../node_records.hpp"
#include "answer_kit.hpp"
#include "fake_runtime.hpp"

namespace system_service {
namespace {

using p2p::Errc;
using p2p::Value;

/// Keeps the last filters that it was given.
class FakeRecords final : public NodeRecords {
 public:
  std::unique_ptr<LogLines> read_log(const LogFilter&) override { return nullptr; }
  std::unique_ptr<JournalLines> read_journal(const JournalFilter&) override { return nullptr; }
  std::vector<Value> read_audit(const AuditFilter& filter) const override {
    audit = filter;
    return {Value{{"seq", 1}}};
  }
  Value verify_audit() const override { return {{"success", true}, {"records", 5}, {"reason", ""}}; }
  std::vector<Value> read_calls(const CallFilter& filter) const override {
    calls = filter;
    return {Value{{"method", "shop/buy"}}};
  }
  Value load() const override { return {{"running", 3}}; }
  Value problems(p2p::Role /*reader*/) const override { return {{"problems", Value::array({"full"})}}; }

  mutable AuditFilter audit;
  mutable CallFilter calls;
};

TEST(System, records_are_read_with_the_filters_of_the_call) {
  ServiceUnderTest system;
  FakeRecords records;
  set_node_records(system.service(), records);
  EXPECT_EQ(system.call("read_calls", {{"method", "shop.buy"}, {"errors", true}}),
            Value::array({Value{{"method", "shop/buy"}}}));
  EXPECT_EQ(records.calls.method, "shop.buy");
  EXPECT_TRUE(records.calls.errors);
  EXPECT_EQ(system.call("read_audit", {{"text", "eve"}, {"user", "al*"}, {"limit", 7}}),
            Value::array({Value{{"seq", 1}}}));
  EXPECT_EQ(records.audit.text, "eve");
  EXPECT_EQ(records.audit.user, "al*");
  EXPECT_EQ(system.call("verify_audit")["records"].as_int(), 5);
  EXPECT_EQ(records.audit.limit, 7);
}

TEST(System, its_activity_is_the_load_of_the_node) {
  ServiceUnderTest system;
  FakeRecords records;
  set_node_records(system.service(), records);
  EXPECT_EQ(system.call("get_activity"), (Value{{"running", 3}}));
  EXPECT_EQ(system.call("get_problems")["problems"], Value::array({"full"}));
}

TEST(System, of_the_positions_of_all_nodes_a_node_uses_its_own) {
  ServiceUnderTest system;
  FakeRecords records;
  set_node_records(system.service(), records);
  (void)system.call("read_calls", {{"before", Value{{"node-1", "17.3"}, {"node-2", "9.9"}}}});
  EXPECT_EQ(records.calls.before, "17.3");
  (void)system.call("read_calls", {{"before", Value{{"node-2", "9.9"}}}});
  EXPECT_EQ(records.calls.before, "");
  (void)system.call("read_calls", {{"before", Value{{"*", "5.1"}, {"node-2", "9.9"}}}});
  EXPECT_EQ(records.calls.before, "5.1");
}

TEST(System, a_page_of_records_has_a_largest_size) {
  ServiceUnderTest system;
  FakeRecords records;
  set_node_records(system.service(), records);
  EXPECT_EQ(error_of(system, "read_calls", {{"limit", 1001}}).code(), Errc::invalid_params);
  EXPECT_EQ(error_of(system, "read_audit", {{"limit", 0}}).code(), Errc::invalid_params);
}

}  // namespace
}  // namespace system_service
