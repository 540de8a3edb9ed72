#include "service_store/cluster_stores.hpp"

#include "feature/placements.hpp"
#include "service_store/database_lineage.hpp"
#include "service_store/store_conversion.hpp"
#include "service_store/store_survey.hpp"

namespace p2p {
namespace {

Result<StoreRound> commit_as_sole_writer(StoreDatabase& database, WriterRun& run,
                                         const StoreRequests& requests, const StoreRoom& room) {
  if (std::ranges::any_of(requests, &StoreRequest::is_write)) {
    const Result<Lineage::Change> change = run.change(0);
    if (!change) return fail(Error(change.error()).with("sent", false));
    if (auto begun = begin_store_run(database, requests.front().store, *change); !begun)
      return fail(begun.error());
  }
  return commit_store_round(database, requests, room);
}

/// The store of keys has its own limits. It takes no room from services, and they take none from it.
StoreSize size_beside_store(const StoreDatabases& databases, const std::string& name) {
  if (name == key_store) return {};
  const StoreSize others = databases.size_of_others(name);
  const auto keys = databases.states().find(key_store);
  if (keys == databases.states().end() || !keys->second) return others;
  return {others.keys - keys->second->size.keys, others.bytes - keys->second->size.bytes};
}

/// Writes to the disk, and leaves the store as it is.
Result<void> touch_store(StoreDatabase& database) {
  return database.transact([&]() -> Result<void> {
    if (auto added = database.set_notes({{"probe", "written"}}); !added) return added;
    return database.set_notes({{"probe", ""}});
  });
}

}  // namespace

ClusterStores::ClusterStores(ClusterContext& node, StoreFiles& files, StoreDatabases& databases,
                             StorePauses& pauses, EtcdEntries& etcd, StandbyLink& standby)
    : node_(node),
      control_(node.leadership.store()),
      files_(files),
      databases_(databases),
      pauses_(pauses),
      etcd_(etcd),
      standby_(standby),
      run_(std::make_shared<WriterRun>(node.state, node.clock)) {
  control_.record_owners.emplace_back([this](const std::string&) { return leave_etcd(); });
}

/// The files are about to become the stores. Clients of all releases repeat the removal after `jobs_moving`.
Result<void> ClusterStores::leave_etcd() {
  held_until_ = node_.clock.now() + std::chrono::seconds(2);
  (void)files_.current();
  if (!pauses_.is_in_round() && files_.is_saved()) return {};
  return fail(
      Errc::conflict,
      files_.problem().empty() ? "the stores of services have not moved out of etcd yet" : files_.problem(),
      Value{{"reason", "jobs_moving"}, {"hint", "try again in a second"}});
}

Result<void> ClusterStores::admit(const StoreRequest& request) const {
  if (files_.awaits_standby())
    return fail(store_not_reached("the restored writer waits a few seconds for its standby's newer copy"));
  return request.is_write() ? standby_.admit_write() : Result<void>();
}

bool ClusterStores::is_busy(const std::string& name) const {
  if (catching_up_.contains(name)) return true;
  if (control_.is_shared()) return node_.clock.now() < held_until_ || files_.is_committing();
  // Until the marker is on disk, a crash would bring the document back.
  return files_.is_committing() || (files_.is_converted(name) && !files_.is_saved(name));
}

/// The store is about to repeat the numbers of commits that a standby may have. A new run tells the two apart, as after a restart.
bool ClusterStores::prepare_fallback() {
  if (control_.is_shared() || !node_.leadership.check_may_write()) return false;
  run_ = std::make_shared<WriterRun>(node_.state, node_.clock);
  files_.begin_fallback();
  return true;
}

// ---------------------------------------------------------------- rounds

void ClusterStores::run(StoreRequests requests, Ended done) {
  const std::string name = requests.front().store;
  (void)files_.current();
  if (std::ranges::any_of(requests, &StoreRequest::is_write))
    done = standby_.confirming(name, std::move(done));
  if (!files_.is_converted(name)) {
    if (std::ranges::none_of(requests, &is_write_of_service) || !conversion_obstacle(name).empty())
      return run_on_document(requests, std::move(done));
    return convert(name, [done = std::move(done)]() mutable { done({}, {}); });
  }
  Ended ended = requests.front().empties_store() ? repairing(name, std::move(done)) : std::move(done);
  if (!control_.is_shared()) return run_on_database(std::move(requests), std::move(ended));
  if (!etcd_.is_current(name)) return catch_up(name, std::move(ended));
  run_in_etcd(std::move(requests), std::move(ended));
}

/// It can take seconds, so it runs beside the rounds of other stores. The requests wait, and their next round gets its failure.
void ClusterStores::catch_up(const std::string& name, Ended done) {
  if (const auto failed = not_caught_up_.extract(name)) {
    const Error& error = failed.mapped();
    return done(
        {}, fail(is_store_damage(error) || may_resend_to_store(error) ? error
                                                                      : store_not_reached(error.message())));
  }
  catching_up_.insert(name);
  etcd_.make_current(name, [this, name](const Result<void>& current) {
    catching_up_.erase(name);
    if (!current) not_caught_up_.insert_or_assign(name, current.error());
  });
  done({}, {});
}

void ClusterStores::run_on_document(const StoreRequests& requests, Ended done) {
  const std::string& name = requests.front().store;
  std::string_view text = empty_store;
  std::size_t other_bytes = 0;
  for (const auto& [each, replica] : files_.replicas()) {
    if (each == name)
      text = replica.text;
    else
      other_bytes += replica.text.size();
  }
  StoreRound round = apply_to_store(text, requests, other_bytes);
  if (std::ranges::any_of(requests, &is_write_of_service))
    explain_document_limits(round, requests, conversion_obstacle(name));
  std::optional<std::string> changed = round.text;
  std::vector<std::string> keys;
  for (std::size_t i = 0; i < round.results.size(); ++i)
    if (requests[i].is_write() && round.results[i])
      std::ranges::move(requests[i].written_keys(), std::back_inserter(keys));
  // An administrator who empties a misspelt store must not create it.
  if (!changed && !files_.may_exist(name) && std::ranges::none_of(requests, &is_write_of_service))
    keys.clear();
  files_.commit(name, std::move(changed), keys,
                [round = std::move(round), done = std::move(done)](const Result<void>& committed) mutable {
                  done(std::move(round), committed);
                });
}

void ClusterStores::run_on_database(StoreRequests requests, Ended done) {
  const std::string name = requests.front().store;
  const StoreRoom room{.others = size_beside_store(databases_, name),
                       .marks_absent_keys = files_.records_removals()};
  databases_.run(
      name,
      [run = run_, requests = std::move(requests), room](StoreDatabase& database) {
        return commit_as_sole_writer(database, *run, requests, room);
      },
      [this, name, done = std::move(done)](Result<StoreRound> round) mutable {
        if (round && round->commit) unwritable_.erase(name);
        if (round) return done(*std::move(round), {});
        if (const std::string why = store_write_failure(round.error()); !why.empty())
          unwritable_[name] = {why, node_.clock.now() + retry_pause};
        done({}, fail(converted_store_error(name, round.error())));
      });
}

void ClusterStores::run_in_etcd(StoreRequests requests, Ended done) {
  const std::string name = requests.front().store;
  StoreRoom room{.others = size_beside_store(databases_, name)};
  if (const Result<void> has_room = etcd_.check_room(); !has_room) room.no_puts = has_room.error();
  databases_.run(
      name,
      [requests = std::move(requests), room](StoreDatabase& database) {
        return plan_store_round(database, requests, room);
      },
      [this, name, done = std::move(done)](Result<StoreRound> round) mutable {
        // etcd has the store, and the next round rebuilds the file.
        if (!round) return done({}, fail(store_not_reached(round.error().message())));
        std::optional<StoreCommit> commit = round->commit;
        Written ended = [round = *std::move(round), done = std::move(done)](
                            const Result<void>& committed) mutable { done(std::move(round), committed); };
        if (!commit) return etcd_.confirm(name, std::move(ended));
        etcd_.commit(name, *std::move(commit), std::move(ended));
      });
}

// ---------------------------------------------------------------- reports

void ClusterStores::tick() {
  not_caught_up_.clear();
  std::erase_if(unconverted_, [this](const auto& each) {
    return files_.is_converted(each.first) || !node_.leadership.check_may_write();
  });
  for (auto& [name, failure] : unwritable_) {
    if (node_.clock.now() < failure.retry_at) continue;
    failure.retry_at = Instant::max();
    probe_disk(name);
  }
  convert_next();
}

/// The problem must end when the disk works again, even if the service writes no more.
void ClusterStores::probe_disk(const std::string& name) {
  databases_.run(name, &touch_store, [this, name](const Result<void>& written) {
    unwritable_.erase(name);
    if (const std::string why = written ? "" : store_write_failure(written.error()); !why.empty())
      unwritable_[name] = {why, node_.clock.now() + retry_pause};
  });
}

/// A new writer's databases may be behind etcd.
void ClusterStores::list_after(const std::string& last, Listed done) {
  (void)files_.current();
  for (const std::string& name : files_.converted()) {
    if (name <= last || !control_.is_shared() || etcd_.is_current(name)) continue;
    return etcd_.make_current(name,
                              [this, name, done = std::move(done)](const Result<void>& current) mutable {
                                if (!current && !is_store_damage(current.error()))
                                  return done(fail(current.error()));
                                list_after(name, std::move(done));
                              });
  }
  done(summaries());
}

StoreList ClusterStores::summaries() const {
  return survey_stores(files_.replicas(), databases_.states()).list;
}

std::vector<FeatureProblem> ClusterStores::problems() const {
  auto [list, all] = survey_stores(files_.replicas(), databases_.states());
  const auto add = [&all](ProblemCode code, const std::string& reason) {
    if (!reason.empty()) all.push_back(make_problem(code, {reason}));
  };
  add(ProblemCode::store_failing, files_.problem());
  for (const auto& [name, failure] : unwritable_) add(ProblemCode::store_failing, failure.why);
  for (const auto& [name, failure] : unconverted_) add(ProblemCode::store_failing, failure.why);
  if (list.stores.empty()) return all;
  if (node_.leadership.check_may_write())
    std::ranges::move(store_size_warnings(list), std::back_inserter(all));
  return all;
}

}  // namespace p2p
