#include "cluster/catalogue_fetcher.hpp"

#include <gtest/gtest.h>

#include "cluster/catalogue_document.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

class CatalogueFetcherTest : public testing::Test {
 protected:
  void see(const std::string& id, const std::string& hash) {
    std::vector<ClusterMember> members(1);
    members[0].id = id;
    members[0].tags.set("cat_index", hash);
    fetcher_.cluster_changed(std::make_shared<const ClusterView>(std::move(members)));
  }
  void respond(Result<std::string> text) {
    auto done = std::move(requests_.back().second);
    requests_.pop_back();
    done(std::move(text));
  }

  const std::string text_ = write_catalogue({{.name = "prices", .version = "1"}});
  ManualClock clock_;
  ManualExecutor loop_{clock_};
  CaptureLog log_;
  std::vector<std::pair<CatalogueTracker::FetchRequest, CatalogueFetcher::FetchCallback>> requests_;
  CatalogueFetcher fetcher_{
      loop_, log_,
      [this](const CatalogueTracker::FetchRequest& request, CatalogueFetcher::FetchCallback done) {
        requests_.emplace_back(request, std::move(done));
      },
      7};
};

TEST_F(CatalogueFetcherTest, fetches_a_due_catalogue_and_publishes_it) {
  see("web-1", catalogue_hash(text_));
  loop_.advance(10ms);
  ASSERT_EQ(requests_.size(), 1U);
  EXPECT_EQ(requests_[0].first.node, "web-1");
  respond(text_);
  EXPECT_EQ(fetcher_.view()->services().count("prices"), 1U);
  EXPECT_EQ(loop_.timers(), 0U);
}

TEST_F(CatalogueFetcherTest, a_document_with_a_wrong_hash_is_logged_and_fetched_again) {
  see("web-1", catalogue_hash(text_));
  loop_.advance(10ms);
  respond(text_ + " ");
  EXPECT_TRUE(
      log_.has("the list of methods from web-1 was rejected: the received description of services is "
               "damaged, or is not the one that this node requested"))
      << log_.text();
  loop_.advance(1s);
  ASSERT_EQ(requests_.size(), 1U);
  respond(fail(Errc::timeout, "late"));
  EXPECT_EQ(log_.count("WARN"), 1U) << "a timeout is not logged as a rejected catalogue";
}

TEST_F(CatalogueFetcherTest, after_its_stop_it_sends_nothing_and_ignores_responses) {
  see("web-1", catalogue_hash(text_));
  loop_.advance(10ms);
  fetcher_.stop();
  respond(text_);
  EXPECT_TRUE(fetcher_.view()->services().empty());
  see("web-2", "9f2c41d07be3a816");
  loop_.advance(10s);
  EXPECT_TRUE(requests_.empty());
}

}  // namespace
}  // namespace p2p
