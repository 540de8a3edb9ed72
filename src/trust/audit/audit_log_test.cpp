#include "audit/audit_log.hpp"

#include <fstream>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <signal.h>
#include <sys/resource.h>

#include "audit/audit_chain.hpp"
#include "audit/audit_test_kit.hpp"
#include "audit/reserve_use.hpp"
#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/json/json.hpp"

namespace p2p {
namespace {

using namespace test_state;
using namespace std::chrono_literals;

struct AuditLogTest : testing::Test {
  TempFolder folder;
  std::filesystem::path file = folder / "audit.jsonl";
  TestClock clock;
  HandExecutor executor{clock};
  Log log{LogLevel::off};
  std::shared_ptr<Disk> disk = std::make_shared<Disk>();
  AuditSettings settings{.node = "n1"};
  std::unique_ptr<AuditLog> audit;

  void open() {
    auto start = resume_audit(file);
    auto real = AuditFile::open(file);
    ASSERT_TRUE(start && real);
    audit = std::make_unique<AuditLog>(settings, std::make_unique<FailingStore>(std::move(*real), disk),
                                       std::move(*start), executor, clock, log);
  }

  static AuditRecord record(std::string action) {
    AuditRecord made;
    made.actor = "client";
    made.action = std::move(action);
    return made;
  }

  /// Appends a record and waits for the outcome.
  bool append(std::string action, Durability durability = Durability::now) {
    int outcome = -1;
    audit->append(record(std::move(action)), durability, [&](bool worked) { outcome = worked ? 1 : 0; });
    EXPECT_TRUE(executor.run_until([&] { return outcome >= 0; }));
    return outcome == 1;
  }

  std::string actions(const std::filesystem::path& of) {
    std::string out;
    std::istringstream lines(content(of));
    for (std::string line; std::getline(lines, line);)
      out += (*json::parse(line))["action"].as_string() + " ";
    return out;
  }

  std::string verdict() {
    const auto found = verify_audit_log(file);
    if (!found) return found.error().message();
    return found->broken ? found->broken->reason : "sound " + std::to_string(found->records);
  }
};

struct AuditReserveTest : AuditLogTest {
  NodeAudit node{"n1"};

  void open_with(std::uint64_t room, std::uint64_t available) {
    disk->room = room;
    disk->available = available;
    open();
    node.open(*audit, file, executor);
    ASSERT_TRUE(is_recorded(event_of("ann", Role::admin)));
  }

  static AuditEvent event_of(std::string subject, Role role) {
    auto caller = std::make_shared<Caller>();
    caller->subject = std::move(subject);
    caller->role = role;
    AuditEvent event;
    event.caller = caller;
    event.action = "act";
    return event;
  }

  bool is_recorded(const AuditEvent& event) {
    std::optional<bool> written;
    node.record(event, [&](bool worked) { written = worked; });
    EXPECT_TRUE(executor.run_until([&] { return written.has_value(); }));
    return written == true;
  }
};

TEST_F(AuditReserveTest, a_command_runs_only_if_its_records_are_kept) {
  open_with(Disk::reserve / 4, 0);
  for (const Role role : {Role::viewer, Role::admin}) {
    bool has_run = false, has_ended = false;
    const auto command = [&](NodeAudit::Done done) {
      has_run = true;
      done(Value());
    };
    node.run_recorded(event_of("bob", role), command, [&](const Result<Value>&) { has_ended = true; });
    ASSERT_TRUE(executor.run_until([&] { return has_ended; }));
    EXPECT_EQ(has_run, role == Role::admin);
  }
  EXPECT_EQ(actions(file), "act " + std::string(audit_start_action) + " act ");
}

TEST_F(AuditReserveTest, a_change_that_failed_after_its_commit_is_not_recorded_as_a_mere_error) {
  open_with(Disk::reserve / 4, 0);
  for (const bool is_committed : {false, true}) {
    bool has_ended = false;
    node.record_outcome(event_of("ann", Role::admin),
                        fail(Errc::unavailable, "no space", Value{{"partly_done", is_committed}}),
                        [&](const Result<Value>&) { has_ended = true; });
    ASSERT_TRUE(executor.run_until([&] { return has_ended; }));
    EXPECT_EQ(content(file).contains(R"("may_have_taken_effect":"no space")"), is_committed);
  }
}

TEST_F(AuditReserveTest, automatic_callers_are_left_out_and_the_gap_shows_at_once) {
  open_with(Disk::reserve / 4, 0);
  EXPECT_FALSE(is_recorded(event_of("schedule:trim", Role::admin)));
  EXPECT_FALSE(is_recorded(event_of("notify:ops", Role::admin)));
  EXPECT_TRUE(is_recorded(event_of("ann", Role::admin)));
  EXPECT_EQ(actions(file), "act audit.gap act ");
}

TEST_F(AuditReserveTest, each_of_the_last_summaries_is_written_or_counted_as_lost) {
  open_with(Disk::reserve / 4, 0);
  for (int i = 0; i < 100; ++i) {
    AuditRecord call = record("rpc");
    call.actor = "service:a@n" + std::to_string(i);
    audit->count_call(call);
  }
  audit->stop();
  std::int64_t written = 0, lost = 0;
  std::istringstream lines(content(file));
  for (std::string line; std::getline(lines, line);) {
    const Value row = *json::parse(line);
    if (row["action"] == Value("rpc")) ++written;
    if (row["action"] == Value("audit.gap")) lost += row["params"]["lost"].as_int();
  }
  EXPECT_GT(written, 0);
  EXPECT_GT(lost, 0);
  EXPECT_EQ(written + lost, 100);
}

TEST_F(AuditReserveTest, a_service_calls_no_admin_method_while_summaries_are_withheld) {
  open_with(2 * Disk::reserve, 8 << 20);
  AuditedCall call;
  call.caller = service_caller("shop", "n1", Role::admin);
  std::optional<bool> written;
  ASSERT_TRUE(node.record_start(call, [&](bool worked) { written = worked; }));
  ASSERT_TRUE(executor.run_until([&] { return written.has_value(); }));
  EXPECT_EQ(written, false);
  disk->available = 100 << 20;
  ASSERT_TRUE(append("later"));
  EXPECT_FALSE(withholds_summaries(node));
}

TEST_F(AuditLogTest, after_the_file_was_moved_the_chain_continues_in_a_new_file) {
  open();
  EXPECT_TRUE(append("one"));
  audit->reopen();
  EXPECT_TRUE(append("two"));
  EXPECT_EQ(actions(file), "one two ") << "the file was not moved";
  std::filesystem::rename(file, folder / "audit.jsonl.1");
  audit->reopen();
  EXPECT_TRUE(append("three"));
  EXPECT_EQ(actions(folder / "audit.jsonl.1"), "one two ");
  EXPECT_EQ(actions(file), "audit.moved three ");
  const auto moved = verify_audit(folder / "audit.jsonl.1");
  ASSERT_TRUE(moved && !moved->broken);
  const auto after = verify_audit(file, moved->last);
  ASSERT_TRUE(after);
  EXPECT_FALSE(after->broken) << after->broken->reason;
  audit.reset();
  open();
  EXPECT_TRUE(append("four"));
  const auto continued = verify_audit(file, moved->last);
  EXPECT_TRUE(continued && !continued->broken && continued->records == 3) << "and over a start";
}

TEST_F(AuditLogTest, does_not_append_to_a_file_with_other_content) {
  open();
  EXPECT_TRUE(append("one"));
  std::filesystem::rename(file, folder / "audit.jsonl.1");
  {
    std::ofstream(file) << "something\n";
  }
  audit->reopen();
  EXPECT_TRUE(append("two"));
  EXPECT_EQ(actions(folder / "audit.jsonl.1"), "one two ");
  EXPECT_EQ(content(file), "something\n");
}

TEST_F(AuditLogTest, a_record_is_on_the_disk_when_it_is_acknowledged) {
  open();
  EXPECT_TRUE(append("one"));
  EXPECT_EQ(actions(file), "one ");
  EXPECT_GE(disk->syncs, 1);
  EXPECT_TRUE(append("two", Durability::soon));
  EXPECT_EQ(actions(file), "one two ");
  EXPECT_EQ(verdict(), "sound 2");
  EXPECT_EQ(audit->counters().written, 2U);
  EXPECT_EQ(mode_of(file), 0600U);
}

TEST_F(AuditLogTest, records_without_callback_are_written_as_well) {
  open();
  audit->append(record("quiet"), Durability::soon);
  audit->stop();
  EXPECT_EQ(actions(file), "quiet ");
}

TEST_F(AuditLogTest, only_the_start_of_a_call_that_takes_a_while_is_written) {
  open();
  for (const std::uint64_t call : {1U, 2U}) {
    AuditRecord start = record("start" + std::to_string(call));
    start.call = call;
    audit->append_start(std::move(start));
  }
  EXPECT_TRUE(append("other"));
  EXPECT_TRUE(audit->withdraw_start(1));
  clock.advance(1ms);
  EXPECT_TRUE(append("later"));
  EXPECT_FALSE(audit->withdraw_start(2));
  EXPECT_TRUE(actions(file).contains("start2") && !actions(file).contains("start1")) << actions(file);
}

TEST_F(AuditLogTest, many_records_share_an_fsync) {
  open();
  int done = 0;
  for (int i = 0; i < 1000; ++i) {
    audit->append(record("r"), Durability::soon, [&](bool worked) { done += worked ? 1 : 0; });
  }
  ASSERT_TRUE(executor.run_until([&] { return done == 1000; }));
  EXPECT_LT(disk->syncs, 100);
  EXPECT_EQ(verdict(), "sound 1000");
}

TEST_F(AuditLogTest, a_record_without_urgency_shares_a_later_fsync) {
  settings.sync_interval = 1h;
  open();
  bool first = false;
  audit->append(record("one"), Durability::soon, [&](bool worked) { first = worked; });
  for (int i = 0; i < 3000 && content(file).empty(); ++i) ::poll(nullptr, 0, 10);
  EXPECT_EQ(actions(file), "one ") << "it is written at once all the same";
  EXPECT_EQ(disk->syncs, 0);
  EXPECT_FALSE(first);
  EXPECT_TRUE(append("two"));
  EXPECT_TRUE(first) << "the fsync of the second serves both";
  EXPECT_EQ(disk->syncs, 1);
}

TEST_F(AuditLogTest, the_chain_goes_on_after_a_restart) {
  open();
  EXPECT_TRUE(append("one"));
  audit.reset();
  open();
  EXPECT_TRUE(append("two"));
  EXPECT_EQ(verdict(), "sound 2");
}

TEST_F(AuditLogTest, a_truncated_last_record_is_noted_and_the_chain_continues) {
  open();
  EXPECT_TRUE(append("one"));
  audit.reset();
  put(file, content(file) + "{\"seq\":2,\"ts\":\"20");
  open();
  EXPECT_TRUE(append("two"));
  EXPECT_EQ(actions(file), "one audit.torn two ");
  EXPECT_EQ(verdict(), "sound 3");
}

TEST_F(AuditLogTest, a_full_disk_is_reported_and_writing_resumes_without_a_restart) {
  open();
  EXPECT_TRUE(append("before"));
  disk->full = true;
  EXPECT_FALSE(append("refused"));
  EXPECT_FALSE(audit->writable());
  EXPECT_EQ(audit->problem(), "No space left on device");
  EXPECT_EQ(actions(file), "before ") << "no half record stays";
  EXPECT_EQ(verdict(), "sound 1");
  disk->full = false;
  EXPECT_TRUE(append("after"));
  EXPECT_TRUE(audit->writable());
  EXPECT_EQ(actions(file), "before audit.gap after ");
  EXPECT_EQ(verdict(), "sound 3");
  EXPECT_EQ(audit->counters().failed, 1U);
  const std::vector<std::string> gaps{
      "the node could not write some records: see audit.gap, last at record 2"};
  EXPECT_EQ(verify_audit_log(file)->gaps, gaps);
}

TEST_F(AuditLogTest, a_failed_fsync_is_not_acknowledged) {
  open();
  EXPECT_TRUE(append("before"));
  disk->sync_fails = true;
  EXPECT_FALSE(append("refused"));
  EXPECT_EQ(actions(file), "before ") << "what was refused is not recorded as done";
  disk->sync_fails = false;
  EXPECT_TRUE(append("after"));
  EXPECT_EQ(actions(file), "before audit.gap after ");
  EXPECT_EQ(verdict(), "sound 3");
}

TEST_F(AuditLogTest, writing_resumes_even_if_truncating_the_file_failed_at_first) {
  open();
  EXPECT_TRUE(append("before"));
  disk->full = disk->cut_fails = true;
  EXPECT_FALSE(append("refused"));
  disk->full = false;
  EXPECT_FALSE(append("refused too")) << "half a line stands there still";
  disk->cut_fails = false;
  EXPECT_TRUE(append("after"));
  EXPECT_EQ(actions(file), "before audit.gap after ");
  EXPECT_EQ(verdict(), "sound 3");
}

TEST_F(AuditLogTest, lost_records_without_a_callback_are_counted) {
  open();
  disk->full = true;
  audit->append(record("lost"), Durability::now);
  EXPECT_FALSE(append("refused"));
  disk->full = false;
  EXPECT_TRUE(append("after"));
  const std::string text = content(file);
  const auto gap = json::parse(text.substr(0, text.find('\n')));
  ASSERT_TRUE(gap);
  EXPECT_EQ((*gap)["action"], Value("audit.gap"));
  EXPECT_EQ((*gap)["params"], (Value{{"lost", 1}}));
}

TEST_F(AuditLogTest, recovers_without_new_records) {
  open();
  disk->full = true;
  EXPECT_FALSE(append("refused"));
  disk->full = false;
  for (int i = 0; i < 3000 && !audit->writable(); ++i)
    ::poll(nullptr, 0, 10);  // nothing is appended meanwhile: the log must recover by itself
  EXPECT_TRUE(audit->writable());
}

TEST_F(AuditLogTest, a_full_queue_fails_at_once) {
  settings.max_queued_records = 10;
  open();
  disk->full = true;  // so that nothing is acknowledged meanwhile
  int failed = 0, called = 0;
  for (int i = 0; i < 2000; ++i) {
    audit->append(record("r"), Durability::soon, [&](bool worked) {
      ++called;
      failed += worked ? 0 : 1;
    });
  }
  ASSERT_TRUE(executor.run_until([&] { return called == 2000; })) << "each is called exactly once";
  EXPECT_EQ(failed, 2000);
  EXPECT_EQ(audit->counters().failed, 2000U);
}

TEST_F(AuditLogTest, a_record_larger_than_the_queue_fails) {
  settings.max_queued_bytes = 100;
  open();
  EXPECT_FALSE(append("r"));
}

TEST_F(AuditLogTest, a_record_that_finds_the_queue_full_leaves_a_gap_in_the_log) {
  settings.max_queued_records = 0;
  open();
  audit->append(record("r"), Durability::soon);
  audit->stop();
  EXPECT_EQ(actions(file), "audit.gap ");
}

TEST_F(AuditLogTest, a_callback_never_runs_inside_append) {
  settings.max_queued_records = 0;
  open();
  bool called = false;
  audit->append(record("r"), Durability::now, [&](bool) { called = true; });
  EXPECT_FALSE(called);
  EXPECT_TRUE(executor.run_until([&] { return called; }));
}

TEST_F(AuditLogTest, stopping_writes_queued_records_and_refuses_later_ones) {
  open();
  int done = 0;
  for (int i = 0; i < 100; ++i) {
    audit->append(record("r"), Durability::soon, [&](bool worked) { done += worked ? 1 : 0; });
  }
  audit->stop();
  EXPECT_EQ(verdict(), "sound 100");
  ASSERT_TRUE(executor.run_until([&] { return done == 100; }));
  EXPECT_FALSE(append("late"));
}

TEST_F(AuditLogTest, a_new_day_and_a_full_file_begin_a_new_one) {
  settings.max_file_bytes = 1500;
  open();
  EXPECT_TRUE(append("one"));
  clock.advance(24h);
  EXPECT_TRUE(append("two"));
  EXPECT_EQ(actions(folder / "audit-20261122-0001.jsonl"), "one ");
  EXPECT_EQ(actions(file), "two ");
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(append("r"));
  EXPECT_TRUE(std::filesystem::exists(folder / "audit-20261123-0001.jsonl"));
  EXPECT_TRUE(std::filesystem::exists(folder / "audit-20261123-0002.jsonl"));
  EXPECT_EQ(verdict(), "sound 12") << "the chain goes through all files";
  audit.reset();
  clock.advance(24h);
  open();
  EXPECT_TRUE(append("last"));
  EXPECT_EQ(actions(file), "last ") << "a restart knows the day of the file";
  EXPECT_EQ(verdict(), "sound 13");
}

TEST_F(AuditLogTest, repeated_denials_are_combined_into_one_record) {
  open();
  AuditRecord denial = record("rpc");
  denial.peer = "10.0.0.1:1";
  denial.outcome = "unauthenticated";
  for (int i = 0; i < 100; ++i) audit->deny(denial);
  audit->stop();
  std::istringstream lines(content(file));
  std::string first, second, third;
  std::getline(lines, first);
  std::getline(lines, second);
  EXPECT_FALSE(std::getline(lines, third)) << "100 denials are 2 records";
  EXPECT_EQ((*json::parse(first))["decision"], Value("deny"));
  EXPECT_EQ((*json::parse(second))["count"], Value(99));
  EXPECT_EQ(audit->counters().folded, 99U);
}

TEST_F(AuditLogTest, combined_denials_are_written_after_a_second) {
  open();
  AuditRecord denial = record("rpc");
  denial.peer = "10.0.0.1:1";
  audit->deny(denial);
  audit->deny(denial);
  clock.advance(1s);
  for (int i = 0; i < 3000 && audit->counters().written < 2; ++i) ::poll(nullptr, 0, 10);
  EXPECT_EQ(audit->counters().written, 2U);
}

TEST_F(AuditLogTest, only_one_process_can_open_the_file) {
  auto first = AuditLog::open(file, settings, executor, clock, log);
  ASSERT_TRUE(first);
  const auto second = AuditLog::open(file, settings, executor, clock, log);
  ASSERT_FALSE(second);
  EXPECT_NE(second.error().message().find("another process is writing to this audit log"), std::string::npos);
}

TEST_F(AuditLogTest, a_file_locked_for_a_moment_is_waited_for) {
  std::optional<UniqueFd> child(::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  ASSERT_TRUE(lock_file(child->get(), {}));
  EXPECT_FALSE(lock_file(UniqueFd(::open(file.c_str(), O_RDWR | O_CLOEXEC)).get(), {}));
  std::thread becomes_another_program([&] {
    ::poll(nullptr, 0, 50);
    child.reset();
  });
  EXPECT_TRUE(AuditLog::open(file, settings, executor, clock, log));
  becomes_another_program.join();
}

TEST_F(AuditLogTest, after_waiting_for_the_lock_the_chain_continues_after_the_last_record) {
  open();
  std::thread ends([&] {
    ::poll(nullptr, 0, 50);
    audit->append(record("last"), Durability::now, {});
    audit.reset();
  });
  auto next = AuditLog::open(file, settings, executor, clock, log);
  ends.join();
  ASSERT_TRUE(next);
  audit = *std::move(next);
  EXPECT_TRUE(append("first"));
  EXPECT_EQ(actions(file), "last first ");
  EXPECT_EQ(verdict(), "sound 2");
}

TEST_F(AuditLogTest, writing_resumes_after_a_file_size_limit_is_lifted) {
  struct sigaction ignore{}, before_action{};
  ignore.sa_handler = SIG_IGN;
  ASSERT_EQ(::sigaction(SIGXFSZ, &ignore, &before_action), 0);
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &before), 0);
  open();
  EXPECT_TRUE(append("before"));
  const rlimit tight{std::filesystem::file_size(file) + 100, before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &tight), 0);
  EXPECT_FALSE(append("refused"));
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &before), 0);
  EXPECT_TRUE(append("after"));
  EXPECT_EQ(verdict(), "sound 3");
  ASSERT_EQ(::sigaction(SIGXFSZ, &before_action, nullptr), 0);
}

}  // namespace
}  // namespace p2p
