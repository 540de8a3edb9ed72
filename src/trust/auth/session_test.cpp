#include "auth/session.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

constexpr std::string_view host = "127.0.0.1:8001";

std::string reason(const Result<void>& result) {
  return result ? "" : std::string(result.error().detail()["reason"].as_string());
}

TEST(Session, the_cookie_of_this_node_is_found_among_others) {
  EXPECT_EQ(find_session("p2p_session_8001=a.b", 8001), "a.b");
  EXPECT_EQ(find_session("theme=dark; p2p_session_8002=other;p2p_session_8001=a.b ; x", 8001), "a.b");
}

TEST(Session, cookies_of_other_nodes_and_programs_are_none) {
  for (const std::string_view cookies : {"", ";;", "p2p_session_8002=a", "p2p_session_80011=a",
                                         "xp2p_session_8001=a", "p2p_session_8001", "P2P_SESSION_8001=a"})
    EXPECT_EQ(find_session(cookies, 8001), "") << cookies;
}

TEST(Session, two_cookies_of_one_name_are_refused) {
  EXPECT_FALSE(find_session("p2p_session_8001=a; p2p_session_8001=a", 8001));
  EXPECT_FALSE(find_session("p2p_session_8001=; p2p_session_8001=a", 8001));
}

TEST(Session, a_page_of_the_node_may_use_it) {
  EXPECT_TRUE(check_session_use("GET", {.host = host}));
  EXPECT_TRUE(check_session_use("GET", {.host = host, .fetch_site = "none"}));
  EXPECT_TRUE(check_session_use("HEAD", {.host = host, .fetch_site = "same-origin"}));
  EXPECT_TRUE(check_session_use("POST", {.host = host, .origin = "http://127.0.0.1:8001", .csrf = "1"}));
  EXPECT_TRUE(check_session_use(
      "POST", {.host = host, .origin = "https://admin.example", .fetch_site = "same-origin", .csrf = "1"}))
      << "behind a proxy that sends its own Host";
}

TEST(Session, no_page_of_another_site_port_or_sandbox_may_use_it) {
  for (const std::string_view site : {"cross-site", "same-site", "Same-Origin", "x"})
    EXPECT_EQ(reason(check_session_use("GET", {.host = host, .fetch_site = site, .csrf = "1"})),
              "cross_site");
  for (const std::string_view origin :
       {"null", "http://127.0.0.1:8002", "http://127.0.0.1", "https://admin.example", "127.0.0.1:8001",
        "http://127.0.0.1:8001.example"})
    EXPECT_EQ(reason(check_session_use("GET", {.host = host, .origin = origin, .csrf = "1"})), "cross_site")
        << origin;
}

TEST(Session, what_may_change_something_needs_the_header) {
  for (const std::string_view method : {"POST", "PUT", "DELETE", "PATCH"})
    for (const std::string_view csrf : {"", "0", "true"})
      EXPECT_EQ(reason(check_session_use(method, {.host = host, .csrf = csrf})), "csrf") << method << csrf;
}

TEST(Session, the_cookie_is_out_of_reach_of_scripts_and_other_sites) {
  EXPECT_EQ(begin_session("a.b", 8001, std::chrono::seconds(60), false),
            "Set-Cookie: p2p_session_8001=a.b; Path=/; HttpOnly; SameSite=Strict; Max-Age=60\r\n");
  EXPECT_TRUE(begin_session("a.b", 8001, std::chrono::seconds(60), true)->ends_with("; Secure\r\n"));
  EXPECT_EQ(end_session(8001, false),
            "Set-Cookie: p2p_session_8001=; Path=/; HttpOnly; SameSite=Strict; Max-Age=0\r\n");
  EXPECT_FALSE(begin_session(std::string(5000, 'x'), 8001, std::chrono::seconds(60), true));
}

}  // namespace
}  // namespace p2p
