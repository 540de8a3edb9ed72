#include "node/access_sync.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "auth/access_table.hpp"
#include "base/json.hpp"
#include "base/transient_error.hpp"
#include "node/inventory.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds retry_of_own{5};  // after a failure on this side, such as a full disk
constexpr std::chrono::seconds retry_of_others{60};

std::uint64_t version_of(const ClusterMember& member) {
  const std::string_view text = member.tag(access_version_tag);
  std::uint64_t version = 0;
  std::from_chars(text.data(), text.data() + text.size(), version);
  return version;
}

}  // namespace

struct AccessSync::Push {
  std::uint64_t version = 0;
  std::string hash;
  std::vector<std::string> waiting;  // nodes that are told next
  std::size_t running = 0;
  Confirmations result;
  std::move_only_function<void(Confirmations)> done;
};

AccessSync::AccessSync(Executor& loop, Log& log, Hooks hooks)
    : loop_(loop), log_(log), hooks_(std::move(hooks)) {}

void AccessSync::start() {
  if (!hooks_.compare_with_coordinator) return;
  poll_timer_ = loop_.post_at(loop_.clock().now() + coordinator_poll, [this] {
    request_from_coordinator();
    start();
  });
}

void AccessSync::stop() {
  *alive_ = false;
  loop_.cancel(std::exchange(poll_timer_, 0));
  loop_.cancel(std::exchange(retry_timer_, 0));
}

void AccessSync::push(std::move_only_function<void(Confirmations)> done) {
  const auto push = std::make_shared<Push>();
  push->version = hooks_.version();
  push->hash = hooks_.hash();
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
    hooks_.send({.node = node,
                 .purpose = fmt::format("access {}", push->version),  // of its own: changes may overlap
                 .target = "/peer/access",
                 .json = json::dump(Value{{"version", static_cast<std::int64_t>(push->version)}}),
                 .timeout = confirm_timeout},
                [this, push, node, alive = alive_](const Result<std::string>& response) {
                  if (*alive) on_confirmation(push, node, response);
                });
  }
}

void AccessSync::on_confirmation(const std::shared_ptr<Push>& push, const std::string& node,
                                 const Result<std::string>& response) {
  const Result<Value> document = response ? json::parse(*response) : fail(response.error());
  const Value version = document ? (*document)["version"] : Value();
  const auto theirs =
      version.kind() == Value::Kind::integer ? static_cast<std::uint64_t>(version.as_int()) : 0;
  // Another change may have been made meanwhile, which includes this one.
  const Value hash = document ? (*document)["hash"] : Value();
  const bool is_confirmed = (theirs == push->version && hash == Value(push->hash)) ||
                            (theirs == hooks_.version() && hash == Value(hooks_.hash()));
  if (is_confirmed) {
    ++push->result.confirmed;
  } else if (theirs >= push->version) {
    return fetch_newer(node, theirs, true, [this, push, node](const Result<std::uint64_t>& fetched) {
      if (fetched)
        push->result.is_outdated = true;
      else
        push->result.unreachable.push_back(node);
      finish_one(push);
    });
  } else {
    log_.warn("Access", "{} has not confirmed version {} of the access table{}", node, push->version,
              document ? "" : ": " + document.error().message());
    push->result.unreachable.push_back(node);
  }
  finish_one(push);
}

void AccessSync::finish_one(const std::shared_ptr<Push>& push) {
  --push->running;
  push_next(push);
  if (push->running > 0 || !push->done) return;
  std::ranges::sort(push->result.unreachable);
  std::exchange(push->done, {})(std::move(push->result));
}

void AccessSync::fetch(const std::string& node, std::uint64_t version,
                       std::move_only_function<void(Result<std::uint64_t>)> done) {
  fetch_newer(node, version, false, std::move(done));
}

void AccessSync::fetch_newer(const std::string& node, std::uint64_t version, bool also_equal,
                             std::move_only_function<void(Result<std::uint64_t>)> done) {
  if (version < hooks_.version() || (version == hooks_.version() && !also_equal))
    return done(hooks_.version());
  hooks_.send({.node = node,
               .purpose = fmt::format("access table {}", ++fetches_),  // of its own: two may want it at once
               .target = "/peer/access",
               .body_limit = AccessTable::max_bytes,
               .timeout = fetch_timeout},
              [this, node, also_equal, alive = alive_,
               done = std::move(done)](const Result<std::string>& document) mutable {
                if (!*alive) return;
                const Result<bool> accepted =
                    document ? hooks_.accept(*document, also_equal) : fail(document.error());
                if (accepted) return done(hooks_.version());
                log_.warn("Access", "the access table of {} could not be taken over: {}", node,
                          accepted.error().message());
                done(fail(accepted.error()));
              });
}

/// The newest table, from a coordinator if it has it. A node whose table could not be taken over is not asked again for a
/// minute unless another one has helped: its tag may be false.
void AccessSync::cluster_changed(const ClusterViewPtr& view) {
  if (is_fetching_) return;
  const ClusterMember* source = nullptr;
  const auto rank = [](const ClusterMember& member) {
    return std::pair(member.role() == "coordinator", version_of(member));
  };
  for (const ClusterMember& member : view->members()) {
    const bool has_newer = !member.is_self && member.is_living() && version_of(member) > hooks_.version();
    if (!has_newer || failed_sources_.contains(member.id)) continue;
    if (source == nullptr || rank(member) > rank(*source)) source = &member;
  }
  if (source == nullptr) return;
  is_fetching_ = true;
  fetch(source->id, version_of(*source), [this, id = source->id](const Result<std::uint64_t>& fetched) {
    is_fetching_ = false;
    if (fetched) return failed_sources_.clear();
    failed_sources_.insert(id);
    try_again(names_transient_error(fetched.error().message()) ? retry_of_own : retry_of_others);
  });
}

/// Gossip reports only changes, and there may be none. A node without the newest table lets in who was removed.
void AccessSync::try_again(std::chrono::seconds pause) {
  loop_.cancel(std::exchange(retry_timer_, 0));
  retry_timer_ = loop_.post_at(loop_.clock().now() + pause, [this] {
    retry_timer_ = 0;
    failed_sources_.clear();
    cluster_changed(hooks_.view());
  });
}

/// Only while gossip shows no coordinator: otherwise its tags tell when there is something new.
void AccessSync::request_from_coordinator() {
  const ClusterViewPtr view = hooks_.view();
  const bool is_connected = std::ranges::any_of(view->members(), [](const ClusterMember& member) {
    return member.role() == "coordinator" && member.status == MemberStatus::alive;
  });
  if (is_connected || is_fetching_) return;
  is_fetching_ = true;
  hooks_.compare_with_coordinator([this, alive = alive_](const Result<std::string>& document) {
    if (!*alive) return;
    is_fetching_ = false;
    if (!document) return log_.debug("Access", "coordinator: {}", document.error().message());
    if (const Result<bool> accepted = hooks_.accept(*document, false); !accepted)
      log_.warn("Access", "the coordinator's access table could not be taken over: {}",
                accepted.error().message());
    else if (*accepted)
      log_.info("Access", "took over the coordinator's access table, with new keys");
  });
}

}  // namespace p2p
