#include "facts/fact_store.hpp"

#include <gtest/gtest.h>

#include "base/files/read_text.hpp"
#include "facts/facts_kit_test.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

class FactStoreTest : public testing::Test {
 protected:
  void save() {
    store.save();
    loop.run_pool();
  }
  MachineFacts after_restart(std::string_view id) {
    FactStore next(loop, log, folder.path / "facts");
    next.load();
    return next.of(id);
  }

  FactsFolder folder;
  ManualClock clock;
  ManualExecutor loop{clock};
  CaptureLog log;
  FactStore store{loop, log, folder.path / "facts"};
  MachineFacts web = machine_with({{"os.id", "debian"}}, {{"packages.a", "1"}});
};

TEST_F(FactStoreTest, facts_and_their_age_survive_a_restart_until_the_machine_is_forgotten) {
  store.put("web.example", web);
  store.put("db", machine_with({}, {{"packages.a", "1"}}));
  EXPECT_EQ(store.of("db").parts[1], web.parts[1]) << "equal packages are shared";
  save();
  EXPECT_EQ(after_restart("web.example").as_of, web.as_of);
  EXPECT_EQ(after_restart("web.example").value_of("packages.a"), Value("1"));
  store.keep_only([](const std::string& id) { return id == "db"; });
  save();
  EXPECT_FALSE(after_restart("web.example").is_known());
  EXPECT_TRUE(after_restart("db").is_known());
}

TEST_F(FactStoreTest, a_file_that_is_cut_anywhere_is_not_believed) {
  store.put("web", web);
  save();
  const std::string whole = read_text(folder.path / "facts/web.general");
  for (std::size_t size = 0; size < whole.size(); ++size) {
    folder.put("facts/web.general", whole.substr(0, size));
    EXPECT_FALSE(after_restart("web").is_known()) << size;
  }
  EXPECT_TRUE(log.has("web.general is damaged"));
}

TEST_F(FactStoreTest, a_failed_write_is_reported_and_repeated) {
  folder.put("facts", "in the way");
  store.put("web", web);
  save();
  EXPECT_NE(store.failure(), "");
  std::filesystem::remove(folder.path / "facts");
  save();
  EXPECT_EQ(store.failure(), "");
  EXPECT_TRUE(after_restart("web").is_known());
}

}  // namespace
}  // namespace p2p
