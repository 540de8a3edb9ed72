// EtcdStore: joining and leaving a group, following its documents, and becoming the writer.
#include "etcd/etcd_store.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "etcd/etcd_program.hpp"
#include "etcd/etcd_transport.hpp"
#include "etcd/writer_key.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds usual_poll_pause{500}, short_poll_pause{100};
/// An election takes one to two seconds, and twice as long after a split vote.
constexpr std::chrono::seconds longest_election{5}, time_to_hand_over{2};

Error not_a_store_member() { return {Errc::unavailable, "this node does not run etcd"}; }

}  // namespace

void refuse_store_routes(Peers& peers) {
  peers.accept(EtcdTransport::route, [](const PeerCall&, auto reply) { reply(fail(not_a_store_member())); });
  peers.handle(EtcdMember::admission_route,
               [](const PeerCall&, NodeDone reply) { reply(fail(not_a_store_member())); });
}

EtcdStore::EtcdStore(Parts parts) : parts_(std::move(parts)) {
  Peers& peers = parts_.peers;
  peers.accept(EtcdTransport::route, [this](const PeerCall& call, auto reply) {
    member_ == nullptr ? reply(fail(not_a_store_member())) : member_->accept(call, std::move(reply));
  });
  peers.handle(EtcdMember::admission_route, [this](const PeerCall& call, NodeDone reply) {
    if (!is_writer_ || call.body["group"] != Value(group_.id) ||
        std::ranges::count(group_.members, call.from.subject) == 0)
      return reply(
          fail(Errc::unavailable, "this node is not the writer of a group with " + call.from.subject));
    if (const Value& its = call.body["etcd_version"]; its.is_string() && !its.as_string().empty())
      if (const std::string why = etcd_version_problem(its.as_string(), version(), true); !why.empty())
        return reply(Value{{"refused", why}});
    member_->admit(call.from.subject, outlasting_member(std::move(reply)));
  });
  poll_after({});
}

void EtcdStore::use_group(StoreGroup group) {
  const bool is_other = group.id != group_.id;
  if (is_other || !group_.is_active) writer_seen_at_ = now();
  group_ = std::move(group);
  if (!is_other) return;
  member_.reset();
  mirror_ = {};
  applied_.clear();
  own_term_ = stored_term_ = problem_ = {};
  has_majority_ = is_writer_ = false;
  readers_.clear();
  next_readers_.clear();
  for (auto& [number, done] : std::exchange(waiting_, {}))
    parts_.loop.post([late = std::move(done)]() mutable { late(fail(not_a_store_member())); });
  poll_after({});
}

NodeDone EtcdStore::outlasting_member(NodeDone done) {
  waiting_.emplace(++last_waiting_, std::move(done));
  return [this, number = last_waiting_](Result<Value> result) {
    if (auto found = waiting_.extract(number)) found.mapped()(std::move(result));
  };
}

void EtcdStore::begin_stop() {
  is_stopping_ = true;
  lose_majority();
  if (member_ != nullptr) member_->stop();
  writer_seen_at_ = now();
}

void EtcdStore::finish(Job done) {
  if (member_ == nullptr || !member_->is_running() || now() > writer_seen_at_ + time_to_hand_over) {
    member_.reset();
    return done();
  }
  parts_.loop.post_at(now() + short_poll_pause / 4,
                      [this, done = std::move(done)]() mutable { finish(std::move(done)); });
}

// ---------------------------------------------------------------- following

void EtcdStore::poll_after(std::chrono::milliseconds pause) {
  parts_.loop.cancel(timer_);
  timer_ = parts_.loop.post_at(now() + pause, [this] {
    timer_ = 0;
    if (!is_stopping_) poll();
  });
}

void EtcdStore::poll() {
  if (member_ == nullptr) {
    parts_.host->remove_others(group_.id);
    if (group_.id.empty()) return;
    Result<std::shared_ptr<EtcdMember>> made = parts_.host->make_member(group_);
    problem_ = made ? "" : "etcd cannot start: " + made.error().message();
    problem_code_ = ProblemCode::etcd_failing;
    if (!made) return poll_after(usual_poll_pause);
    member_ = *std::move(made);
  }
  member_->refresh([this](bool is_up) {
    if (!is_up || alarms().contains(corruption_alarm)) return lose_majority();
    if (alarms().contains(no_space_alarm)) member_->space().reclaim(member_->status(), now());
    group_.is_active ? read_writer() : form();
  });
}

/// The first coordinator has the files that count, so it must be etcd's leader when they are moved.
void EtcdStore::form() {
  poll_after(short_poll_pause);
  member_->mark_working();
  if (!member_->is_leader() || voters().size() < group_.members.size()) return;
  if (group_.members.front() != self()) {
    member_->hand_over(group_.members.front());
    return;
  }
  if (!prepare_entries(group_.id)) return;
  if (auto activated = parts_.activate(); !activated) {
    problem_ = "the coordinators cannot begin to use etcd: " + activated.error().message();
    problem_code_ = ProblemCode::etcd_failing;
  } else if (is_shared()) {
    has_majority_ = true;
    import_documents();
  }
}

/// etcd answers a read only after a majority has confirmed its leader.
void EtcdStore::read_writer() {
  member_->client().request("kv/range", writer_and_objections_query(), EtcdClient::read_timeout,
                            [this](const Result<Value>& response) {
                              if (!response) return lose_majority();
                              member_->mark_working();
                              stored_term_ = term_in(*response);
                              objectors_ = objectors_in(*response);
                              std::erase_if(objectors_, [this](const auto& node) {
                                return std::ranges::count(group_.members, node) == 0;
                              });
                              if (etcd_number((*response)["header"]["revision"]) <= mirror_.revision())
                                return settle();
                              read_changes();
                            });
}

void EtcdStore::read_changes() {
  member_->client().request(
      "kv/range", mirror_.changes_query(), EtcdClient::read_timeout, [this](const Result<Value>& response) {
        if (!response) return lose_majority();
        if (mirror_.advance_if_unchanged(*response)) return settle();
        read([this](const Result<Value>& result) { result ? settle() : lose_majority(); });
      });
}

void EtcdStore::lose_majority() {
  has_majority_ = false;
  step_down();
  poll_after(is_down() ? usual_poll_pause : short_poll_pause);
}

void EtcdStore::settle() {
  if (is_stopping_) return;
  has_majority_ = true;
  if (!stored_term_.empty()) writer_seen_at_ = now();
  poll_after(usual_poll_pause);
  const std::weak_ptr member = member_;
  const bool is_current = apply_documents();
  if (member.expired()) return;
  const WriterStep step = next_writer_step({.leads_etcd = member_->is_leader(),
                                            .is_writer = is_writer_,
                                            .is_current = is_current,
                                            .is_first = group_.members.front() == self(),
                                            .own_term = own_term_,
                                            .stored_term = stored_term_});
  if (step != WriterStep::keep_writing) step_down();
  switch (step) {
    case WriterStep::follow:
      check_writer();
      if (!reaches(writer())) poll_after(short_poll_pause);  // its successor is about to take over
      break;
    case WriterStep::keep_writing:
      yield_to_objectors();
      member_->update_members();
      member_->space().compact(member_->status());
      break;
    case WriterStep::import_documents: import_documents(); break;
    case WriterStep::hand_to_first: member_->hand_over(group_.members.front()); break;
    case WriterStep::hand_to_any: member_->hand_over({}); break;
    case WriterStep::claim:
      if (alarms().empty()) claim();
      break;
  }
}

/// A document may end the group, which resets this object.
bool EtcdStore::apply_documents() {
  const std::weak_ptr member = member_;
  std::string problem;
  for (const auto& [name, owner] : owners()) {
    const auto stored = mirror_.documents().find(name);
    if (stored == mirror_.documents().end() || applied_[name] == stored->second.revision) continue;
    const StoredDocument document = stored->second;
    const Result<void> applied = owner.apply(document.text);
    if (member.expired()) return false;
    if (applied)
      applied_[name] = document.revision;
    else
      problem =
          fmt::format("a change that the coordinators have committed ({}) cannot be applied on this node: {}",
                      name, applied.error().message());
  }
  if (!problem.empty() && problem != problem_) parts_.log.error("Store", "{}; retrying", problem);
  problem_ = std::move(problem);
  problem_code_ = ProblemCode::change_not_applied;
  return problem_.empty();
}

// ---------------------------------------------------------------- becoming the writer

std::string EtcdStore::new_term() const { return fmt::format("{} {:016x}", self(), parts_.random.next()); }

/// The handover between two writers:
///
/// 1. The writer sends a commit on the condition of its term, and is cut off before the response.
/// 2. etcd elects this node's member, and this node stores a new term.
/// 3. If the commit has arrived before that, the reading that follows has it. If it arrives later, its condition fails.
/// 4. This node applies all that it has read, and only then begins to write.
void EtcdStore::claim() {
  parts_.loop.cancel(std::exchange(timer_, 0));
  own_term_ = new_term();
  Array operations;
  operations.push_back(etcd_put(writer_key, own_term_));
  member_->client().request(
      "kv/txn", Value{{"success", std::move(operations)}}, EtcdClient::write_timeout,
      [this](const Result<Value>& response) {
        if (!response) return lose_majority();
        read([this](const Result<Value>& result) {
          if (!result) return lose_majority();
          poll_after(usual_poll_pause);
          applied_.clear();  // this node may have changed its copies during an earlier term
          if (apply_documents() && !is_stopping_) begin_writing();
        });
      });
}

void EtcdStore::import_documents() {
  Texts texts;
  for (const auto& [name, owner] : owners())
    if (std::string text = owner.read(); !text.empty()) texts.emplace(name, std::move(text));
  own_term_ = new_term();
  if (!commit_all(texts, {etcd_put(writer_key, own_term_)}, has_no_writer(), EtcdClient::bulk_timeout))
    return;
  parts_.log.info("Store", "the {} coordinators now commit all changes to etcd", group_.members.size());
  begin_writing();
}

void EtcdStore::begin_writing() {
  stored_term_ = own_term_;
  objectors_.clear();
  writer_seen_at_ = now();
  is_writer_ = true;
  const Result<void> begun = parts_.took_over();
  if (begun) return parts_.log.info("Store", "this node is the writer of the coordinators");
  parts_.log.warn("Store", "this node could not become the writer: {}", begun.error().message());
  step_down();
}

void EtcdStore::step_down() {
  if (!std::exchange(is_writer_, false)) return;
  parts_.log.info("Store", "this node is no longer the writer of the coordinators");
  parts_.stepped_down();
}

// ---------------------------------------------------------------- its state

bool EtcdStore::reaches(const std::string& node) const {
  return member_ != nullptr && member_->reaches(node);
}

std::vector<std::string> EtcdStore::voters() const {
  std::vector<std::string> nodes;
  for (const std::string& node : group_.members)
    if (member_ != nullptr && member_->votes(node)) nodes.push_back(node);
  return nodes;
}

std::size_t EtcdStore::majority() const {
  return member_ == nullptr || member_->listed().empty() ? group_.members.size() / 2 + 1
                                                         : majority_of(member_->listed());
}

std::set<std::string, std::less<>> EtcdStore::alarms() const {
  if (member_ == nullptr) return {};
  return member_->status().alarms;
}

std::string EtcdStore::version() const {
  return member_ == nullptr || member_->status().version.empty() ? etcd_version(program())
                                                                 : member_->status().version;
}

ProblemCode EtcdStore::problem_code() const {
  if (alarms().contains(corruption_alarm) || alarms().contains(no_space_alarm))
    return ProblemCode::etcd_failing;
  if (!problem_.empty() || member_ == nullptr) return problem_code_;
  return member_->problem().empty() ? ProblemCode::writer_rejected : ProblemCode::etcd_failing;
}

std::string EtcdStore::problem() const {
  if (alarms().contains(corruption_alarm))
    return "etcd has raised the alarm CORRUPT, and refuses changes because its copies differ; on a "
           "coordinator whose users and deployments are correct, run: p2p_admin coordinators recover";
  if (alarms().contains(no_space_alarm))
    return "etcd has raised the alarm NOSPACE, and refuses changes until the coordinators have dropped its "
           "old revisions; if this persists, free space on their disks";
  if (!problem_.empty() || member_ == nullptr) return problem_;
  return member_->problem().empty() ? objection() : member_->problem();
}

std::string EtcdStore::writer() const {
  return has_majority_ ? stored_term_.substr(0, stored_term_.find(' ')) : std::string();
}

bool EtcdStore::is_down() const { return is_shared() && now() - writer_seen_at_ > longest_election; }

}  // namespace p2p
