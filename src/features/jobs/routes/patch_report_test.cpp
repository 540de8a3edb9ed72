#include "jobs/routes/patch_report.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(PatchReportTest, OnlyWholePackageLinesAreParsed) {
  const PackageLine line = parse_package_line("held libc6:i386 - -> 1:2.3~b (a (b))").value_or(PackageLine());
  EXPECT_EQ(line.name, "libc6:i386");
  EXPECT_EQ(line.old_version, "");
  EXPECT_EQ(line.new_version, "1:2.3~b");
  EXPECT_EQ(line.note, "a (b)");
  for (const char* other : {"", "  upgraded a 1 -> 2", "upgraded a 1 ->", "failed to fetch the lists",
                            "kept a 1 -> 2", "held a 1 -> 2 (", "held a 1 -> 2 more"})
    EXPECT_FALSE(parse_package_line(other)) << other;
}

TEST(PatchReportTest, SaysWhenPackagesMayBeMissing) {
  const Value job{{"status", "done"}, {"output_complete", true}};
  const auto complete = [](const Value& of) {
    return Value(PatchReport(readable_part<JobSummary>(of), "", 9).finish()["complete"]);
  };
  EXPECT_EQ(complete(job), Value(true));
  EXPECT_EQ(complete(Value(job).set("status", "running")), Value(false));
  EXPECT_EQ(complete(Value(job).set("output_complete", false)), Value(false));
  EXPECT_EQ(complete(Value(job).set("nodes", Value::array({Value{{"outcome", "unknown"}}}))), Value(false));
  PatchReport report(readable_part<JobSummary>(job), "", 9);
  report.add(Value{{"node_id", "web-1"}, {"text", "lost"}, {"dropped", 7}});
  const Value page = report.finish();
  EXPECT_EQ(page["complete"], Value(false));
  EXPECT_EQ(page["packages"][0]["state"], Value("incomplete"));
}

}  // namespace
}  // namespace p2p
