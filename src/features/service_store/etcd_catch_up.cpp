#include "service_store/etcd_catch_up.hpp"

#include <algorithm>

#include "service_store/store_request.hpp"

namespace p2p {
namespace {

/// etcd limits a response only by its number of keys, so that number adapts to the sizes seen so far.
constexpr std::size_t min_keys_per_etcd_read = 4, max_keys_per_etcd_read = 512,
                      bytes_per_etcd_read = std::size_t{1} << 20;

class EtcdCatchUp : public std::enable_shared_from_this<EtcdCatchUp> {
 public:
  EtcdCatchUp(EtcdKeys keys, EtcdHead head, std::string group, StoreDatabases& databases,
              ControlStore::Written done)
      : keys_(std::move(keys)),
        head_(std::move(head)),
        group_(std::move(group)),
        databases_(databases),
        done_(std::move(done)) {}

  void start() {
    databases_.run(keys_.name(), std::bind_front(read_replica, head_.head),
                   std::bind_front(&EtcdCatchUp::compare, shared_from_this()));
  }

 private:
  struct Replica {
    std::string head;
    std::set<std::string> keys{};  ///< only if the head differs
  };

  static Result<Replica> read_replica(const std::string& wanted_head, StoreDatabase& database) {
    const Result<StoreState> state = database.state();
    if (!state) return fail(state.error());
    Replica replica{state->head};
    if (replica.head == wanted_head) return replica;
    const Result<void> visited = database.visit("", false, [&replica](StoreRow row) {
      replica.keys.insert(replica.keys.end(), std::move(row.key));
      return true;
    });
    if (!visited) return fail(visited.error());
    return replica;
  }

  void compare(Result<Replica> replica) {
    if (replica) {
      if (replica->head == head_.head) return done_({});
      commit_.previous_head = replica->head;
      unlisted_ = std::move(replica->keys);
      // A later revision means that etcd's files have been put back to an earlier time.
      if (const std::uint64_t revision = revision_in_head(group_, replica->head); revision < head_.revision)
        known_revision_ = revision;
    } else if (replica.error().code() != Errc::not_found && !is_store_damage(replica.error())) {
      return done_(fail(replica.error()));
    }
    keys_.read_notes(head_, [this, self = shared_from_this()](Result<StoreNotes> notes) {
      if (!notes) return done_(fail(notes.error()));
      commit_.notes = *std::move(notes);
      list_after("");
    });
  }

  void list_after(const std::string& key) {
    keys_.list(head_, key, [this, self = shared_from_this()](Result<EtcdKeys::Listing> listing) {
      if (!listing) return done_(fail(listing.error()));
      listing_ = *std::move(listing);
      position_ = 0;
      read_next();
    });
  }

  /// The next listed keys that are newer than the replica. Neighbours share a range.
  std::vector<EtcdKeys::Range> take_newer() {
    std::vector<EtcdKeys::Range> ranges;
    bool is_in_range = false;
    for (std::size_t count = 0; count < keys_per_read_ && position_ < listing_.revisions.size();
         ++position_) {
      const auto& [key, revision] = listing_.revisions[position_];
      const bool is_newer = unlisted_.erase(key) == 0 || revision > known_revision_;
      if (is_newer) {
        if (!is_in_range) ranges.push_back({key, key});
        ranges.back().last = key;
        ++count;
      }
      is_in_range = is_newer;
    }
    return ranges;
  }

  void read_next() {
    if (const std::vector<EtcdKeys::Range> ranges = take_newer(); !ranges.empty())
      return keys_.read(head_, ranges, std::bind_front(&EtcdCatchUp::take_rows, shared_from_this()));
    if (listing_.is_last) return apply();
    list_after(listing_.revisions.back().first);
  }

  void take_rows(Result<std::vector<StoreRow>> rows) {
    if (!rows) return done_(fail(rows.error()));
    std::size_t bytes = 1;
    for (StoreRow& row : *rows) bytes += commit_.rows.emplace_back(std::move(row)).bytes();
    keys_per_read_ = std::clamp(rows->size() * bytes_per_etcd_read / bytes, min_keys_per_etcd_read,
                                std::min(2 * keys_per_read_, max_keys_per_etcd_read));
    read_next();
  }

  void apply() {
    for (const std::string& key : unlisted_) commit_.rows.push_back({.key = key});
    commit_.clears = !commit_.previous_head;
    auto work = [name = keys_.name(), commit = std::move(commit_)](StoreFolder& folder) -> Result<void> {
      const auto fill = [&commit](StoreDatabase& each) { return each.apply(commit); };
      if (commit.clears) return folder.rebuild(name, fill);
      const Result<StoreDatabase*> database = folder.open(name);
      return database ? fill(**database) : fail(database.error());
    };
    databases_.run_on_folder(std::move(work), [this, self = shared_from_this()](const Result<void>& applied) {
      if (applied) return done_({});
      // The next attempt repairs these two. In any case, no request has had an effect.
      if (is_store_damage(applied.error()) || applied.error().code() == Errc::conflict)
        return done_(fail(store_not_reached(applied.error().message())));
      done_(fail(Errc::unavailable, applied.error().message(), Value{{"sent", false}}));
    });
  }

  const EtcdKeys keys_;
  const EtcdHead head_;
  const std::string group_;
  StoreDatabases& databases_;
  ControlStore::Written done_;
  StoreCommit commit_{.number = head_.number, .head = head_.head};
  std::uint64_t known_revision_ = 0;
  std::set<std::string> unlisted_;  // keys of the replica
  EtcdKeys::Listing listing_;
  std::size_t position_ = 0, keys_per_read_ = min_keys_per_etcd_read;
};

}  // namespace

void catch_up_with_etcd(EtcdKeys keys, EtcdHead head, std::string group, StoreDatabases& databases,
                        ControlStore::Written done) {
  std::make_shared<EtcdCatchUp>(std::move(keys), std::move(head), std::move(group), databases,
                                std::move(done))
      ->start();
}

}  // namespace p2p
