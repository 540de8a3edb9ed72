#include "auth/local_trust.hpp"

#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace p2p {
namespace {

/// A request by curl on the node's own machine, as in the legacy documentation.
LocalTrustFacts curl() {
  LocalTrustFacts facts;
  facts.listeners_loopback = facts.client_loopback = facts.server_loopback = true;
  facts.socket_owner = uid_t{1000};
  facts.own_uid = 1000;
  facts.listen_address = "127.0.0.1";
  facts.port = 8001;
  facts.add_header("Host", "127.0.0.1:8001");
  facts.add_header("User-Agent", "curl/7.88.1");
  facts.add_header("Accept", "*/*");
  facts.add_header("Content-Type", "application/json");
  return facts;
}

std::string hint(const LocalTrustFacts& facts) {
  const auto trusted = check_local_trust(facts);
  if (trusted) return "trusted";
  EXPECT_EQ(trusted.error().code(), Errc::unauthenticated);
  return trusted.error().detail()["hint"].as_string();
}

std::string with(std::string_view name, std::string_view value) {
  LocalTrustFacts facts = curl();
  facts.add_header(name, value);
  return hint(facts);
}

TEST(LocalTrust, the_documented_curl_command_is_trusted) { EXPECT_EQ(hint(curl()), "trusted"); }

TEST(LocalTrust, a_client_of_root_is_trusted) {
  LocalTrustFacts facts = curl();
  facts.socket_owner = uid_t{0};
  EXPECT_EQ(hint(facts), "trusted");
}

TEST(LocalTrust, each_missing_condition_is_named) {
  struct Case {
    std::function<void(LocalTrustFacts&)> spoil;
    const char* hint;
  };
  const std::vector<Case> cases = {
      {[](auto& f) { f.enabled = false; },
       "auth.local_trust is off; send Authorization: Bearer with a token"},
      {[](auto& f) { f.listeners_loopback = false; },
       "this node listens on a network address, so only its Unix socket gives access without a token"},
      {[](auto& f) { f.client_loopback = false; }, "request does not come over a loopback address"},
      {[](auto& f) { f.server_loopback = false; }, "request does not come over a loopback address"},
      {[](auto& f) { f.socket_owner = fail(Errc::not_found, "x"); },
       "the node cannot tell which Unix user sent the request"},
      {[](auto& f) { f.socket_owner = uid_t{1001}; },
       "request comes from another user (uid 1001, the node runs as 1000)"},
      {[](auto& f) { f.host = {}; }, "the Host header is not this node's address and port"},
      {[](auto& f) { f.host = "evil.example:8001"; }, "the Host header is not this node's address and port"},
      {[](auto& f) { f.content_type = {}; }, "Content-Type is not application/json"},
      {[](auto& f) { f.content_type = "text/plain"; }, "Content-Type is not application/json"},
  };
  for (const Case& test_case : cases) {
    LocalTrustFacts facts = curl();
    test_case.spoil(facts);
    EXPECT_EQ(hint(facts), test_case.hint);
  }
}

TEST(LocalTrust, a_node_run_by_root_does_not_trust_other_users) {
  LocalTrustFacts facts = curl();
  facts.own_uid = 0;
  EXPECT_NE(hint(facts), "trusted");
}

TEST(LocalTrust, empty_facts_are_not_trusted) { EXPECT_NE(hint(LocalTrustFacts{}), "trusted"); }

TEST(LocalTrust, a_proxy_header_is_refused_and_named) {
  for (const char* name :
       {"Forwarded", "X-Forwarded-For", "x-forwarded-host", "X-FORWARDED-PROTO", "X-Real-IP", "Via"}) {
    EXPECT_EQ(with(name, "1.2.3.4"), std::string("request comes through a proxy (") + name + ")");
    EXPECT_EQ(with(name, ""), std::string("request comes through a proxy (") + name + ")");
  }
  EXPECT_EQ(with("X-Forwarded", "x"), "trusted") << "not one of those";
}

TEST(LocalTrust, requests_from_pages_of_other_origins_are_refused) {
  EXPECT_EQ(with("Origin", "http://evil.example"),
            "request comes from a web page on another site (Origin header)");
  EXPECT_EQ(with("Origin", "null"), "request comes from a web page on another site (Origin header)");
  EXPECT_EQ(with("Origin", ""), "request comes from a web page on another site (Origin header)");
  EXPECT_EQ(with("Origin", "http://127.0.0.1:9999"),
            "request comes from a web page on another site (Origin header)");
  EXPECT_EQ(with("Origin", "http://127.0.0.1:8001"), "trusted");
  for (const char* site : {"cross-site", "same-site", "", "Cross-Site", "unheard-of"}) {
    EXPECT_EQ(with("Sec-Fetch-Site", site),
              "request comes from a web page on another site (Sec-Fetch-Site header)")
        << site;
  }
  EXPECT_EQ(with("Sec-Fetch-Site", "same-origin"), "trusted");
  EXPECT_EQ(with("sec-fetch-site", "none"), "trusted");
}

TEST(LocalTrust, a_duplicate_header_is_refused) {
  EXPECT_EQ(with("Host", "127.0.0.1:8001"), "header Host is sent twice");
  EXPECT_EQ(with("content-type", "application/json"), "header Content-Type is sent twice");
  LocalTrustFacts facts = curl();
  facts.add_header("Origin", "http://127.0.0.1:8001");
  facts.add_header("ORIGIN", "http://evil.example");
  EXPECT_EQ(hint(facts), "header Origin is sent twice");
}

TEST(LocalTrust, content_type_must_be_json_and_may_have_parameters) {
  LocalTrustFacts facts = curl();
  for (const char* good :
       {"application/json", "Application/JSON", "application/json; charset=utf-8", "application/json ;x"}) {
    facts.content_type = good;
    EXPECT_EQ(hint(facts), "trusted") << good;
  }
  for (const char* bad :
       {"application/jsonp", "text/plain; application/json", "application/x-www-form-urlencoded",
        "application/json, text/plain", "multipart/form-data", "application/ json"}) {
    facts.content_type = bad;
    EXPECT_EQ(hint(facts), "Content-Type is not application/json") << bad;
  }
}

/// The same over the node's Unix socket: there are no addresses, and curl sends the host of its URL.
LocalTrustFacts curl_over_unix_socket(std::string_view host = "localhost") {
  LocalTrustFacts facts;
  facts.unix_socket = true;
  facts.socket_owner = uid_t{1000};
  facts.own_uid = 1000;
  facts.listen_address = "10.0.0.5";
  facts.port = 8001;
  facts.add_header("Host", host);
  facts.add_header("Content-Type", "application/json");
  return facts;
}

TEST(LocalTrust, over_the_unix_socket_neither_addresses_nor_host_matter) {
  EXPECT_EQ(hint(curl_over_unix_socket()), "trusted");
  EXPECT_EQ(hint(curl_over_unix_socket("anything.example")), "trusted");
}

TEST(LocalTrust, over_the_unix_socket_all_other_conditions_hold) {
  struct Case {
    std::function<void(LocalTrustFacts&)> spoil;
    const char* hint;
  };
  const std::vector<Case> cases = {
      {[](auto& f) { f.enabled = false; },
       "auth.local_trust is off; send Authorization: Bearer with a token"},
      {[](auto& f) { f.socket_owner = uid_t{1001}; },
       "request comes from another user (uid 1001, the node runs as 1000)"},
      {[](auto& f) { f.add_header("Host", "localhost"); }, "header Host is sent twice"},
      {[](auto& f) { f.add_header("X-Forwarded-For", "1.2.3.4"); },
       "request comes through a proxy (X-Forwarded-For)"},
      {[](auto& f) { f.add_header("Origin", "http://evil.example"); },
       "request comes from a web page on another site (Origin header)"},
      {[](auto& f) { f.add_header("Sec-Fetch-Site", "cross-site"); },
       "request comes from a web page on another site (Sec-Fetch-Site header)"},
      {[](auto& f) { f.content_type = "text/plain"; }, "Content-Type is not application/json"},
  };
  for (const Case& test_case : cases) {
    LocalTrustFacts facts = curl_over_unix_socket();
    test_case.spoil(facts);
    EXPECT_EQ(hint(facts), test_case.hint);
  }
}

}  // namespace
}  // namespace p2p
