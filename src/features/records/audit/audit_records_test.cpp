#include <fstream>
#include <optional>
#include <sstream>

#include <gtest/gtest.h>

#include "audit/audit_chain.hpp"
#include "audit/audit_test_kit.hpp"
#include "audit/node_audit.hpp"
#include "base/json/json.hpp"
#include "records/own_records.hpp"
#include "records/paging/cluster_cursor.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace test_state;

/// A NodeAudit with a real log in a temporary folder; `records` are its lines.
struct NodeAuditTest : testing::Test {
  TempFolder folder;
  TestClock clock;
  HandExecutor executor{clock};
  Log log{LogLevel::off};
  std::shared_ptr<Disk> disk = std::make_shared<Disk>();
  std::unique_ptr<AuditLog> file;
  NodeAudit audit{"coordinator-8001"};

  NodeAuditTest() {
    auto start = resume_audit(folder / "audit.jsonl");
    auto real = AuditFile::open(folder / "audit.jsonl");
    EXPECT_TRUE(start && real);
    if (!start || !real) return;
    file = std::make_unique<AuditLog>(AuditSettings{.node = "coordinator-8001"},
                                      std::make_unique<FailingStore>(std::move(*real), disk),
                                      std::move(*start), executor, clock, log);
    audit.open(*file, folder / "audit.jsonl", executor);
  }

  /// The content of the file when everything is written.
  std::vector<Value> records() {
    file->stop();
    std::vector<Value> found;
    std::istringstream lines(content(folder / "audit.jsonl"));
    for (std::string line; std::getline(lines, line);) {
      const Result<Value> record = json::parse(line);
      EXPECT_TRUE(record) << line;
      if (record) found.push_back(*record);
    }
    return found;
  }

  static CallerPtr admin() {
    auto caller = std::make_shared<Caller>();
    caller->subject = "alice";
    caller->role = Role::admin;
    caller->jti = "0123456789abcdef";
    caller->amr = "local";
    return caller;
  }
  static AuditedCall call() {
    AuditedCall call;
    call.caller = admin();
    call.peer = "127.0.0.1:51422";
    call.path = "system/execute_command";
    call.params = Value{{"command", "uptime"}, {"password", "***"}};
    call.shows_params = true;
    call.outcome = "ok";
    call.milliseconds = 12.7;
    call.trace = {1, 2};
    return call;
  }
};

TEST_F(NodeAuditTest, a_command_that_has_begun_is_not_recorded_as_ok) {
  AuditedCall start = call();
  start.path = "system/start_command";
  audit.record_call(start, nullptr);
  const std::vector<Value> found = records();
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(found[0]["outcome"], Value("started"));
}

TEST_F(NodeAuditTest, a_call_is_recorded_with_caller_method_node_and_outcome) {
  audit.record_call(call(), nullptr);
  const std::vector<Value> found = records();
  ASSERT_EQ(found.size(), 1u);
  const Value& record = found[0];
  EXPECT_EQ(record["node"], Value("coordinator-8001"));
  EXPECT_EQ(record["actor"], Value("alice"));
  EXPECT_EQ(record["role"], Value("admin"));
  EXPECT_EQ(record["amr"], Value("local"));
  EXPECT_EQ(record["jti"], Value("01234567"));
  EXPECT_EQ(record["peer"], Value("127.0.0.1:51422"));
  EXPECT_EQ(record["action"], Value("rpc"));
  EXPECT_EQ(record["object"], Value("system/execute_command@coordinator-8001"));
  EXPECT_EQ(record["params"], (Value{{"command", "uptime"}, {"password", "***"}}));
  EXPECT_EQ(record["params_sha256"].as_string().size(), 64u);
  EXPECT_EQ(record["decision"], Value("allow"));
  EXPECT_EQ(record["outcome"], Value("ok"));
  EXPECT_EQ(record["ms"], Value(12));
  EXPECT_EQ(record["trace_id"], Value("00000000000000010000000000000002"));
}

TEST_F(NodeAuditTest, a_call_that_is_not_recorded_in_full_shows_only_the_digest_of_its_parameters) {
  AuditedCall quiet = call();
  quiet.shows_params = false;
  audit.record_call(std::move(quiet), nullptr);
  const std::vector<Value> found = records();
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(found[0].find("params"), nullptr);
  EXPECT_EQ(found[0]["params_sha256"].as_string().size(), 64u);
}

TEST_F(NodeAuditTest, the_callback_runs_once_the_record_is_on_disk) {
  std::optional<bool> written;
  int syncs = 0;
  audit.record_call(call(), [&](bool worked) {
    written = worked;
    syncs = disk->syncs;
  });
  ASSERT_TRUE(executor.run_until([&] { return written.has_value(); }));
  EXPECT_TRUE(*written);
  EXPECT_GE(syncs, 1);
}

TEST_F(NodeAuditTest, the_callback_gets_the_error_when_the_disk_fails) {
  EXPECT_TRUE(audit.writable());
  disk->full = true;
  std::optional<bool> written;
  audit.record_call(call(), [&](bool worked) { written = worked; });
  ASSERT_TRUE(executor.run_until([&] { return written.has_value(); }));
  EXPECT_FALSE(*written);
  EXPECT_FALSE(audit.writable());
  EXPECT_GE(audit.counters().failed, 1u);
  disk->full = false;
}

TEST_F(NodeAuditTest, the_callback_runs_on_the_loop_that_requested_it) {
  ManualClock still;
  ManualExecutor side(still);
  LoopAudit beside(audit, side);
  std::optional<bool> result;
  beside.record_call(call(), [&](bool written) {
    EXPECT_TRUE(side.on_loop());
    result = written;
  });
  beside.record_call(call(), nullptr);
  beside.record_denial(call(), "role");
  EXPECT_TRUE(beside.writable());
  ASSERT_TRUE(executor.run_until([&] { return side.posted() > 0; }));
  EXPECT_EQ(result, std::nullopt);
  side.run_ready();
  EXPECT_EQ(result, true);
  EXPECT_EQ(records().size(), 3u);
}

TEST_F(NodeAuditTest, a_call_that_was_not_allowed_is_a_denial_with_its_reason) {
  audit.record_denial(call(), "role");
  const std::vector<Value> found = records();
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(found[0]["decision"], Value("deny"));
  EXPECT_EQ(found[0]["outcome"], Value("role"));
  EXPECT_EQ(found[0]["actor"], Value("alice"));
  EXPECT_EQ(found[0]["object"], Value("system/execute_command@coordinator-8001"));
}

TEST_F(NodeAuditTest, a_denial_without_a_caller_has_only_the_peer_address) {
  AuditEvent event;
  event.peer = "127.0.0.1";
  event.action = "request";
  event.object = "GET /debug/registry";
  event.outcome = "a token is needed";
  audit.record_denial(event);
  const std::vector<Value> found = records();
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(found[0]["decision"], Value("deny"));
  EXPECT_EQ(found[0]["peer"], Value("127.0.0.1"));
  EXPECT_EQ(found[0]["object"], Value("GET /debug/registry"));
  EXPECT_TRUE(found[0]["actor"].is_null() || found[0]["actor"] == Value(""));
}

TEST_F(NodeAuditTest, a_read_for_a_list_of_the_cluster_is_not_recorded_here) {
  const auto read = [](std::string path, std::string subject, TraceId trace) {
    AuditedCall read = call();
    auto caller = std::make_shared<Caller>(*read.caller);
    caller->subject = std::move(subject);
    read.caller = std::move(caller);
    read.path = std::move(path);
    read.trace = trace;
    return read;
  };
  std::optional<bool> written;
  audit.record_call(read("system/read_audit", "alice", {}), [&](bool worked) { written = worked; });
  EXPECT_FALSE(written) << "it was called inside the function";
  ASSERT_TRUE(executor.run_until([&] { return written.has_value(); }));
  EXPECT_TRUE(*written);
  audit.record_call(read("system/read_log", "alice", {}), nullptr);
  audit.record_call(read("system/read_audit", "by hand", {1, 2}), nullptr);
  audit.record_call(read("system/read_audit", "service:spy", {}), nullptr);
  audit.record_call(read("system/execute_command", "another method", {}), nullptr);
  std::vector<Value> actors;
  for (const Value& record : records()) actors.push_back(record["actor"]);
  EXPECT_EQ(actors, (std::vector<Value>{"by hand", "service:spy", "another method"}));
}

TEST_F(NodeAuditTest, a_token_is_recorded_on_disk_before_it_is_issued) {
  AuditEvent event;
  event.caller = admin();
  event.action = "token.issue";
  event.object = "alice";
  event.outcome = "ok";
  std::optional<bool> written;
  audit.record(event, [&](bool worked) { written = worked; });
  ASSERT_TRUE(executor.run_until([&] { return written.has_value(); }));
  EXPECT_TRUE(*written);
  const std::vector<Value> found = records();
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(found[0]["action"], Value("token.issue"));
  EXPECT_EQ(found[0]["object"], Value("alice"));
}

TEST_F(NodeAuditTest, a_service_that_was_loaded_or_refused_is_recorded_with_its_hash) {
  audit.record_own("service.load", "hello sha256:abc");
  audit.record_own("service.load", "broken", "failed");
  const std::vector<Value> found = records();
  ASSERT_EQ(found.size(), 2u);
  EXPECT_EQ(found[0]["action"], Value("service.load"));
  EXPECT_EQ(found[0]["object"], Value("hello sha256:abc"));
  EXPECT_EQ(found[0]["outcome"], Value("ok"));
  EXPECT_EQ(found[1]["object"], Value("broken"));
  EXPECT_EQ(found[1]["outcome"], Value("failed"));
}

TEST_F(NodeAuditTest, the_records_form_an_unbroken_hash_chain) {
  audit.record_own("node.start", "coordinator 127.0.0.1:8001 EdDSA");
  audit.record_call(call(), nullptr);
  audit.record_denial(call(), "role");
  EXPECT_EQ(records().size(), 3u);
  const Result<AuditVerdict> verdict = verify_audit(folder / "audit.jsonl");
  ASSERT_TRUE(verdict);
  EXPECT_EQ(verdict->records, 3u);
  EXPECT_FALSE(verdict->broken);
}

TEST_F(NodeAuditTest, the_log_is_read_page_by_page_by_time_also_after_the_clock_was_set_back) {
  const std::filesystem::path written = folder / "read.jsonl";
  int number = 0;
  std::ofstream lines(written);
  for (const char* second : {"01", "05", "05", "03", "06"})  // record 4 is from a clock that was behind
    lines << R"({"seq":)" << ++number << R"(,"ts":"2026-12-24T10:00:)" << second << ".000Z\"}\n";
  lines.close();
  audit.open(*file, written, executor);
  LogRing ring;
  const OwnRecords own({ring, audit, {}, [] { return Value(); }, clock}, "coordinator-8001");
  std::string pages, before;
  while (true) {
    const std::vector<Value> rows = own.read_audit({.limit = 2, .before = before});
    if (rows.empty()) break;
    for (const Value& row : rows) pages += row["position"].as_string() + ' ';
    before =
        PageEnd{Value{{"ts", rows.back()["ts"]}}, "coordinator-8001", rows.back()["position"].as_string()}
            .text();
    pages += "| ";
  }
  EXPECT_EQ(pages, "5 3 | 2 4 | 1 | ");
}

}  // namespace
}  // namespace p2p
