#include <gtest/gtest.h>

#include "jobs/runbooks/runbook_change.hpp"

namespace p2p {
namespace {

constexpr std::string_view runbooks_of_1_3_0 =
    R"({"version":1,"runbooks":[{"definition":{"name":"a","description":"","job":{"command":"true","batch":1},)"
    R"("params":[]},"by":"client","at":"2026-12-31T17:22:20.378Z"},{"definition":{"name":"b","description":"",)"
    R"("job":{"batch":1,"command":"true"},"params":[]},"by":"client","at":"2026-12-31T17:22:20.378Z"},)"
    R"({"definition":{"name":"c","description":"All members","job":{"select":{"tags":[],"nodes":"*"},)"
    R"("script":"echo größe\n","batch":"2","as":null},"params":[{"name":"word","pattern":"[a-z]*","default":""}],)"
    R"("schedule":{"cron":"0 0 29 2 *","zone":"UTC","late_ms":300000}},"by":"client","at":"2026-12-31T17:22:20.378Z"}]})";

constexpr std::string_view runbooks_of_later_release =
    R"({"version":1,"runbooks":[{"definition":{"name":"a","x":"hidden","description":"","job":{"command":"true"},)"
    R"("params":[{"name":"n","pattern":"1","default":"1","x":"hidden"}],)"
    R"("schedule":{"cron":"@daily","zone":"UTC","late_ms":300000,"x":"hidden"}},"by":"","at":"","x":"hidden"},)"
    R"({"definition":{"name":"b","job":{"command":"hidden"}},"min_level":999},)"
    R"({"definition":{"name":"c","job":{"command":"hidden"},"min_level":999}},7],"x":"hidden"})";

RunbookOutcome apply_runbook_body(const Value& body, RunbookTable& table) {
  return from_request<RunbookChange>(body).value().apply(table, "ann", {}).value();
}

TEST(RunbookTable, a_table_of_release_1_3_0_keeps_its_bytes_and_its_digests) {
  const RunbookTable stored = parse_table<RunbookTable>(runbooks_of_1_3_0).value();
  EXPECT_EQ(serialise_table(stored), runbooks_of_1_3_0);
  RunbookTable applied;
  apply_runbook_body(to_response(stored.exported()), applied);
  for (const RunbookTable& table : {stored, applied}) {
    const auto digest = [&](std::size_t i) {
      return table.runbooks.at(i).definition.expand({}).value().runbook.digest;
    };
    EXPECT_EQ(digest(0), "734f7ee66b9cd1562d356e2a6cb3ec9d0e65a90427d54ca6a1b5f307ff5bef27");
    EXPECT_EQ(digest(1), "dd83de035a384a65da8ac650791943fb3131be83592805742262e1530c6d15e7");
    EXPECT_EQ(digest(2), "ada58c467fcd34f6f7aecb1a9cdde3ca38fb55e8610fe5c34b7bfe1be939d503");
  }
}

TEST(RunbookTable, unknown_members_are_never_exported_and_survive_applying_the_export) {
  RunbookTable table = parse_table<RunbookTable>(runbooks_of_later_release).value();
  EXPECT_TRUE(table.runbooks.at(0).definition.expand({}));
  const Value exported = to_response(table.exported());
  EXPECT_FALSE(exported.to_json().contains("hidden"));
  EXPECT_EQ(apply_runbook_body({{"runbooks", Array(1, exported["runbooks"][0])}}, table).unchanged.size(),
            1U);
  EXPECT_EQ(serialise_table(table), runbooks_of_later_release);
}

TEST(RunbookTable, a_skipped_runbook_never_runs_and_no_export_prunes_it) {
  const RunbookTable table = parse_table<RunbookTable>(runbooks_of_later_release).value();
  ASSERT_EQ(table.stand_ins.size(), 3U);
  for (const StoredRunbook& row : table.stand_ins)
    EXPECT_EQ(row.definition.expand({}).error().code(), Errc::conflict);
  EXPECT_FALSE(from_request<RunbookChange>(to_response(table.exported())));
}

TEST(RunbookTable, a_skipped_runbook_can_be_replaced_or_removed) {
  RunbookTable table = parse_table<RunbookTable>(runbooks_of_later_release).value();
  const RunbookOutcome outcome = apply_runbook_body(
      Value::from_json(R"({"runbooks":[{"name":"b","job":{"command":"id"}}],"prune":true})"), table);
  EXPECT_EQ(outcome.changed, std::vector<std::string>{"b"});
  EXPECT_EQ(outcome.removed.size(), 3U);
  EXPECT_EQ(to_stored(table)["runbooks"].size(), 1U);
  EXPECT_TRUE(table.stand_ins.empty());
}

constexpr std::string_view runbooks_of_1_5_0 =
    R"({"version":1,"runbooks":[{"definition":{"name":"dump","job":{"command":"a | b"}}},)"
    R"({"definition":{"name":"patch","job":{"patch":{"reboot":true},"allow_outage":true}}},)"
    R"({"definition":{"name":"strict","job":{"reboot":{},"keep_available":true}}}]})";

JobSpec stored_job(const RunbookTable& table, const std::string& name, const JobSpec& request = {}) {
  const StoredRunbook* const row = table.find(name);
  return row->definition.expand(request, row->is_inherited()).value();
}

TEST(RunbookTable, a_runbook_of_release_1_5_0_keeps_its_meaning_until_it_is_renewed) {
  RunbookTable table = parse_table<RunbookTable>(runbooks_of_1_5_0).value();
  Value exported = to_response(table.exported());
  EXPECT_EQ(apply_runbook_body(exported, table).unchanged.size(), 3U);
  EXPECT_FALSE(std::get<CommandJob>(stored_job(table, "dump").work).has_pipefail);
  EXPECT_EQ(stored_job(table, "patch").accept.text(), "cluster,outage");
  EXPECT_EQ(stored_job(table, "patch", {.keeps_available = true}).accept.text(), "cluster");
  EXPECT_EQ(stored_job(table, "strict").accept.text(), "");

  exported.set("renew", true);
  EXPECT_EQ(apply_runbook_body(exported, table).changed.size(), 3U);
  table = parse_table<RunbookTable>(serialise_table(table)).value();
  EXPECT_TRUE(std::get<CommandJob>(stored_job(table, "dump").work).has_pipefail);
  EXPECT_EQ(stored_job(table, "patch").accept.text(), "cluster");
  EXPECT_EQ(apply_runbook_body(exported, table).unchanged.size(), 3U);
}

TEST(RunbookTable, only_another_job_ends_the_inheritance_of_an_applied_runbook) {
  RunbookTable table = parse_table<RunbookTable>(runbooks_of_1_5_0).value();
  apply_runbook_body(
      Value::from_json(R"({"runbooks":[{"name":"dump","description":"new","job":{"command":"a | b"}},)"
                       R"({"name":"patch","job":{"patch":{"reboot":true},"accept":["outage:db"]}}]})"),
      table);
  EXPECT_TRUE(table.find("dump")->is_inherited());
  EXPECT_EQ(stored_job(table, "patch").accept.text(), "outage:db");
}

TEST(RunbookChange, refusals_name_the_runbook_and_have_the_codes_of_release_1_3_0) {
  const auto code_of = [](const std::string& member) {
    const std::string body = R"({"runbooks":[{"name":"a","job":{"command":"id"},)" + member + "}]}";
    const Error error = from_request<RunbookChange>(Value::from_json(body)).error();
    EXPECT_TRUE(error.message().starts_with("runbook a: ")) << error.message();
    return error.code();
  };
  for (const char* member : {R"("min_level":1)", R"("schedule":"@daily")", R"("schedule":{"x":1})"})
    EXPECT_EQ(code_of(member), Errc::invalid_request) << member;
  for (const char* member : {R"("params":[{"x":1}])", R"("params":[1])", R"("schedule":{})"})
    EXPECT_EQ(code_of(member), Errc::invalid_params) << member;
}

}  // namespace
}  // namespace p2p
