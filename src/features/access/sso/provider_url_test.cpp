#include "access/sso/provider_url.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

std::string normal_provider_url(std::string_view text) {
  const Result<ProviderUrl> url = ProviderUrl::parse(text);
  return url ? url->origin() + url->target : "refused";
}

TEST(ProviderUrls, the_origin_is_written_as_a_browser_writes_it_and_the_path_is_kept) {
  EXPECT_EQ(normal_provider_url("HTTPS://ID.Example.com:443/Realms/A?x=1"),
            "https://id.example.com/Realms/A?x=1");
  EXPECT_EQ(normal_provider_url("https://id.example.com:8443"), "https://id.example.com:8443/");
  EXPECT_EQ(normal_provider_url("https://id.example.com?a=/b"), "https://id.example.com/?a=/b");
  EXPECT_EQ(normal_provider_url("https://[2001:db8::1]/"), "https://[2001:db8::1]/");
}

TEST(ProviderUrls, plain_http_is_only_for_loopback) {
  for (const char* url : {"http://127.0.0.1:9000/", "http://localhost/", "http://[::1]:9000/"})
    EXPECT_EQ(normal_provider_url(url), url);
  for (const char* url :
       {"http://id.example.com", "http://192.0.2.1", "http://127.0.0.1.example.com",
        "http://localhost.example.com", "http://127.0.0.1@example.com", "http://:9000", "http://9000"})
    EXPECT_EQ(normal_provider_url(url), "refused") << url;
}

TEST(ProviderUrls, nothing_can_be_added_to_a_request_or_hide_the_host) {
  for (const char* url : {"", "id.example.com", "https:/", "https://", "https:///a", "ftp://example.com",
                          "https://a.example/b c", "https://a.example/\r\nHost: b", "https://a.example/#b",
                          "https://a.example\\@b.example", "https://eve:secret@a.example",
                          "https://a.example:65536", "https://a.example/\xC3\xA4"})
    EXPECT_EQ(normal_provider_url(url), "refused") << url;
  EXPECT_EQ(normal_provider_url("https://a.example/" + std::string(ProviderUrl::max_bytes, 'x')), "refused");
}

}  // namespace
}  // namespace p2p
