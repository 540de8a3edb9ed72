#include "jobs/running/shared_jobs.hpp"

#include <algorithm>
#include <utility>

#include "base/json/json.hpp"
#include "jobs/kinds/job_kind.hpp"

namespace p2p {
namespace {

constexpr std::string_view job_record_prefix = "job/";
constexpr const char* withdrawal_record = "job-withdrawal";
/// After that the jobs are shared again, because the removal has not followed.
constexpr std::chrono::seconds time_for_removal{30};
/// Each coordinator holds all records in memory, and reads them at its start.
constexpr std::size_t max_shared_bytes = std::size_t{48} << 20;
/// Besides the time that gossip takes to declare it dead.
constexpr std::chrono::seconds absence_before_takeover{2};
/// Less than a detached command waits for its outcome to be read.
constexpr std::chrono::minutes recent_record_age{5};

std::string record_name(const std::string& id) { return std::string(job_record_prefix) + id; }

Value stored_record(const ControlStore& store, const std::string& id) {
  const auto found = store.documents().find(record_name(id));
  return found == store.documents().end()
             ? Value()
             : json::parse(found->second.text, saved_job_limits).value_or(Value());
}

}  // namespace

SharedJobs::SharedJobs(Peers& peers, const Leadership& leadership, Hooks hooks)
    : peers_(peers), leadership_(leadership), store_(leadership.store()), hooks_(std::move(hooks)) {
  store_.record_owners.emplace_back(std::bind_front(&SharedJobs::withdraw_all, this));
}

bool SharedJobs::has(std::string_view id) const {
  return store_.documents().contains(record_name(std::string(id)));
}

/// Jobs that may wait for days, and those of users with rules, leave room for an administrator's urgent one.
Result<void> SharedJobs::check_room(const JobRecord& job, std::size_t bytes_on_their_way) const {
  const std::size_t limit =
      job.spec.wait_offline || job.by.role != Role::admin ? max_shared_bytes / 3 * 2 : max_shared_bytes;
  std::size_t bytes = bytes_on_their_way + json::dump(job.to_saved()).size();
  for (const auto& [name, document] : store_.documents())
    if (!name.starts_with("store/")) bytes += document.text.size();  // services have their own limit
  if (bytes <= limit) return {};
  return fail(
      Errc::overloaded,
      "the job was not started, because the coordinators' store has room for " + std::to_string(limit >> 20) +
          " MiB of unfinished jobs; cancel some that wait, or copy a large script to the machines first",
      Value{{"hint", "p2p_admin jobs --state running"}, {"retry_after", 60}});
}

std::string SharedJobs::instance_of(const std::string& node) const {
  const ClusterViewPtr view = peers_.members();
  const ClusterMember* const member = view->find(node);
  return member == nullptr ? std::string() : std::string(member->tag("inst"));
}

/// All that `header_of` needs, so that no coordinator parses the whole record after each step.
Value SharedJobs::head_of(const JobRecord& job, const JobProgress& progress, bool withdraws) const {
  const auto now = std::chrono::floor<std::chrono::seconds>(peers_.loop().clock().wall());
  Value head = job.saved_state(), running = Value::array();
  if (withdraws) head.set("ended_at", rfc3339(now));
  if (traits_of(job.spec).restarts_nodes)
    for (const std::size_t index : progress.running()) running.push_back(job.nodes[index].id);
  return head.set("shared_seconds", now.time_since_epoch().count())
      .set("waits_offline", job.spec.wait_offline.has_value())
      .set("restarting", std::move(running));
}

std::vector<std::string> SharedJobs::stored_ids() const {
  std::vector<std::string> ids;
  for (const auto& [name, document] : store_.documents())
    if (name.starts_with(job_record_prefix)) ids.push_back(name.substr(job_record_prefix.size()));
  return ids;
}

const SharedJobs::Header* SharedJobs::header_of(const std::string& id) {
  const auto stored = store_.documents().find(record_name(id));
  if (stored == store_.documents().end()) return nullptr;
  Header& header = headers_[id];
  if (header.revision == stored->second.revision) return &header;
  const Value record = JobText::head_of(stored->second.text);
  header = {stored->second.revision, unsigned_in(record["takeovers"]), text_in(record["node_id"]),
            !record["ended_at"].is_null(), record["waits_offline"] == Value(true)};
  for (std::size_t i = 0; i < record["restarting"].size(); ++i)
    header.restarting.push_back(text_in(record["restarting"][i]));
  // Release 1.2.0 and a takeover write the record without a head.
  if (!record["request"]["wait_offline_ms"].is_null()) header.waits_offline = true;
  if (record["restarts_nodes"] == Value(true))
    for (const Value& node : record["nodes"].as_array())
      if (node["status"] == Value("running")) header.restarting.push_back(text_in(node["node_id"]));
  return &header;
}

JobSummaries SharedJobs::summaries() const {
  JobSummaries jobs;
  for (const std::string& id : stored_ids())
    if (const Result<JobRecord> job = JobRecord::from_saved(stored_record(store_, id)))
      jobs.push_back(job->summary(true));
  return jobs;
}

RestartingNodes SharedJobs::restarting() {
  RestartingNodes nodes;
  for (const std::string& id : stored_ids())
    if (const Header& header = *header_of(id); header.keeper != peers_.self())
      for (const std::string& node : header.restarting) nodes.emplace(node, id);
  return nodes;
}

std::string_view SharedJobs::leaving_coordinator() const {
  const auto found = store_.documents().find(withdrawal_record);
  return found == store_.documents().end() ? std::string_view() : found->second.text;
}

bool SharedJobs::must_withdraw(const JobRecord& job) const {
  return job.spec.wait_offline && !leaving_coordinator().empty() && leaving_coordinator() != peers_.self();
}

bool SharedJobs::may_join(const JobRecord& job) {
  const Header* const header = header_of(job.id);
  const bool is_free = header == nullptr || (header->has_ended && header->takeovers == job.takeovers);
  return is_free && !must_withdraw(job) && check_room(job);
}

Result<void> SharedJobs::withdraw_all(const std::string& leaving) {
  std::string waiting;
  for (const std::string& id : stored_ids()) {
    const Header& header = *header_of(id);
    if (header.has_ended) continue;
    if (!header.waits_offline)
      return fail(Errc::conflict, "job " + id + " is running, and needs three coordinators until it ends",
                  Value{{"hint", "wait for it, or cancel it: p2p_admin jobs cancel " + id}});
    waiting = id;
  }
  if (const std::string_view other = leaving_coordinator(); !other.empty() && other != leaving)
    return fail(Errc::conflict,
                "the removal of " + std::string(other) + " has begun; finish it, or try again in a minute");
  if (waiting.empty()) return {};
  withdraw_until_ = peers_.loop().clock().now() + time_for_removal;
  if (leaving_coordinator().empty()) store_.replace(withdrawal_record, leaving, [](bool) {});
  return fail(Errc::conflict, "the waiting job " + waiting + " has not moved to a remaining coordinator yet",
              Value{{"reason", "jobs_moving"}, {"hint", "try again in a few seconds"}});
}

void SharedJobs::share(const JobRecord& job, JobText& record, const JobProgress& progress, Known known,
                       bool withdraws, std::function<void(Outcome)> done) {
  if (store_.group() != job.group || !store_.has_majority())
    return peers_.loop().post(
        [done = std::move(done),
         outcome = store_.group() != job.group ? Outcome::missing : Outcome::no_majority] { done(outcome); });
  // Of two coordinators that mark a restart at the same time, at least one then sees that of the other.
  if (traits_of(job.spec).restarts_nodes)
    done = [&store = store_, next = std::move(done)](Outcome outcome) {
      if (outcome != Outcome::stored) return next(outcome);
      store.catch_up([next](bool is_current) { next(is_current ? Outcome::stored : Outcome::unconfirmed); });
    };
  const bool is_obsolete = !job.ended_at.empty() && job.takeovers == 0;
  store_.catch_up(
      [this, alive = std::weak_ptr(alive_), id = job.id, takeovers = job.takeovers, known,
       done = std::move(done),
       text = is_obsolete ? std::nullopt : std::optional(record.whole(head_of(job, progress, withdraws)))](
          bool is_current) mutable {
        if (alive.expired()) return;
        if (!is_current) return done(Outcome::no_majority);
        const Header* const header = header_of(id);
        if (header != nullptr && (header->keeper != peers_.self() || header->takeovers != takeovers))
          return done(Outcome::taken_over);
        if (header == nullptr && !text) return done(Outcome::stored);
        if (header == nullptr && known == Known::stored) return done(Outcome::missing);
        store_.replace(record_name(id), std::move(text), [done](bool is_confirmed) {
          done(is_confirmed ? Outcome::stored : Outcome::unconfirmed);
        });
      });
}

// ---------------------------------------------------------------- the jobs of others

void SharedJobs::tick() {
  std::erase_if(headers_,
                [this](const auto& each) { return !store_.documents().contains(record_name(each.first)); });
  if (!store_.is_shared() || !store_.has_majority()) return lost_since_.clear();
  const std::string& self = peers_.self();
  std::erase_if(lost_since_, [this](const auto& each) { return store_.reaches(each.first); });
  if (store_.may_write() && !leaving_coordinator().empty() && peers_.loop().clock().now() >= withdraw_until_)
    store_.replace(withdrawal_record, std::nullopt, [](bool) {});
  for (const std::string& id : stored_ids()) {
    if (busy_.contains(id)) continue;
    const Header header = *header_of(id);
    const JobRecord* const own = hooks_.find(id);
    const std::string_view origin = origin_of_job(id);
    if (own != nullptr && own->takeovers < header.takeovers) {
      hooks_.drop(id, header.keeper);
    } else if (header.has_ended) {
      const bool is_origin_gone =
          store_.may_write() && std::ranges::count(leadership_.coordinators(), origin) == 0;
      if (is_origin_gone || (origin == self && own == nullptr)) replace(id, std::nullopt, [] {});
    } else if (own == nullptr && (header.keeper == self || (store_.may_write() && is_lost(header.keeper)))) {
      take_over(id);  // with this node's name: its disk was lost
    } else if (own == nullptr && store_.may_write() && header.waits_offline &&
               header.keeper == leaving_coordinator()) {
      take_over(id);
    }
  }
}

bool SharedJobs::is_lost(const std::string& coordinator) {
  const ClusterViewPtr view = peers_.members();
  const ClusterMember* const member = view->find(coordinator);
  const bool is_running = member != nullptr && member->is_living() &&
                          std::ranges::count(leadership_.coordinators(), coordinator) > 0;
  if (is_running || store_.reaches(coordinator)) return false;
  const Instant now = peers_.loop().clock().now();
  return now - lost_since_.try_emplace(coordinator, now).first->second >= absence_before_takeover;
}

void SharedJobs::take_over(const std::string& id) {
  const Value record = stored_record(store_, id);
  Result<JobRecord> job = JobRecord::from_saved(record);
  if (!job || job->id != id) return;  // of a newer release, whose coordinators continue it
  const std::string from = std::exchange(job->node_id, peers_.self());
  ++job->takeovers;
  job->log_end = 0;
  job->is_joining = false;
  const WallTime shared_at{std::chrono::seconds(unsigned_in(record["shared_seconds"]))};
  // The time stays, because it tells how old the states of the nodes are.
  replace(id, json::dump(job->to_saved().set("shared_seconds", record["shared_seconds"])),
          [this, job = *job, from, shared_at] {
            hooks_.adopt(job, from,
                         std::chrono::abs(peers_.loop().clock().wall() - shared_at) < recent_record_age);
          });
}

void SharedJobs::replace(const std::string& id, std::optional<std::string> text,
                         std::function<void()> confirmed) {
  busy_.insert(id);
  store_.replace(
      record_name(id), std::move(text),
      [this, alive = std::weak_ptr(alive_), id, confirmed = std::move(confirmed)](bool is_confirmed) {
        if (alive.expired()) return;
        busy_.erase(id);
        if (is_confirmed) confirmed();
      });
}

}  // namespace p2p
