#include "cli/commands/access/ui_gate.hpp"

#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "cli/commands/access/ui_browser.hpp"
#include "cli/commands/access/ui_headers.hpp"

namespace p2p {
namespace {

class UiGateTest : public ::testing::Test {
 protected:
  static constexpr uid_t owner = 1000, other_user = 1001;

  Result<UiAction> ask(std::string_view method, std::string_view target, std::optional<uid_t> user,
                       std::vector<HttpField> fields = {}) {
    fields.push_back({"Host", "127.0.0.1:8100"});
    fields.push_back({"Cookie", cookie});
    const std::size_t mark = target.find('?');
    return gate.admit({.method = method,
                       .target = target,
                       .path = target.substr(0, mark),
                       .query = mark == std::string_view::npos ? "" : target.substr(mark + 1),
                       .fields = fields},
                      user, now);
  }
  Result<UiAction> follow(const std::string& link, std::optional<uid_t> user) {
    return ask("GET", link.substr(link.find("/login")), user);
  }
  void log_in(uid_t user) {
    ASSERT_EQ(follow(gate.printed_link(), user).value(), UiAction::log_in);
    const std::string header = gate.cookie_header();
    cookie = header.substr(header.find(' ') + 1, header.find(';') - header.find(' ') - 1);
  }

  SystemRandom random;
  Instant now{};
  UiGate gate{random, 8100, owner, now};
  std::string cookie;
};

TEST_F(UiGateTest, nothing_passes_before_a_login) {
  for (const char* target : {"/", "/ui/app.js", "/cluster/nodes", "/login", "/login?code=", "/login?code=0"})
    EXPECT_FALSE(ask("GET", target, owner)) << target;
}

TEST_F(UiGateTest, the_link_on_the_command_line_of_the_browser_works_only_for_the_own_user) {
  EXPECT_FALSE(follow(gate.browser_link(), other_user));
  EXPECT_FALSE(follow(gate.browser_link(), std::nullopt));
  EXPECT_TRUE(follow(gate.browser_link(), owner));
  EXPECT_FALSE(follow(gate.browser_link(), owner));
  EXPECT_FALSE(follow(gate.printed_link(), owner));
}

TEST_F(UiGateTest, links_expire) {
  now += UiGate::link_lifetime;
  EXPECT_TRUE(gate.has_expired(now));
  EXPECT_FALSE(follow(gate.printed_link(), owner));
}

TEST_F(UiGateTest, the_cookie_counts_only_for_the_user_who_has_logged_in) {
  log_in(other_user);
  EXPECT_EQ(ask("GET", "/cluster/nodes", other_user).value(), UiAction::relay);
  EXPECT_FALSE(ask("GET", "/cluster/nodes", owner));
  EXPECT_FALSE(ask("GET", "/ui/app.js", owner));
  cookie.back() = 'x';
  EXPECT_FALSE(ask("GET", "/cluster/nodes", other_user));
  EXPECT_EQ(ask("GET", "/ui/app.js", other_user).value(), UiAction::relay_file);
}

TEST_F(UiGateTest, pages_of_other_sites_and_ports_are_refused) {
  log_in(owner);
  EXPECT_FALSE(ask("GET", "/jobs", owner, {{"Host", "example.org:8100"}}));
  EXPECT_FALSE(ask("GET", "/jobs", owner, {{"Sec-Fetch-Site", "same-site"}}));
  EXPECT_FALSE(ask("GET", "/channels/a/shell", owner, {{"Origin", "http://127.0.0.1:8200"}}));
  EXPECT_FALSE(ask("POST", "/jobs", owner));
  EXPECT_TRUE(ask("POST", "/jobs", owner, {{"X-P2P-CSRF", "1"}, {"Origin", "http://127.0.0.1:8100"}}));
}

TEST_F(UiGateTest, a_logout_is_final) {
  log_in(owner);
  EXPECT_EQ(ask("DELETE", "/auth/session", owner, {{"X-P2P-CSRF", "1"}}).value(), UiAction::log_out);
  EXPECT_FALSE(ask("GET", "/jobs", owner));
  EXPECT_FALSE(follow(gate.browser_link(), owner));
}

TEST(UiHeaders, cookies_and_credentials_pass_in_neither_direction) {
  const std::vector<HttpField> fields{{"Cookie", "a=b"}, {"Authorization", "Basic x"}, {"Accept", "*/*"}};
  EXPECT_EQ(headers_for_node({.fields = fields}), "accept: */*\r\n");
  EXPECT_EQ(headers_for_browser("set-cookie: a=b\r\netag: 1\r\ncontent-length: 2\r\n"), "etag: 1\r\n");
}

TEST(UiBrowser, the_variable_comes_first_and_xdg_open_needs_a_desktop) {
  using Commands = std::vector<std::vector<std::string>>;
  EXPECT_EQ(browser_commands({.browser = "one --app=%s::two  -n", .has_display = true}, "L"),
            (Commands{{"one", "--app=L"}, {"two", "-n", "L"}}));
  EXPECT_EQ(browser_commands({.has_display = true}, "L"), (Commands{{"xdg-open", "L"}}));
  EXPECT_EQ(browser_commands({}, "L"), Commands());
}

}  // namespace
}  // namespace p2p
