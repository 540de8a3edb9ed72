#include "node/access_sync.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "auth/access_merge.hpp"
#include "base/json.hpp"
#include "base/transient_error.hpp"
#include "node/inventory.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds retry_of_own{5};  // after a failure on this side, such as too many open files
constexpr std::chrono::seconds retry_of_others{60};

std::uint64_t version_of(const ClusterMember& member) {
  const std::string_view text = member.tag(access_version_tag);
  std::uint64_t version = 0;
  std::from_chars(text.data(), text.data() + text.size(), version);
  return version;
}

std::string merge_report(const std::vector<std::string>& notes) {
  return fmt::format("the access tables had diverged, as after a restore, and were merged{}{}",
                     notes.empty() ? "" : ": ", fmt::join(notes, "; "));
}

/// Differs after each restart of the node.
std::string start_of(const ClusterMember& member) {
  return fmt::format("{} {}", member.id, member.tag("inst"));
}

bool is_live_coordinator(const ClusterMember& member) {
  return member.role() == "coordinator" && member.status == MemberStatus::alive;
}

}  // namespace

std::string access_version_of(const AccessStore& store) {
  return fmt::format("{}.{:.4}", store.table()->version, store.hash());
}

struct AccessSync::Push {
  AccessTablePtr table;
  std::string hash;
  std::vector<std::string> waiting;  // nodes that are told next
  std::size_t running = 0;
  bool has_learnt = false;  // a node had changes that this one lacked, so there is a newer table to push
  Confirmations result;
  std::move_only_function<void(Confirmations)> done;

  /// The node enforces the table.
  void count(const std::string& node, const Value& save_error) {
    constexpr std::size_t max_reason = 300;
    if (!save_error.is_string()) {
      ++result.confirmed;
      return;
    }
    result.unreachable.push_back(node);
    result.unsaved.emplace(node, save_error.as_string().substr(0, max_reason));
  }
};

AccessSync::AccessSync(Executor& loop, Log& log, AccessStore& store, Hooks hooks)
    : loop_(loop), log_(log), store_(store), hooks_(std::move(hooks)) {}

void AccessSync::start() {
  poll_timer_ = loop_.post_at(loop_.clock().now() + poll_interval, [this] {
    poll();
    start();
  });
}

void AccessSync::stop() {
  *alive_ = false;
  loop_.cancel(std::exchange(poll_timer_, 0));
  loop_.cancel(std::exchange(retry_timer_, 0));
}

// ---------------------------------------------------------------- tables of other nodes

Result<bool> AccessSync::accept(std::string_view document) {
  const bool was_saved = store_.save_error().empty();
  Result<bool> accepted = store_.accept(document);
  if (accepted) is_alone_ = false;
  if (!accepted || !*accepted) return accepted;
  compared_tag_.clear();
  merge();
  if (was_saved && !store_.save_error().empty())
    log_.error("Access", "the access table is enforced, but could not be saved: {}", store_.save_error());
  hooks_.changed();
  return true;
}

void AccessSync::merge() {
  if (!hooks_.is_coordinator || !store_.has_diverged()) return;
  merge_error_.clear();
  while (store_.has_diverged()) {
    const Result<std::vector<std::string>> notes = store_.merge();
    if (!notes) {
      merge_error_ = notes.error().message();
      return log_.error("Access", "diverged access tables could not be merged: {}", merge_error_);
    }
    if (!has_recent_merge()) merge_notes_.clear();
    merged_at_ = loop_.clock().now();
    for (const std::string& note : *notes)
      if (std::ranges::find(merge_notes_, note) == merge_notes_.end()) merge_notes_.push_back(note);
    log_.warn("Access", "{}", merge_report(*notes));
    hooks_.merged(merge_report(*notes));
  }
}

bool AccessSync::has_recent_merge() const {
  return merged_at_ && loop_.clock().now() - *merged_at_ < merge_shown_for;
}

std::vector<std::string> AccessSync::problems() const {
  std::vector<std::string> all;
  if (is_alone_)
    all.emplace_back(
        "no other machine has answered since the coordinator started, so its access table is not merged with "
        "theirs; if it was restored from a backup, access that has ended since is accepted until one "
        "returns");
  if (store_.has_diverged())
    all.push_back("the access tables have diverged, and the removals of each are enforced; " +
                  (merge_error_.empty() ? "a coordinator of this release merges them"
                                        : "they could not be merged: " + merge_error_));
  if (has_recent_merge()) all.push_back(merge_report(merge_notes_));
  if (!store_.save_error().empty())
    all.push_back("the access table is enforced from memory, and a restart would lose its last changes: " +
                  store_.save_error());
  return all;
}

void AccessSync::fetch(const std::string& node, PeerHttpClient::Done done) {
  hooks_.send({.node = node,
               .purpose = fmt::format("access table {}", ++requests_),  // of its own: two may want it at once
               .target = "/peer/access",
               .body_limit = AccessTable::max_bytes,
               .timeout = fetch_timeout},
              [this, node, alive = alive_, done = std::move(done)](Result<std::string> document) mutable {
                if (!*alive) return;
                const Result<bool> accepted = document ? accept(*document) : fail(document.error());
                if (accepted) return done(std::move(document));
                log_.warn("Access", "the access table of {} could not be taken over: {}", node,
                          accepted.error().message());
                done(fail(accepted.error()));
              });
}

/// The node with the newest table, or the coordinator if its table is another one than this node's.
const ClusterMember* AccessSync::choose_source(const ClusterView& view) const {
  const ClusterMember* source = nullptr;
  const auto rank = [](const ClusterMember& member) {
    return std::pair(member.role() == "coordinator", version_of(member));
  };
  for (const ClusterMember& member : view.members()) {
    if (member.is_self || !member.is_living() || failed_sources_.contains(start_of(member))) continue;
    const std::string_view tag = member.tag(access_version_tag);
    const bool differs = member.role() == "coordinator" && tag.contains('.') && tag != compared_tag_ &&
                         (tag != access_version_of(store_) || store_.has_diverged());
    if (!differs && version_of(member) <= store_.table()->version) continue;
    if (source == nullptr || rank(member) > rank(*source)) source = &member;
  }
  return source;
}

void AccessSync::cluster_changed(const ClusterViewPtr& view) {
  const ClusterMember* const source = is_fetching_ ? nullptr : choose_source(*view);
  if (source == nullptr) return;
  is_fetching_ = true;
  fetch(source->id,
        [this, id = source->id, is_coordinator = source->role() == "coordinator",
         tag = std::string(source->tag(access_version_tag))](const Result<std::string>& document) {
          is_fetching_ = false;
          if (!document) return try_again(id, document.error());
          failed_sources_.clear();
          if (!is_coordinator) return;
          compared_tag_ = tag;
          send_missing(id, *document);
        });
}

void AccessSync::send_missing(const std::string& coordinator, std::string_view its_document) {
  for (const std::string_view document : store_.missing_in(its_document))
    hooks_.send({.node = coordinator,
                 .purpose = fmt::format("access table {}", ++requests_),
                 .target = "/peer/access",
                 .json = json::dump(Value{{"document", document}}),
                 .timeout = fetch_timeout},
                [this, coordinator, alive = alive_](const Result<std::string>& response) {
                  if (!*alive || response) return;
                  log_.warn("Access", "{} lacks changes of the access table, and they could not be sent: {}",
                            coordinator, response.error().message());
                  compared_tag_.clear();
                  try_again(coordinator, response.error());
                });
}

/// The node is not asked again for a while unless it restarts or another one has helped, since its tag may be false.
void AccessSync::try_again(const std::string& node, const Error& error) {
  const ClusterViewPtr view = hooks_.view();
  if (const ClusterMember* const member = view->find(node)) failed_sources_.insert(start_of(*member));
  if (retry_timer_ != 0) return;
  const auto pause = names_transient_error(error.message()) ? retry_of_own : retry_of_others;
  retry_timer_ = loop_.post_at(loop_.clock().now() + pause, [this] {
    retry_timer_ = 0;
    failed_sources_.clear();
    cluster_changed(hooks_.view());
  });
}

/// Gossip reports only changes, and one that came during a fetch was not looked at.
void AccessSync::poll() {
  if (!store_.save_error().empty()) {
    store_.save();
    if (store_.save_error().empty()) log_.info("Access", "the access table is saved now");
  }
  const ClusterViewPtr view = hooks_.view();
  cluster_changed(view);
  const bool is_cut_off =
      hooks_.is_coordinator ? is_alone_ : std::ranges::none_of(view->members(), is_live_coordinator);
  if (!is_cut_off || std::exchange(is_polling_, true)) return;
  hooks_.exchange_directly([this, alive = alive_] {
    if (*alive) is_polling_ = false;
  });
}

// ---------------------------------------------------------------- changes of the coordinator

void AccessSync::push(std::move_only_function<void(Confirmations)> done) {
  const auto push = std::make_shared<Push>();
  push->table = store_.table();
  push->hash = store_.hash();
  push->done = std::move(done);
  for (const ClusterMember& member : hooks_.view()->members()) {
    if (member.is_self || !member.is_node()) continue;
    if (member.is_living())
      push->waiting.push_back(member.id);
    else if (member.in_inventory())
      push->result.unreachable.push_back(member.id);
    if (member.is_missing() && member.tag("inst") == Machine::unknown_instance)
      push->result.unseen.push_back(member.id);
  }
  ++push->running;  // until all have been started
  push_next(push);
  finish_one(push);
}

void AccessSync::push_next(const std::shared_ptr<Push>& push) {
  while (!push->waiting.empty() && push->running <= max_requests) {
    const std::string node = std::move(push->waiting.back());
    push->waiting.pop_back();
    ++push->running;
    const Value notice{{"version", static_cast<std::int64_t>(push->table->version)}, {"hash", push->hash}};
    hooks_.send({.node = node,
                 .purpose = fmt::format("access {}", ++requests_),  // of its own: changes may overlap
                 .target = "/peer/access",
                 .json = json::dump(notice),
                 .timeout = confirm_timeout},
                [this, push, node, alive = alive_](const Result<std::string>& response) {
                  if (*alive) on_confirmation(push, node, response);
                });
  }
}

void AccessSync::on_confirmation(const std::shared_ptr<Push>& push, const std::string& node,
                                 const Result<std::string>& response) {
  const Result<Value> answer = response ? json::parse(*response) : fail(response.error());
  if (!answer) {
    log_.warn("Access", "{} has not confirmed version {} of the access table: {}", node, push->table->version,
              answer.error().message());
    push->result.unreachable.push_back(node);
    return finish_one(push);
  }
  const Value &hash = (*answer)["hash"], &save_error = (*answer)["save_error"];
  if (hash == Value(push->hash) || hash == Value(store_.hash())) {
    push->count(node, save_error);
    return finish_one(push);
  }
  // It has a table from in between, or one that this node does not know.
  fetch(node, [this, push, node, save_error, before = store_.hash()](const Result<std::string>& document) {
    const Result<AccessTable> its = document ? store_.verify(*document) : fail(document.error());
    if (its && includes(*its, *push->table)) {
      push->count(node, save_error);
    } else {
      push->result.unreachable.push_back(node);
      push->has_learnt = push->has_learnt || (its && store_.hash() != before);
    }
    finish_one(push);
  });
}

void AccessSync::finish_one(const std::shared_ptr<Push>& push) {
  --push->running;
  push_next(push);
  if (push->running > 0 || !push->done) return;
  if (push->has_learnt) return this->push(std::exchange(push->done, {}));
  std::ranges::sort(push->result.unreachable);
  std::exchange(push->done, {})(std::move(push->result));
}

}  // namespace p2p
