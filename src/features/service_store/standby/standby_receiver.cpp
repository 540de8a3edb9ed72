#include "service_store/standby/standby_receiver.hpp"

#include <fmt/format.h>

#include "model/method_path.hpp"
#include "model/previous_release.hpp"
#include "model/value_text.hpp"
#include "service_store/standby/standby_protocol.hpp"

namespace p2p {
namespace {

/// The writer has at most a commit and a probe under way, and has given up on the others.
constexpr std::size_t max_waiting_confirmations = 4;
constexpr std::chrono::milliseconds standby_copy_poll{5};
constexpr const char* standby_is_slow = "its disk, or its network to the writer, is too slow";

}  // namespace

StandbyReceiver::StandbyReceiver(ClusterContext& node, StoreFiles& files, StoreFollower& follower)
    : node_(node), files_(files), follower_(follower) {
  node.peers.handle(standby_route, std::bind_front(&StandbyReceiver::serve, this));
}

Result<std::optional<StandbyReceiver::Commit>> StandbyReceiver::read_commit(const Value& sent) {
  if (sent.is_null()) return std::nullopt;
  StorePages pages;
  const std::string name = string_or_empty(sent["store"]);
  if (!is_service_name(name) || !sent["head"].is_string() || !pages.add(sent["page"]).value_or(false))
    return fail(Errc::invalid_request, "commit: expected the name of a store, a head and one page of rows");
  return Commit{name, sent["head"].as_string(), std::move(pages.image)};
}

void StandbyReceiver::serve(const PeerCall& call, NodeDone reply) {
  const Leadership& leadership = node_.leadership;
  if (auto allowed = check_store_peer(node_, call); !allowed) return reply(fail(allowed.error()));
  if (leadership.store().is_shared() || leadership.coordinators().front() != call.from.subject)
    return reply(fail(Errc::conflict, node_.peers.self() + " is not the standby of " + call.from.subject));
  const Value& positions = call.body["positions"];
  if (!positions.is_object()) return reply(fail(Errc::invalid_request, "positions: expected an object"));
  Result<std::optional<Commit>> commit = read_commit(call.body["commit"]);
  if (!commit) return reply(fail(commit.error()));

  // A handover that was delayed must not count after a request of the writer's next process.
  handover_.reset();
  if (const auto last = std::exchange(last_response_, {});
      last && call.body["stops_after"] == Value(last->serial))
    handover_ = {positions, writers_instance(), last->at + handover_time};

  if (waiting_.size() == max_waiting_confirmations) respond_to_first(standby_is_slow);
  waiting_.push_back({positions, *std::move(commit), std::move(reply), node_.clock.now() + standby_timeout});
  advance();
}

Value StandbyReceiver::saved(const Value& positions) const {
  Value found = Value::object();
  for (const auto& [name, position] : positions.as_object())
    if (const std::string own = follower_.saved_position(name); !own.empty() && position == Value(own))
      found.set(name, own);
  return found;
}

/// A commit is not saved while the follower fetches, whose rows are for the head that it had when it began.
void StandbyReceiver::advance() {
  node_.loop.cancel(timer_);
  while (!waiting_.empty()) {
    Waiting& first = waiting_.front();
    if (saved(first.positions) == first.positions) {
      respond_to_first({});
    } else if (first.deadline <= node_.clock.now()) {
      respond_to_first(standby_is_slow);
    } else if (follower_.is_busy()) {
      return follower_.when_idle([this] { advance(); });
    } else if (std::optional<Commit> commit = std::exchange(first.commit, {})) {
      follower_.save_commit(commit->name, commit->head, std::move(commit->changes));
    } else if (!std::exchange(first.has_fetched, true)) {
      files_.follow_writer();
      follower_.begin_pass();
    } else if (files_.is_copying()) {
      timer_ = node_.loop.post_at(node_.clock.now() + standby_copy_poll, [this] { advance(); });
      return;
    } else {
      respond_to_first(files_.problem().empty() ? follower_.failure() : files_.problem());
    }
  }
}

void StandbyReceiver::respond_to_first(const std::string& failure) {
  Waiting first = std::move(waiting_.front());
  waiting_.pop_front();
  last_response_ = {fmt::format("{:016x}", node_.random.next()), node_.clock.now()};
  first.reply(
      Value{{"saved", saved(first.positions)}, {"failure", failure}, {"serial", last_response_->serial}});
}

// ---------------------------------------------------------------- recovery

std::string StandbyReceiver::writers_instance() const {
  const ClusterViewPtr view = node_.peers.members();
  const std::vector<std::string>& all = node_.leadership.coordinators();
  const ClusterMember* const writer = all.empty() ? nullptr : view->find(all.front());
  return writer == nullptr ? "" : std::string(writer->tag("inst"));
}

/// A writer that was rolled back to an earlier release sends no request, and keeps no promise.
void StandbyReceiver::tick() {
  if (handover_ && handover_->instance != writers_instance()) handover_.reset();
}

std::string StandbyReceiver::why_writes_may_be_lost() const {
  if (node_.leadership.store().is_shared())
    return "its files follow etcd with a delay, and the other coordinators may have continued without it";
  const std::string& writer = node_.leadership.coordinators().front();
  if (handover_ && saved(handover_->positions) == handover_->positions) {
    if (node_.clock.now() < handover_->until) return {};
    return fmt::format(
        "it had all writes when {0} stopped, but that was more than {1} seconds ago, and it cannot tell "
        "whether "
        "{0} has run since then behind a broken network",
        writer, handover_time.count());
  }
  const ClusterViewPtr view = node_.peers.members();
  if (const ClusterMember* const member = view->find(writer);
      member != nullptr && member->is_node() && is_previous_release(member->level()))
    return writer + " runs an earlier release, which confirms writes before its standby has them";
  std::string why = fmt::format(
      "{0} has not handed over, and it cannot tell whether {0} has failed or has continued alone behind a "
      "broken "
      "network",
      writer);
  if (const auto complete_at = follower_.complete_at())
    why += fmt::format(" (it has all writes that were confirmed until {} seconds ago)",
                       std::chrono::ceil<std::chrono::seconds>(node_.clock.now() - *complete_at).count());
  else if (!files_.converted().empty())
    why += " (it has not caught up since its own start)";
  return why;
}

Risks StandbyReceiver::recovery_risks() const {
  const std::string why = why_writes_may_be_lost();
  if (why.empty()) return {};
  return {{.kind = Risk::Kind::data,
           .text = fmt::format("{} may lack confirmed writes to the stores of services: {}",
                               node_.peers.self(), why)}};
}

}  // namespace p2p
