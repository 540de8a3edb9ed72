#include "service_store/etcd_keys.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(EtcdKeys, an_entry_keeps_any_version_and_the_number_of_its_commit) {
  const StoreRow row{"a", "1 2 ", "3", 7};
  EXPECT_EQ(read_etcd_entry("a", etcd_entry_text(row, 9)), row);
  EXPECT_EQ(read_etcd_entry("a", etcd_entry_text({"a", "1 2 ", "3"}, 7)), row);
}

TEST(EtcdKeys, an_entry_in_another_form_is_refused) {
  for (const char* text :
       {"", "1", "1 ", "1 1 v", "1 0 v1", "1 9 v1", "-1 1 v1", "x 1 v1", "1 99999999999999999999 v1"})
    EXPECT_FALSE(read_etcd_entry("a", text)) << text;
}

TEST(EtcdKeys, the_revision_of_a_head_counts_only_in_its_group) {
  EXPECT_EQ(revision_in_head("hub-1", head_after_revision("hub-1", 42, 5)), 42U);
  EXPECT_EQ(revision_in_head("hub-2", head_after_revision("hub-1", 42, 5)), 0U);
  EXPECT_EQ(revision_in_head("hub-1", "1234"), 0U);
}

}  // namespace
}  // namespace p2p
