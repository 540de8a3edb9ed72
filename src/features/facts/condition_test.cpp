#include "facts/condition.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "facts/facts_kit_test.hpp"

namespace p2p {
namespace {

/// "yes", "no", or why it is undecided.
std::string verdict_on(const MachineFacts& machine, std::string_view text) {
  const Verdict verdict = Condition::parse(text).value().test(machine);
  if (verdict.outcome == Verdict::Outcome::undecided) return verdict.reason;
  return verdict.outcome == Verdict::Outcome::holds ? "yes" : "no";
}

void expect_verdicts(const MachineFacts& machine, const std::string& wanted,
                     std::initializer_list<std::string_view> texts) {
  for (const std::string_view text : texts)
    EXPECT_THAT(verdict_on(machine, text), testing::StartsWith(wanted)) << text;
}

TEST(Condition, an_epoch_or_revision_counts_only_if_the_condition_has_one) {
  const MachineFacts machine =
      machine_with({}, {{"packages.ssh", "1:9.2p1-2+deb12u3"}, {"packages.ssl", "3.0.15-1~deb12u1"}});
  expect_verdicts(machine, "yes",
                  {"packages.ssh<9.3", "packages.ssh=9.2p1", "packages.ssh>0:10",
                   "packages.ssh<1:9.2p1-2+deb12u4", "packages.ssh=9.2*", "packages.ssh=1:*",
                   "packages.ssh=*u3", "packages.ssl>=3.0.15", "packages.ssl<=3.0.15",
                   "packages.ssl<3.0.15-1", "packages.ssl>3.0.9", "packages.ssl=3.0.1?", "packages.ssl=*"});
  expect_verdicts(machine, "no",
                  {"packages.ssh>9.3", "packages.ssh=1*", "packages.ssl<3.0.15", "packages.ssl>3.0.15",
                   "packages.ssl!=3.0.15"});
}

TEST(Condition, versions_compare_by_the_rules_of_the_machine) {
  expect_verdicts(machine_with({}, {{"package_manager", "rpm"}, {"packages.a", "1.a-1"}}), "yes",
                  {"packages.a<1.1"});
  expect_verdicts(machine_with({}, {{"package_manager", "dpkg"}, {"packages.a", "1.a-1"}}), "no",
                  {"packages.a<1.1"});
}

TEST(Condition, the_type_of_the_fact_decides_how_the_value_is_read) {
  const MachineFacts machine = machine_with({{"memory.total", 8'589'934'592},
                                             {"cpu.count", 16},
                                             {"os.version", "9.4"},
                                             {"kernel", "6.1.0-9-amd64"},
                                             {"reboot.pending", true},
                                             {"os.name", "A and B"},
                                             {"boot_time", "2026-03-09T10:00:00Z"},
                                             {"empty", ""}});
  expect_verdicts(
      machine, "yes",
      {"memory.total=8GiB", "memory.total==8g", "memory.total>8GB", "memory.total < 8.5 G", "cpu.count>9",
       "cpu.count=1?", "os.version<10", "kernel<6.1.0-18", "kernel=6.1.*", "reboot.pending=true",
       "reboot.pending!=no", "os.name='A and B'", "os.name=A and B", "boot_time<2026-03-10", "empty=\"\""});
  expect_verdicts(machine, "no",
                  {"memory.total<8GiB", "os.version=9", "reboot.pending=false", "kernel!=6.*"});
  expect_verdicts(machine, "the fact is a number", {"memory.total>8XB", "cpu.count!=many", "cpu.count<inf"});
  expect_verdicts(machine, "the fact is a boolean", {"reboot.pending!=ture", "reboot.pending>false"});
}

TEST(Condition, one_item_or_key_must_match_and_none_for_not_equal) {
  const MachineFacts machine = machine_with({{"ports.tcp", Value::array({22, 443})},
                                             {"units.failed", Value::array()},
                                             {"disks./.used_percent", 10},
                                             {"disks./var.used_percent", 95}});
  expect_verdicts(machine, "yes",
                  {"ports.tcp=22", "ports.tcp!=80", "units.failed!=*", "disks.*.used_percent>90%"});
  expect_verdicts(machine, "no", {"ports.tcp!=22", "units.failed=*", "disks.*.used_percent>95"});
}

TEST(Condition, a_missing_fact_decides_nothing_and_a_stale_one_is_used) {
  const MachineFacts machine = machine_with({{"os.id", "debian"}, {"~os", "hangs"}, {"~units", "no bus"}});
  expect_verdicts(machine, "no such fact", {"packages.x!=1", "packages.x*=*", "~os=*"});
  expect_verdicts(machine, "not collected: no bus", {"units.failed=*"});
  EXPECT_TRUE(Condition::parse("os.id=debian").value().test(machine).is_stale);
}

TEST(Condition, a_machine_is_not_ruled_out_by_facts_that_cannot_be_collected) {
  const MachineFacts machine = machine_with({{"units.failed", Value::array()},
                                             {"~units", "no bus"},
                                             {"disks./.used_percent", 10},
                                             {"~disks./nfs", "hangs"}});
  expect_verdicts(machine, "the last known value does not match",
                  {"units.failed=*", "disks.*.used_percent>90"});
  expect_verdicts(machine, "no", {"disks./.used_percent>90"});
}

TEST(Condition, what_would_select_the_wrong_machines_is_refused) {
  for (const char* text :
       {"", "os.id", "=x", "a=", "a!=", "a=>1", "a<>1", "a=~x", "a<<1", "a<1.*", "!a=1", "a!=1 and b=2",
        "a!=1,b=2", "a!=1 || b<2", "a=\x1b[0m", "a=\xff", "a!=x,y", "a=x|y", "a>1,5G"})
    EXPECT_FALSE(Condition::parse(text)) << text;
  expect_verdicts(machine_with({{"a", "x,y"}}), "yes", {"a='x,y'"});
}

TEST(Condition, a_boot_time_is_compared_only_with_a_time_in_its_own_format) {
  for (const char* text : {"boot_time>7d", "boot_time<30", "boot_time<yesterday", "boot_time<01.04.2026",
                           "boot_time<2026-03-09 09:00", "boot_time<2026-03-09T11:00:00+02:00",
                           "boot_time<2026-", "boot_time<202", "boot_time<''"})
    EXPECT_FALSE(Condition::parse(text)) << text;
  expect_verdicts(machine_with({{"boot_time", "2026-03-09T10:00:00Z"}}), "yes",
                  {"boot_time<2027", "boot_time<2026-04", "boot_time>2026-03-09T09:59",
                   "boot_time<=2026-03-09T10:00:00Z", "boot_time=2026-03-*"});
}

TEST(Condition, a_network_prefix_is_refused_because_it_would_equal_no_address) {
  EXPECT_FALSE(Condition::parse("addresses!=10.0.1.0/24"));
  expect_verdicts(machine_with({{"addresses", Value::array({"10.0.1.7"})}}), "yes", {"addresses=10.0.1.*"});
}

TEST(Condition, a_package_is_not_compared_with_a_word) {
  const MachineFacts machine = machine_with({}, {{"packages.ssl", "3.0.15-1"}, {"packages.tex", "svn5-1"}});
  expect_verdicts(machine, "the fact is a version", {"packages.ssl<v1.1", "packages.ssl!=installed"});
  expect_verdicts(machine, "yes", {"packages.tex<svn6"});
}

}  // namespace
}  // namespace p2p
