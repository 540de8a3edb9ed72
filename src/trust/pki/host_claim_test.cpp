#include "pki/host_claim.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

Endpoint claimed_address(const char* text) { return Endpoint::parse(text, 8001).value(); }

TakenHosts hosts_of_web1() {
  TakenHosts taken;
  taken.add("Web1.example.com", "web1");
  taken.add("10.0.0.5", "web1");
  return taken;
}

TEST(HostClaim, travels_in_a_request) {
  Value request = Value::object();
  HostClaim::of(claimed_address("::ffff:10.0.0.6"), "Web2.Example.com.", "web2").add_to(request);
  const HostClaim claim = HostClaim::read(request).value();
  EXPECT_EQ(claim.address, claimed_address("10.0.0.6"));
  EXPECT_EQ(claim.hosts(), (std::vector<std::string>{"10.0.0.6", "web2", "web2.example.com"}));
}

TEST(HostClaim, has_no_name_for_an_address_or_for_loopback) {
  EXPECT_TRUE(HostClaim::of(claimed_address("10.0.0.6"), "10.0.0.6", "localhost.localdomain").names.empty());
}

TEST(HostClaim, is_empty_in_the_request_of_an_earlier_release) {
  EXPECT_TRUE(HostClaim::read(Value{{"certificate_request", "..."}}).value().hosts().empty());
}

TEST(HostClaim, a_malformed_one_is_refused) {
  for (const char* text : {R"({"names": ["a"]})", R"({"address": "web2", "port": 1, "names": []})",
                           R"({"address": "10.0.0.6", "port": 65536, "names": []})",
                           R"({"address": "10.0.0.6", "port": 1, "names": [1]})",
                           R"({"address": "10.0.0.6", "port": 1, "names": ["a", "b", "c"]})"})
    EXPECT_FALSE(HostClaim::read(json::parse(text).value())) << text;
}

TEST(HostClaim, gets_no_address_of_another_machine) {
  EXPECT_EQ(address_refusal(claimed_address("10.0.0.6"), hosts_of_web1()), "");
  for (const char* text : {"10.0.0.5", "127.0.0.1", "0.0.0.0", "224.0.0.1", "::1", "ff02::1"})
    EXPECT_NE(address_refusal(claimed_address(text), hosts_of_web1()), "") << text;
}

TEST(HostClaim, gets_no_name_of_another_machine_and_no_wildcard) {
  EXPECT_EQ(name_refusal("web2", hosts_of_web1()), "");
  for (const char* name :
       {"web1", "web1.example.com", "*.example.com", "localhost", "node.p2p-admin.internal", "10.0.0.7", ""})
    EXPECT_NE(name_refusal(name, hosts_of_web1()), "") << name;
}

TEST(HostClaim, gets_a_public_name_only_if_it_leads_to_the_worker) {
  const TakenHosts taken = hosts_of_web1();
  EXPECT_EQ(lookup_refusal("www.example.org", NameTarget::claimant, taken), "");
  EXPECT_NE(lookup_refusal("www.example.org", NameTarget::unknown, taken), "");
  EXPECT_NE(lookup_refusal("wiki", NameTarget::elsewhere, taken), "");
  EXPECT_EQ(lookup_refusal("web2", NameTarget::unknown, taken), "");
  EXPECT_EQ(lookup_refusal("web2.internal", NameTarget::unknown, taken), "");
  EXPECT_NE(lookup_refusal("web1.internal", NameTarget::unknown, taken), "");
}

}  // namespace
}  // namespace p2p
