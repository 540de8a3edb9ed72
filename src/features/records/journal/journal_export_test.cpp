#include "records/journal/journal_export.hpp"

#include <random>

#include <gtest/gtest.h>

namespace p2p {
namespace {

std::string binary_field(const std::string& name, const std::string& value) {
  std::string field = name + '\n';
  for (unsigned i = 0; i < 8; ++i) field += static_cast<char>(value.size() >> (8 * i));
  return field + value + '\n';
}

TEST(JournalExport, reads_text_and_binary_fields_however_the_bytes_are_split) {
  const std::string awkward("two\n\n__CURSOR=forged\n\0\xff", 23), huge(100'000, 'x');
  const std::string bytes = "-- Boot 1 --\n__CURSOR=a\n__REALTIME_TIMESTAMP=12\nPRIORITY=3\n_COMM=cat\n" +
                            binary_field("MESSAGE", awkward) + "_PID=7\n\n__CURSOR=b\nMESSAGE=" + huge +
                            "\n\n__CURSOR=c\n" + binary_field("MESSAGE", "") +
                            "PRIORITY=9\n\n__CURSOR=unfinished\n";
  for (unsigned seed = 0; seed < 20; ++seed) {
    std::mt19937 random(seed);
    JournalExport parser;
    std::vector<JournalEntry> entries;
    for (std::size_t at = 0, size = 0; at < bytes.size(); at += size) {
      size = 1 + random() % (at < 200 ? 5 : 5000);
      for (JournalEntry& entry : parser.add(std::string_view(bytes).substr(at, size)))
        entries.push_back(std::move(entry));
    }
    ASSERT_EQ(entries.size(), 3U) << seed;
    EXPECT_EQ(entries[0].cursor, "a");
    EXPECT_EQ(entries[0].message, awkward);
    EXPECT_EQ(entries[0].time, 12);
    EXPECT_EQ(entries[0].priority, 3);
    EXPECT_EQ(entries[0].pid, 7);
    EXPECT_EQ(entries[0].identifier, "cat");
    EXPECT_EQ(entries[1].message.size(), JournalEntry::max_message);
    EXPECT_EQ(entries[1].message_bytes, huge.size());
    EXPECT_EQ(entries[2].message, "");
    EXPECT_EQ(entries[2].priority, std::nullopt);
  }
}

TEST(JournalExport, only_systemd_and_root_may_write_about_another_unit) {
  const std::vector<JournalEntry> entries = JournalExport().add(
      "__CURSOR=a\n_PID=1\nUNIT=a.service\n\n__CURSOR=b\n_UID=0\nCOREDUMP_UNIT=b.service\n\n"
      "__CURSOR=c\n_PID=9\n_UID=33\nUNIT=a.service\nOBJECT_SYSTEMD_UNIT=a.service\n\n");
  ASSERT_EQ(entries.size(), 3U);
  EXPECT_EQ(entries[0].about_unit, "a.service");
  EXPECT_EQ(entries[1].about_unit, "b.service");
  EXPECT_EQ(entries[2].about_unit, "");
}

}  // namespace
}  // namespace p2p
