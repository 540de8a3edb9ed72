#include "service_store/standby/standby_link.hpp"

#include "base/time/calendar_time.hpp"
#include "model/previous_release.hpp"
#include "model/value_text.hpp"
#include "service_store/standby/standby_protocol.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds standby_retry_pause{50};
/// Has the time until which this node confirms no write without its standby.
constexpr const char* handover_file = "store-handover";

std::string why_unconfirmed(const Result<Value>& response) {
  if (!response) return response.error().message();
  const std::string failure = string_or_empty((*response)["failure"]);
  return failure.empty() ? "it has not caught up" : failure;
}

}  // namespace

StandbyLink::StandbyLink(ClusterContext& node, const StoreFiles& files, StoreDatabases& databases,
                         StorePauses& pauses, StoreTransfers& transfers)
    : node_(node), files_(files), databases_(databases), pauses_(pauses), transfers_(transfers) {
  const Result<Secret> saved = node.state.read(handover_file);
  if (!saved) return;
  std::chrono::nanoseconds left = handover_time;
  if (const auto until = read_rfc3339(std::string(saved->reveal())))
    left = std::min<std::chrono::nanoseconds>(left, *until - node.clock.wall());
  promised_until_ = node.clock.now() + left;
}

std::string StandbyLink::standby() const {
  const Leadership& leadership = node_.leadership;
  if (leadership.store().is_shared() || !leadership.check_may_write()) return {};
  const std::vector<std::string> others = leadership.other_coordinators();
  if (others.empty()) return {};
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const member = view->find(others.front());
  if (member != nullptr && member->is_node() && is_previous_release(member->level())) return {};
  return others.front();
}

const StoreState* StandbyLink::database(const std::string& name) const {
  const auto state = databases_.states().find(name);
  if (!files_.is_converted(name) || state == databases_.states().end()) return nullptr;
  return state->second ? &*state->second : nullptr;
}

std::string StandbyLink::position(const std::string& name) const {
  if (const StoreState* const state = database(name)) return state->head;
  return files_.document_mark(name);
}

Value StandbyLink::positions() const {
  Value all = Value::object();
  for (const auto& [name, replica] : files_.replicas()) all.set(name, position(name));
  return all;
}

// ---------------------------------------------------------------- rounds

StoreBackend::Ended StandbyLink::confirming(const std::string& name, StoreBackend::Ended done) {
  if (standby().empty()) return done;
  const StoreState* const state = database(name);
  return [this, name, before = state == nullptr ? std::nullopt : std::optional(*state), was = position(name),
          done = std::move(done)](StoreRound round, const Result<void>& committed) mutable {
    if (!committed || round.results.empty() || position(name) == was)
      return done(std::move(round), committed);
    replicate(name, before, [this, round = std::move(round), done = std::move(done)]() mutable {
      if (!node_.leadership.has_resigned()) return done(std::move(round), {});
      done(std::move(round), fail(store_response_lost(true, "the standby has replaced this writer")));
    });
  };
}

void StandbyLink::replicate(const std::string& name, const std::optional<StoreState>& before, Job done) {
  if (!alone_because_.empty()) {
    lacking_.insert(name);
    return done();
  }
  Commit commit{.name = name,
                .request = {{"positions", Value::object().set(name, position(name))}},
                .notes = {},
                .deadline = node_.clock.now() + standby_timeout,
                .done = std::move(done)};
  if (!before) return send(std::move(commit));
  databases_.run(
      name, [since = before->number](StoreDatabase& store) { return StoreImage::read(store, since); },
      [this, base = *before, commit = std::move(commit)](Result<StoreImage> changes) mutable {
        if (!changes) return send(std::move(commit));  // the standby then fetches them
        transfers_.remember(standby(), commit.name, base);
        transfers_.remember(standby(), commit.name, changes->state);
        // The notes can be large, and change only once in each run.
        commit.notes = changes->notes;
        if (!changes->is_whole && known_notes_[commit.name] == changes->notes) changes->notes.clear();
        if (Value page = changes->page(0); page["last"].as_bool())
          commit.request.set("commit", Value{{"store", commit.name}, {"head", base.head}, {"page", page}});
        send(std::move(commit));
      });
}

void StandbyLink::send(Commit commit) {
  const std::string id = standby();
  if (id.empty()) return commit.done();
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(commit.deadline - node_.clock.now());
  PeerMessage message{.node = id, .body = commit.request, .timeout = std::max(left, standby_retry_pause)};
  node_.peers.request(standby_route, std::move(message),
                      [this, commit = std::move(commit)](const Result<Value>& response) mutable {
                        if (response && (*response)["saved"] == commit.request["positions"]) {
                          lacking_.erase(commit.name);
                          known_notes_[commit.name] = std::move(commit.notes);
                          return commit.done();
                        }
                        const Instant retry_at = node_.clock.now() + standby_retry_pause;
                        if (retry_at + standby_retry_pause < commit.deadline) {
                          node_.loop.post_at(retry_at, [this, again = std::move(commit)]() mutable {
                            send(std::move(again));
                          });
                          return;
                        }
                        continue_alone(commit.name, why_unconfirmed(response));
                        commit.done();
                      });
}

void StandbyLink::continue_alone(const std::string& name, const std::string& why) {
  node_.log.warn("Store", "confirming writes without the standby: {}", why);
  alone_because_ = why;
  lacking_.insert(name);
}

// ---------------------------------------------------------------- waiting again

void StandbyLink::tick() {
  if (node_.is_stopping) return;
  if (promised_until_ && *promised_until_ <= node_.clock.now()) end_promise();
  if (standby().empty()) {
    alone_because_.clear();
    lacking_.clear();
  } else if (!alone_because_.empty() || !lacking_.empty() || promised_until_) {
    probe();
  }
}

/// A busy store moves on while the standby fetches it, so the standby cannot reach its position. Writes therefore wait again as soon as the
/// standby has copied without a failure, and the next commit closes the gap.
void StandbyLink::probe() {
  if (std::exchange(is_probing_, true)) return;
  node_.peers.request(standby_route, {.node = standby(), .body = {{"positions", positions()}}},
                      [this](const Result<Value>& response) {
                        is_probing_ = false;
                        if (node_.is_stopping || !response) return;
                        end_promise();  // any request makes the standby forget the handover
                        std::erase_if(lacking_, [&](const std::string& name) {
                          return (*response)["saved"][name] == Value(position(name));
                        });
                        if (alone_because_.empty()) return;
                        alone_because_ = string_or_empty((*response)["failure"]);
                        if (alone_because_.empty())
                          node_.log.info("Store", "writes wait for the standby again");
                      });
}

std::vector<FeatureProblem> StandbyLink::problems() const {
  const std::string id = standby();
  if (id.empty() || lacking_.empty()) return {};
  const std::string why =
      alone_because_.empty()
          ? "it is catching up"
          : "this writer continues alone, because the standby has not confirmed them: " + alone_because_;
  return {
      make_problem(ProblemCode::standby_behind, {id, names_text({lacking_.begin(), lacking_.end()}), why})};
}

// ---------------------------------------------------------------- handing over

/// A standby cannot tell a writer that has stayed off from one that has started again behind a broken network. Hence the promise:
///
/// 1. The writer ends its rounds, and asks the standby for all positions. The standby's time begins with its response.
/// 2. The writer saves its promise, which begins later and so ends later, and tells the standby.
/// 3. If the writer starts again meanwhile, writes wait until the promise ends, or it has reached the standby, which then forgets the
///    handover.
void StandbyLink::hand_over(Job done) {
  const std::string id = standby();
  if (id.empty() || std::ranges::count(node_.peers.live_others(), id) == 0) return done();
  const auto end = [once = std::make_shared<Job>(std::move(done))] {
    if (*once) std::exchange(*once, {})();
  };
  node_.loop.post_at(node_.clock.now() + standby_timeout, end);
  pauses_.pause("", [this, id, end](StorePauses::Pause pause) {
    final_pause_ = std::move(pause);
    node_.peers.request(standby_route, {.node = id, .body = {{"positions", positions()}}},
                        [this, id, end](const Result<Value>& response) {
                          if (!response || (*response)["saved"] != positions()) return end();
                          promise_and_tell(id, (*response)["serial"], end);
                        });
  });
}

void StandbyLink::promise_and_tell(const std::string& id, const Value& serial, Job done) {
  const WallTime until = std::chrono::ceil<std::chrono::milliseconds>(node_.clock.wall() + handover_time);
  if (auto saved = node_.state.write(handover_file, rfc3339(until)); !saved) {
    node_.log.warn("Store", "cannot hand the stores over to the standby: {}", saved.error().message());
    return done();
  }
  node_.peers.request(standby_route,
                      {.node = id, .body = {{"positions", positions()}, {"stops_after", serial}}},
                      [done = std::move(done)](const Result<Value>&) mutable { done(); });
}

Result<void> StandbyLink::admit_write() const {
  if (!promised_until_ || *promised_until_ <= node_.clock.now() || standby().empty()) return {};
  return fail(
      store_not_reached("the writer has just been restarted, and waits a few seconds for its standby, which "
                        "may have taken over"));
}

void StandbyLink::end_promise() {
  if (!std::exchange(promised_until_, {})) return;
  std::error_code ignored;  // it expires anyway
  std::filesystem::remove(node_.state.path() / handover_file, ignored);
}

}  // namespace p2p
