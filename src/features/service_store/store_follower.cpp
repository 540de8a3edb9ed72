#include "service_store/store_follower.hpp"

#include <algorithm>

#include "model/method_path.hpp"
#include "service_store/database_lineage.hpp"
#include "service_store/store_conversion.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds follower_lag_reported{10};  // longer than an election
constexpr std::chrono::seconds follower_retry_pause{3};

bool has_all_heads(const Value& heads) {
  for (const auto& [name, head] : heads.as_object())
    if (!head.is_string()) return false;
  return true;
}

}  // namespace

/// What becomes of the writer's image, on the databases' thread.
struct StoreFollower::Arrival {
  const StateDir* state;
  std::string name, head;
  Step step;
  bool is_shared;
  std::optional<StoreReplica> document;
  StoreImage image;

  /// Empty if there is no usable one.
  Result<StoreImage> own_replica(StoreFolder& folder, bool with_rows) const {
    if (document) return image_of_document(name, *document).value_or(StoreImage());
    const Result<StoreDatabase*> database = folder.open(name, IfMissing::empty);
    const Result<StoreState> now = database ? (*database)->state() : fail(database.error());
    Result<StoreImage> own =
        now ? StoreImage::read(**database, with_rows ? 0 : now->number) : fail(now.error());
    if (!own && is_store_damage(own.error())) return StoreImage();
    return own;
  }

  /// Nothing is merged into etcd, so this node keeps what it may be the only one to have.
  Result<void> keep_own_changes(StoreFolder& folder, const StoreImage& own, LineageOrder order) const {
    const bool has_gone_back =
        read_generation(*state).value_or(1) > 0 && (!document || document->lineage.is_recorded());
    if (order == LineageOrder::unrelated && !has_gone_back && own.state.number < image.state.number)
      return {};
    const Result<StoreImage> whole = own_replica(folder, true);
    return whole ? keep_superseded_rows(*state, name, lost_to(name, *whole, image)) : fail(whole.error());
  }

  Result<Step> operator()(StoreFolder& folder) {
    const Result<StoreImage> own = own_replica(folder, false);
    if (!own) return fail(own.error());
    const LineageOrder order = compare_lineages(image, *own);
    if (order != LineageOrder::includes && step != Step::fetch_merged) {
      if (!is_shared) return Step::merge;
      if (!image.is_whole) return Step::fetch_all;
      if (auto kept = keep_own_changes(folder, *own, order); !kept) return fail(kept.error());
    }
    const bool is_whole = image.is_whole;
    Result<void> saved = raise_format_for_store(*state, name);
    if (saved) saved = std::move(image).save(folder, name, head);
    if (saved) return Step::done;
    if (!is_whole && saved.error().code() == Errc::conflict) return Step::fetch_all;
    return fail(saved.error());
  }
};

StoreFollower::StoreFollower(ClusterContext& node, StoreFiles& files, StorePauses& pauses,
                             StoreDatabases& databases, StoreTransfers& transfers, IsCurrent is_current)
    : node_(node),
      files_(files),
      pauses_(pauses),
      databases_(databases),
      transfers_(transfers),
      is_current_(std::move(is_current)),
      current_at_(node.clock.now()) {
  node.peers.handle(heads_route, std::bind_front(&StoreFollower::serve_heads, this));
  node.peers.handle(merge_route, std::bind_front(&StoreFollower::serve_merge, this));
}

bool StoreFollower::still_follows() const {
  return node_.leadership.is_standby() && node_.leadership.coordinators().front() == writer_;
}

const StoreState* StoreFollower::own_state(const std::string& name) const {
  const auto replica = files_.replicas().find(name);
  const auto state = databases_.states().find(name);
  if (replica == files_.replicas().end() || !replica->second.is_marker() ||
      state == databases_.states().end())
    return nullptr;
  return state->second ? &*state->second : nullptr;
}

/// An elected writer does not sync its databases, so a head counts only after this process has saved it.
Value StoreFollower::synced_heads() const {
  Value heads = Value::object();
  for (const auto& [name, head] : synced_)
    if (const StoreState* const own = own_state(name); own != nullptr && own->head == head)
      heads.set(name, head);
  return heads;
}

void StoreFollower::tick() {
  transfers_.tick();
  if (is_merging_ || transfers_.is_sending()) files_.await_standby_longer();
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const writer =
      node_.leadership.is_standby() ? view->find(node_.leadership.coordinators().front()) : nullptr;
  if (writer == nullptr || !writer->is_living() || writer->id == node_.peers.self() ||
      (!files_.writer_has_databases() && files_.converted().empty())) {
    current_at_ = node_.clock.now();
    return;
  }
  is_pass_due_ = true;
  begin_pass();
}

void StoreFollower::begin_pass() {
  if (is_busy() || !node_.leadership.is_standby()) return;
  is_pass_due_ = false;
  writer_ = node_.leadership.coordinators().front();
  pass_began_ = node_.clock.now();
  Value heads = Value::object();
  for (const std::string& name : files_.converted())
    if (const StoreState* const own = own_state(name)) heads.set(name, own->head);
  const Value synced = files_.is_saved() ? synced_heads() : Value::object();
  node_.peers.request(heads_route, {.node = writer_, .body = {{"heads", heads}, {"synced", synced}}},
                      std::bind_front(&StoreFollower::compare, this));
}

void StoreFollower::compare(const Result<Value>& response) {
  if (!response || !response->is_object()) {
    pass_error_ = response ? "the writer's response is malformed" : response.error().message();
    return next_store();
  }
  pass_error_.clear();
  if (!has_all_heads(*response)) pass_began_.reset();
  if (!is_shared())
    for (const std::string& name : files_.converted())
      if (own_state(name) != nullptr && response->find(name) == nullptr) waiting_[name] = Step::merge;
  const Value synced = synced_heads();
  for (const auto& [name, head] : response->as_object())
    if (is_service_name(name) && head.is_string() && head != synced[name])
      waiting_[name] = Step::fetch_changes;
  std::erase_if(failures_, [this](const auto& each) { return !waiting_.contains(each.first); });
  for (const auto& [name, failure] : failures_)
    if (node_.clock.now() < failure.retry_at) waiting_.erase(name);
  next_store();
}

void StoreFollower::next_store() {
  if (!waiting_.empty() && still_follows()) {
    const auto next = waiting_.extract(waiting_.begin());
    return advance(next.key(), next.mapped());
  }
  if (waiting_.empty() && failures_.empty() && pass_error_.empty()) {
    current_at_ = node_.clock.now();
    if (pass_began_ && still_follows()) complete_at_ = pass_began_;
  }
  waiting_.clear();
  is_pass_due_ = false;
  become_idle();
}

void StoreFollower::become_idle() {
  writer_.clear();
  if (is_pass_due_) begin_pass();
  if (when_idle_) std::exchange(when_idle_, {})();
}

/// A failure is left to the next pass, which meets and reports it.
void StoreFollower::save_commit(const std::string& name, const std::string& head, StoreImage changes) {
  const StoreState* const own = own_state(name);
  if (is_busy() || !node_.leadership.is_standby() || own == nullptr || own->head != head) return;
  writer_ = node_.leadership.coordinators().front();
  const std::string next = changes.state.head;
  databases_.run_on_folder(
      [name, head, changes = std::move(changes)](StoreFolder& folder) mutable {
        return std::move(changes).save(folder, name, head);
      },
      [this, name, next](const Result<void>& saved) {
        if (saved) synced_[name] = next;
        become_idle();
      });
}

std::string StoreFollower::saved_position(const std::string& name) const {
  if (!files_.is_saved(name)) return {};
  const StoreState* const own = own_state(name);
  if (own == nullptr) return files_.document_mark(name);
  const auto synced = synced_.find(name);
  return synced != synced_.end() && synced->second == own->head ? own->head : "";
}

std::string StoreFollower::failure() const {
  if (!pass_error_.empty() || failures_.empty()) return pass_error_;
  return failures_.begin()->first + ": " + failures_.begin()->second.why;
}

void StoreFollower::advance(const std::string& name, const Result<Step>& step) {
  if (!step) {
    failures_[name] = {step.error().message(), node_.clock.now() + follower_retry_pause};
    return next_store();
  }
  if (*step == Step::done) {
    failures_.erase(name);
    files_.mark_converted(name);
    if (const StoreState* const own = own_state(name)) synced_[name] = own->head;
    return next_store();
  }
  if (*step == Step::merge)
    return node_.peers.request(
        merge_route, {.node = writer_, .body = {{"store", name}}}, [this, name](const Result<Value>& merged) {
          advance(name, merged ? Result<Step>(Step::fetch_merged) : fail(merged.error()));
        });
  const StoreState* const own = *step == Step::fetch_changes ? own_state(name) : nullptr;
  const std::string head = own == nullptr ? "" : own->head;
  transfers_.fetch(writer_, name, head, std::bind_front(&StoreFollower::take, this, name, *step, head));
}

void StoreFollower::take(const std::string& name, Step step, const std::string& head,
                         Result<StoreImage> image) {
  if (!still_follows()) return next_store();
  if (!image) return advance(name, fail(image.error()));
  if (image->is_whole)
    node_.log.info("Store", "fetched the whole store of {} from {}: {} keys", name, writer_,
                   image->state.size.keys);
  databases_.run_on_folder(
      Arrival{&node_.state, name, head, step, is_shared(), transfers_.document(name), *std::move(image)},
      std::bind_front(&StoreFollower::advance, this, name));
}

bool StoreFollower::has_documents() {
  return std::ranges::any_of(files_.current(),
                             [this](const auto& each) { return !files_.is_converted(each.first); });
}

void StoreFollower::after_confirmed_writes(Job job) {
  if (!is_shared() || databases_.is_idle()) return job();
  databases_.run_on_folder([](StoreFolder&) { return true; },
                           [job = std::move(job)](bool) mutable { job(); });
}

void StoreFollower::report_lag(NodeDone done) {
  if (!node_.leadership.signer().may_sign()) return done(to_response(StoreLag{}));
  if (!node_.leadership.check_may_write()) return done(to_response(lag()));
  after_confirmed_writes([this, done = std::move(done)]() mutable { done(to_response(lag())); });
}

StoreLag StoreFollower::lag() {
  const bool is_writer = node_.leadership.check_may_write().has_value();
  const bool has_databases = files_.writer_has_databases() || !files_.converted().empty();
  StoreLag report{.is_tracked = (!has_documents() && has_databases) || is_writer};
  if (!report.is_tracked || !files_.is_saved()) return report;
  if (is_writer && (is_shared() ? has_all_heads(writers_heads()) : !files_.awaits_standby()))
    report.lag = std::chrono::milliseconds(0);
  else if (complete_at_)
    report.lag = std::chrono::ceil<std::chrono::milliseconds>(node_.clock.now() - *complete_at_);
  return report;
}

std::vector<FeatureProblem> StoreFollower::problems() const {
  if (node_.clock.now() < current_at_ + follower_lag_reported) return {};
  const auto behind = [this](const std::string& why) {
    return make_problem(ProblemCode::store_failing,
                        {(is_shared() ? "the coordinator " + node_.peers.self() : "the standby") +
                         " cannot copy the stores of services: " + why});
  };
  if (!pass_error_.empty()) return {behind(pass_error_)};
  if (failures_.empty())
    return {behind("it is more than 10 seconds behind; check its disk, and its network to the writer")};
  std::vector<FeatureProblem> all;
  all.reserve(failures_.size());
  for (const auto& [name, failure] : failures_) all.push_back(behind(name + ": " + failure.why));
  return all;
}

}  // namespace p2p
