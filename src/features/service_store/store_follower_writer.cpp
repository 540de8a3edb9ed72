// StoreFollower: the writer's side. It names its heads, and merges the replica of a standby that asks for it.
#include <fmt/format.h>

#include "model/method_path.hpp"
#include "service_store/database_lineage.hpp"
#include "service_store/store_conversion.hpp"
#include "service_store/store_follower.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds follower_report_lifetime{5};

/// On the databases' thread. Without a `document`, the writer's replica is its database.
struct StoreMerge {
  const StateDir* state;
  std::string name, head;
  StoreSize room;
  std::optional<StoreReplica> document;
  StoreImage other;

  Result<StoreImage> own_replica(StoreFolder& folder) const {
    if (document) return image_of_document(name, *document);
    const Result<StoreDatabase*> database = folder.open(name, IfMissing::empty);
    return database ? StoreImage::read(**database) : fail(database.error());
  }

  Result<void> operator()(StoreFolder& folder) const {
    const Result<std::uint64_t> generation = read_generation(*state);
    Result<StoreImage> own = generation ? own_replica(folder) : fail(generation.error());
    if (!own) return fail(own.error());
    MergedStore merged = merge_store_images(name, *std::move(own), other, *generation, room, head);
    Result<void> saved =
        raise_format_for_store(*state, name);  // the standby's database shows that this was allowed
    if (saved) saved = keep_superseded_rows(*state, name, std::move(merged.superseded));
    return saved ? std::move(merged.image).save(folder, name) : saved;
  }
};

StoreSize room_beside(StoreSize others) {
  const StoreSize all = all_stores_size_limit;
  return {std::min(store_size_limit.keys, all.keys - std::min(all.keys, others.keys)),
          std::min(store_size_limit.bytes, all.bytes - std::min(all.bytes, others.bytes))};
}

}  // namespace

/// A damaged store does not replace a follower's replica, which may be the only good one.
Value StoreFollower::writers_heads() const {
  Value heads = Value::object();
  for (const std::string& name : files_.converted()) {
    const StoreState* const own = !is_shared() || is_current_(name) ? own_state(name) : nullptr;
    heads.set(name, own == nullptr ? Value() : Value(own->head));
  }
  return heads;
}

Result<void> StoreFollower::note_heads(const PeerCall& call) {
  if (auto allowed = check_store_peer(node_, call); !allowed) return fail(allowed.error());
  if (!node_.leadership.check_may_write())
    return fail(Errc::conflict, node_.peers.self() + " is not the writer");
  const Value& reported = call.body["heads"];
  if (!reported.is_object()) return fail(Errc::invalid_request, "heads: expected an object");
  reports_[call.from.subject] = {call.body["synced"], node_.clock.now()};
  const Value heads = writers_heads();
  bool has_nothing_newer = true;
  for (const auto& [name, head] : reported.as_object()) {
    if (const StoreState* const own = own_state(name); own != nullptr && heads[name] == head)
      transfers_.remember(call.from.subject, name, *own);
    else if (own != nullptr || !files_.is_converted(name))  // a damaged store is not merged
      has_nothing_newer = false;
  }
  if (has_nothing_newer && reported.size() == heads.size()) files_.note_databases_merged();
  return {};
}

void StoreFollower::serve_heads(const PeerCall& call, NodeDone reply) {
  if (auto noted = note_heads(call); !noted) return reply(fail(noted.error()));
  after_confirmed_writes([this, reply = std::move(reply)]() mutable {
    Value heads = writers_heads();
    if (has_documents()) heads.set("/documents", nullptr);  // not the name of a service
    reply(std::move(heads));
  });
}

bool StoreFollower::is_current(const std::string& node) const {
  Value heads = writers_heads();
  const auto report = reports_.find(node);
  return std::ranges::all_of(heads.as_object(), [&](const Member& each) {
    return report != reports_.end() && node_.clock.now() < report->second.at + follower_report_lifetime &&
           (each.second.is_null() || report->second.heads[each.first] == each.second);
  });
}

Result<void> StoreFollower::check_merges() const {
  if (!is_shared() && node_.leadership.check_may_write()) return {};
  return fail(Errc::conflict, node_.peers.self() + " is not a writer with a standby");
}

/// 1. The standby finds that the writer's image lacks some of its changes. It keeps its own, and asks for a merge.
/// 2. The writer fetches the standby's image, and pauses the store's rounds.
/// 3. It saves what is superseded, and then the merged image. After a crash in between, the standby asks again.
/// 4. The standby fetches the merged image, and only then replaces its own.
void StoreFollower::serve_merge(const PeerCall& call, NodeDone reply) {
  if (auto allowed = check_store_peer(node_, call); !allowed) return reply(fail(allowed.error()));
  if (auto merges = check_merges(); !merges) return reply(fail(merges.error()));
  if (!call.body["store"].is_string() || !is_service_name(call.body["store"].as_string()))
    return reply(fail(Errc::invalid_request, "store: not a valid name of a service"));
  const std::string name = call.body["store"].as_string();
  if (const auto own = transfers_.document(name); own && !own->keys) return reply(fail(damaged_store(name)));
  if (std::exchange(is_merging_, true))
    return reply(fail(Errc::overloaded, "the writer is still merging another copy"));
  NodeDone done = [this, name, reply = std::move(reply)](Result<Value> merged) mutable {
    is_merging_ = false;
    if (merged) node_.log.info("Store", "merged the standby's copy of the store of {}", name);
    reply(std::move(merged));
  };
  transfers_.fetch(
      call.from.subject, name, "", [this, name, done = std::move(done)](Result<StoreImage> other) mutable {
        if (!other) return done(fail(other.error()));
        pauses_.pause(name, [this, name, other = *std::move(other),
                             done = std::move(done)](StorePauses::Pause pause) mutable {
          merge(name, std::move(other),
                [pause = std::move(pause), done = std::move(done)](Result<Value> merged) mutable {
                  done(std::move(merged));
                });
        });
      });
}

void StoreFollower::merge(const std::string& name, StoreImage other, NodeDone done) {
  if (auto merges = check_merges(); !merges) return done(fail(merges.error()));
  StoreMerge work{&node_.state,
                  name,
                  fmt::format("{:016x}{:016x}", node_.random.next(), node_.random.next()),
                  room_beside(databases_.size_of_others(name)),
                  transfers_.document(name),
                  std::move(other)};
  databases_.run_on_folder(std::move(work),
                           [this, name, done = std::move(done)](const Result<void>& saved) mutable {
                             if (!saved) return done(fail(saved.error()));
                             files_.mark_converted(name);
                             done(Value::object());
                           });
}

}  // namespace p2p
