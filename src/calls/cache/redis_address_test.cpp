#include "cache/redis_address.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

std::string address(std::string_view url) {
  const auto read = RedisAddress::parse(url);
  if (!read) return "wrong: " + read.error().message();
  std::string text =
      read->text() + " " + std::to_string(read->database) + " " + read->user + " " + read->password;
  for (const std::string& option : read->ignored) text += " -" + option;
  return text;
}

TEST(RedisAddress, every_form_is_parsed) {
  EXPECT_EQ(address("redis://localhost:6379"), "redis://localhost:6379 0  ");
  EXPECT_EQ(address("redis://10.0.0.5/2"), "redis://10.0.0.5:6379 2  ");
  EXPECT_EQ(address("redis://:p%40ss@db:7000/0"), "redis://db:7000 0  p@ss");
  EXPECT_EQ(address("rediss://me:a:b@db"), "rediss://db:6379 0 me a:b");
  EXPECT_EQ(address("redis://[::1]:6380"), "redis://[::1]:6380 0  ");
  EXPECT_EQ(address("unix:///run/redis.sock?db=1"), "unix:///run/redis.sock 1  ");
}

TEST(RedisAddress, credentials_without_a_colon_are_the_password_as_in_redis_cli) {
  EXPECT_EQ(address("redis://geheim@db"), "redis://db:6379 0  geheim");
  EXPECT_EQ(address("redis://me:@db"), "redis://db:6379 0 me ");
  EXPECT_EQ(address("redis://m%3ae:x@db"), "redis://db:6379 0 m:e x");
}

TEST(RedisAddress, host_and_port_may_be_left_out) {
  EXPECT_EQ(address("redis://"), "redis://localhost:6379 0  ");
  EXPECT_EQ(address("redis:///3"), "redis://localhost:6379 3  ");
  EXPECT_EQ(address("redis://:7000"), "redis://localhost:7000 0  ");
  EXPECT_EQ(address("redis://:geheim@/1"), "redis://localhost:6379 1  geheim");
  EXPECT_EQ(address("REDIS://db"), "redis://db:6379 0  ");
}

TEST(RedisAddress, options_are_taken_or_named_as_ignored) {
  EXPECT_EQ(address("redis://db?db=1"), "redis://db:6379 1  ");
  EXPECT_EQ(address("redis://db/1?db=2"), "redis://db:6379 2  ") << "as in redis-py";
  EXPECT_EQ(address("redis://db:1/?username=me&password=p%26q"), "redis://db:1 0 me p&q");
  EXPECT_EQ(address("redis://db/1?socket_timeout=5&db=4&client_name=a@b"),
            "redis://db:6379 4   -socket_timeout -client_name");
  EXPECT_EQ(address("unix://:x@/run/a%20b.sock?db=1&socket_timeout=5"),
            "unix:///run/a b.sock 1  x -socket_timeout");
  EXPECT_EQ(RedisAddress::parse("rediss://db?ssl_ca_certs=/etc/ca.pem")->ca_file, "/etc/ca.pem");
}

TEST(RedisAddress, a_password_may_contain_any_character_without_an_escape) {
  for (const char* password : {"p@ss", "p/w", "p?w", "12/w", "12?w", "a@b/c", "a#b", "a?b=c/d", "a:b", "a%",
                               "%-1", "50%off", "12?a=b", "%b/#@?:"})
    EXPECT_EQ(address(std::string("redis://me:") + password + "@db"),
              std::string("redis://db:6379 0 me ") + password);
  EXPECT_EQ(address("unix://:p/w@/run/x"), "unix:///run/x 0  p/w");
  EXPECT_EQ(address("unix:///run/a@b"), "unix:///run/a@b 0  ");
}

TEST(RedisAddress, an_invalid_address_is_refused) {
  EXPECT_EQ(address("localhost:6379"),
            "wrong: the URL of Redis must begin with redis://, rediss:// or unix://");
  EXPECT_EQ(address("redis://db:port"), "wrong: the URL of Redis has an invalid host or port");
  EXPECT_EQ(address("redis://:p w@db"),
            "wrong: the URL of Redis must not contain spaces or control characters; write a space as %20");
  EXPECT_EQ(address("unix://redis.sock"),
            "wrong: the URL of Redis must have an absolute socket path after unix://, as in "
            "unix:///run/redis/redis.sock");
  EXPECT_EQ(address("redis://db?db=x"), "wrong: the URL of Redis must name a database from 0 to 9999");
  EXPECT_EQ(address("redis://db?db"),
            "wrong: the URL of Redis has an invalid option after the ?; write each option as name=value, as "
            "in ?db=1");
  EXPECT_TRUE(address("redis+sentinel://db/mymaster").contains("not to a Sentinel"));
  EXPECT_TRUE(address("redis+cluster://db").contains("name one of its nodes"));
}

TEST(RedisAddress, no_password_is_shown) {
  EXPECT_EQ(without_redis_password("redis://user:pass@host:6379/0"), "redis://user:***@host:6379/0");
  EXPECT_EQ(without_redis_password("redis://:p@ss:w@host"), "redis://:***@host");
  EXPECT_EQ(without_redis_password("redis://:p/w@host"), "redis://:***@host");
  for (const char* password : {"12?a=b", "a%b", "a/b", "a#b", "a@b", "a?b", "a:b", "%b/#@?:", "a b"})
    EXPECT_EQ(without_redis_password("redis://me:" + std::string(password) + "@host"), "redis://me:***@host");
  EXPECT_EQ(without_redis_password("redis://geheim@host"), "redis://***@host");
  EXPECT_EQ(without_redis_password("redis://host?password=geheim&db=1"), "redis://host?password=***&db=1");
  EXPECT_EQ(without_redis_password("redis://host:6379/0"), "redis://host:6379/0");
  EXPECT_EQ(without_redis_password("redis://me:geheim@ho st/x"), "redis://me:***@ho st/x");
}

}  // namespace
}  // namespace p2p
