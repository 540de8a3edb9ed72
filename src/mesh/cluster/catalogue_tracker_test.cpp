#include "cluster/catalogue_tracker.hpp"

#include <algorithm>
#include <ctime>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/catalogue_document.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using Names = std::vector<std::string>;

/// The document of a service.
std::string text_of(const std::string& service, std::size_t padding = 0) {
  return write_catalogue({{.name = service,
                           .version = "1",
                           .methods = {{.service = service,
                                        .name = "run",
                                        .path = service + "/run",
                                        .description = std::string(padding, 'x'),
                                        .params = "{}",
                                        .result = "{}",
                                        .policy = {.role = Role::viewer}}}}});
}

/// The index of these documents.
std::string index_of(const std::vector<std::string>& texts) {
  std::vector<CatalogueDocumentPtr> parts;
  for (const std::string& text : texts) parts.push_back(*read_catalogue(text));
  return write_catalogue_index(parts, {});
}

/// As OwnCatalogue makes it.
CatalogueDocumentPtr own_catalogue(const std::vector<std::string>& texts) {
  auto own = std::make_shared<CatalogueDocument>();
  own->text = std::make_shared<const std::string>(index_of(texts));
  own->hash = catalogue_hash(*own->text);
  for (const std::string& text : texts) own->parts.push_back(*read_catalogue(text));
  return own;
}

class CatalogueTrackerTest : public testing::Test {
 protected:
  struct Told {
    std::string id, hash;
    MemberStatus status = MemberStatus::alive;
    const char* tag = "cat_index";
    std::string instance = "first";
  };

  void see(const std::vector<Told>& others) {
    std::vector<ClusterMember> members(1);
    members[0].id = "me";
    members[0].is_self = true;
    for (const Told& other : others) {
      ClusterMember& member = members.emplace_back();
      member.id = other.id;
      member.status = other.status;
      member.tags.set("inst", other.instance);
      if (!other.hash.empty()) member.tags.set(other.tag, other.hash);
    }
    catalog_.cluster_changed(std::make_shared<const ClusterView>(std::move(members)), now_);
  }
  void pass(std::chrono::nanoseconds time) { now_ += time; }
  std::vector<CatalogueTracker::FetchRequest> due() { return catalog_.due_fetches(now_); }
  /// The one fetch that is due within `longest`.
  CatalogueTracker::FetchRequest next_request(std::chrono::nanoseconds longest = 100s) {
    for (const Instant end = now_ + longest; now_ < end; pass(10ms))
      if (auto requests = due(); !requests.empty()) return requests.at(0);
    ADD_FAILURE() << "no request is due";
    return {};
  }
  bool fetched(const CatalogueTracker::FetchRequest& request, Result<std::string> text) {
    return catalog_.on_fetched(request, text, now_).has_value();
  }
  Names with(const std::string& path) {
    Names ids;
    for (const CatalogueView::Node* node : catalog_.view()->nodes_offering(path)) ids.push_back(node->id);
    return ids;
  }
  Names missing() {
    Names ids;
    for (const CatalogueView::Node* node : catalog_.view()->nodes_without_catalogue())
      ids.push_back(node->id);
    return ids;
  }

  /// Answers all that is requested, as a node that has these documents; the number of requests.
  int serve(const std::vector<std::string>& texts, std::chrono::nanoseconds longest = 10s) {
    int requests = 0;
    for (const Instant end = now_ + longest; now_ < end && catalog_.next_deadline(); pass(10ms))
      for (const auto& request : due()) {
        ++requests;
        std::string lines;
        for (const std::string& hash : request.hashes)
          if (const auto text = std::ranges::find(texts, hash, &catalogue_hash); text != texts.end())
            lines += (lines.empty() ? "" : "\n") + *text;
        EXPECT_TRUE(fetched(request, lines));
      }
    return requests;
  }

  // Documents of one service do for most tests: a node may announce one as well as an index.
  const std::string prices_ = text_of("prices"), orders_ = text_of("news");
  const std::string prices_hash_ = catalogue_hash(prices_), orders_hash_ = catalogue_hash(orders_);
  Instant now_{1h};
  CatalogueTracker catalog_{7};
};

TEST_F(CatalogueTrackerTest, an_unknown_catalogue_is_fetched_from_a_node_that_announces_it) {
  see({{"web-1", prices_hash_}});
  EXPECT_EQ(missing(), Names{"web-1"});
  const auto request = next_request(20ms + 10ms);  // two members: at most 20 ms
  EXPECT_EQ(request.node, "web-1");
  EXPECT_EQ(request.hashes, Names{prices_hash_});
  EXPECT_TRUE(due().empty()) << "one request is enough";
  EXPECT_TRUE(fetched(request, prices_));
  EXPECT_EQ(with("prices/run"), Names{"web-1"});
  EXPECT_EQ(missing(), Names{});
  EXPECT_FALSE(catalog_.next_deadline().has_value());
}

TEST_F(CatalogueTrackerTest, nodes_with_the_same_catalogue_cost_one_request) {
  see({{"a", prices_hash_}, {"b", prices_hash_}, {"c", prices_hash_}});
  EXPECT_TRUE(fetched(next_request(), prices_));
  see({{"a", prices_hash_}, {"b", prices_hash_}, {"c", prices_hash_}, {"d", prices_hash_}});
  pass(10min);
  EXPECT_TRUE(due().empty());
  EXPECT_EQ(with("prices/run"), (Names{"a", "b", "c", "d"}));
}

TEST_F(CatalogueTrackerTest, the_catalogue_of_this_node_is_never_fetched) {
  catalog_.set_own(own_catalogue({prices_}), now_);
  see({{"a", catalogue_hash(index_of({prices_}))}});
  EXPECT_FALSE(catalog_.next_deadline().has_value());
  EXPECT_EQ(with("prices/run"), (Names{"a", "me"}));
  catalog_.set_own(own_catalogue({orders_}), now_);
  EXPECT_EQ(with("news/run"), Names{"me"});
  EXPECT_EQ(with("prices/run"), Names{"a"}) << "it is here still";
  EXPECT_FALSE(catalog_.next_deadline().has_value());
}

TEST_F(CatalogueTrackerTest, after_a_wrong_response_another_node_is_asked) {
  see({{"a", prices_hash_}, {"b", prices_hash_}});
  const auto first = next_request();
  EXPECT_FALSE(fetched(first, orders_));
  EXPECT_EQ(with("news/run"), Names{});
  const auto second = next_request(20ms);
  EXPECT_NE(second.node, first.node);
  EXPECT_EQ(second.hashes, Names{prices_hash_});
  EXPECT_TRUE(fetched(second, prices_));
  EXPECT_EQ(with("prices/run"), (Names{"a", "b"}));
}

TEST_F(CatalogueTrackerTest, a_response_with_the_right_hash_that_is_no_catalogue_is_refused) {
  const std::string nonsense = R"({"v":1,"services":[{"name":"\u001b[2J","methods":[]}]})";
  see({{"a", catalogue_hash(nonsense)}});
  EXPECT_FALSE(fetched(next_request(), nonsense));
  EXPECT_EQ(catalog_.store().documents(), 0U);
  EXPECT_EQ(missing(), Names{"a"});
}

TEST_F(CatalogueTrackerTest, retries_of_a_node_that_does_not_respond_back_off) {
  see({{"a", prices_hash_}});
  Instant before = now_;
  std::vector<double> pauses;
  for (int i = 0; i < 10; ++i) {
    const auto request = next_request();
    if (i > 0) pauses.push_back(seconds(now_ - before));
    before = now_;
    EXPECT_FALSE(fetched(request, fail(Errc::timeout, "late")));
  }
  EXPECT_LE(pauses.front(), 1.1);
  EXPECT_GE(pauses.front(), 0.7);
  EXPECT_LE(pauses.back(), 60.1);
  EXPECT_GE(pauses.back(), 47.0);
  see({{"a", prices_hash_, MemberStatus::dead}});
  EXPECT_FALSE(catalog_.next_deadline().has_value());
}

TEST_F(CatalogueTrackerTest, a_new_node_with_the_same_catalogue_is_asked_without_the_backoff) {
  see({{"a", prices_hash_}});
  for (int i = 0; i < 8; ++i) EXPECT_FALSE(fetched(next_request(), fail(Errc::timeout, "late")));
  see({{"a", prices_hash_}, {"b", prices_hash_}});
  EXPECT_EQ(next_request(100ms).node, "b");
}

TEST_F(CatalogueTrackerTest, a_response_to_a_cancelled_request_is_ignored) {
  see({{"a", prices_hash_}});
  const auto request = next_request();
  see({{"a", orders_hash_}});
  EXPECT_TRUE(fetched(request, prices_));
  EXPECT_EQ(catalog_.store().documents(), 0U);
  EXPECT_EQ(missing(), Names{"a"});
}

TEST_F(CatalogueTrackerTest, dead_and_left_nodes_offer_nothing_and_suspected_ones_do) {
  see({{"a", prices_hash_}, {"b", prices_hash_}, {"c", prices_hash_}});
  EXPECT_TRUE(fetched(next_request(), prices_));
  see({{"a", prices_hash_, MemberStatus::dead},
       {"b", prices_hash_, MemberStatus::left},
       {"c", prices_hash_, MemberStatus::suspected}});
  EXPECT_EQ(with("prices/run"), Names{"c"});
}

TEST_F(CatalogueTrackerTest, what_a_node_offered_before_it_started_again_is_awaited) {
  const std::string stock = text_of("stock");
  see({{.id = "a", .hash = prices_hash_}, {.id = "b", .hash = catalogue_hash(stock)}});
  serve({prices_, stock});
  see({{.id = "a", .hash = orders_hash_, .instance = "second"}, {.id = "b", .hash = orders_hash_}});
  EXPECT_EQ(with("prices/run"), Names{"a"}) << "the best guess";
  serve({orders_});
  EXPECT_EQ(with("prices/run"), Names());
  EXPECT_NE(catalog_.view()->awaited.reason("prices/run", now_), "") << "the service may still be starting";
  EXPECT_EQ(catalog_.view()->awaited.reason("stock/run", now_), "") << "a running node has removed it";
}

TEST_F(CatalogueTrackerTest, a_catalogue_that_no_node_announces_is_kept_for_ten_minutes) {
  see({{"a", prices_hash_}});
  EXPECT_TRUE(fetched(next_request(), prices_));
  see({{"a", orders_hash_}});
  EXPECT_TRUE(fetched(next_request(), orders_));
  pass(9min);
  see({{"a", prices_hash_}});  // rolled back
  EXPECT_EQ(with("prices/run"), Names{"a"});
  see({{"a", orders_hash_}});
  pass(9min);
  see({{"a", orders_hash_}});
  EXPECT_EQ(catalog_.store().documents(), 2U);
  pass(1min);
  see({{"a", orders_hash_}});
  EXPECT_EQ(catalog_.store().documents(), 1U);
}

TEST_F(CatalogueTrackerTest, an_invalid_hash_is_never_requested) {
  see({{"a", "../config"}, {"b", ""}, {"c", "9F2C41D07BE3A816"}});
  EXPECT_FALSE(catalog_.next_deadline().has_value());
  EXPECT_EQ(missing(), Names{});
}

TEST_F(CatalogueTrackerTest, only_the_services_that_are_not_here_are_fetched) {
  const std::string first = index_of({prices_, orders_}), stock = text_of("stock");
  see({{"a", catalogue_hash(first)}});
  EXPECT_EQ(serve({first, prices_, orders_}), 2) << "the index, then both documents";
  EXPECT_EQ(with("news/run"), Names{"a"});
  EXPECT_EQ(missing(), Names{});
  const std::string second = index_of({prices_, stock});
  see({{"a", catalogue_hash(second)}});
  EXPECT_EQ(with("prices/run"), Names{"a"}) << "its services stay known while the index is fetched";
  EXPECT_EQ(missing(), Names{"a"});
  EXPECT_TRUE(fetched(next_request(), second));
  EXPECT_EQ(with("prices/run"), Names{"a"}) << "at once";
  EXPECT_EQ(with("news/run"), Names{});
  EXPECT_EQ(missing(), Names{"a"}) << "not complete yet";
  const auto request = next_request();
  EXPECT_EQ(request.hashes, Names{catalogue_hash(stock)});
  EXPECT_TRUE(fetched(request, stock));
  EXPECT_EQ(with("stock/run"), Names{"a"});
  EXPECT_EQ(missing(), Names{});
}

TEST_F(CatalogueTrackerTest, a_node_that_joins_needs_few_requests) {
  std::vector<std::string> texts, all;
  std::vector<Told> others;
  for (int i = 0; i < 40; ++i) {
    texts = {text_of("system"), text_of("service" + std::to_string(i))};
    all.insert(all.end(), texts.begin(), texts.end());
    all.push_back(index_of(texts));
    others.push_back({"node" + std::to_string(i), catalogue_hash(all.back())});
  }
  see(others);
  EXPECT_LE(serve(all), 4) << "every node has the documents of all";
  EXPECT_EQ(missing(), Names{});
  EXPECT_EQ(with("system/run").size(), 40U);
}

TEST_F(CatalogueTrackerTest, what_did_not_fit_into_a_response_is_requested_again) {
  const std::string index = index_of({prices_, orders_});
  see({{"a", catalogue_hash(index)}});
  EXPECT_TRUE(fetched(next_request(), index));
  const auto both = next_request(10ms);
  EXPECT_EQ(both.hashes.size(), 2U);
  EXPECT_TRUE(fetched(both, prices_));
  const auto rest = next_request(10ms);
  EXPECT_EQ(rest.hashes, Names{orders_hash_}) << "at once";
  EXPECT_FALSE(fetched(rest, fail(Errc::timeout, "late")));
  EXPECT_TRUE(due().empty());
}

TEST_F(CatalogueTrackerTest, a_node_that_does_not_respond_holds_nothing_up) {
  see({{"a", prices_hash_}, {"b", prices_hash_}});
  const auto first = next_request();
  const auto second = next_request(CatalogueTracker::patience + 10ms);
  EXPECT_TRUE(fetched(second, prices_));
  EXPECT_EQ(missing(), Names{});
  EXPECT_FALSE(fetched(first, fail(Errc::timeout, "late")));
  EXPECT_FALSE(catalog_.next_deadline().has_value());
}

TEST_F(CatalogueTrackerTest, the_one_document_of_an_earlier_version_is_fetched_from_its_node) {
  const std::string index = index_of({orders_});
  see({{"old", prices_hash_, MemberStatus::alive, "cat"}, {"new", catalogue_hash(index)}});
  for (int i = 0; i < 3; ++i) {
    const auto request = next_request();
    EXPECT_EQ(request.is_whole, request.node == "old");
    const bool has_prices = request.node == "old", has_index = request.hashes[0] == catalogue_hash(index);
    EXPECT_TRUE(fetched(request, has_prices ? prices_ : has_index ? index : orders_));
  }
  EXPECT_EQ(with("prices/run"), Names{"old"});
  EXPECT_EQ(with("news/run"), Names{"new"});
}

TEST_F(CatalogueTrackerTest, requests_are_rarer_while_changes_follow_each_other) {
  int requests = 0;
  for (int i = 0; i < 200; ++i) {  // a change each 100 ms
    see({{"a", fmt::format("{:016x}", i)}});
    pass(100ms);
    for (const auto& request : due()) {
      ++requests;
      EXPECT_TRUE(fetched(request, ""));
    }
  }
  EXPECT_GE(requests, 5);
  EXPECT_LE(requests, 40);
}

TEST_F(CatalogueTrackerTest, a_request_that_this_node_could_not_send_does_not_count_as_a_failure) {
  see({{"a", prices_hash_}});
  for (int i = 0; i < 10; ++i) {
    const auto request = next_request(CatalogueTracker::no_slot_pause + 30ms);
    EXPECT_EQ(request.node, "a");
    EXPECT_FALSE(fetched(request, fail(Errc::overloaded, "too many questions are under way")));
  }
  EXPECT_FALSE(fetched(next_request(), fail(Errc::timeout, "late")));
  const Instant before = now_;
  EXPECT_TRUE(fetched(next_request(), prices_));
  EXPECT_LE(now_ - before, 1100ms) << "the first pause, as after a single failure";
}

TEST_F(CatalogueTrackerTest, the_number_of_parallel_requests_is_limited) {
  std::vector<std::string> texts;
  std::vector<Told> others;
  for (int i = 0; i < 40; ++i) {  // earlier versions: each document needs a request of its own
    texts.push_back(text_of("service" + std::to_string(i)));
    others.push_back({"node" + std::to_string(i), catalogue_hash(texts.back()), MemberStatus::alive, "cat"});
  }
  see(others);
  pass(1s);
  auto open = due();
  EXPECT_EQ(open.size(), CatalogueTracker::max_fetches);
  EXPECT_TRUE(due().empty());
  EXPECT_FALSE(catalog_.next_deadline().has_value()) << "there is nothing to do before one is answered";
  for (std::size_t responses = 0; !open.empty(); ++responses) {
    ASSERT_LT(responses, texts.size());
    const auto request = open.back();
    open.pop_back();
    const auto text = std::ranges::find(texts, request.hashes[0], &catalogue_hash);
    ASSERT_NE(text, texts.end());
    EXPECT_TRUE(fetched(request, *text));
    for (const auto& more : due()) open.push_back(more);
    EXPECT_LE(open.size(), CatalogueTracker::max_fetches);
  }
  EXPECT_EQ(missing(), Names{}) << "and no time has passed";
}

TEST_F(CatalogueTrackerTest, overdue_requests_are_sent_in_the_order_of_their_deadlines) {
  std::vector<Told> others;
  for (int i = 0; i < 40; ++i)
    others.push_back({"made-up", fmt::format("0000{:012x}", i), MemberStatus::alive, "cat"});
  see(others);
  pass(1s);
  auto open = due();
  ASSERT_EQ(open.size(), CatalogueTracker::max_fetches);
  others.push_back({"web-1", "ffffffffffffffff"});  // the last by its name
  see(others);
  std::vector<std::string> order;
  for (int i = 0; i < 60 && !open.empty(); ++i) {
    pass(100ms);  // no node responds; each was requested one after the other
    const auto request = open.front();
    open.erase(open.begin());
    order.push_back(request.node);
    EXPECT_FALSE(fetched(request, fail(Errc::timeout, "late")));
    for (const auto& more : due()) open.push_back(more);
  }
  EXPECT_NE(std::ranges::find(order, "web-1"), order.end()) << "not behind those that fail again and again";
}

/// CPU time in nanoseconds for each hash of a fetch and its result, with `count` different ones.
double cost_of_a_request(int count) {
  Instant now{1h};
  CatalogueTracker catalog(3);
  std::vector<ClusterMember> members(static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i) {
    members[static_cast<std::size_t>(i)].id = fmt::format("{}", i);
    members[static_cast<std::size_t>(i)].tags.set("cat_index", fmt::format("{:016x}", i));
  }
  catalog.cluster_changed(std::make_shared<const ClusterView>(std::move(members)), now);
  constexpr int rounds = 5;
  std::size_t hashes = 0;
  timespec begun{}, ended{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &begun);
  for (int round = 0; round < rounds; ++round) {
    now += 2s;
    for (const auto& request : catalog.due_fetches(now)) {
      hashes += request.hashes.size();
      EXPECT_FALSE(catalog.on_fetched(request, fail(Errc::overloaded, "later"), now).has_value());
    }
    (void)catalog.next_deadline();
  }
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &ended);
  return (static_cast<double>(ended.tv_sec - begun.tv_sec) * 1e9 +
          static_cast<double>(ended.tv_nsec - begun.tv_nsec)) /
         static_cast<double>(hashes);
}

TEST(CatalogueCost, the_cost_of_a_request_hardly_grows_with_the_number_of_hashes) {
  constexpr double hardly_more = 12;
  double ratio = 1e9;  // one good one of a few will do: other programs share the caches
  for (int i = 0; i < 5 && ratio >= hardly_more; ++i)
    ratio = cost_of_a_request(40'000) / cost_of_a_request(1000);
  EXPECT_LT(ratio, hardly_more) << "40 is what walking all of them costs";
}

TEST(CatalogueSpread, requests_in_a_large_cluster_are_spread_over_a_second) {
  const Instant now{1h};
  std::vector<ClusterMember> members(1000);
  for (std::size_t i = 0; i < members.size(); ++i) members[i].id = std::to_string(i);
  members[5].tags.set("cat_index", "9f2c41d07be3a816");
  const auto view = std::make_shared<const ClusterView>(std::move(members));
  std::vector<Instant> times;
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    CatalogueTracker catalog(seed * 977);
    catalog.cluster_changed(view, now);
    times.push_back(*catalog.next_deadline());
  }
  const Instant first = *std::ranges::min_element(times), last = *std::ranges::max_element(times);
  EXPECT_LT(first - now, 50ms);
  EXPECT_GT(last - now, 950ms);
  EXPECT_LE(last - now, 1s);
}

TEST_F(CatalogueTrackerTest, a_copy_stays_unhealthy_until_the_next_catalogue_has_arrived) {
  const std::vector<CatalogueDocumentPtr> parts{*read_catalogue(prices_)};
  const Value unhealthy{{"prices", "no database"}};
  for (const auto& [tag, sick, well] :
       {std::tuple{"cat_index", write_catalogue_index(parts, {}, {}, unhealthy), index_of({prices_})},
        std::tuple{"cat", join_catalogues(parts, {}, unhealthy), text_of("prices", 1)}}) {
    see({{.id = "a", .hash = catalogue_hash(sick), .tag = tag}});
    serve({sick, prices_});
    see({{.id = "a", .hash = catalogue_hash(well), .tag = tag}});
    EXPECT_EQ(with("prices/run"), Names{"a"}) << tag;
    EXPECT_NE(catalog_.view()->unhealthy_reason("a", "prices/run"), nullptr) << tag;
    serve({well});
    EXPECT_EQ(catalog_.view()->unhealthy_reason("a", "prices/run"), nullptr) << tag;
  }
}

}  // namespace
}  // namespace p2p
