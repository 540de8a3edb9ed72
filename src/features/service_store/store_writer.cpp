#include "service_store/store_writer.hpp"

#include <fmt/format.h>

#include "database/store_database.hpp"
#include "feature/placements.hpp"
#include "service_store/store_responses.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds store_commit_interval{50}, held_store_poll{10};
constexpr std::size_t max_requests_per_round = 256;  // bounds the time on the main loop
constexpr const char* slow_store = "the writer's disk or etcd does not respond in time";

bool is_known_service(ServiceStoreContext& node, const std::string& folder) {
  const auto holds = [&](const ClusterMember& each) {
    return node.placements->epoch(folder, each.id).has_value();
  };
  return node.has_folder(folder) || node.placements->has_number(folder) ||
         std::ranges::any_of(node.peers.members()->members(), holds);
}

Result<Value> committed_store_result(ServiceStoreContext& node, const StoreRequest& asked,
                                     Result<Value> result) {
  if (asked.node.empty() && asked.key.empty() && asked.after.empty() && result &&
      *result == to_response(StoreKeyList{asked.store}) && !is_known_service(node, asked.store))
    return fail(Errc::not_found, "there is no store named " + asked.store,
                Value{{"hint", "list the stores with: p2p_admin store ls"}});
  return result;
}

/// The other results of a round may depend on the writes that have failed, so those requests are sent again.
Error failed_round_error(const Error& error, bool has_written) {
  return has_written || is_store_damage(error) || may_resend_to_store(error)
             ? error
             : store_not_reached(error.message());
}

}  // namespace

StoreWriter::StoreWriter(ServiceStoreContext& node, StoreBackend& backend, StorePauses& pauses)
    : node_(node), backend_(backend), pauses_(pauses), too_slow_(store_not_reached(slow_store)) {}

std::optional<std::uint64_t> StoreWriter::epoch(const std::string& folder, const std::string& node) const {
  const std::optional<std::uint64_t> placed = node_.placements->epoch(folder, node);
  if (placed || node_.leadership.is_networked()) return placed;
  for (const std::string& other : node_.peers.live_others())
    if (node_.placements->epoch(folder, other) > 0U) return std::nullopt;
  return 0;
}

Result<void> StoreWriter::admit(const StoreRequest& request) const {
  if (auto writes = node_.leadership.check_may_write(); !writes)
    return request.node.empty() ? writes : fail(store_not_reached(writes.error().message()));
  if (auto admitted = backend_.admit(request); !admitted) return admitted;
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
  backend_.list([done = std::move(done)](Result<StoreList> all) mutable {
    if (!all) return done(fail(all.error()));
    std::erase_if(all->stores, [](const StoreSummary& each) { return each.keys == 0U; });
    done(to_response(*all));
  });
}

// ---------------------------------------------------------------- rounds

/// The requests that arrive in this turn of the loop share a round.
void StoreWriter::schedule() {
  if (queue_.empty() || !round_.empty() || std::exchange(is_scheduled_, true)) return;
  node_.loop.post([this] {
    is_scheduled_ = false;
    begin_round();
  });
}

StoreBatch StoreWriter::take_round(Instant now) {
  // This comes first, because `begin_round` would otherwise keep setting its timer to a time that has passed.
  std::erase_if(next_commit_, [now](const auto& each) { return each.second <= now; });
  if (pauses_.is_in_round()) return {};
  std::string name;
  std::size_t count = 0, bytes = 0;
  return queue_.take([&](const QueuedStoreRequest& each) {
    const StoreRequest& request = each.request;
    if (request.is_write() && next_commit_.contains(request.store)) return false;
    if (count == 0 && (pauses_.is_paused(request.store) || backend_.is_busy(request.store))) return false;
    const bool is_full = count == max_requests_per_round || bytes >= store_commit_limit.bytes;
    if (count > 0 && (request.store != name || is_full || request.empties_store())) return false;
    name = request.store;
    count = request.empties_store() ? max_requests_per_round : count + 1;
    bytes += request.bytes();
    return true;
  });
}

void StoreWriter::begin_round() {
  const Instant now = node_.clock.now();
  queue_.expire(now, too_slow_);
  if (!round_.empty() || queue_.empty()) return;
  StoreBatch taken = take_round(now);
  if (taken.empty()) {
    Instant wake_at = now + held_store_poll;
    for (const auto& [name, at] : next_commit_) wake_at = std::min(wake_at, at);
    node_.loop.cancel(timer_);
    timer_ = node_.loop.post_at(wake_at, [this] { begin_round(); });
    return;
  }
  StoreRequests requests;
  for (QueuedStoreRequest& each : taken) {
    if (auto admitted = admit(each.request); !admitted) {  // the copy may have been replaced while it waited
      each.done(fail(admitted.error()));
      continue;
    }
    requests.push_back(each.request);
    round_.push_back(std::move(each));
  }
  if (requests.empty()) return schedule();
  begun_at_ = now;
  pauses_.begin_round();
  backend_.run(std::move(requests), std::bind_front(&StoreWriter::end_round, this));
}

void StoreWriter::end_round(StoreRound round, const Result<void>& committed) {
  StoreBatch ended = std::exchange(round_, {}), unserved;
  if (round.text || !committed) next_commit_[ended.front().request.store] = begun_at_ + store_commit_interval;
  if ((round.text || round.commit) && committed) ++commits_;
  // A round that has failed without results may have covered any of its requests.
  const std::size_t served = committed || !round.results.empty() ? round.results.size() : ended.size();
  for (std::size_t i = 0; i < ended.size(); ++i) {
    auto& [request, done, deadline] = ended[i];
    if (!done) continue;  // see `tick`
    if (i >= served)
      unserved.push_back(std::move(ended[i]));
    else if (committed)
      done(committed_store_result(node_, request, std::move(round.results[i])));
    else
      done(fail(failed_round_error(committed.error(),
                                   request.is_write() && (round.results.empty() || round.results[i]))));
  }
  queue_.put_back(std::move(unserved));
  pauses_.end_round();
  schedule();
}

void StoreWriter::tick() {
  for (QueuedStoreRequest& each : round_)
    if (each.done && is_stalled())
      std::exchange(each.done, {})(
          fail(store_response_lost(each.request.is_write() && !backend_.is_preparing(), slow_store)));
  queue_.expire(node_.clock.now(), too_slow_);
}

// ---------------------------------------------------------------- reports

std::vector<FeatureProblem> StoreWriter::problems() const {
  std::vector<FeatureProblem> all = backend_.problems();
  if (is_stalled()) all.push_back(make_problem(ProblemCode::store_failing, {too_slow_.message()}));
  return all;
}

void StoreWriter::add_metrics(MetricsText& text) const {
  if (commits_ > 0)
    text.counter("p2p_store_commits_total", "Commits to the stores of services.",
                 static_cast<double>(commits_));
  const StoreList all = backend_.summaries();
  for (const StoreSummary& each : all.stores)
    text.gauge("p2p_store_bytes", "Size of a service's store.", static_cast<double>(each.bytes),
               {{"service", each.service}});
  for (const StoreSummary& each : all.stores)
    if (each.keys)
      text.gauge("p2p_store_keys", "Keys in a service's store.", static_cast<double>(*each.keys),
                 {{"service", each.service}});
}

}  // namespace p2p
