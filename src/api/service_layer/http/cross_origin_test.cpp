#include "service_layer/http/cross_origin.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(CrossOrigin, only_an_exactly_listed_origin_is_allowed) {
  const CrossOrigin allowed({"https://a.example", "http://127.0.0.1:3000"});
  EXPECT_TRUE(allowed.headers_for("https://a.example")
                  .starts_with("Access-Control-Allow-Origin: https://a.example\r\nVary: Origin\r\n"));
  EXPECT_FALSE(allowed.headers_for("http://127.0.0.1:3000").empty());
  for (const char* other : {"", "null", "*", "https://b.example", "http://a.example", "https://a.example:443",
                            "https://a.example.evil.example", "https://A.example", "http://127.0.0.1:30000"})
    EXPECT_EQ(allowed.headers_for(other), "") << other;
  EXPECT_EQ(CrossOrigin({}).headers_for("https://a.example"), "");
}

TEST(CrossOrigin, credentials_are_never_allowed) {
  const CrossOrigin allowed({"https://a.example"});
  EXPECT_EQ(allowed.headers_for("https://a.example").find("Credentials"), std::string_view::npos);
  EXPECT_EQ(CrossOrigin::preflight_headers.find("Credentials"), std::string_view::npos);
}

}  // namespace
}  // namespace p2p
