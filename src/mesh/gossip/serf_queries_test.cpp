#include "gossip/serf_kit_test.hpp"

namespace p2p::gossip {
namespace {

struct KeysKept final : KeyringControl {
  std::vector<Bytes> kept{Bytes(16, '\x01'), Bytes(16, '\xff')};
  std::vector<std::string> done;

  Result<void> install(std::string_view key) override {
    if (key.size() != 16) return fail(Errc::invalid_params, "a key has 16 bytes");
    done.push_back("install");
    return {};
  }
  Result<void> use(std::string_view) override { return done.push_back("use"), Result<void>(); }
  Result<void> remove(std::string_view key) override {
    if (key.front() == 'x') return fail(Errc::not_found, "no such key");
    return done.push_back("remove"), Result<void>();
  }
  [[nodiscard]] std::vector<std::string_view> keys() const override { return {kept.begin(), kept.end()}; }
};

struct SerfQueries : SerfTest {
  using SerfTest::SerfTest;
  Query query(std::string name, Bytes payload = {}) {
    Query request;
    request.ltime = serf.query_time();
    request.id = ++last_id;
    request.from = place(2);
    request.source_node = "a";
    request.name = std::move(name);
    request.payload = std::move(payload);
    return request;
  }
  /// The response to `request`; empty when there is none.
  QueryResponse response_to(const Query& request) {
    packets.clear();
    receive(request);
    const auto all = sent<QueryResponse>();
    if (all.size() != 1) return {};
    EXPECT_EQ(all.front().first, request.from);
    EXPECT_EQ(all.front().second.id, request.id);
    EXPECT_EQ(all.front().second.from, "me");
    return all.front().second;
  }
  template <class Kind>
  Kind payload(const QueryResponse& response) {
    return std::get<Kind>(decode_serf(response.payload).value());
  }
  std::uint32_t last_id = 0;
};

struct KeyKeeper {
  KeysKept keys;
};
struct SerfKeyQueries : KeyKeeper, SerfQueries {
  SerfKeyQueries() : SerfQueries(&keys) {}
};

TEST_F(SerfQueries, a_ping_is_acknowledged_once_and_forwarded) {
  know("a", 2);
  Query ping = query("_serf_ping");
  ping.flags = query_wants_ack;
  EXPECT_EQ(response_to(ping).flags, 1u);
  EXPECT_EQ(response_to(ping).id, 0u);  // known by now
  pass(seconds_us);
  EXPECT_FALSE(sent<Query>().empty());
}

TEST_F(SerfQueries, a_query_with_no_rebroadcast_is_not_forwarded) {
  know("a", 2);
  Query ping = query("_serf_ping");
  ping.flags = query_wants_ack | query_not_rebroadcast;
  EXPECT_EQ(response_to(ping).flags, 1u);
  pass(seconds_us);
  EXPECT_TRUE(sent<Query>().empty());
}

TEST_F(SerfQueries, unknown_queries_are_forwarded_and_acknowledged_without_a_response) {
  know("a", 2);
  Query uptime = query("uptime");
  EXPECT_EQ(response_to(uptime).id, 0u);
  uptime = query("uptime");
  uptime.flags = query_wants_ack;
  EXPECT_EQ(response_to(uptime).flags, 1u);
}

TEST_F(SerfQueries, filters_by_name_are_applied_and_filters_by_tag_never_match) {
  know("a", 2);
  Query ping = query("_serf_ping");
  ping.flags = query_wants_ack;
  ping.filters = {
      Bytes("\x00\x92\xa2me\xa1"
            "a",
            7)};
  EXPECT_EQ(response_to(ping).flags, 1u);
  ping.id = ++last_id;
  ping.filters = {
      Bytes("\x00\x91\xa1"
            "a",
            4)};
  EXPECT_EQ(response_to(ping).id, 0u);
  ping.id = ++last_id;
  ping.filters = {
      Bytes("\x01\x82\xa4"
            "Expr\xa0\xa3Tag\xa0",
            13)};
  EXPECT_EQ(response_to(ping).id, 0u);
}

TEST_F(SerfQueries, responses_are_sent_only_to_the_known_address_of_a_member) {
  know("a", 2);
  Query ping = query("_serf_ping");
  ping.flags = query_wants_ack;
  ping.from = place(77);
  EXPECT_EQ(response_to(ping).id, 0u);
  ping = query("_serf_ping");
  ping.flags = query_wants_ack;
  ping.source_node = "stranger";
  EXPECT_EQ(response_to(ping).id, 0u);
}

TEST_F(SerfQueries, a_conflict_query_is_answered_by_all_but_the_node_in_question) {
  know("a", 2);
  know("b", 3, 1, {{"zone", "x"}});
  const auto about_b = payload<ConflictResponse>(response_to(query("_serf_conflict", "b")));
  EXPECT_EQ(about_b.name, "b");
  EXPECT_EQ(about_b.at, place(3));
  EXPECT_EQ(about_b.status, 1);
  EXPECT_EQ(about_b.tags.at(0).second, "x");
  EXPECT_EQ(response_to(query("_serf_conflict", "me")).id, 0u);
  EXPECT_EQ(response_to(query("_serf_conflict", "nobody")).id, 0u);
}

TEST_F(SerfQueries, without_a_keyring_queries_about_keys_are_refused_with_a_reason) {
  know("a", 2);
  for (const char* name :
       {"_serf_list-keys", "_serf_install-key", "_serf_use-key", "_serf_remove-key", "_serf_eat-key"}) {
    const auto refused =
        payload<KeyResponse>(response_to(query(name, encode_serf(KeyRequest{Bytes(16, 'k')}))));
    EXPECT_FALSE(refused.result) << name;
    EXPECT_FALSE(refused.message.empty()) << name;
    EXPECT_TRUE(refused.keys.empty()) << name;
  }
}

TEST_F(SerfKeyQueries, keys_are_listed_in_base64_with_the_primary_first) {
  know("a", 2);
  const auto listed = payload<KeyResponse>(response_to(query("_serf_list-keys")));
  EXPECT_TRUE(listed.result);
  EXPECT_EQ(listed.keys, (std::vector<std::string>{"AQEBAQEBAQEBAQEBAQEBAQ==", "/////////////////////w=="}));
  EXPECT_EQ(listed.primary_key, listed.keys.front());
}

TEST_F(SerfKeyQueries, key_queries_change_the_keyring_and_a_refusal_has_a_reason) {
  know("a", 2);
  const Bytes request = encode_serf(KeyRequest{Bytes(16, 'k')});
  for (const char* name : {"_serf_install-key", "_serf_use-key", "_serf_remove-key"})
    EXPECT_TRUE(payload<KeyResponse>(response_to(query(name, request))).result) << name;
  EXPECT_EQ(keys.done, (std::vector<std::string>{"install", "use", "remove"}));
  const auto bad =
      payload<KeyResponse>(response_to(query("_serf_install-key", encode_serf(KeyRequest{"short"}))));
  EXPECT_FALSE(bad.result);
  EXPECT_EQ(bad.message, "a key has 16 bytes");
  EXPECT_FALSE(payload<KeyResponse>(response_to(query("_serf_install-key", "junk"))).result);
  EXPECT_FALSE(payload<KeyResponse>(response_to(query("_serf_eat-key", request))).result);
  EXPECT_EQ(keys.done.size(), 3u);
}

TEST_F(SerfKeyQueries, removing_an_unknown_key_succeeds) {
  know("a", 2);
  const Bytes unknown = encode_serf(KeyRequest{Bytes(16, 'x')});
  EXPECT_TRUE(payload<KeyResponse>(response_to(query("_serf_remove-key", unknown))).result);
  EXPECT_TRUE(keys.done.empty());
}

TEST_F(SerfQueries, a_response_is_also_relayed_through_the_requested_number_of_members) {
  know("a", 2);
  for (std::uint8_t i = 3; i < 20; ++i) know("n" + std::to_string(i), i);
  Query ping = query("_serf_ping");
  ping.flags = query_wants_ack;
  ping.relay_factor = 3;
  EXPECT_EQ(response_to(ping).flags, 1u);
  EXPECT_EQ(sent<Relay>().size(), 3u);
  EXPECT_EQ(sent<Relay>().front().second.to, place(2));
  ping.id = ++last_id;
  ping.relay_factor = 255;
  EXPECT_EQ(response_to(ping).flags, 1u);
  EXPECT_LE(sent<Relay>().size(), 5u);
}

TEST_F(SerfQueries, relays_go_only_to_members_and_are_never_nested) {
  know("a", 2);
  packets.clear();
  const Bytes inner = encode_serf(QueryResponse{1, 2, "b", 0, "hello"});
  receive(Relay{place(2), "a", inner});
  ASSERT_EQ(sent<QueryResponse>().size(), 1u);
  EXPECT_EQ(sent<QueryResponse>().front().first, place(2));
  packets.clear();
  receive(Relay{place(77), "a", inner});
  receive(Relay{place(2), "stranger", inner});
  receive(Relay{place(2), "a", encode_serf(Relay{place(2), "a", inner})});
  receive(Relay{place(1), "me", inner});
  EXPECT_TRUE(packets.empty());
}

}  // namespace
}  // namespace p2p::gossip
