// StoreFiles: the exchange between a writer and its standby. The standby sends the marks of its replicas, and gets those that differ.
// If such a replica lacks changes that its own has, it offers its own, and gets the merged one. A store that either side has
// converted is left to StoreFollower.
#include "feature/placements.hpp"
#include "model/method_path.hpp"
#include "service_store/store_files.hpp"

namespace p2p {
namespace {

constexpr std::size_t stores_per_exchange = 8;
constexpr const char* has_databases_member = "/databases";  // not the name of a service
constexpr std::chrono::seconds time_after_merge{10};
/// How long a writer that has gone back keeps waiting for merges. It serves no store until then, and a merge may fail repeatedly.
constexpr std::chrono::seconds time_for_first_merges{50};
constexpr PeerRoute store_replication_route{.verb = "POST",
                                            .pattern = "/peer/stores/copy",
                                            .scope = "admin:nodes",
                                            .max_request = 4 * max_store_bytes,
                                            .max_response = 3 * stores_per_exchange * max_store_bytes,
                                            .timeout = std::chrono::seconds(20),
                                            .keeps_connection = true};

std::string store_replication_error(const Error& error) {
  return "the standby cannot copy the stores of services: " + error.message();
}

}  // namespace

// ---------------------------------------------------------------- the standby

void StoreFiles::follow_writer() {
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const writer =
      node_.leadership.is_standby() ? view->find(node_.leadership.coordinators().front()) : nullptr;
  if (writer == nullptr || !writer->is_living()) return replication_error_.clear();
  if (std::exchange(is_replicating_, true)) return;
  Value marks = Value::object();
  for (const auto& [name, replica] : replicas_) marks.set(name, replica.mark());
  node_.peers.request(store_replication_route, {.node = writer->id, .body = Value{{"marks", marks}}},
                      [this](const Result<Value>& changes) {
                        is_replicating_ = false;
                        if (!changes)
                          replication_error_ =
                              replicas_.empty() ? "" : store_replication_error(changes.error());
                        if (changes && changes->is_object() && follows_writer()) take_changes(*changes);
                      });
}

void StoreFiles::take_changes(const Value& changes) {
  writer_has_databases_ = !changes[has_databases_member].is_null();
  std::size_t taken = 0;
  for (const auto& [name, change] : changes.as_object()) {
    if (!is_service_name(name) || is_converted(name)) continue;
    ++taken;
    const auto own = replicas_.find(name);
    const bool has_own = own != replicas_.end() && own->second.keys;
    const Result<StoreReplica> sent = StoreReplica::read_message(change);
    if (change.is_string())
      adopt(name, change.as_string());
    else if (has_own && !(sent && sent->includes(own->second)))
      offer(name);
    else if (sent)
      use(name, *sent);
    else if (change.is_null())
      adopt(name, std::nullopt);
  }
  if (is_replicating_) return;
  replication_error_.clear();
  if (taken == stores_per_exchange) follow_writer();
}

void StoreFiles::offer(const std::string& name) {
  if (std::exchange(is_replicating_, true)) return;  // the next exchange finds it again
  node_.peers.request(store_replication_route,
                      {.node = node_.leadership.coordinators().front(),
                       .body = {{"offer", replicas_.at(name).message().set("store", name)}}},
                      [this, name](const Result<Value>& response) {
                        is_replicating_ = false;
                        const Result<StoreReplica> merged =
                            response ? StoreReplica::read_message(*response) : fail(response.error());
                        replication_error_ = merged ? "" : store_replication_error(merged.error());
                        if (!merged || !follows_writer() || is_converted(name)) return;
                        use(name, *merged);
                        follow_writer();
                      });
}

// ---------------------------------------------------------------- the writer

void StoreFiles::serve_standby() {
  node_.peers.handle(store_replication_route, [this](const PeerCall& call, NodeDone reply) {
    if (auto serves = check_serves_standby(); !serves) return reply(fail(serves.error()));
    if (const Value& offered = call.body["offer"]; offered.is_object())
      return take_offer(offered, std::move(reply));
    reply(changes_for_standby(call.body["marks"]));
  });
}

Result<void> StoreFiles::check_serves_standby() const {
  if (node_.leadership.is_networked() && !control_.is_shared() && node_.leadership.check_may_write())
    return {};
  return fail(Errc::conflict, "this node is not a writer with a standby");
}

/// A damaged store does not replace the standby's replica, which may be the only good one.
Value StoreFiles::changes_for_standby(const Value& marks) {
  std::vector<std::string> changed;
  for (const auto& [name, replica] : replicas_)
    if (replica.keys ? marks[name] != Value(replica.mark()) : marks[name].is_null()) changed.push_back(name);
  for (const auto& [name, mark] : marks.as_object())
    if (!replicas_.contains(name) && mark.is_string() && !mark.as_string().starts_with(StoreReplica().hash))
      changed.push_back(name);
  const bool has_databases = !converted().empty();
  const std::size_t left_out =
      std::erase_if(changed, [&, marker = StoreReplica(converted_store).hash](const std::string& name) {
        return is_converted(name) || (marks[name].is_string() && marks[name].as_string().starts_with(marker));
      });
  if (changed.empty() && (are_databases_merged_ || (!has_databases && left_out == 0)))
    awaits_standby_until_ = {};
  Value changes = Value::object();
  if (has_databases) changes.set(has_databases_member, true);
  const std::size_t first = node_.random.next() >> 1U;  // so that busy stores hold up no other
  for (std::size_t i = 0; i < std::min(changed.size(), stores_per_exchange); ++i) {
    const std::string& name = changed[(first + i) % changed.size()];
    if (const auto own = replicas_.find(name); own == replicas_.end())
      changes.set(name, nullptr);
    else if (!own->second.keys)
      changes.set(name, truncated_store);
    else
      changes.set(name, own->second.message());
  }
  return changes;
}

void StoreFiles::await_standby_longer() {
  const Instant now = node_.clock.now();
  if (awaits_standby() && now < awaits_standby_since_ + time_for_first_merges)
    awaits_standby_until_ = now + time_after_merge;
}

void StoreFiles::take_offer(const Value& message, NodeDone reply) {
  Result<StoreReplica> offered = StoreReplica::read_message(message);
  if (!offered) return reply(fail(offered.error()));
  if (!message["store"].is_string() || !is_service_name(message["store"].as_string()))
    return reply(fail(Errc::invalid_request, "store: not a valid name of a service"));
  if (offer_) return reply(fail(Errc::overloaded, "the writer is still merging another copy"));
  offer_ = {message["store"].as_string(), *std::move(offered), std::move(reply)};
  merge_offer();
}

/// 1. The standby finds that the writer's document lacks some of its changes. It keeps its own, and offers it.
/// 2. The offer waits until no commit is under way, so that the merge starts from the last confirmed write.
/// 3. The writer saves what is superseded, and then the merged document.
/// 4. It responds with that document, and only then does the standby replace its own.
void StoreFiles::merge_offer() {
  if (!offer_ || commit_) return;
  Offer offered = std::exchange(offer_, {}).value();
  const std::string& name = offered.name;
  if (auto serves = check_serves_standby(); !serves) return offered.reply(fail(serves.error()));
  const Result<std::uint64_t> generation = read_generation(node_.state);
  if (!generation) return offered.reply(fail(generation.error()));
  StoreReplica next = replicas_.contains(name) ? replicas_.at(name) : StoreReplica();
  if (next.is_marker())
    return offered.reply(fail(Errc::conflict, "the store of " + name + " has been converted"));
  if (!next.keys) return offered.reply(fail(damaged_store(name)));
  std::size_t room = max_bytes_of_stores;
  for (const auto& [other, replica] : replicas_)
    if (other != name) room -= std::min(room, replica.text.size());
  Object superseded = next.merge(name, offered.replica, *generation, std::min(room, max_store_bytes));
  auto respond = [this, name, reply = std::move(offered.reply)](const Result<void>& written) mutable {
    if (!written) return reply(fail(written.error()));
    node_.log.info("Store", "merged the standby's copy of the store of {}", name);
    reply(replicas_.at(name).message());
  };
  begin_commit({name, std::move(next), std::move(respond), std::move(superseded)});
}

}  // namespace p2p
