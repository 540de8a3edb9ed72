#include "deploy/reports/service_report.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(ServiceReport, is_the_same_on_the_node_that_gets_it) {
  const ServiceReport sent{.service = "web",
                           .package = std::string(64, 'a'),
                           .wanted = std::string(64, 'b'),
                           .state = ServiceState::failed,
                           .error = "main.py:1: x",
                           .healthy_for = std::chrono::milliseconds(3),
                           .is_node_stopping = true};
  const Result<ServiceReport> read = ServiceReport::parse(sent.to_value());
  ASSERT_TRUE(read) << read.error().message();
  EXPECT_EQ(read->to_value(), sent.to_value());
  EXPECT_TRUE(read->is_node_stopping);
}

TEST(ServiceReport, a_package_that_is_no_hash_is_refused) {
  for (const char* member : {"package", "wanted"}) {
    Value report = ServiceReport{.service = "web"}.to_value();
    report.set(member, std::string(1'000'000, 'a'));
    EXPECT_FALSE(ServiceReport::parse(report)) << member;
  }
}

}  // namespace
}  // namespace p2p
