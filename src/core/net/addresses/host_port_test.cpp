#include "net/addresses/host_port.hpp"

#include <algorithm>

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(HostPort, is_split_at_the_port) {
  const auto is = [](std::string_view text, std::string_view host, std::uint16_t port) {
    const auto place = split_host_port(text, 8001);
    return place && place->host == host && place->port == port;
  };
  EXPECT_TRUE(is("127.0.0.1:9000", "127.0.0.1", 9000));
  EXPECT_TRUE(is("localhost", "localhost", 8001));
  EXPECT_TRUE(is("[::1]:9000", "::1", 9000));
  EXPECT_TRUE(is("[::1]", "::1", 8001));
  EXPECT_TRUE(is("::1", "::1", 8001));
  EXPECT_TRUE(is("123456789012", "123456789012", 8001)) << "the name of a container";
  EXPECT_TRUE(is("127.0.1:9000", "127.0.1", 9000));
}

TEST(HostPort, a_number_alone_is_a_port_of_this_machine) {
  const auto place = split_host_port("9400", 8001);
  ASSERT_TRUE(place);
  EXPECT_EQ(place->host + ':' + std::to_string(place->port), "127.0.0.1:9400");
  EXPECT_EQ(complete_address("9400"), "127.0.0.1:9400");
  EXPECT_EQ(complete_address(":9400"), "127.0.0.1:9400");
  EXPECT_EQ(complete_address("web-1"), "web-1");
  for (const auto* text : {"0", "65536", "9400:8001", "192.168.001.010:8001", "0x7f000001"})
    EXPECT_FALSE(split_host_port(text, 8001)) << text;
}

TEST(HostPort, the_url_of_a_node_is_its_address) {
  for (const auto& [text, host] :
       {std::pair{"http://web-1:9000", "web-1"}, {"https://[::1]:9000/", "::1"}, {":9000", "127.0.0.1"}}) {
    const auto place = split_host_port(text, 8001);
    ASSERT_TRUE(place) << text;
    EXPECT_EQ(place->host, host);
    EXPECT_EQ(place->port, 9000);
  }
  EXPECT_EQ(complete_address("http://web-1:9000/"), "web-1:9000");
  EXPECT_FALSE(split_host_port("http://web-1:9000/livez", 8001));
  EXPECT_FALSE(split_host_port("ftp://web-1:9000", 8001));
  EXPECT_FALSE(split_host_port("http://http://web-1:9000", 8001));
}

TEST(HostPort, invalid_ones_are_refused) {
  for (const auto* text : {"", ":", "host:", "host:0", "host:65536", "host:80x", "host: 80", "[::1",
                           "[::1]80", "[]:80", "a b:80", "host/path", "user@host:80"}) {
    EXPECT_FALSE(split_host_port(text, 8001).has_value()) << text;
  }
}

TEST(HostPort, localhost_resolves_to_loopback) {
  const auto endpoint = resolve_all({"localhost", 8001});
  ASSERT_TRUE(endpoint.has_value()) << endpoint.error().what();
  EXPECT_TRUE(endpoint->front().is_loopback());
  EXPECT_EQ(endpoint->front().port, 8001);
}

TEST(Resolve, returns_every_address_once) {
  const auto all = resolve_all({"localhost", 8001});
  ASSERT_TRUE(all) << all.error().message();
  for (const Endpoint& endpoint : *all) {
    EXPECT_TRUE(endpoint.is_loopback());
    EXPECT_EQ(endpoint.port, 8001);
    EXPECT_EQ(std::ranges::count(*all, endpoint), 1);
  }
  EXPECT_EQ(resolve_all({"::1", 8001}).value(), std::vector{*Endpoint::parse("::1", 8001)});
}

}  // namespace
}  // namespace p2p
