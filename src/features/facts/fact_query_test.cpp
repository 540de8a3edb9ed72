#include "facts/fact_query.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "facts/facts_kit_test.hpp"

namespace p2p {
namespace {

std::vector<QueriedMachine> queried_fleet() {
  return {{"a", "alive",
           machine_with({{"os.id", "debian"}, {"os.version", "12"}}, {{"packages.ssl", "3.0.9-1"}})},
          {"b", "dead", machine_with({{"os.id", "debian"}, {"~os", "hangs"}})},
          {"c", "alive", machine_with({{"os.id", "fedora"}})},
          {"d", "alive", {}, "runs an older release"}};
}

Value answer_to(const Value& question, const std::vector<QueriedMachine>& machines = queried_fleet(),
                std::chrono::seconds age = {}) {
  return FactQuery::read(question).value().answer(machines, machines.front().facts.as_of + age);
}

TEST(FactQuery, machines_that_lack_a_fact_are_reported_unless_another_condition_excludes_them) {
  const Value found =
      answer_to({{"kind", "match"}, {"where", Value::array({"packages.ssl<3.0.15", "os.id=debian"})}});
  EXPECT_EQ(
      json::dump(found),
      R"({"matching":["a"],"lacking":[{"node_id":"b","key":"packages.ssl","reason":"no such fact"},)"
      R"({"node_id":"d","key":"packages.ssl","reason":"runs an older release"}],"stale":[],"warnings":[]})");
}

TEST(FactQuery, only_conditions_that_probably_mislead_get_a_warning) {
  const std::vector<QueriedMachine> fleet{{"a", "alive",
                                           machine_with({{"os.id", "rocky"},
                                                         {"os.version", "8.10"},
                                                         {"kernel", "6.19.2-1"},
                                                         {"boot_time", "2026-12-01T06:00:00Z"},
                                                         {"local.heap", "16GB"},
                                                         {"local.load", "0.5"},
                                                         {"local.due", "31.01.2026"}},
                                                        {{"packages.ssl", "1:3.0.9-1"}})}};
  const auto warnings = [&](const Array& where) {
    return json::dump(answer_to({{"where", where}}, fleet)["where_warnings"]);
  };
  for (const auto& [where, advice] : {std::pair{"os.version<=8", "'os.version<9'"},
                                      {"os.version=8", "'os.version=8.*'"},
                                      {"kernel>6.19", "'kernel>=6.20'"},
                                      {"packages.ssl<=3.0", "'packages.ssl<3.1'"},
                                      {"boot_time<=2026-12-01", "01T23:59:59Z"},
                                      {"os.id!=Rocky", "'os.id!=rocky'"},
                                      {"os.id!=rokcy", "excludes nothing"},
                                      {"local.heap>512MB", "JSON number"},
                                      {"local.load>0.25", "JSON number"},
                                      {"local.due<01.02.2026", "not as a date"}})
    EXPECT_TRUE(warnings({Value(where)}).contains(advice)) << where;
  for (const char* where : {"os.version<9", "os.version>=8", "os.version>8.9", "os.version=8.1",
                            "os.id!=rocky", "packages.ssl<=3.0.9", "boot_time<2026-12", "local.heap>8GB"})
    EXPECT_EQ(warnings({Value(where)}), "null") << where;
  EXPECT_EQ(warnings({Value("os.version<=8"), Value("os.id=debian")}), "null");
}

TEST(FactQuery, a_match_by_a_marked_or_old_fact_is_stale) {
  const Value question{{"kind", "match"}, {"where", Value::array({"os.id=debian"})}};
  EXPECT_EQ(answer_to(question)["stale"], Value::array({"b"}));
  EXPECT_EQ(answer_to(question, queried_fleet(), std::chrono::hours(1))["stale"], Value::array({"a", "b"}));
}

TEST(FactQuery, every_machine_has_a_row_with_its_age_and_stale_marks) {
  const Value page =
      answer_to({{"keys", "nothing,os.version,*,!packages.*"}}, queried_fleet(), std::chrono::seconds(90));
  EXPECT_EQ(page["keys"], Value::array({"nothing", "os.version", "os.id"}));
  EXPECT_EQ(json::dump(page["machines"][0]["facts"]), R"({"os.version":"12","os.id":"debian"})");
  EXPECT_EQ(page["machines"][1]["age_seconds"], Value(90));
  EXPECT_EQ(json::dump(page["machines"][1]["stale"]), R"({"os.id":"hangs"})");
  EXPECT_EQ(page["machines"][3]["error"], Value("runs an older release"));
  EXPECT_EQ(json::dump(answer_to({{"kind", "keys"}, {"keys", "*i*"}})),
            R"({"keys":[{"key":"os.id","machines":3},{"key":"os.version","machines":1}],"total":2})");
}

TEST(FactQuery, pages_are_bounded_in_bytes_and_together_have_every_machine) {
  const MachineFacts large = machine_with({{"local.x", std::string(30'000, 'x')}});
  std::vector<QueriedMachine> machines;
  for (int i = 100; i < 300; ++i) machines.push_back({std::to_string(i), "alive", large});
  std::size_t rows = 0, pages = 0;
  for (Value after = ""; !after.is_null(); ++pages) {
    const Value page = answer_to({{"keys", "*"}, {"after", after}}, machines);
    rows += page["machines"].size();
    after = page["next_cursor"];
  }
  EXPECT_EQ(rows, 200U);
  EXPECT_EQ(pages, 3U);
}

}  // namespace
}  // namespace p2p
