#include "access/table/access_sync.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "auth/unreadable_rows.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::chrono::minutes time_to_dial{1};
/// The coordinator's start waits for a survey. No further request begins after the total timeout.
constexpr std::chrono::seconds longest_survey{10};
constexpr FanOutRules survey_rules{.total_timeout = longest_survey};
constexpr std::chrono::seconds survey_timeout{2}, direct_timeout{5};
constexpr std::chrono::milliseconds dialling_check_interval{100};
constexpr std::size_t max_asked_at_once = 64;

std::string merge_report(const std::vector<std::string>& notes) {
  return fmt::format(
      "the nodes' lists of users and revocations had diverged (for example after a restore) and were "
      "merged{}{}",
      notes.empty() ? "" : ": ", fmt::join(notes, "; "));
}

/// A coordinator with an older table, as after a restore, also refuses a machine that has joined again since then.
bool proves_removal(std::string_view refusal, std::uint64_t own_version) {
  const Value version = json::parse(refusal).value_or(Value())["access_version"];
  return version.kind() == Value::Kind::integer && std::cmp_greater_equal(version.as_int(), own_version);
}

void survey(Peers& peers, std::vector<ServerAddress> machines,
            std::function<void(std::string_view document)> take, Job done) {
  std::vector<std::string> unnamed(machines.size());
  fan_out(
      peers.loop(), std::move(unnamed), survey_rules,
      [&peers, machines = std::move(machines), take = std::move(take)](std::size_t index, const std::string&,
                                                                       NodeDone asked) {
        peers.request_at(machines[index], access_spec.read_route(), {.timeout = survey_timeout},
                         [take, asked = std::move(asked)](const Result<HttpFetchResponse>& response) mutable {
                           if (response && response->status == 200) take(response->body);
                           asked(Value());
                         });
      },
      [done = std::move(done)](const std::vector<FanOutRow>&) mutable { done(); });
}

}  // namespace

AccessSync::AccessSync(Peers& peers, const Leadership& leadership, Log& log, AccessStore& store, Hooks hooks)
    : peers_(peers),
      leadership_(leadership),
      log_(log),
      store_(store),
      hooks_(std::move(hooks)),
      table_(peers, leadership, log, access_spec, store),
      poll_at_(peers.loop().clock().now() + Replication::poll_interval) {
  table_.on_change([this](bool is_foreign) {
    hooks_.find_writer();
    if (is_foreign) merge();
    store_.writes().after_writes([this](const Result<void>&) {
      if (std::exchange(save_error_, store_.save_error()).empty() && !save_error_.empty())
        log_.error(
            "Access",
            "the access table (users and revocations) is in effect, but could not be saved to disk: {}; "
            "the node keeps retrying",
            save_error_);
    });
    hooks_.apply(is_foreign);
  });
}

void AccessSync::merge() {
  merge_error_.clear();
  if (!leadership_.is_leader()) return;
  while (store_.has_diverged()) {
    const Result<std::vector<std::string>> notes = store_.merge();
    if (!notes) {
      merge_error_ = notes.error().message();
      return log_.error("Access",
                        "the nodes have different lists of users and revocations, which could not be merged: "
                        "{}; until you fix this cause, access that any of the lists revokes is refused",
                        merge_error_);
    }
    if (!has_recent_merge()) merge_notes_.clear();
    merged_at_ = peers_.loop().clock().now();
    for (const std::string& note : *notes)
      if (std::ranges::find(merge_notes_, note) == merge_notes_.end()) merge_notes_.push_back(note);
    log_.warn("Access", "{}", merge_report(*notes));
    hooks_.merged(merge_report(*notes));
  }
}

bool AccessSync::has_recent_merge() const {
  return merged_at_ && peers_.loop().clock().now() - *merged_at_ < merge_shown_for;
}

std::vector<FeatureProblem> AccessSync::problems() const {
  std::vector<FeatureProblem> all;
  if (is_alone())
    all.push_back(make_problem(
        ProblemCode::access_unchecked,
        {"no other machine has responded since the coordinator started, so it has not compared its users and "
         "revocations with theirs; if it was restored from a backup, access that was revoked after the "
         "backup is accepted until another machine responds; if other machines should be running, check them "
         "and the network"}));
  else if (!awaited_.empty())
    all.push_back(make_problem(
        ProblemCode::access_unchecked,
        {names_text({awaited_.begin(), awaited_.end()}, 5) +
         " did not reconnect yet, and may know of revocations that a restore from a backup has lost"}));
  if (store_.has_diverged())
    all.push_back(make_problem(
        ProblemCode::access_diverged,
        {merge_error_.empty() ? "the coordinator merges them automatically; if this persists, check that the "
                                "coordinator is running, and that its release is not older than this node's"
                              : "they could not be merged: " + merge_error_}));
  if (has_recent_merge())
    all.push_back(make_problem(ProblemCode::access_merged, {merge_report(merge_notes_)}));
  if (!store_.save_error().empty())
    all.push_back(make_problem(ProblemCode::access_not_saved, {store_.save_error()}));
  if (const std::string rows = unreadable_rows_text(*store_.table()); !rows.empty())
    all.push_back(make_problem(ProblemCode::access_rows_unreadable, {rows}));
  return all;
}

void AccessSync::tick() {
  table_.tick();
  const Instant now = peers_.loop().clock().now();
  if (now >= awaited_until_) awaited_.clear();  // they count as off
  if (is_alone() || !awaited_.empty()) ask_dialling_machines();
  if (now < poll_at_) return;
  poll_at_ = now + Replication::poll_interval;
  if (!store_.save_error().empty()) {
    store_.save();
    store_.writes().after_writes([this](const Result<void>&) {
      save_error_ = store_.save_error();
      if (save_error_.empty())
        log_.info("Access", "the access table (users and revocations) has now been saved");
    });
  }
  const bool is_coordinator = leadership_.signer().may_sign();
  const bool is_cut_off =
      is_coordinator ? is_alone() : leadership_.coordinator_in(*peers_.members()) == nullptr;
  if (!is_cut_off || std::exchange(is_polling_, true)) return;
  hooks_.find_addresses([this, is_coordinator](std::vector<ServerAddress> addresses) {
    is_coordinator ? ask_machines(std::move(addresses)) : ask_coordinators(std::move(addresses));
  });
}

// ---------------------------------------------------------------- without gossip

bool AccessSync::survey_before_start() {
  const Instant until = peers_.loop().clock().now() + longest_survey;
  std::vector<ServerAddress> machines;
  hooks_.find_addresses([&](std::vector<ServerAddress> found) { machines = std::move(found); });
  bool has_answer = false;
  const auto take = [&](std::string_view document) {
    const Result<bool> accepted = store_.accept(document);
    if (!accepted)
      return log_.warn(
          "Access",
          "another machine's access table (users and revocations) could not be applied and is ignored: {}; "
          "the coordinator keeps its own, so if a user or a revocation is missing, add the user or revoke "
          "the access again",
          accepted.error().message());
    has_answer = true;
    if (*accepted)
      log_.warn("Access",
                "recovered changes to the access table that this coordinator had lost (users and "
                "revocations, from another machine); no action is needed");
  };
  if (!machines.empty())
    run_before_start(peers_.loop().clock(),
                     [&](Peers& peers, Job done) { survey(peers, machines, take, std::move(done)); });
  const std::vector<std::string> dialling = hooks_.dialling_machines();
  had_no_answer_ = !has_answer && !(machines.empty() && dialling.empty());
  // With etcd, the other coordinators have every change.
  if (!dialling.empty() && !(has_answer && store_.table()->uses_etcd())) {
    for (const std::string& id : dialling)
      if (hooks_.was_running(id)) awaited_.insert(id);
    awaited_until_ = until + time_to_dial;
    log_.info("Access",
              "requests wait up to {} s while the coordinator compares its users and revocations with those "
              "of the machines that dial out",
              longest_survey.count());
    hooks_.hold_requests(true);
    await_dialling_machines(until);
  }
  if (!has_answer && !machines.empty())
    log_.warn(
        "Access",
        "no other machine has responded to the coordinator yet; it will compare its users and "
        "revocations with theirs when one does; if other machines should be running, check the network");
  hooks_.find_writer();
  merge();
  return has_answer;
}

void AccessSync::await_dialling_machines(Instant until) {
  const Instant now = peers_.loop().clock().now();
  if (now >= until || (awaited_.empty() && !is_alone())) return hooks_.hold_requests(false);
  peers_.loop().post_at(now + dialling_check_interval, [this, until] {
    ask_dialling_machines();
    await_dialling_machines(until);
  });
}

/// A machine whose table is not newer would not send it by itself.
void AccessSync::ask_dialling_machines() {
  const ClusterViewPtr view = peers_.members();
  for (const ClusterMember& member : view->members()) {
    if (being_asked_.size() >= max_asked_at_once) return;
    if (!member.dials_out() || !member.is_living() || answered_.contains(member.id) ||
        !being_asked_.insert(member.id).second)
      continue;
    peers_.request_text(access_spec.read_route(), {.node = member.id, .timeout = direct_timeout},
                        [this, id = member.id](const Result<std::string>& document) {
                          being_asked_.erase(id);
                          if (!document) return;
                          take_machines_table(*document);
                          answered_.insert(id);
                          awaited_.erase(id);
                        });
  }
}

void AccessSync::take_machines_table(std::string_view document) {
  if (const Result<bool> accepted = table_.accept(document); !accepted)
    log_.warn("Access",
              "another machine's access table (users and revocations) could not be applied and is ignored: "
              "{}; the coordinator keeps its own, so if a user or a revocation is missing, add the user or "
              "revoke the access again",
              accepted.error().message());
}

void AccessSync::ask_machines(std::vector<ServerAddress> machines) {
  if (machines.empty() && hooks_.dialling_machines().empty())
    had_no_answer_ = false;  // they were forgotten meanwhile
  survey(peers_, std::move(machines), std::bind_front(&AccessSync::take_machines_table, this),
         [this] { is_polling_ = false; });
}

/// One after the other, until one responds.
void AccessSync::ask_coordinators(std::vector<ServerAddress> coordinators) {
  is_polling_ = !coordinators.empty();
  if (!is_polling_) return;
  const ServerAddress first = coordinators.front();
  coordinators.erase(coordinators.begin());
  peers_.request_at(
      first, access_spec.read_route(), {.timeout = direct_timeout},
      [this, first, others = std::move(coordinators)](const Result<HttpFetchResponse>& response) mutable {
        if (response && response->status == 200) {
          is_polling_ = false;
          return take_coordinators_table(first, response->body);
        }
        if (response && response->status == 403 && proves_removal(response->body, store_.version()))
          hooks_.was_removed();
        if (response && response->status == 403 && !std::exchange(is_removal_logged_, true))
          log_.error(
              "Access",
              "this node was removed from the cluster; to rejoin, it needs a new join token: run 'p2p_admin "
              "token join' on the coordinator, then start this worker with --join-token TOKEN");
        log_.debug("Access", "cannot fetch the access table (users and revocations) from the coordinator: {}",
                   response ? "HTTP status " + std::to_string(response->status) : response.error().message());
        ask_coordinators(std::move(others));
      });
}

/// A coordinator that was restored from a backup may have older gossip keys, and then hears of nobody.
void AccessSync::take_coordinators_table(const ServerAddress& coordinator, std::string_view its_document) {
  if (const Result<bool> accepted = table_.accept(its_document); !accepted)
    log_.warn("Access",
              "the coordinator's access table (users and revocations) could not be applied, so this node "
              "keeps its own: {}",
              accepted.error().message());
  else if (*accepted)
    log_.info("Access",
              "received the cluster's new keys from the coordinator, with its users and revocations; no "
              "action is needed");
  for (const std::string_view document : store_.missing_in(its_document))
    peers_.request_at(
        coordinator, access_spec.notice_route(), {.body = {{"document", document}}},
        [this](const Result<HttpFetchResponse>& response) {
          if (response && response->status == 200)
            log_.info("Access",
                      "sent the coordinator the changes to users and revocations that it was missing");
        });
}

}  // namespace p2p
