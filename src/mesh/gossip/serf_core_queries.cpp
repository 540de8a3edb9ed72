// The part of SerfCore for queries: they are forwarded and acknowledged; Serf's internal ones get a response.
// There are no handlers for others.
#include <algorithm>
#include <span>
#include <utility>

#include <openssl/evp.h>

#include "gossip/msgpack.hpp"
#include "gossip/serf_core.hpp"

namespace p2p::gossip {
namespace {

constexpr std::uint32_t is_ack = 1;
constexpr std::uint8_t max_relays = 5;  // upper limit for the copies of a response that a query may request
constexpr char filter_by_name = 0;

std::string base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4, '\0');  // OpenSSL also writes the terminating zero
  ::EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                    reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(bytes.size()));
  return text;
}

bool list_contains(std::string_view list, std::string_view node) {
  MsgpackReader in(list);
  bool contains_node = false;
  for (auto remaining = in.array(); remaining > 0 && in.ok(); --remaining) contains_node |= in.raw() == node;
  return contains_node && in.ok();
}

}  // namespace

/// Only members' own addresses are accepted, so that this node cannot be used to send packets to others.
bool SerfCore::is_member_at(std::string_view name, const Endpoint& at) {
  const Record* record = swim_.record(name);
  return record != nullptr && record->info->endpoint == at;
}

void SerfCore::send(const Endpoint& to, Bytes serf_message) {
  SendPacket packet{to, {}};
  packet.parts.emplace_back(User{std::move(serf_message)});
  actions_.emplace_back(std::move(packet));
}

void SerfCore::on_relay(const Relay& relay) {
  const bool is_nested = relay.message.empty() || relay.message.front() == static_cast<char>(SerfType::relay);
  if (!is_nested && relay.node != swim_.me()->name && is_member_at(relay.node, relay.to))
    send(relay.to, relay.message);
}

void SerfCore::on_query(TimePoint now, const Query& query) {
  if (!query_clock_.witness(query.ltime) || !queries_.add(query.ltime, query.id, query_clock_.time())) return;
  if ((query.flags & query_not_rebroadcast) == 0) (void)broadcast(now, BroadcastPriority::queries, query);
  if (!is_addressed_to_me(query) || !is_member_at(query.source_node, query.from)) return;
  if ((query.flags & query_wants_ack) != 0) respond(query, is_ack, {});
  if (std::optional<Bytes> response = response_to(query)) respond(query, 0, std::move(*response));
}

/// Tag filters are regular expressions, which are not evaluated: a query with one gets no response.
bool SerfCore::is_addressed_to_me(const Query& query) const {
  return std::ranges::all_of(query.filters, [this](const Bytes& filter) {
    return !filter.empty() && filter.front() == filter_by_name &&
           list_contains(std::string_view(filter).substr(1), swim_.me()->name);
  });
}

void SerfCore::respond(const Query& query, std::uint32_t flags, Bytes payload) {
  const Bytes response =
      encode_serf(QueryResponse{query.ltime, query.id, swim_.me()->name, flags, std::move(payload)});
  send(query.from, response);
  if (query.relay_factor == 0) return;
  const auto by = swim_.members().pick_random(
      swim_.random(), std::min(query.relay_factor, max_relays), [&](const Record& record) {
        return record.state == NodeState::alive && record.info != swim_.me() &&
               record.info->endpoint != query.from;
      });
  for (const NodeTable::Position at : by)
    send(swim_.members()[at].info->endpoint, encode_serf(Relay{query.from, query.source_node, response}));
}

std::optional<Bytes> SerfCore::response_to(const Query& query) {
  if (query.name == "_serf_conflict") return conflict_response(query.payload);
  if (query.name.starts_with("_serf_") && query.name.ends_with("-key")) return key_response(query);
  if (query.name == "_serf_list-keys") return key_response(query);
  return std::nullopt;  // _serf_ping needs only the ack
}

/// The record of a disputed name, as known here. The nodes that have the name do not vote.
std::optional<Bytes> SerfCore::conflict_response(std::string_view name) {
  const Record* record = swim_.record(name);
  if (record == nullptr || record->info == swim_.me()) return std::nullopt;
  const std::shared_ptr<const Tags> tags = tags_of(record->info);
  ConflictResponse response;
  response.name = record->info->name;
  response.at = record->info->endpoint;
  response.tags.assign(tags->begin(), tags->end());
  response.status = static_cast<std::int64_t>(status_of(*record));  // the enum has Serf's numbers
  response.versions = record->info->versions;
  return encode_serf(response);
}

Bytes SerfCore::key_response(const Query& query) {
  KeyResponse response;
  const auto refuse = [&](std::string why) {
    response.message = std::move(why);
    return encode_serf(response);
  };
  if (keys_ == nullptr)
    return refuse("No keyring to modify: this node does not let Serf queries change its gossip keys");
  if (query.name == "_serf_list-keys") {
    for (const std::string_view key : keys_->keys()) response.keys.push_back(base64(key));
    if (!response.keys.empty()) response.primary_key = response.keys.front();
    response.result = true;
    return encode_serf(response);
  }
  const Result<SerfMessage> request = decode_serf(query.payload);
  const auto* key = request ? std::get_if<KeyRequest>(&*request) : nullptr;
  if (key == nullptr) return refuse("the request contains no key");
  Result<void> done = fail(Errc::method_not_found, "unknown key operation: " + query.name);
  if (query.name == "_serf_install-key") done = keys_->install(key->key);
  if (query.name == "_serf_use-key") done = keys_->use(key->key);
  if (query.name == "_serf_remove-key") done = keys_->remove(key->key);
  // Queries may miss a node, so removing a key is repeated: a key that is already gone is a success.
  if (query.name == "_serf_remove-key" && !done && done.error().code() == Errc::not_found) done = {};
  if (!done) return refuse(done.error().message());
  response.result = true;
  return encode_serf(response);
}

}  // namespace p2p::gossip
