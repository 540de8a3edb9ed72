// A call that `find` does not serve from memory takes these steps, top to bottom in this file:
//
//   get_or_run     joins the lookup of an identical call, or begins a new one
//   look_in_redis  a result there ends the lookup; without Redis the method runs at once
//   claim          if the cluster shares results, one node runs the method and the others look again
//   run_method     a call of its own; when the last caller has gone, it is asked to stop
//   end            stores the result and gives it to all callers
//
// Redis is not trusted: a node waits for the result of another one for 3 s at most, then runs the method
// itself.
//
// An invalidation removes the lookup from `lookups_`: its callers get its result, but it is not stored, and
// later calls begin a new lookup. A method that calls itself with the same parameters must not wait for
// itself: see `may_have_caused`.
#include "cache/cached_method.hpp"

#include <algorithm>
#include <new>

#include "base/memory/memory_budget.hpp"

namespace p2p {
namespace {

// between reads of Redis while another node runs the method
constexpr std::chrono::milliseconds min_poll_interval{25}, max_poll_interval{250};

constexpr std::size_t max_gone = 16;  // callers of a lookup that have gone, beside as many as wait

/// How long to wait for another node: leaves enough time to run the method here afterwards.
std::chrono::nanoseconds max_wait_of(std::int64_t method_ns, std::int64_t caller_ns) {
  constexpr std::chrono::seconds longest{3};
  const std::int64_t timeout = caller_ns > 0 ? std::min(method_ns, caller_ns) : method_ns;
  return std::min<std::chrono::nanoseconds>(longest, std::chrono::nanoseconds(timeout / 2));
}

/// Counts a call for which the method did not run: Redis had the result, or it joined the lookup of another
/// call.
void count_served(CallStats& stats, CallStats::MethodId method, const Result<Value>& result) {
  result ? stats.count_cached(method) : stats.count_refused(method, result.error().code());
}

/// For one of several callers; there may be no memory for it.
Result<Value> copy_of(const Result<Value>& result) {
  try {
    return result;
  } catch (const std::bad_alloc&) {
    return fail(result_without_memory(out_of_memory()));
  }
}

}  // namespace

/// One lookup for all identical calls: in Redis and, without a result there, by running the method. Owned by
/// itself until it has ended, and by the waiting calls; it pins the method's generation.
class CachedMethod::SharedLookup final : public std::enable_shared_from_this<SharedLookup>,
                                         private CallReceiver,
                                         private detail::ProgressListener {
 public:
  /// `request`: that of the first caller.
  SharedLookup(CachedMethod& method, std::string key, CallRunner& home, CallRequest request);
  SharedLookup(const SharedLookup&) = delete;
  SharedLookup& operator=(const SharedLookup&) = delete;
  ~SharedLookup() = default;

  /// Whether `request` may have been made by the method that this lookup runs, which must not wait for
  /// itself. A false positive (parallel calls with the same trace) only costs another run.
  [[nodiscard]] bool may_have_caused(const CallRequest& request) const noexcept {
    return request.options.trace == trace_ && request.options.depth > depth_;
  }
  [[nodiscard]] const std::string& group() const noexcept { return group_; }
  /// Adds a call, which will get the result, too.
  [[nodiscard]] std::shared_ptr<OutstandingCall> join(CallRecord& record);

 private:
  friend class CachedMethod::Waiter;

  void begin();
  void look_in_redis();
  void claim();
  void run_method();
  void keep_claim();
  void call_ended(Result<Value> result) override;
  void end(const Result<Value>& result, std::int64_t age_ns);
  void on_waiter_left(Stop why);
  void stop();
  void progressed(double value, std::string_view text) override;
  [[nodiscard]] bool is_current() const;

  CachedMethod& method_;
  const std::string key_, group_;
  CallRunner& home_;
  CallRequest request_;
  const std::chrono::nanoseconds max_wait_;  // how long to wait for the result of another node
  const TraceId trace_;
  const std::uint8_t depth_;
  std::string stamps_;  // for MethodResults::store; empty: the result is not stored in Redis
  std::vector<std::shared_ptr<Waiter>> waiters_;
  std::size_t waiting_ = 0;
  Instant looking_since_{};       // when the first read of Redis had ended
  CallRecord* record_ = nullptr;  // of the running method
  Stop last_stop_ = Stop::no;     // why the last caller has gone
  bool has_claim_ = false, starting_ = false, ended_ = false;
  std::shared_ptr<SharedLookup> self_;  // keeps this object alive until it has ended
};

/// A call that waits for the result of a lookup.
class CachedMethod::Waiter final : public OutstandingCall {
 public:
  Waiter(std::shared_ptr<SharedLookup> lookup, CallRecord& record)
      : lookup_(std::move(lookup)), record_(&record) {}

  void send() override { lookup_->begin(); }
  void abandon(Stop why) override {
    record_ = nullptr;
    lookup_->home_.outstanding().on_ended();
    lookup_->on_waiter_left(why);
  }
  [[nodiscard]] bool is_readable() const noexcept override { return false; }
  [[nodiscard]] bool take_item(Value&, std::optional<Error>&) override { return false; }
  void request_items() override {}
  [[nodiscard]] std::string path() const override { return lookup_->method_.entry_.path; }
  [[nodiscard]] std::int64_t age_ns() const noexcept override { return age_ns_; }
  [[nodiscard]] bool reported_failure() const noexcept override { return reported_failure_; }

  [[nodiscard]] CallRecord* record() const noexcept { return record_; }
  void complete(const Result<Value>& result, std::int64_t age_ns, bool reported_failure) {
    age_ns_ = age_ns;
    reported_failure_ = reported_failure;
    CallRecord& record = *std::exchange(record_, nullptr);
    OutstandingCalls& calls = lookup_->home_.outstanding();
    calls.on_ended();
    Result<Value> own = copy_of(result);
    calls.finish(record, own ? *std::move(own) : Value(),
                 own ? std::nullopt : std::optional<Error>(std::move(own.error())));
  }

 private:
  const std::shared_ptr<SharedLookup> lookup_;
  CallRecord* record_;  // null once the caller has gone or has its result
  std::int64_t age_ns_ = -1;
  bool reported_failure_ = false;
};

// ---------------------------------------------------------------- CachedMethod

CachedMethod::CachedMethod(CacheLevels& levels, const MethodEntry& entry, std::string_view content,
                           bool invalidate_old)
    : levels_(levels),
      entry_(entry),
      results_(levels, entry, content, invalidate_old),
      runs_as_(entry.is_cached_per_caller()
                   ? nullptr
                   : service_caller(entry.generation->service(), levels.node, entry.role)) {}

CachedMethod::~CachedMethod() = default;

std::optional<CachedResult> CachedMethod::find(const Value& params, const Caller* by) {
  return results_.find(params, by);
}

std::shared_ptr<OutstandingCall> CachedMethod::get_or_run(CallRunner& home, CallRecord& record,
                                                          CallRequest request) {
  levels_.misses.fetch_add(1, std::memory_order_relaxed);
  std::string key = results_.key_of(request.params, request.caller.get());
  const auto found = lookups_.find(key);
  if (found != lookups_.end() && !request.options.bypass_cache && !found->second->may_have_caused(request))
    return found->second->join(record);
  const auto lookup = std::make_shared<SharedLookup>(*this, key, home, std::move(request));
  lookups_.insert_or_assign(std::move(key), lookup);
  return lookup->join(record);
}

void CachedMethod::invalidate(const Value* params) {
  // With the scope "caller", results of one call may exist for many callers.
  const bool is_selective = params != nullptr && runs_as_ != nullptr;
  const std::string group = is_selective ? results_.group_of(*params) : std::string();
  if (!is_selective || group == MethodResults::unknown_group) {
    lookups_.clear();
    return results_.invalidate_all();
  }
  std::erase_if(lookups_, [&](const auto& lookup) {
    return lookup.second->group() == group || lookup.second->group() == MethodResults::unknown_group;
  });
  results_.invalidate(results_.key_of(*params, nullptr), group);
}

void CachedMethod::begin_change() {
  lookups_.clear();
  results_.begin_change();
}

void CachedMethod::end_change(std::string_view content) {
  if (results_.end_change(content)) lookups_.clear();
}

// ---------------------------------------------------------------- the lookup

CachedMethod::SharedLookup::SharedLookup(CachedMethod& method, std::string key, CallRunner& home,
                                         CallRequest request)
    : method_(method),
      key_(std::move(key)),
      group_(method.results_.group_of(request.params)),
      home_(home),
      request_(std::move(request)),
      max_wait_(max_wait_of(home.timeout_of(method.entry_), request_.options.timeout_ns)),
      trace_(request_.options.trace),
      depth_(request_.options.depth) {
  const MethodEntry& entry = method_.entry_;
  request_.path = {entry.generation->service(), entry.name};
  request_.target = {};
  request_.options.timeout_ns = 0;  // each caller has its own
  if (method_.runs_as_ != nullptr) request_.caller = method_.runs_as_;
  entry.generation->pins().add(Pins::home);
}

std::shared_ptr<OutstandingCall> CachedMethod::SharedLookup::join(CallRecord& record) {
  // callers that give up and try again must not add up while a long method runs
  if (waiters_.size() > 2 * waiting_ + max_gone)
    std::erase_if(waiters_, [](const auto& waiter) { return waiter->record() == nullptr; });
  waiters_.push_back(std::make_shared<Waiter>(shared_from_this(), record));
  ++waiting_;
  return waiters_.back();
}

/// Completes no call inside: the function that starts the call still uses its record
/// (CallRunner::start_cached returns it).
void CachedMethod::SharedLookup::begin() {
  if (self_ != nullptr || ended_) return;
  self_ = shared_from_this();
  if (method_.results_.has_shared()) return look_in_redis();
  home_.executor().post([self = shared_from_this()] { self->run_method(); });
}

void CachedMethod::SharedLookup::look_in_redis() {
  method_.results_.find_shared(key_, group_, [self = shared_from_this()](RedisCache::Found found) {
    // The callback may run inside `find_shared`.
    self->home_.executor().post([self, found = std::move(found)]() mutable {
      self->stamps_ = found.stamps.value_or("");
      if (self->ended_) return;
      if (!found.result || self->request_.options.bypass_cache)
        return found.stamps ? self->claim() : self->run_method();
      if (self->is_current()) self->method_.results_.store_found(self->key_, self->group_, *found.result);
      self->end(std::move(found.result->value), std::chrono::nanoseconds(found.result->age).count());
    });
  });
}

void CachedMethod::SharedLookup::claim() {
  if (request_.options.bypass_cache) return run_method();
  method_.results_.claim(key_, [self = shared_from_this()](bool has_claim) {
    Executor& loop = self->home_.executor();
    const Instant now = loop.clock().now();
    if (self->looking_since_ == Instant{}) self->looking_since_ = now;
    self->has_claim_ = has_claim;
    const std::chrono::nanoseconds waited = now - self->looking_since_;
    if (has_claim || waited > self->max_wait_) return loop.post([self] { self->run_method(); });
    loop.post_at(now + std::clamp<std::chrono::nanoseconds>(waited / 4, min_poll_interval, max_poll_interval),
                 [self] {
                   if (!self->ended_) self->look_in_redis();
                 });
  });
}

void CachedMethod::SharedLookup::run_method() {
  if (ended_) return;
  listener = this;
  request_.options.bypass_cache = false;
  if (has_claim_) keep_claim();
  starting_ = true;
  CallRecord* record = home_.start_uncached(method_.entry_, std::move(request_), *this);
  starting_ = false;
  if (ended_) return;
  record_ = record;
  if (waiting_ == 0) stop();  // all callers have gone during its first step
}

/// Renews the claim, so that nodes that wait know that this one is alive.
void CachedMethod::SharedLookup::keep_claim() {
  Executor& loop = home_.executor();
  loop.post_at(loop.clock().now() + RedisCache::claim_lifetime / 3, [self = shared_from_this()] {
    if (self->ended_) return;
    self->method_.results_.renew_claim(self->key_);
    self->keep_claim();
  });
}

void CachedMethod::SharedLookup::call_ended(Result<Value> result) {
  record_ = nullptr;
  if (result && !reported_failure && is_current()) method_.results_.store(key_, group_, *result, stamps_);
  end(result, -1);
}

/// If the method ran, that counts as the first caller's; the others got a cached result. If Redis had the
/// result, all did (`age_ns` >= 0). The method may be destroyed after this.
void CachedMethod::SharedLookup::end(const Result<Value>& result, std::int64_t age_ns) {
  const auto self = std::exchange(self_, nullptr);
  const MethodEntry& entry = method_.entry_;
  Pins& pins = entry.generation->pins();
  ended_ = true;
  if (is_current()) method_.lookups_.erase(key_);
  if (has_claim_) method_.results_.release_claim(key_);
  for (const auto& waiter : std::exchange(waiters_, {})) {  // completing one call may cancel others
    if (waiter->record() == nullptr) continue;
    if (age_ns >= 0) count_served(home_.stats(), entry.stats, result);
    waiter->complete(result, age_ns, reported_failure);
    age_ns = std::max<std::int64_t>(age_ns, 0);
  }
  pins.drop(Pins::home);
}

/// No invalidation and no newer lookup has replaced this one.
bool CachedMethod::SharedLookup::is_current() const {
  const auto found = method_.lookups_.find(key_);
  return found != method_.lookups_.end() && found->second.get() == this;
}

// ---------------------------------------------------------------- callers of a lookup

void CachedMethod::SharedLookup::on_waiter_left(Stop why) {
  last_stop_ = why;
  if (--waiting_ == 0 && !ended_ && !starting_) stop();
}

void CachedMethod::SharedLookup::stop() {
  if (record_ != nullptr)
    return home_.cancel(*std::exchange(record_, nullptr),
                        last_stop_ == Stop::timeout ? Errc::timeout : Errc::cancelled);
  end(fail(Errc::cancelled, "all callers disconnected"), -1);
}

void CachedMethod::SharedLookup::progressed(double value, std::string_view text) {
  for (const auto& waiter : waiters_)
    if (const CallRecord* record = waiter->record(); record != nullptr && record->context.listener != nullptr)
      record->context.listener->progressed(value, text);
}

}  // namespace p2p
