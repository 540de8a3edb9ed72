#include "node/own_catalogue.hpp"

#include <gtest/gtest.h>

#include "cluster/catalogue_document.hpp"
#include "cluster/catalogue_fetcher.hpp"
#include "testing/fake_node.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct Prices : BaseService {
  SERVICE_METHOD(get, (name, day), description = "One price", public = true, role = "viewer", timeout = 5,
                 cache_ttl = 2);
  int get(std::string, int) { return 1; }
  SERVICE_METHOD(drop, (), public = true, role = "admin");
  void drop() {}
  SERVICE_METHOD(hidden, ());
  void hidden() {}
};

class OwnCatalogueTest : public testing::Test {
 protected:
  FakeNode node_;
  int changes_ = 0;
  std::size_t nodes_ = 50;
  std::vector<std::string> names_;
  CatalogueDocumentPtr last_;
  FakeService<Prices> prices_{node_.registry, node_.runner, node_.log, "prices"};
  std::int64_t timeout_ = 30'000;
  std::string version_ = "1.2.0", long_version_of_;
  std::function<void(const std::string& hash)> on_change_;
  std::optional<OwnCatalogue> catalogue_{
      std::in_place,
      node_.registry,
      node_.executor,
      node_.log,
      OwnCatalogue::ServiceDetails{[this](std::string_view service) {
                                     return service == long_version_of_ ? std::string(1024 * 1024, '1')
                                                                        : version_;
                                   },
                                   [this](const MethodEntry& method) {
                                     return method.timeout_ns > 0 ? method.timeout_ns / 1'000'000 : timeout_;
                                   }},
      [this] { return nodes_; },
      [this](std::vector<std::string> services, const CatalogueDocumentPtr& document) {
        ++changes_;
        names_ = std::move(services);
        last_ = document;
        if (on_change_) on_change_(document->hash);
      }};
};

TEST_F(OwnCatalogueTest, contains_the_public_methods_and_their_policies) {
  node_.executor.advance(200ms);
  ASSERT_EQ(changes_, 1);
  EXPECT_EQ(names_, std::vector<std::string>{"prices"}) << "both changes are published together";
  const OfferedService& service = last_->parts.at(0)->services.at(0);
  EXPECT_EQ(service.name, "prices");
  EXPECT_EQ(service.version, "1.2.0");
  std::vector<std::string> names;
  for (const OfferedMethod& method : service.methods) names.push_back(method.name);
  EXPECT_EQ(names, (std::vector<std::string>{"drop", "get", "get_service_info", "health_check"}));
  const OfferedMethod& get = service.methods[1];
  EXPECT_EQ(get.path, "prices/get");
  EXPECT_EQ(get.description, "One price");
  EXPECT_EQ(get.parameters, (std::vector<std::string>{"name", "day"}));
  EXPECT_EQ(get.policy.role, Role::viewer);
  EXPECT_EQ(get.policy.timeout_ms, 5000);
  EXPECT_EQ(get.policy.cache_ttl_ms, 2000);
  EXPECT_TRUE(get.policy.idempotent);
  EXPECT_EQ(service.methods[0].policy.timeout_ms, 30'000);
  EXPECT_EQ(catalogue_->hash(), catalogue_hash(*catalogue_->find(catalogue_->hash())));
}

TEST_F(OwnCatalogueTest, changes_within_200_ms_are_published_together) {
  node_.executor.advance(200ms);
  FakeService<Prices> more(node_.registry, node_.runner, node_.log, "more");
  node_.executor.advance(150ms);
  FakeService<Prices> most(node_.registry, node_.runner, node_.log, "most");
  node_.executor.advance(50ms);
  EXPECT_EQ(changes_, 2);
  EXPECT_EQ(last_->parts.size(), 3U);
}

TEST_F(OwnCatalogueTest, an_unchanged_catalogue_is_not_published_again) {
  node_.executor.advance(200ms);
  prices_.publish(ServiceStatus::stopped);
  prices_.publish(ServiceStatus::running);
  node_.executor.advance(1s);
  EXPECT_EQ(changes_, 1);
  timeout_ = 10'000;
  catalogue_->schedule_update();
  node_.executor.advance(200ms);
  EXPECT_EQ(changes_, 2) << "another usual timeout is another policy";
}

TEST_F(OwnCatalogueTest, stopped_services_are_not_offered_and_reloading_ones_are) {
  ServiceEntry reloading;
  reloading.name = "prices";
  reloading.status = ServiceStatus::starting;
  reloading.held_generation = node_.registry.snapshot()->find("prices")->generation;
  node_.registry.publish(std::move(reloading));
  node_.executor.advance(200ms);
  EXPECT_EQ(last_->parts.size(), 1U);
  prices_.publish(ServiceStatus::failed);
  node_.executor.advance(200ms);
  EXPECT_EQ(last_->parts.size(), 0U);
}

TEST_F(OwnCatalogueTest, a_service_that_failed_is_named_until_it_runs) {
  const std::vector<std::pair<std::string, std::string>> failed{{"prices", "no database"}};
  prices_.publish(ServiceStatus::failed, "no database");
  node_.executor.advance(200ms);
  EXPECT_EQ(last_->failed_services, failed);
  const int changes = changes_;
  prices_.publish(ServiceStatus::starting, "is starting");  // another attempt
  node_.executor.advance(200ms);
  prices_.publish(ServiceStatus::failed, "no database");
  node_.executor.advance(200ms);
  EXPECT_EQ(changes_, changes);
  prices_.publish(ServiceStatus::running);
  node_.executor.advance(200ms);
  EXPECT_TRUE(last_->failed_services.empty());
}

TEST_F(OwnCatalogueTest, services_that_start_are_named_with_the_next_change_and_until_they_run) {
  using Names = std::vector<std::string>;
  const auto publish_slow = [&](ServiceStatus status) {
    ServiceEntry slow;
    slow.name = "slow";
    slow.status = status;
    node_.registry.publish(std::move(slow));
    node_.executor.advance(1min);
  };
  node_.executor.advance(1min);
  const int before = changes_;
  publish_slow(ServiceStatus::starting);
  EXPECT_EQ(changes_, before);
  prices_.publish(ServiceStatus::error, "has crashed");
  node_.executor.advance(1min);
  EXPECT_EQ(last_->starting_services, (Names{"prices", "slow"}));
  publish_slow(ServiceStatus::stopped);
  EXPECT_EQ(last_->starting_services, Names{"prices"});
  prices_.publish(ServiceStatus::running);
  node_.executor.advance(1min);
  EXPECT_EQ(last_->starting_services, Names{});
}

class StoppingServicesTest : public OwnCatalogueTest {
 protected:
  using Names = std::vector<std::string>;

  StoppingServicesTest() {
    catalogue_.emplace(
        node_.registry, node_.executor, node_.log,
        OwnCatalogue::ServiceDetails{
            .version = [this](std::string_view) { return version_; },
            .timeout_ms = [](const MethodEntry&) { return 1000; },
            .folder = [](std::string_view service) { return "old_" + std::string(service); },
            .stopping_without_lease = [this] { return stopping_; }},
        [this] { return nodes_; },
        [this](const Names&, const CatalogueDocumentPtr& document) { last_ = document; });
    node_.executor.advance(1min);
  }

  Names announced_after(std::chrono::milliseconds time) {
    catalogue_->schedule_update();
    node_.executor.advance(time);
    return read_catalogue_index(*last_->text)->stopping_services;
  }

  std::set<std::string> stopping_;
};

TEST_F(StoppingServicesTest, are_named_with_their_folders_from_their_withdrawal_until_they_have_ended) {
  stopping_ = {"prices"};
  EXPECT_EQ(announced_after(1min), Names{}) << "another version is offered";
  for (const ServiceStatus status :
       {ServiceStatus::stopping, ServiceStatus::stopped, ServiceStatus::failed}) {
    prices_.publish(status);
    EXPECT_EQ(announced_after(1min), (Names{"old_prices", "prices"}));
    EXPECT_EQ(last_->parts.size(), 0U);
  }
  stopping_.clear();
  EXPECT_EQ(announced_after(1min), Names{});
}

TEST_F(StoppingServicesTest, do_not_include_failed_attempts_to_start) {
  stopping_ = {"prices"};
  prices_.publish(ServiceStatus::error, "has crashed");
  EXPECT_EQ(announced_after(1min), Names{});
}

TEST_F(StoppingServicesTest, do_not_delay_the_next_announcement_when_they_end) {
  stopping_ = {"prices"};
  prices_.publish(ServiceStatus::stopping);
  EXPECT_EQ(announced_after(200ms).size(), 2U);
  stopping_.clear();
  EXPECT_EQ(announced_after(200ms), Names{});
  prices_.publish(ServiceStatus::running);
  node_.executor.advance(200ms);
  EXPECT_EQ(last_->parts.size(), 1U);
}

TEST_F(OwnCatalogueTest, an_earlier_catalogue_is_available_for_another_ten_minutes) {
  node_.executor.advance(200ms);
  const std::string before = catalogue_->hash();
  prices_.withdraw();
  node_.executor.advance(200ms);
  EXPECT_NE(catalogue_->hash(), before);
  EXPECT_NE(catalogue_->find(before), nullptr);
  node_.executor.advance(10min - 1ms);
  EXPECT_NE(catalogue_->find(before), nullptr);
  node_.executor.advance(1ms);
  EXPECT_EQ(catalogue_->find(before), nullptr);
  EXPECT_NE(catalogue_->find(catalogue_->hash()), nullptr) << "the current catalogue does not expire";
  EXPECT_EQ(catalogue_->find("9f2c41d07be3a816"), nullptr);
}

TEST_F(OwnCatalogueTest, the_number_of_earlier_catalogues_is_limited) {
  std::vector<std::string> hashes;
  for (int i = 0; i < 40; ++i) {
    timeout_ = 1000 + i;
    catalogue_->schedule_update();
    node_.executor.advance(6s);
    hashes.push_back(catalogue_->hash());
  }
  EXPECT_EQ(catalogue_->find(hashes[6]), nullptr);
  EXPECT_NE(catalogue_->find(hashes[7]), nullptr);
}

/// What other nodes have of its services.
std::string text_with(const CatalogueDocumentPtr& catalogue, const std::vector<std::string>& hashes) {
  std::string lines;
  const auto add = [&](const CatalogueDocumentPtr& document) {
    if (std::ranges::find(hashes, document->hash) != hashes.end())
      lines += (lines.empty() ? "" : "\n") + *document->text;
  };
  add(catalogue);
  for (const CatalogueDocumentPtr& part : catalogue->parts) add(part);
  return lines;
}

TEST_F(OwnCatalogueTest, reaches_another_node_soon_after_a_change) {
  // Everything except the transport of the tag `cat_index` by gossip.
  for (const auto& [members, longest] : {std::pair{2U, 220ms}, {1000U, 1300ms}}) {
    CatalogueFetcher other(
        node_.executor, node_.log,
        [this](const CatalogueTracker::FetchRequest& request, CatalogueFetcher::FetchCallback done) {
          node_.executor.post([text = text_with(last_, request.hashes), done = std::move(done)]() mutable {
            done(std::move(text));
          });
        },
        members);
    on_change_ = [&other, count = members](const std::string& hash) {
      std::vector<ClusterMember> view(count);
      for (std::size_t i = 0; i < count; ++i) view[i].id = "node-" + std::to_string(i);
      view[0].tags.set("cat_index", hash);
      other.cluster_changed(std::make_shared<const ClusterView>(std::move(view)));
    };
    const auto known = [&] { return other.view()->services().contains("news"); };
    node_.executor.advance(1min);
    EXPECT_FALSE(known());
    FakeService<Prices> service(node_.registry, node_.runner, node_.log, "news");
    EXPECT_TRUE(node_.executor.advance_until(known, longest));
    service.withdraw();
    EXPECT_TRUE(node_.executor.advance_until([&] { return !known(); }, longest)) << "as soon as it came";
    on_change_ = {};
  }
}

TEST_F(OwnCatalogueTest, is_announced_less_often_while_services_are_starting) {
  node_.executor.advance(1min);
  const int before = changes_;
  ServiceEntry slow;
  slow.name = "slow";
  slow.status = ServiceStatus::starting;
  node_.registry.publish(std::move(slow));
  std::vector<std::unique_ptr<FakeService<Prices>>> services;
  for (int i = 0; i < 20; ++i) {
    services.push_back(std::make_unique<FakeService<Prices>>(node_.registry, node_.runner, node_.log,
                                                             "service" + std::to_string(i)));
    node_.executor.advance(500ms);
    if (i == 2) EXPECT_EQ(changes_, before + 1) << "the first after a second";
  }
  EXPECT_EQ(changes_, before + 2);
  ServiceEntry done;
  done.name = "slow";
  done.status = ServiceStatus::stopped;
  node_.registry.publish(std::move(done));
  node_.executor.advance(4s);
  EXPECT_EQ(last_->parts.size(), 21U) << "all, soon after none is starting";
}

TEST_F(OwnCatalogueTest, services_that_start_one_after_the_other_are_announced_together) {
  node_.executor.advance(1min);
  const int before = changes_;
  std::vector<std::unique_ptr<FakeService<Prices>>> services;
  for (int i = 0; i < 20; ++i) {
    services.push_back(std::make_unique<FakeService<Prices>>(node_.registry, node_.runner, node_.log,
                                                             "service" + std::to_string(i)));
    node_.executor.advance(2s);
  }
  EXPECT_LE(changes_, before + 4) << "in 40 s";
  node_.executor.advance(6s);
  EXPECT_EQ(last_->parts.size(), 21U);
}

TEST_F(OwnCatalogueTest, in_a_small_cluster_each_of_a_series_of_services_is_announced_at_once) {
  nodes_ = 5;
  std::vector<std::unique_ptr<FakeService<Prices>>> services;
  for (std::size_t i = 1; i <= 10; ++i) {
    services.push_back(std::make_unique<FakeService<Prices>>(node_.registry, node_.runner, node_.log,
                                                             "service" + std::to_string(i)));
    node_.executor.advance(200ms);
    EXPECT_EQ(last_->parts.size(), 1 + i);
  }
}

TEST_F(OwnCatalogueTest, a_service_over_the_size_limit_is_a_problem_and_hides_no_other) {
  node_.executor.advance(200ms);
  FakeService<Prices> large(node_.registry, node_.runner, node_.log, "large");
  long_version_of_ = "large";
  node_.executor.advance(200ms);
  EXPECT_EQ(last_->parts.size(), 1U);
  ASSERT_TRUE(catalogue_->problems().contains("large"));
  EXPECT_EQ(catalogue_->problems().size(), 1U);
  EXPECT_TRUE(node_.log.has("service large: other nodes cannot call it"));
  Value services{{"large", {{"status", "running"}}}, {"prices", {{"status", "running"}}}};
  add_catalogue_problems(services, &*catalogue_);
  EXPECT_TRUE(services["prices"]["problem"].is_null());
  EXPECT_TRUE(services["large"]["problem"].as_string().starts_with("other nodes cannot call it: "));
  long_version_of_.clear();
  catalogue_->schedule_update();
  node_.executor.advance(200ms);
  EXPECT_TRUE(catalogue_->problems().empty());
  EXPECT_EQ(last_->parts.size(), 2U);
}

TEST_F(OwnCatalogueTest, offers_one_document_to_nodes_of_earlier_versions) {
  FakeService<Prices> news(node_.registry, node_.runner, node_.log, "news");
  node_.executor.advance(200ms);
  const auto whole = read_catalogue(*catalogue_->find(catalogue_->hash()));
  ASSERT_TRUE(whole);
  EXPECT_EQ((*whole)->hash, catalogue_->hash());
  ASSERT_EQ((*whole)->services.size(), 2U);
  EXPECT_TRUE((*whole)->services[1].methods[0].same_contract(last_->parts[1]->services[0].methods[0]));
}

TEST_F(OwnCatalogueTest, can_be_destroyed_before_the_registry) {
  catalogue_.reset();
  prices_.withdraw();
  node_.executor.advance(1s);
  EXPECT_EQ(changes_, 0);
}

}  // namespace
}  // namespace p2p
