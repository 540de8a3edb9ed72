#include "bridge/awaited_methods.hpp"

#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "bridge/catalogue_view.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

class AwaitedMethodsTest : public testing::Test {
 protected:
  /// The document of a node that offers `methods` of one service.
  static CatalogueDocumentPtr offers(const std::vector<std::string>& methods,
                                     const std::string& service = "shop") {
    auto document = std::make_shared<CatalogueDocument>();
    document->hash = service;
    OfferedService shop{.name = service, .version = "1"};
    for (const std::string& name : methods) {
      document->hash += name;
      OfferedMethod method;
      method.service = service;
      method.name = name;
      method.path = service + '/' + name;
      shop.methods.push_back(std::move(method));
    }
    document->services.push_back(std::move(shop));
    return document;
  }
  static CatalogueView::Node node(const std::string& id, CatalogueDocumentPtr document,
                                  const std::string& instance = "first") {
    return {.id = id, .at = {}, .hash = "known", .document = std::move(document), .instance = instance};
  }
  void see(std::vector<CatalogueView::Node> nodes, bool is_joining = false) {
    const auto next = std::make_shared<CatalogueView>(std::move(nodes));
    next->awaited = AwaitedMethods(*view_, *next, is_joining, now_);
    view_ = next;
  }
  [[nodiscard]] std::string reason(std::string_view path = "shop/get") const {
    return view_->awaited.reason(path, now_);
  }
  [[nodiscard]] Errc code_of(Errc missing, std::string_view path = "shop/get") const {
    return or_awaited(Error(missing, ""), view_->awaited, path, now_).code();
  }

  Instant now_{1h};
  std::shared_ptr<const CatalogueView> view_ = std::make_shared<const CatalogueView>();
};

TEST_F(AwaitedMethodsTest, a_method_is_awaited_for_a_while_after_its_last_node_has_withdrawn_it) {
  see({node("web-1", offers({"get"})), node("web-2", offers({"get", "put"}))});
  see({node("web-1", offers({"get"}))});
  EXPECT_EQ(reason(), "") << "another node offers it";
  now_ += 12s;
  EXPECT_EQ(reason("shop/put"), "web-2 offered it until 12 s ago, and may be restarting it");
  EXPECT_EQ(reason("shop/pu"), "");
  see({});
  EXPECT_EQ(code_of(Errc::method_not_found, "shop/put"), Errc::unavailable);
  EXPECT_EQ(code_of(Errc::not_found, "shop"), Errc::unavailable) << "its page";
  EXPECT_EQ(code_of(Errc::method_not_found, "shop/sell"), Errc::method_not_found);
  EXPECT_EQ(code_of(Errc::node_not_found), Errc::node_not_found);
  see({node("web-2", offers({"put"}))});
  EXPECT_EQ(reason("shop/put"), "") << "it is back";
  EXPECT_NE(reason(), "");
  now_ += AwaitedMethods::patience;
  EXPECT_EQ(reason(), "");
}

TEST_F(AwaitedMethodsTest, a_service_is_awaited_beside_one_whose_name_begins_with_its_own) {
  see({node("web-1", offers({"get"})), node("web-2", offers({"get"}, "shop-eu"))});
  see({});
  EXPECT_NE(reason("shop"), "");
  EXPECT_NE(reason("shop-eu"), "");
  EXPECT_EQ(reason("shop-e"), "");
}

TEST_F(AwaitedMethodsTest, a_service_that_has_failed_is_awaited_and_one_that_was_removed_is_not) {
  see({node("web-1", offers({"get"}))});
  see({node("web-1", nullptr)});
  EXPECT_NE(reason(), "") << "its new catalogue is being fetched";
  auto failed = std::make_shared<CatalogueDocument>();
  failed->hash = "failed";
  failed->failed_services = {{"shop", "crashed"}};
  see({node("web-1", failed)});
  EXPECT_NE(reason(), "");
  see({node("web-1", offers({}))});
  EXPECT_EQ(reason(), "");
}

TEST_F(AwaitedMethodsTest, a_service_that_starts_later_than_its_node_is_awaited) {
  see({node("web-1", offers({"get", "put"}))});
  see({});
  see({node("web-1", offers({}), "second")});
  EXPECT_NE(reason(), "") << "the node is back, its service is still starting";
  see({node("web-1", offers({"get"}), "second")});
  EXPECT_EQ(reason(), "");
  see({node("web-1", offers({}), "second")});
  EXPECT_EQ(reason(), "") << "it was removed";
  EXPECT_NE(reason("shop/put"), "");
  now_ += AwaitedMethods::patience;
  EXPECT_EQ(reason("shop/put"), "");
  see({node("web-1", offers({"get"}), "second")});
  see({node("web-1", offers({}), "third")});
  EXPECT_NE(reason(), "") << "it was back before it was missed";
}

TEST_F(AwaitedMethodsTest, a_service_is_awaited_as_long_as_another_node_starts_it) {
  auto starts = std::make_shared<CatalogueDocument>();
  starts->hash = "starts";
  starts->starting_services = {"shop"};
  see({node("web-1", starts)});
  now_ += 2 * AwaitedMethods::patience;
  EXPECT_EQ(reason(), "its service is starting on web-1");
  EXPECT_EQ(reason("shops/get"), "");
  see({node("web-1", starts), node("web-2", offers({"get"}))});
  EXPECT_EQ(reason("shop/sell"), "") << "its methods are known";
  see({node("web-1", offers({"put"})), node("web-2", offers({"get"}))});
  see({node("web-1", starts), node("web-2", offers({"get"}))});
  EXPECT_NE(reason("shop/put"), "") << "it has crashed";
}

TEST_F(AwaitedMethodsTest, any_method_is_awaited_while_a_catalogue_is_missing) {
  see({node("web-1", nullptr)});
  EXPECT_EQ(reason(), "the services of web-1 are not known here yet");
  now_ += AwaitedMethods::patience - 1s;
  see({node("web-1", nullptr)});
  EXPECT_NE(reason(), "");
  now_ += 1s;
  EXPECT_EQ(reason(), "") << "it may never come";
  see({node("web-1", offers({"get"}))});
  EXPECT_EQ(code_of(Errc::method_not_found, "shop/sell"), Errc::method_not_found);
}

TEST_F(AwaitedMethodsTest, methods_and_nodes_are_awaited_while_this_node_joins) {
  see({}, true);
  EXPECT_EQ(code_of(Errc::service_not_found), Errc::unavailable);
  EXPECT_EQ(code_of(Errc::node_not_found), Errc::unavailable);
  EXPECT_EQ(code_of(Errc::conflict), Errc::conflict);
  see({}, false);
  EXPECT_EQ(code_of(Errc::node_not_found), Errc::node_not_found);
}

}  // namespace
}  // namespace p2p
