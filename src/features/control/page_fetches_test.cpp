#include "control/page_fetches.hpp"

#include <gmock/gmock.h>

#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using testing::Each;
using testing::ElementsAre;
using testing::SizeIs;

/// A node that does not run `shop`, which web-1 runs. Requests to web-1 wait until the test responds.
struct PageFetchesTest : testing::Test {
  PageFetchesTest() {
    auto document = std::make_shared<CatalogueDocument>();
    document->hash = "a";
    document->services = {{.name = "plain", .version = "1"},
                          {.name = "shop", .version = "1", .has_page = true}};
    view = std::make_shared<CatalogueView>(
        std::vector<CatalogueView::Node>{{.id = "web-1", .at = {}, .hash = "a", .document = document}});
  }
  void get(const std::string& path, const std::string& service = "shop") {
    fetches.fetch(service, path, [this](const Result<std::string>& file) {
      received.push_back(file ? *file : std::string(errc_name(file.error().code())));
    });
  }

  CatalogueViewPtr view;
  std::vector<std::string> targets, received;
  std::vector<PeerHttpClient::Done> responses;
  ManualClock clock;
  ManualExecutor loop{clock};
  Peers peers{loop, "here", {.send = [this](const PeerHttpRequest& request, PeerHttpClient::Done done) {
                targets.push_back(request.node + request.target);
                responses.push_back(std::move(done));
              }}};
  PageFetches fetches{peers, [this] { return view; }};
};

TEST_F(PageFetchesTest, a_file_is_fetched_once_for_all_who_wait_for_it) {
  get("page.js");
  get("page.js");
  get("logo.svg");
  EXPECT_THAT(targets, ElementsAre("web-1/peer/pages/shop/page.js", "web-1/peer/pages/shop/logo.svg"));
  responses[0](std::string("text"));
  EXPECT_THAT(received, ElementsAre("text", "text"));
  get("page.js");
  EXPECT_THAT(targets, SizeIs(3)) << "nothing is kept";
}

TEST_F(PageFetchesTest, files_and_waiting_requests_are_limited) {
  for (std::size_t i = 0; i < 2 * PageFetches::max_files; ++i) get(std::to_string(i));
  EXPECT_THAT(targets, SizeIs(PageFetches::max_files));
  EXPECT_THAT(received, SizeIs(PageFetches::max_files));
  for (std::size_t i = 0; i < 2 * PageFetches::max_waiting; ++i) get("0");
  EXPECT_THAT(received, SizeIs(2 * PageFetches::max_waiting -
                               (PageFetches::max_waiting - PageFetches::max_files) + PageFetches::max_files));
  EXPECT_THAT(received, Each("overloaded"));
  received.clear();
  for (auto& respond : responses) respond(std::string("text"));
  EXPECT_THAT(received, SizeIs(PageFetches::max_waiting));
  get("0");
  EXPECT_THAT(targets, SizeIs(PageFetches::max_files + 1)) << "there is room again";
}

TEST_F(PageFetchesTest, a_service_without_a_page_costs_no_request) {
  get("", "plain");
  get("", "unknown");
  EXPECT_THAT(received, ElementsAre("not_found", "not_found"));
  EXPECT_TRUE(targets.empty());
}

}  // namespace
}  // namespace p2p
