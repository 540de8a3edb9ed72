#include "net/http_client/http_proxy.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(HttpProxy, reads_the_forms_that_people_write) {
  for (const char* url : {"http://proxy:3128", "proxy:3128", "HTTP://Proxy:3128/", " http://proxy:3128\r\n"})
    EXPECT_EQ(HttpProxy::parse(url).value_or(HttpProxy()).text(), "http://proxy:3128") << url;
  EXPECT_EQ(HttpProxy::parse("[fd00::1]").value().text(), "http://[fd00::1]:80");
  const HttpProxy proxy = HttpProxy::parse("http://corp%5Cann:p@ss%3a100%@proxy:8080").value();
  EXPECT_EQ(proxy.credentials, "corp\\ann:p@ss:100%");
  EXPECT_EQ(proxy.text(), "http://***@proxy:8080");
}

TEST(HttpProxy, an_error_does_not_repeat_the_password) {
  for (const char* url : {"socks5://ann:s3cret@proxy:1080", "https://ann:s3cret@proxy",
                          "ann:s3cret@proxy:port", "ann:s3cret@", "ann:s3cret"}) {
    const Result<HttpProxy> proxy = HttpProxy::parse(url);
    ASSERT_FALSE(proxy) << url;
    EXPECT_FALSE(proxy.error().message().contains("s3cret"));
  }
}

TEST(ProxyRules, exceptions_match_domains_addresses_networks_and_ports) {
  const auto is_direct = [](const char* exceptions, const char* host) {
    return !ProxyRules{HttpProxy{{"proxy", 3128}}, exceptions}.proxy_for({host, 443});
  };
  for (const char* list :
       {"*", "hub.example.com", "EXAMPLE.com", ".example.com", "*.example.com", "a, example.com:443 b"})
    EXPECT_TRUE(is_direct(list, "hub.example.com")) << list;
  for (const char* list : {"", "ample.com", "example.com:80", "10.0.0.0/8", ",", "."})
    EXPECT_FALSE(is_direct(list, "hub.example.com")) << list;
  EXPECT_TRUE(is_direct("10.1.0.0/17", "10.1.127.3") && is_direct("10.1.2.3", "10.1.2.3") &&
              is_direct("fd00::/8", "fd77::1") && is_direct("::1", "::1"));
  EXPECT_FALSE(is_direct("10.1.0.0/17", "10.1.128.3") || is_direct("2.3", "10.1.2.3") ||
               is_direct("10.0.0.0/99", "10.0.0.0"));
}

}  // namespace
}  // namespace p2p
