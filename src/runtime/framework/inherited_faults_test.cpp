#include "framework/inherited_faults.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

class InheritedFaultsTest : public testing::Test {
 protected:
  using Fault = InheritedFaults::Fault;

  InheritedFaults reopened() {
    return {file, [this](const std::string& text) { file = text; }};
  }
  static Instant at(int minute) { return Instant(std::chrono::minutes(minute)); }

  std::string file = InheritedFaults::text_for({"shop"});
};

TEST_F(InheritedFaultsTest, a_fault_belongs_to_the_version_of_the_upgrade_also_after_a_restart) {
  reopened().observe(Fault::check, "shop", "v1", true, at(0));
  InheritedFaults faults = reopened();
  faults.observe(Fault::check, "shop", "v2", true, at(1));
  EXPECT_FALSE(faults.covers(Fault::check, "shop"));
  faults.observe(Fault::check, "shop", "v1", true, at(600));
  EXPECT_TRUE(faults.covers(Fault::check, "shop"));
  EXPECT_FALSE(faults.covers(Fault::check, "mail"));
}

TEST_F(InheritedFaultsTest, a_service_that_has_not_run_since_the_upgrade_passes_nothing_on) {
  file += InheritedFaults::text_for({"mail"});
  InheritedFaults faults = reopened();
  faults.add(Fault::store, "mail");
  faults.observe(Fault::task, "shop", "v1", true, at(0));
  faults.forget_unseen();
  faults.observe(Fault::task, "mail", "v2", true, at(600));
  EXPECT_FALSE(faults.covers(Fault::task, "mail"));
  EXPECT_TRUE(reopened().covers(Fault::task, "shop"));
  EXPECT_TRUE(reopened().covers(Fault::store, "mail"));
}

TEST_F(InheritedFaultsTest, a_fault_ends_when_it_has_been_absent_without_a_break) {
  InheritedFaults faults = reopened();
  for (int minute = 0; minute <= 19; ++minute)
    faults.observe(Fault::task, "shop", "v1", minute == 9, at(minute));
  EXPECT_TRUE(faults.covers(Fault::task, "shop"));
  faults.observe(Fault::task, "shop", "v1", false, at(20));
  EXPECT_FALSE(faults.covers(Fault::task, "shop"));
  EXPECT_FALSE(reopened().covers(Fault::task, "shop"));
  EXPECT_TRUE(reopened().covers(Fault::method, "shop"));
}

TEST_F(InheritedFaultsTest, damaged_lines_excuse_nothing) {
  file = "check\ncheck shop\nlater shop v1\n\n";
  EXPECT_TRUE(reopened().empty());
}

}  // namespace
}  // namespace p2p
