#include "service_store/store_writer.hpp"

#include <fmt/format.h>

#include "base/pool_job.hpp"
#include "feature/placements.hpp"
#include "framework/service_registry.hpp"
#include "service_store/store_responses.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds store_commit_interval{50};
constexpr std::size_t max_requests_per_round = 256;  // bounds the time on the main loop
constexpr const char* slow_store = "the writer's disk or etcd does not respond in time";

Result<Value> store_rows(const Result<StoreFiles::Copies>& copies) {
  if (!copies) return fail(copies.error());
  StoreList list;
  for (const auto& [name, copy] : *copies)
    if (copy.keys != 0U) list.stores.push_back({name, copy.keys, copy.text.size()});
  return to_response(list);
}

bool is_known_service(ServiceStoreContext& node, const std::string& folder) {
  const auto holds = [&](const ClusterMember& each) {
    return node.placements->epoch(folder, each.id).has_value();
  };
  return node.services.find_folder(folder) != nullptr || node.placements->has_number(folder) ||
         std::ranges::any_of(node.peers.members()->members(), holds);
}

}  // namespace

StoreWriter::StoreWriter(ServiceStoreContext& node, StoreFiles& files) : node_(node), files_(files) {
  node.leadership.store().record_owners.emplace_back([this](const std::string&) { return leave_etcd(); });
}

/// The files are about to become the stores. Clients of all releases repeat the removal after `jobs_moving`.
Result<void> StoreWriter::leave_etcd() {
  held_until_ = node_.clock.now() + std::chrono::seconds(2);
  (void)files_.current();
  if (round_.empty() && files_.is_saved()) return {};
  return fail(
      Errc::conflict,
      files_.problem().empty() ? "the stores of services have not moved out of etcd yet" : files_.problem(),
      Value{{"reason", "jobs_moving"}, {"hint", "try again in a second"}});
}

std::optional<std::uint64_t> StoreWriter::epoch(const std::string& folder, const std::string& node) const {
  const std::optional<std::uint64_t> placed = node_.placements->epoch(folder, node);
  if (placed || node_.leadership.is_networked()) return placed;
  for (const std::string& other : node_.peers.live_others())
    if (node_.placements->epoch(folder, other) > 0U) return std::nullopt;
  return 0;
}

std::string StoreWriter::earlier_coordinator() const {
  const ClusterViewPtr view = node_.peers.members();
  for (const std::string& id : node_.leadership.other_coordinators())
    if (const ClusterMember* const other = view->find(id);
        other != nullptr && other->is_node() && other->level() < Placements::first_level)
      return "the stores of services refuse writes, because the coordinator " + id +
             " runs an earlier release, which would lose them; upgrade or remove it";
  return {};
}

Result<void> StoreWriter::admit(const StoreRequest& request) const {
  if (auto writes = node_.leadership.check_may_write(); !writes)
    return request.node.empty() ? writes : fail(store_not_reached(writes.error().message()));
  if (files_.awaits_standby())
    return fail(store_not_reached("the restored writer waits a few seconds for its standby's newer copy"));
  if (const std::string why = request.is_write() ? earlier_coordinator() : ""; !why.empty())
    return fail(Errc::unavailable, why, Value{{"sent", false}});
  return request.node.empty() ? Result<void>()
                              : check_store_epoch(request, epoch(request.store, request.node));
}

void StoreWriter::submit(StoreRequest request, NodeDone done, Instant deadline) {
  if (auto admitted = admit(request); !admitted) return done(fail(admitted.error()));
  if (request.is_write())
    request.new_version = fmt::format("{:016x}{:08x}", node_.random.next(), node_.random.next() >> 32U);
  queue_.push({std::move(request), std::move(done), std::min(deadline, node_.clock.now() + time_in_queue)});
  schedule();
}

void StoreWriter::list(NodeDone done) {
  if (auto writes = node_.leadership.check_may_write(); !writes) return done(fail(writes.error()));
  if (node_.leadership.is_networked()) return done(store_rows(files_.current()));
  run_on_pool(
      node_.loop, alive_, [&state = node_.state] { return store_rows(StoreFiles::read_all(state)); },
      std::move(done));
}

// ---------------------------------------------------------------- rounds

void StoreWriter::schedule() {
  node_.loop.cancel(timer_);
  timer_ = node_.loop.post_at(node_.clock.now(), [this] { begin_round(); });
}

void StoreWriter::begin_round() {
  const Instant now = node_.clock.now();
  queue_.expire(now, store_not_reached(slow_store));
  if (!round_.empty() || queue_.waiting.empty()) return;
  if (now < held_until_ && node_.leadership.store().is_shared()) return;  // until a tick
  if (files_.is_committing()) return;                                     // a merge; likewise
  // A write waits for its store's next commit, and the requests after it wait too.
  std::set<std::string> paused;
  std::string name;
  std::size_t count = 0;
  Instant wake_at = Instant::max();
  StoreBatch taken = queue_.take([&](const QueuedStoreRequest& each) {
    const std::string& store = each.request.store;
    if (each.request.is_write() && next_commit_[store] > now && paused.insert(store).second)
      wake_at = std::min(wake_at, next_commit_[store]);
    if (name.empty() && !paused.contains(store)) name = store;
    return store == name && !paused.contains(store) && ++count <= max_requests_per_round;
  });
  if (taken.empty()) {
    timer_ = node_.loop.post_at(wake_at, [this] { begin_round(); });
    return;
  }
  std::vector<StoreRequest> requests;
  for (QueuedStoreRequest& each : taken) {
    if (auto admitted = admit(each.request); !admitted) {  // the copy may have been replaced while it waited
      each.done(fail(admitted.error()));
      continue;
    }
    requests.push_back(each.request);
    round_.push_back(std::move(each));
  }
  begun_at_ = now;
  requests.empty() ? schedule() : commit(requests);
}

void StoreWriter::commit(const std::vector<StoreRequest>& requests) {
  const std::string& name = requests.front().store;
  if (!node_.leadership.is_networked())
    return run_on_pool(
        node_.loop, alive_, [&state = node_.state, requests] { return StoreFiles::update(state, requests); },
        [this, name](Result<StoreRound> round) {
          const Result<Value> last = round ? round->results.back() : fail(round.error());
          // A read does not show that the file can be written again.
          if (const auto known = local_errors_.find(name);
              known != local_errors_.end() &&
              ((round && round->text) || known->second.detail()["cause"].is_null()))
            local_errors_.erase(known);
          if (!last && last.error().code() == Errc::unavailable)
            local_errors_.insert_or_assign(name, last.error());
          round ? end_round(*std::move(round), {}) : end_round({}, fail(round.error()));
        });
  std::string_view text = empty_store;
  std::size_t other_bytes = 0;
  for (const auto& [each, copy] : files_.current()) {
    if (each == name)
      text = copy.text;
    else
      other_bytes += copy.text.size();
  }
  StoreRound round = apply_to_store(text, requests, other_bytes);
  std::optional<std::string> changed = round.text;
  std::vector<std::string> keys;
  for (std::size_t i = 0; i < requests.size(); ++i)
    if (requests[i].is_write() && round.results[i]) keys.push_back(requests[i].key);
  files_.commit(name, std::move(changed), keys,
                [this, round = std::move(round)](const Result<void>& committed) mutable {
                  end_round(std::move(round), committed);
                });
}

void StoreWriter::end_round(StoreRound round, const Result<void>& committed) {
  StoreBatch ended = std::exchange(round_, {});
  if (round.text || !committed) next_commit_[ended.front().request.store] = begun_at_ + store_commit_interval;
  if (round.text && committed) ++commits_;
  for (std::size_t i = 0; i < ended.size(); ++i) {
    if (!ended[i].done) continue;  // see `tick`
    if (const StoreRequest& asked = ended[i].request;
        committed && asked.node.empty() && asked.key.empty() && round.results[i] &&
        *round.results[i] == to_response(StoreKeyList{asked.store}) && !is_known_service(node_, asked.store))
      round.results[i] = fail(Errc::not_found, "there is no store named " + asked.store,
                              Value{{"hint", "list the stores with: p2p_admin store ls"}});
    const bool has_written = ended[i].request.is_write() && (round.results.empty() || round.results[i]);
    ended[i].done(
        committed ? std::move(round.results[i])
                  : fail(has_written ? committed.error() : store_not_reached(committed.error().message())));
  }
  schedule();
}

void StoreWriter::tick() {
  for (QueuedStoreRequest& each : round_)
    if (each.done && is_stalled())
      std::exchange(each.done, {})(fail(store_response_lost(each.request.is_write(), slow_store)));
  if (!queue_.waiting.empty()) schedule();
}

// ---------------------------------------------------------------- reports

std::vector<FeatureProblem> StoreWriter::problems() const {
  std::vector<FeatureProblem> all;
  const auto add = [&all](ProblemCode code, const std::string& reason) {
    if (!reason.empty()) all.push_back(make_problem(code, {reason}));
  };
  add(ProblemCode::store_failing, files_.problem());
  if (is_stalled()) add(ProblemCode::store_failing, store_not_reached(slow_store).message());
  if (!files_.copies().empty()) add(ProblemCode::store_needs_upgrade, earlier_coordinator());
  for (const auto& [name, error] : local_errors_)
    all.push_back(error.detail()["reason"] == Value("store_damaged")
                      ? make_problem(ProblemCode::store_damaged, {name, error.message()})
                      : make_problem(ProblemCode::store_failing, {error.message()}));
  for (const auto& [name, copy] : files_.copies())
    if (!copy.keys)
      all.push_back(make_problem(ProblemCode::store_damaged, {name, damaged_store(name).message()}));
  return all;
}

void StoreWriter::add_metrics(MetricsText& text) const {
  if (commits_ > 0)
    text.counter("p2p_store_commits_total", "Commits to the stores of services.",
                 static_cast<double>(commits_));
  for (const auto& [name, copy] : files_.copies())
    text.gauge("p2p_store_bytes", "Size of a service's store.", static_cast<double>(copy.text.size()),
               {{"service", name}});
}

}  // namespace p2p
