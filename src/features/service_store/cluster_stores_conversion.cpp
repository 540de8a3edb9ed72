// ClusterStores: converting a document, and replacing a damaged database. Both count as a round.
#include <fmt/format.h>

#include "service_store/cluster_stores.hpp"
#include "service_store/store_conversion.hpp"

namespace p2p {

StoreReplica ClusterStores::document(const std::string& name) const {
  const auto found = files_.replicas().find(name);
  return found == files_.replicas().end() ? StoreReplica() : found->second;
}

std::string ClusterStores::conversion_obstacle(const std::string& name) const {
  if (const auto replica = files_.replicas().find(name);
      replica != files_.replicas().end() && !replica->second.keys)
    return damaged_store(name).message();
  if (const auto failed = unconverted_.find(name);
      failed != unconverted_.end() && node_.clock.now() < failed->second.retry_at)
    return failed->second.why;
  if (name == key_store) return {};
  const Result<void> permit = check_may_convert_stores(node_);
  return permit ? "" : permit.error().message();
}

void ClusterStores::convert_next() {
  if (files_.replicas().empty() || pauses_.is_in_round() || !node_.leadership.check_may_write() ||
      files_.awaits_standby())
    return;
  for (const auto& [name, replica] : files_.current()) {
    if (files_.is_converted(name) || pauses_.is_paused(name) || is_busy(name)) continue;
    if (!check_may_convert_stores(node_)) return;
    if (!conversion_obstacle(name).empty()) continue;
    pauses_.begin_round();
    return convert(name, [this] { pauses_.end_round(); });
  }
}

void ClusterStores::convert(const std::string& name, Job done) {
  is_preparing_ = true;
  Written ended = [this, name, done = std::move(done)](const Result<void>& installed) mutable {
    is_preparing_ = false;
    unconverted_.erase(name);
    if (installed)
      node_.log.info("Store", "the store of {} is now the database {}", name, store_database_file(name));
    else if (installed.error().code() != Errc::conflict)
      unconverted_[name] = {store_not_converted(name, installed.error()), node_.clock.now() + retry_pause};
    done();
  };
  // In the turn that has checked the permit, so that no unprepared coordinator joins in between. Only the first raise writes.
  Result<void> ready = load_sqlite();
  if (ready) ready = raise_format_for_store(node_.state, name);
  if (!ready) return ended(ready);
  install_database(name, document(name), std::move(ended));
}

StoreBackend::Ended ClusterStores::repairing(const std::string& name, Ended done) {
  return [this, name, done = std::move(done)](StoreRound round, const Result<void>& committed) mutable {
    if (committed || !is_store_damage(committed.error())) return done(std::move(round), committed);
    install_database(name, emptied_store(), [done = std::move(done)](const Result<void>& installed) mutable {
      done({.results = {Value(0)}}, installed);
    });
  };
}

void ClusterStores::install_database(const std::string& name, StoreReplica content, Written done) {
  // A merge may change the document between the steps, and so may another writer.
  const auto check_unchanged = [this, name, mark = document(name).mark(),
                                term =
                                    std::string(control_.term())](const Result<void>& step) -> Result<void> {
    if (!step || (control_.term() == term && !files_.is_committing() && document(name).mark() == mark))
      return step;
    return fail(Errc::conflict, "the store of " + name + " has changed meanwhile; try again");
  };
  Written finish = [this, name, check_unchanged, done = std::move(done)](const Result<void>& step) mutable {
    if (auto ready = check_unchanged(step); !ready) return done(ready);
    commit_marker(name, std::move(done));
  };
  databases_.run_on_folder(
      [&state = node_.state, name, content = std::move(content),
       head = fmt::format("{:016x}", node_.random.next())](StoreFolder& folder) {
        return write_store_database(folder, state, name, content, head);
      },
      [this, name, check_unchanged, finish = std::move(finish)](const Result<void>& written) mutable {
        if (auto ready = check_unchanged(written); !ready || !control_.is_shared()) return finish(ready);
        etcd_.import(name, std::move(finish));
      });
}

void ClusterStores::commit_marker(const std::string& name, Written done) {
  files_.commit(name, std::string(converted_store), {},
                [this, name, done = std::move(done)](const Result<void>& committed) mutable {
                  if (committed) files_.mark_converted(name);
                  done(committed);
                });
}

}  // namespace p2p
