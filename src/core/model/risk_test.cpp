#include "model/risk.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

Risks two_outages() {
  return {{Risk::Kind::outage, "db", "db would be down"}, {Risk::Kind::outage, "web", "web would be down"}};
}

TEST(Acceptance, a_subject_accepts_no_other) {
  const Result<void> refused = Acceptance::read("outage:db,data")->check(two_outages());
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message(), "web would be down; repeat with --accept outage:web");
  EXPECT_EQ(refused_risks(refused.error()), Risks{two_outages().back()});
}

TEST(Acceptance, a_kind_accepts_all_its_subjects) {
  EXPECT_TRUE(Acceptance::read(Value::array({"outage"}))->check(two_outages()));
  EXPECT_FALSE(Acceptance::read("outage:db")->covers(Risk::Kind::outage));
  EXPECT_FALSE(Acceptance().check(two_outages()));
  EXPECT_TRUE(Acceptance().check({}));
}

TEST(Acceptance, unclear_input_is_refused) {
  for (const Value& given : {Value("outage:"), Value("all"), Value("outage,"), Value(true), Value::array({1}),
                             Value("data:" + std::string(256, 'x'))})
    EXPECT_FALSE(Acceptance::read(given));
  std::string many = "data";
  for (std::size_t i = 0; i < Acceptance::max_names; ++i) many += ",data:" + std::to_string(i);
  EXPECT_FALSE(Acceptance::read(many));
}

}  // namespace
}  // namespace p2p
