#include "cluster/catalogue_store.hpp"

#include <gtest/gtest.h>

#include "cluster/catalogue_document.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

constexpr Instant store_now{1h};

std::string document_of(const std::string& service) {
  return write_catalogue({{.name = service, .version = std::string(50, '1')}});
}

std::string index_text(const std::vector<std::string>& documents) {
  std::vector<CatalogueDocumentPtr> parts;
  for (const std::string& text : documents) parts.push_back(*read_catalogue(text));
  return write_catalogue_index(parts, Value{{"late", "no disk"}});
}

class CatalogueStoreTest : public testing::Test {
 protected:
  bool add(const std::string& text) { return store_.add(catalogue_hash(text), text, store_now).has_value(); }

  const std::string prices_ = document_of("prices"), news_ = document_of("news");
  const std::string both_ = index_text({prices_, news_}), one_ = index_text({prices_});
  CatalogueStore store_{{}};
};

TEST_F(CatalogueStoreTest, an_index_names_what_is_missing_and_who_has_it) {
  store_.announce(catalogue_hash(both_), {"a", "b"}, store_now);
  store_.announce(catalogue_hash(one_), {"c"}, store_now);
  EXPECT_TRUE(add(both_));
  EXPECT_TRUE(add(one_));
  EXPECT_TRUE(store_.is_missing(catalogue_hash(news_)));
  EXPECT_EQ(store_.holders(catalogue_hash(news_)), (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(store_.holders(catalogue_hash(prices_)), (std::vector<std::string>{"a", "b", "c"}));
  EXPECT_TRUE(add(prices_));
  const CatalogueDocumentPtr some = store_.find(catalogue_hash(both_)),
                             all = store_.find(catalogue_hash(one_));
  EXPECT_FALSE(some->is_complete);
  EXPECT_TRUE(all->is_complete);
  EXPECT_EQ(some->parts.at(0), all->parts.at(0)) << "held once";
  EXPECT_EQ(some->failed_services.at(0).second, "no disk");
}

TEST_F(CatalogueStoreTest, what_no_node_announces_is_not_missing) {
  store_.announce(catalogue_hash(both_), {"a"}, store_now);
  EXPECT_TRUE(add(both_));
  EXPECT_TRUE(add(prices_));
  (void)store_.take_changes();
  store_.announce(catalogue_hash(both_), {}, store_now);
  EXPECT_EQ(store_.take_changes(), std::vector<std::string>{catalogue_hash(news_)});
  EXPECT_FALSE(store_.is_missing(catalogue_hash(news_)));
  store_.forget_unused(store_now + 9min);
  EXPECT_EQ(store_.documents(), 2U);
  store_.forget_unused(store_now + 10min);
  EXPECT_EQ(store_.documents(), 0U);
  EXPECT_EQ(store_.weight(), 0U);
}

TEST_F(CatalogueStoreTest, a_document_of_another_service_is_not_part_of_an_index) {
  const std::string wrong = R"({"documents":{"stock":")" + catalogue_hash(prices_) + R"("},"v":2})";
  store_.announce(catalogue_hash(wrong), {"a"}, store_now);
  EXPECT_TRUE(add(wrong));
  EXPECT_TRUE(add(prices_));
  EXPECT_TRUE(store_.find(catalogue_hash(wrong))->parts.empty());
  EXPECT_FALSE(store_.find(catalogue_hash(wrong))->is_complete);
}

TEST_F(CatalogueStoreTest, over_the_limit_documents_that_are_not_in_use_are_dropped) {
  const std::size_t each = (*read_catalogue(prices_))->weight;
  for (const CatalogueStore::Bounds bounds : {CatalogueStore::Bounds{.documents = 2}, {.weight = 2 * each}}) {
    CatalogueStore store(bounds);
    const std::string stock = document_of("stck"), names[] = {prices_, news_, stock};
    for (const std::string& text : names) store.announce(catalogue_hash(text), {"a"}, store_now);
    EXPECT_TRUE(store.add(catalogue_hash(prices_), prices_, store_now));
    EXPECT_TRUE(store.add(catalogue_hash(news_), news_, store_now));
    EXPECT_EQ(store.add(catalogue_hash(stock), stock, store_now).error().code(), Errc::overloaded);
    store.announce(catalogue_hash(prices_), {}, store_now);
    EXPECT_TRUE(store.add(catalogue_hash(stock), stock, store_now)) << "the first has made room";
    EXPECT_EQ(store.documents(), 2U);
  }
}

}  // namespace
}  // namespace p2p
