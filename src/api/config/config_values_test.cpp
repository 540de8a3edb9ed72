#include "config/config_values.hpp"

#include <gtest/gtest.h>

#include "cluster/cluster_view.hpp"
#include "cluster/degraded_state.hpp"
#include "gossip/tags.hpp"

namespace p2p {
namespace {

TEST(RedisUrl, may_use_redis_rediss_or_unix_or_be_empty) {
  for (const char* url :
       {"", "redis://localhost", "redis://localhost:6379", "redis://localhost:6379/", "redis://h:1/15",
        "redis://user:pass@host:6379/0", "redis://:p@ss@host", "rediss://host:6380", "redis://[::1]:6379",
        "unix:///run/redis.sock", "unix://:secret@/run/redis.sock", "redis://", "redis://host?db=1"})
    EXPECT_TRUE(is_redis_url(url)) << url;
  for (const char* url : {"localhost", "localhost:6379", "http://localhost", "redis:localhost",
                          "redis://host:0", "redis://host:99999", "redis://host/x", "redis://host/1/2",
                          "redis://ho st", "unix://run", "unix://", "redis://host\n"})
    EXPECT_FALSE(is_redis_url(url)) << url;
}

TEST(RedisUrl, its_password_is_not_shown) {
  EXPECT_EQ(without_password("redis://user:pass@host:6379/0"), "redis://user:***@host:6379/0");
  EXPECT_EQ(without_password("redis://:p@ss:w@host"), "redis://:***@host");
  EXPECT_EQ(without_password("unix://:secret@/run/x"), "unix://:***@/run/x");
  EXPECT_EQ(without_password("redis://secret@host:6379"), "redis://***@host:6379");
  EXPECT_EQ(without_password("redis://host:6379/0"), "redis://host:6379/0");
  EXPECT_EQ(without_password(""), "");
}

TEST(Texts, paths_with_control_characters_are_refused) {
  EXPECT_TRUE(is_named_path("/srv/dienste für alle"));
  EXPECT_FALSE(is_named_path(""));
  EXPECT_TRUE(is_optional_path(""));
  EXPECT_FALSE(is_named_path("a\nb"));
  EXPECT_FALSE(is_named_path("a\xff"));
  EXPECT_FALSE(is_named_path(std::string(5000, 'x')));
}

TEST(Texts, an_origin_has_scheme_host_and_port_and_is_never_a_wildcard) {
  for (const char* origin :
       {"https://admin.example", "http://127.0.0.1:3000", "https://a.b:8443", "http://[::1]:3000"})
    EXPECT_TRUE(is_origin(origin)) << origin;
  for (const char* origin : {"", "*", "null", "admin.example", "https://", "https://*", "https://a/",
                             "https://A.example", "https://a b", "file://x", "https://a\r\nX: y"})
    EXPECT_FALSE(is_origin(origin)) << origin;
}

TEST(Texts, an_advertised_address_may_have_a_port) {
  EXPECT_TRUE(is_advertised("web-1.example"));
  EXPECT_TRUE(is_advertised("web-1:9001"));
  EXPECT_TRUE(is_advertised(""));
  EXPECT_FALSE(is_advertised("web 1"));
  EXPECT_FALSE(is_advertised("web-1:0"));
}

TEST(Texts, long_texts_are_truncated_between_characters) {
  EXPECT_EQ(shortened("abc"), "abc");
  EXPECT_EQ(shortened(std::string(60, 'x')), std::string(60, 'x'));
  EXPECT_EQ(shortened(std::string(59, 'x') + "é"), std::string(59, 'x') + "...");
}

TEST(Tags, the_longest_ones_can_be_announced_with_the_marks_of_two_secrets) {
  std::string value;
  while (check_tags({{"zone", value + 'x'}})) value += 'x';
  EXPECT_GT(value.size(), 100U);
  EXPECT_TRUE(gossip::encode_tags({{"zone", value},
                                   {"role", "coordinator"},
                                   {"ver", "1.0.0"},
                                   {"scheme", "https"},
                                   {"svc", "+100"},
                                   {"cat", std::string(16, 'f')},
                                   {"deg", DegradedReasons::all_reasons().text()},
                                   {"drain", "1"},
                                   {"inst", std::string(13, 'z')},
                                   {"jwt_keys", "9f86d081,3b1e04c7"}}));
}

TEST(Tags, the_longest_ones_leave_room_for_the_protocol_level) {
  std::string value;
  while (check_tags({{"zone", value + 'x'}})) value += 'x';
  EXPECT_EQ(value.size(), 343U) << "as in earlier releases";
  EXPECT_TRUE(check_tags({{"proto_level", "high"}})) << "earlier releases accepted it";
  for (const auto& [key, text] :
       gossip::Tags{{"jwt_keys", "9f86d081,3b1e04c7"}, {"access_version", "999999.9f2c"}}) {
    const gossip::Tags tags = with_node_tags({{"zone", value},
                                              {"role", "coordinator"},
                                              {"ver", "10.10.10"},
                                              {"proto_level", "2"},
                                              {"scheme", "https"},
                                              {"svc", "+100"},
                                              {"cat", std::string(16, 'f')},
                                              {"cat_index", std::string(16, 'f')},
                                              {"inst", std::string(13, 'z')},
                                              {"deploy_version", "99999." + std::string(8, 'f')},
                                              {key, text}},
                                             DegradedReasons::all_reasons().text(), true);
    EXPECT_TRUE(gossip::encode_tags(tags)) << key;
    for (const char* needed :
         {"zone", "role", "proto_level", "cat", "inst", "deploy_version", "deg", "drain"})
      EXPECT_TRUE(tags.contains(needed)) << needed;
  }
}

}  // namespace
}  // namespace p2p
