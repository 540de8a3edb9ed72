#include "service_store/store_survey.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

std::string warned_subjects(std::vector<StoreSummary> stores) {
  std::string subjects;
  for (const FeatureProblem& each : store_size_warnings({std::move(stores)}))
    subjects += each.id.subject + ';';
  return subjects;
}

TEST(StoreSurvey, a_store_is_measured_against_the_limits_of_its_form) {
  EXPECT_EQ(warned_subjects({{"a", 39'999, 25U << 20U, true}, {"b", 1, 200'000, false}}), "");
  EXPECT_EQ(warned_subjects({{"a", 40'000, 1, true}}), "the store of a is nearly full;");
  EXPECT_EQ(warned_subjects({{"a", 1, 220'000, false}}), "the store of a is nearly full;");
  EXPECT_EQ(warned_subjects({{"a", 50'000, 1, true}}), "the store of a is full;");
  EXPECT_EQ(warned_subjects({{"a", 1, store_size_limit.bytes - max_store_value_bytes, true}}),
            "the store of a is full;");
}

TEST(StoreSurvey, stores_can_be_full_together) {
  EXPECT_EQ(warned_subjects(std::vector(6, StoreSummary{"a", 30'000, 1, true})),
            "the stores of all services are nearly full;");
  EXPECT_EQ(warned_subjects(std::vector(8, StoreSummary{"a", 1, 16U << 20U, true})),
            "the stores of all services are full;");
  EXPECT_EQ(warned_subjects(std::vector(128, StoreSummary{"a", 1, 128U << 10U, false})),
            "the stores of all services are full;");
}

TEST(StoreSurvey, the_marker_decides_which_form_counts_and_needs_its_database) {
  const StoreState state{.size = {7, 700}};
  const StoreSurvey survey = survey_stores({{"converted", StoreReplica(converted_store)},
                                            {"interrupted", StoreReplica()},
                                            {"lost", StoreReplica(converted_store)}},
                                           {{"converted", state}, {"interrupted", state}});
  ASSERT_EQ(survey.list.stores.size(), 3U);
  EXPECT_EQ(survey.list.stores[0].keys, 7U);
  EXPECT_EQ(survey.list.stores[1].keys, 0U);
  EXPECT_EQ(survey.list.stores[2].keys, std::nullopt);
  ASSERT_EQ(survey.unreadable.size(), 1U);
  EXPECT_EQ(survey.unreadable[0].id.subject, "the store of lost");
}

}  // namespace
}  // namespace p2p
