#include "state/journal.hpp"

#include <algorithm>

#include <gtest/gtest.h>

#include "state/cluster_keys.hpp"
#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

struct StateJournal : testing::Test {
  test_state::TempFolder folder;
  StateDir state = StateDir::open(folder.path()).value();
  Journal journal{state, "table.json"};
};

TEST_F(StateJournal, a_crash_at_any_byte_keeps_exactly_the_finished_changes) {
  EXPECT_FALSE(journal.has_room(1));
  ASSERT_TRUE(journal.replace(R"({"rows":[1,2,3,4,5,6,7,8]})"));
  while (journal.has_room(4)) ASSERT_TRUE(journal.append("[42]"));
  const std::string text = test_state::content(folder / "table.json");
  for (std::size_t size = text.find('\n') + 1; size <= text.size(); ++size)
    for (const std::string& tail : {std::string(), std::string(3, '\0'), std::string("\0]\n", 3)})
      EXPECT_EQ(std::ssize(Journal::parse(text.substr(0, size) + tail).value()),
                std::ranges::count(text.substr(0, size), '\n'));
}

TEST_F(StateJournal, damage_is_an_error_and_an_indented_document_is_not) {
  for (const char* text : {"", "{", "{}\n[1\n", "{}\n[1\n[2]\n"}) EXPECT_FALSE(Journal::parse(text)) << text;
  EXPECT_EQ(Journal::parse("{\n  \"a\": 1\n}\n").value().size(), 1U);
}

TEST_F(StateJournal, a_file_that_was_replaced_meanwhile_is_not_extended) {
  ASSERT_TRUE(journal.replace("[1,2,3,4,5,6]") && state.write("table.json", "[]\n"));
  EXPECT_FALSE(journal.append("1"));
  EXPECT_FALSE(journal.has_room(1));
}

TEST_F(StateJournal, is_allowed_in_a_new_directory_but_not_by_an_upgrade_alone) {
  SystemRandom random;
  ASSERT_TRUE(load_cluster_keys(state, random));
  ASSERT_TRUE(std::filesystem::remove(folder.path() / format_permit_file));
  ASSERT_TRUE(load_cluster_keys(state, random));
  EXPECT_FALSE(allow_journals(state) || state_format(state) == 4);
  ASSERT_TRUE(state.write(format_permit_file, ""));
  EXPECT_TRUE(allow_journals(state) && state_format(state) == 4);
}

}  // namespace
}  // namespace p2p
