#include "service_store/store_files.hpp"

#include "base/threads/pool_job.hpp"
#include "database/store_snapshot.hpp"
#include "model/method_path.hpp"
#include "service_store/store_conversion.hpp"
#include "state/superseded.hpp"

namespace p2p {
namespace {

constexpr std::string_view store_record_prefix = "store/";
constexpr std::chrono::minutes recent_restore{10};
constexpr std::chrono::seconds time_for_standby{10};

std::string store_record(const std::string& name) { return std::string(store_record_prefix) + name; }

/// A write can fail after the new file has taken the place of the old one.
Error store_write_error(const StateDir& state, const std::string& name, std::string_view text,
                        const Error& error) {
  const std::string why = "the store of " + name + " cannot be saved: " + error.message();
  const Result<Secret> found = state.read(store_file(name));
  if (found ? found->reveal() == text : found.error().code() != Errc::not_found)
    return store_response_lost(true, why).with("cause", why);
  return {Errc::unavailable, why, Value{{"sent", false}, {"cause", why}}};
}

}  // namespace

StoreFiles::StoreFiles(ClusterContext& node)
    : node_(node), control_(node.leadership.store()), run_(node.state, node.clock) {
  serve_standby();
}

Result<StoreFiles::Replicas> StoreFiles::read_all(const StateDir& state) {
  const auto files = state.names_in("stores");
  if (!files) return fail(files.error());
  Replicas all;
  for (const std::string& file : *files) {
    const std::string name = std::filesystem::path(file).stem();
    if (is_service_name(name) && file == store_file(name)) all[name] = read_store_replica(state, name);
  }
  return all;
}

Result<StoreRound> StoreFiles::update(const StateDir& state, std::span<const StoreRequest> requests) {
  const std::string &name = requests.front().store, file = store_file(name);
  StoreRound round;
  bool is_marker = false;
  const Result<void> written = state.update(file, [&](std::string_view text) -> Result<Secret> {
    is_marker = text == converted_store;
    if (is_marker) return fail(Errc::conflict, "unchanged");
    const auto files = state.names_in("stores");
    if (!files) return fail(files.error());
    std::size_t other_bytes = 0;
    for (const std::string& other : *files)
      if (struct stat facts{};
          other != file && other.ends_with(".json") && ::stat((state.path() / other).c_str(), &facts) == 0)
        other_bytes += static_cast<std::size_t>(facts.st_size);
    round = apply_to_store(std::ranges::count(*files, file) == 0 ? empty_store : text, requests, other_bytes);
    if (!round.text) return fail(Errc::conflict, "unchanged");
    return Secret(*round.text);
  });
  if (round.results.empty() && !is_marker)
    return fail(Errc::unavailable, "the store of " + name + " cannot be read: " + written.error().message());
  if (!written && round.text) return fail(store_write_error(state, name, *round.text, written.error()));
  return round;
}

void StoreFiles::await_standby() {
  are_databases_merged_ = false;
  awaits_standby_since_ = node_.clock.now();
  awaits_standby_until_ = awaits_standby_since_ + time_for_standby;
}

void StoreFiles::begin_fallback() {
  has_gone_back_ = true;
  ++unfinished_fallbacks_;
}

/// The wait begins only now. Until then the store was damaged, and so the standby seemed to have nothing to merge.
void StoreFiles::end_fallback() {
  --unfinished_fallbacks_;
  await_standby();
}

Result<void> StoreFiles::load(const StoreStates& databases) {
  Result<Replicas> all = read_all(node_.state);
  if (!all) return fail(all.error());
  replicas_ = *std::move(all);
  // A database that has lost its marker would be overwritten. An empty one stems from a conversion that was interrupted.
  for (const auto& [name, state] : databases)
    if ((!state || state->size.keys > 0) && replicas_.try_emplace(name, converted_store).second)
      unsaved_.insert(name);
  for (const auto& [name, replica] : replicas_) share(name);
  const std::uint64_t generation = read_generation(node_.state).value_or(0);
  const bool has_fallen_back = std::ranges::any_of(databases, [this](const auto& each) {
    return node_.state.read(store_fallback_file(each.first)) || node_.state.read(store_loss_file(each.first));
  });
  has_gone_back_ = generation > 0 || has_fallen_back;
  if (has_fallen_back) await_standby();
  if (generation > microseconds_of(node_.clock.wall() - recent_restore) && !control_.is_shared()) {
    await_standby();
    // Texts from etcd have no lineage either, but the standby may have been off when they were written.
    if (predates_store_lineages(node_.state))
      for (auto& [name, replica] : replicas_) replica.mark_as_restored();
  }
  return {};
}

/// The store then moves into etcd in the same transaction as the tables, with a commit that is on its way to the disk.
void StoreFiles::share(const std::string& name) {
  const auto read = [this, name] {
    if (commit_ && commit_->name == name) return commit_->replica.text;
    return replicas_.contains(name) ? replicas_.at(name).text : std::string();
  };
  control_.add(store_record(name), {.read = read, .apply = [this, name](std::string_view text) {
                                      adopt(name, text);
                                      return Result<void>();
                                    }});
}

void StoreFiles::tick() {
  control_.is_shared() ? follow_etcd() : follow_writer();
  save_next();
}

const StoreFiles::Replicas& StoreFiles::current() {
  if (control_.term() != followed_term_) follow_etcd();
  return replicas_;
}

bool StoreFiles::is_converted(const std::string& name) const {
  if (control_.is_shared())
    if (const auto record = control_.documents().find(store_record(name));
        record != control_.documents().end())
      return record->second.text == converted_store;
  const auto replica = replicas_.find(name);
  return replica != replicas_.end() && replica->second.is_marker();
}

std::vector<std::string> StoreFiles::converted() const {
  std::set<std::string> names;
  for (const auto& [name, replica] : replicas_) names.insert(name);
  const StoredDocuments& records = control_.documents();
  for (auto at = records.lower_bound(store_record_prefix);
       at != records.end() && at->first.starts_with(store_record_prefix); ++at)
    names.insert(at->first.substr(store_record_prefix.size()));
  std::erase_if(names, [this](const std::string& name) { return !is_converted(name); });
  return {names.begin(), names.end()};
}

std::string StoreFiles::document_mark(const std::string& name) const {
  const auto found = replicas_.find(name);
  if (found == replicas_.end() || !found->second.keys || found->second.is_marker()) return {};
  return found->second.mark();
}

void StoreFiles::mark_converted(const std::string& name) {
  if (const StoreReplica& replica = replicas_[name]; !replica.is_marker())
    use(name, replica.with_text(converted_store));
}

// ---------------------------------------------------------------- writing

void StoreFiles::commit(const std::string& name, std::optional<std::string> text,
                        std::span<const std::string> keys, ControlStore::Written done) {
  if (!text && (keys.empty() || !records_removals())) return control_.replace_as_writer({}, std::move(done));
  if (control_.is_shared())
    return control_.replace_as_writer({{store_record(name), text}}, [this, name, done = std::move(done)](
                                                                        const Result<void>& written) mutable {
      if (written) adopt(name, control_.documents().at(store_record(name)).text);
      done(written);
    });
  StoreReplica next = replicas_.contains(name) ? replicas_.at(name) : StoreReplica();
  if (text) next = next.with_text(*text);
  const Result<Lineage::Change> change = run_.change(next.lineage.version() + 1);
  if (!change) return done(fail(Error(change.error()).with("sent", false)));
  next.record(*change, name, keys);
  begin_commit({name, std::move(next), std::move(done)});
}

void StoreFiles::begin_commit(Commit commit) {
  share(commit.name);
  commit_ = std::move(commit);
  save_next();
}

void StoreFiles::adopt(const std::string& name, std::optional<std::string_view> text) {
  const auto old = replicas_.find(name);
  // The marker waits for the database, and a store that the writer lacks must not hide one.
  if (text ? *text == converted_store : old != replicas_.end() && old->second.is_marker()) return;
  const bool has_lineage = old != replicas_.end() && old->second.lineage.is_recorded();
  if (old != replicas_.end() && old->second.text == text.value_or(empty_store) && !has_lineage) return;
  StoreReplica next(text.value_or(empty_store));
  // This node may have been restored from a time without etcd, and have served the store while the others were off.
  if (has_lineage && has_gone_back_ && next.keys && control_.is_shared())
    superseded_[name] = lost_to(name, old->second, next);
  if (old != replicas_.end() && old->second.keys > 0U && (!text || !next.keys)) {
    node_.log.warn("Store", "the writer's store of {} is {}; keeping this node's copy as {}.old", name,
                   text ? "damaged" : "missing", store_file(name));
    displaced_[name] = old->second.text;
  }
  use(name, std::move(next));
}

void StoreFiles::use(const std::string& name, StoreReplica replica) {
  replicas_.insert_or_assign(name, std::move(replica));
  share(name);
  unsaved_.insert(name);
  save_next();
}

void StoreFiles::save_next() {
  if (is_saving_ || (!commit_ && unsaved_.empty())) return;
  is_saving_ = true;
  const auto next = unsaved_.upper_bound(last_saved_);  // in turns, so that a busy store holds up no other
  last_saved_ =
      commit_ ? commit_->name : unsaved_.extract(next == unsaved_.end() ? unsaved_.begin() : next).value();
  const std::string old = displaced_.contains(last_saved_) ? displaced_.at(last_saved_) : "";
  auto write = [&state = node_.state, name = last_saved_, old,
                replica = commit_ ? commit_->replica : replicas_.at(last_saved_),
                superseded = commit_ ? commit_->superseded : superseded_[last_saved_]] {
    Result<void> written = raise_format_for_store(state, name, replica.is_marker());
    if (written && !old.empty()) written = state.write(store_file(name) + ".old", old);
    if (written) written = keep_superseded(state, "store-" + name, superseded);
    if (written) written = write_store_replica(state, name, replica);
    return written ? written : fail(store_write_error(state, name, replica.text, written.error()));
  };
  run_on_pool(node_.loop, alive_, std::move(write),
              [this, is_commit = commit_.has_value(),
               has_old = !old.empty() || !superseded_[last_saved_].empty()](const Result<void>& written) {
                if (written && has_old) {
                  displaced_.erase(last_saved_);
                  superseded_.erase(last_saved_);
                }
                save_error_ = written ? "" : written.error().detail()["cause"].as_string();
                // `tick` then writes what has been committed, which also shows when the disk works again.
                if (!written) unsaved_.insert(replicas_.try_emplace(last_saved_).first->first);
                if (is_commit) end_commit(written);
                is_saving_ = false;
                merge_offer();
                if (written || commit_) save_next();
              });
}

void StoreFiles::end_commit(const Result<void>& written) {
  Commit ended = std::exchange(commit_, {}).value();
  if (written) replicas_[ended.name] = std::move(ended.replica);
  if (!control_.is_shared()) return ended.done(written);
  follow_etcd();
  ended.done(written ? written : fail(store_response_lost(true, written.error().message())));
}

// ---------------------------------------------------------------- following

/// Only the writer can tell an etcd without stores from one that it has not read yet.
void StoreFiles::follow_etcd() {
  followed_term_ = control_.term();
  replication_error_.clear();
  bool is_complete = !followed_term_.empty();
  for (const auto& [record, document] : control_.documents()) {
    if (!record.starts_with(store_record_prefix)) continue;
    adopt(record.substr(store_record_prefix.size()), document.text);
    is_complete = true;
  }
  for (const auto& [name, replica] : replicas_)
    if (is_complete && !control_.documents().contains(store_record(name))) adopt(name, std::nullopt);
}

}  // namespace p2p
