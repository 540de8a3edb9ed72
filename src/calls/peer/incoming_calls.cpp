#include "peer/incoming_calls.hpp"

#include <algorithm>
#include <cmath>
#include <new>

#include "base/json/json.hpp"
#include "base/memory/memory_budget.hpp"
#include "bridge/remote_caller.hpp"
#include "model/may_have_run.hpp"
#include "net/http_server/http_server.hpp"

namespace p2p {
namespace {

// Bytes of a stream's items that the caller has not read.
constexpr std::size_t max_unread_bytes = 4 * 1024 * 1024;
// As for requests from outside (token_leeway in src/trust/auth/jwt.hpp): what one node accepts, the next one must not refuse.
constexpr std::chrono::seconds expiry_leeway{30};
constexpr json::Limits params_limits{.depth = 64, .values = 1'000'000, .string = max_frame_size};

Value error_document(const Error& error) {
  Value document{{"code", errc_name(error.code())}, {"message", error.message()}};
  if (error.code() == Errc::method_failed) document.set("marks_exceptions", true);  // 1.5.0 does not
  if (!error.detail().is_null()) document.set("detail", error.detail());
  return document;
}

Errc cancel_code(std::string_view body) {
  const bool late = !body.empty() && body[0] == static_cast<char>(Stop::timeout);
  return late ? Errc::timeout : Errc::cancelled;
}

}  // namespace

/// One running call. Objects are reused, so that a call needs no allocation here.
class IncomingCalls::IncomingCall final : public RpcCall, private detail::ProgressListener {
 public:
  explicit IncomingCall(IncomingCalls& owner) : owner_(owner) {}

  void start(std::uint32_t id, const CallFrame& frame, const MethodPath& path, Value params,
             const CallerPtr& caller) {
    id_ = id;
    item_credit_ = RemoteCaller::initial_credit;
    unread_ = 0;
    unread_sizes_.clear();
    wants_items = frame.options.wants_items;
    listener = frame.options.wants_progress ? this : nullptr;
    item_error_.reset();
    progress_pending_ = waits_for_link_ = false;
    started_ = owner_.loop_.clock().now();
    CallRequest request;
    request.path = path;
    request.target = "local";
    request.params = std::move(params);
    request.caller = caller;
    request.options = frame.options;
    request.options.parent_span = frame.options.span;
    request.options.span = owner_.span_ids_.next_span();
    owner_.rpc_.call(std::move(request), *this);
  }

  void cancel(Errc why) { owner_.rpc_.cancel(*this, why); }
  void grant(std::uint32_t items) {
    const bool waited = !has_room();
    items = std::min<std::uint32_t>(items, static_cast<std::uint32_t>(unread_sizes_.size()));
    item_credit_ += items;
    for (auto taken = unread_sizes_.begin(); taken != unread_sizes_.begin() + items; ++taken)
      unread_ -= *taken;
    unread_sizes_.erase(unread_sizes_.begin(), unread_sizes_.begin() + items);
    if (waited) items_ready();
  }

  void on_result(Result<Value> result) override {
    ++serial_;
    const std::chrono::nanoseconds duration = owner_.loop_.clock().now() - started_;
    if (item_error_) result = fail(*std::exchange(item_error_, std::nullopt));
    IncomingCalls& all = owner_;
    all.running_.erase(id_);
    all.free_calls_.push_back(this);
    all.send_result(id_, result, age_ns, duration.count());
  }

  /// Sends as many items as the caller has granted. take_item may end the call.
  void items_ready() override {
    const std::uint32_t use = serial_;
    Value item;
    while (has_room() && use == serial_) {
      waits_for_link_ = owner_.output_.queued() >= stream_buffer_limit;
      if (waits_for_link_ || !owner_.rpc_.take_item(*this, item)) return;
      --item_credit_;
      const Result<std::size_t> size = owner_.send_item(id_, item);
      if (!size) {
        item_error_ = size.error();
        return cancel(Errc::cancelled);
      }
      unread_sizes_.push_back(*size);
      unread_ += *size;
    }
  }

  [[nodiscard]] bool waits_for_link() const noexcept { return waits_for_link_; }

  [[nodiscard]] std::string peer() const override { return "node " + owner_.node_; }
  [[nodiscard]] std::string_view from_node() const noexcept override { return owner_.node_; }

 private:
  [[nodiscard]] bool has_room() const noexcept { return item_credit_ > 0 && unread_ < max_unread_bytes; }

  /// Posted to the loop's next turn: if the method reports again before, only the last progress is sent.
  void progressed(double value, std::string_view text) override {
    if (!std::isfinite(value)) return;  // JSON has no infinity or NaN
    progress_ = value;
    progress_text_ = text.substr(0, 1024);
    if (std::exchange(progress_pending_, true)) return;
    owner_.loop_.post([this, alive = owner_.alive_, use = serial_] {
      if (!*alive || use != serial_) return;
      progress_pending_ = false;
      const FrameWriter frame(owner_.output_.output(), FrameType::progress, id_);
      json::write(Value{{"value", progress_}, {"text", progress_text_}}, owner_.output_.output());
    });
  }

  IncomingCalls& owner_;
  std::uint32_t id_ = 0, item_credit_ = 0;
  std::vector<std::size_t> unread_sizes_;  // bytes of each item that the caller has not read, oldest first
  std::size_t unread_ = 0;                 // their sum
  std::uint32_t serial_ = 0;               // jobs posted for an earlier call are ignored
  Instant started_{};
  double progress_ = 0;
  std::string progress_text_;
  bool progress_pending_ = false;
  bool waits_for_link_ = false;      // paused until the output has drained
  std::optional<Error> item_error_;  // why an item could not be sent
};

IncomingCalls::IncomingCalls(std::string node, Role max_role, RPCMethods& rpc, Executor& loop,
                             LinkOutput& output)
    : node_(std::move(node)),
      rpc_(rpc),
      loop_(loop),
      output_(output),
      callers_(node_, max_role),
      span_ids_({static_cast<std::uint64_t>(loop.clock().wall().time_since_epoch().count()),
                 std::hash<std::string>()(node_)}) {}

IncomingCalls::~IncomingCalls() {
  while (!running_.empty()) running_.begin()->second->cancel(Errc::cancelled);
  *alive_ = false;
}

Result<void> IncomingCalls::handle_frame(const Frame& frame) {
  const auto running = running_.find(frame.id);
  switch (frame.type) {
    case FrameType::caller:
      // After an invalid caller frame its calls are refused, those of others continue.
      (void)callers_.define(frame.id, frame.body);
      return {};
    case FrameType::call:
      if (running != running_.end())
        return fail(Errc::parse_error,
                    "malformed call from another node: it has the id of a call that is still running; check "
                    "that both nodes run the same release");
      return start_call(frame);
    case FrameType::cancel:
      if (running != running_.end()) running->second->cancel(cancel_code(frame.body));
      return {};
    case FrameType::grant:
      if (const auto items = read_u32(frame.body); items && running != running_.end())
        running->second->grant(*items);
      return {};
    default: return {};
  }
}

Result<void> IncomingCalls::start_call(const Frame& frame) {
  const Result<CallFrame> call = CallFrame::read(frame.body);
  if (!call) return fail(call.error());
  const auto refuse = [&](Errc code, std::string why) -> Result<void> {
    send_result(frame.id, fail(with_may_have_run(Error(code, std::move(why)), false)));
    return {};
  };
  if (callers_.max_role() == Role::none)
    return refuse(Errc::forbidden, node_ + " has joined with --no-calls, so it may not call other nodes");
  const CallerPtr& caller = callers_.find(call->caller);
  if (caller == nullptr)
    return refuse(Errc::unauthenticated, "the call was refused: " + node_ +
                                             ", which forwarded it, did not identify the calling user "
                                             "correctly; check that both nodes run the same release");
  if (const WallTime now = loop_.clock().wall();
      caller->expires != WallTime::max() && caller->expires + expiry_leeway <= now) {
    refuse_expired(frame.id, *caller, now);
    return {};
  }
  if (call->options.timeout_ns == 0)
    return refuse(
        Errc::timeout,
        "the deadline of the call has passed, so the method was not run; try again with a longer timeout");
  if (running_.size() >= max_running)
    return refuse(Errc::overloaded, "the called node is already running " + std::to_string(max_running) +
                                        " calls from " + node_ +
                                        ", which is the limit; try again when some have finished");
  const Result<MethodPath> path = MethodPath::parse(call->path);
  if (!path)
    return refuse(Errc::method_not_found,
                  "the call from " + node_ + " was refused: its method name is invalid; use service.method");
  Value params;
  if (!call->params.empty()) {
    Result<Value> parsed = json::parse(call->params, params_limits, 1);
    if (!parsed) return refuse(parsed.error().code(), parsed.error().message());
    params = *std::move(parsed);
  }
  if (free_calls_.empty()) {
    call_pool_.push_back(std::make_unique<IncomingCall>(*this));
    free_calls_.reserve(call_pool_.capacity());
    free_calls_.push_back(call_pool_.back().get());
  }
  IncomingCall& served = *free_calls_.back();
  free_calls_.pop_back();
  running_[frame.id] = &served;
  served.start(frame.id, *call, *path, std::move(params), caller);
  return {};
}

/// The other node has accepted the token, mostly a moment ago, so the clocks may differ. The user's client compares its
/// own with `node_time`.
void IncomingCalls::refuse_expired(std::uint32_t call, const Caller& caller, WallTime now) {
  const auto time = std::chrono::floor<std::chrono::seconds>(now.time_since_epoch());
  const auto ago = std::chrono::floor<std::chrono::seconds>(now - caller.expires);
  const std::string what = "the token of " + caller.subject + " expired " + std::to_string(ago.count()) +
                           " s ago by the clock of ";
  output_.warn("a call from " + node_ + " was refused: " + what +
               "this node; if it is still valid by the clock of " + node_ +
               ", one of the clocks is wrong: timedatectl");
  send_result(call, fail(Error(Errc::unauthenticated,
                               what + "the node that was called; if it is still valid by the clock of " +
                                   node_ + ", one of the clocks is wrong")
                             .with("node_time", time.count())));
}

void IncomingCalls::resume_streams() {
  std::vector<std::uint32_t> waiting;  // copied, since each may end here
  for (const auto& [id, call] : running_)
    if (call->waits_for_link()) waiting.push_back(id);
  for (const std::uint32_t id : waiting)
    if (const auto call = running_.find(id); call != running_.end()) call->second->items_ready();
}

Result<std::size_t> IncomingCalls::send_item(std::uint32_t id, const Value& item) {
  FrameWriter frame(output_.output(), FrameType::item, id);
  try {
    write_document(item, output_.output());
  } catch (const std::bad_alloc&) {
    frame.discard();
    return fail(out_of_memory().with("sent", true));
  }
  if (frame.body_size() <= max_document_size) return frame.body_size();
  frame.discard();
  return fail(
      Errc::too_large,
      "an item of the stream is over 16 MiB, the limit between nodes; make the method send smaller items");
}

void IncomingCalls::refuse_unread(std::uint32_t id, Error why) {
  send_result(id, fail(with_may_have_run(std::move(why), false)));
}

void IncomingCalls::send_result(std::uint32_t id, const Result<Value>& result, std::int64_t age_ns,
                                std::int64_t took_ns) {
  const std::optional<Error> problem = write_result(id, result, age_ns, took_ns);
  if (!problem) return;
  const FrameWriter frame(output_.output(), FrameType::error, id);
  json::write(error_document(*problem), output_.output());
}

/// Writes nothing when it returns why that is not possible.
std::optional<Error> IncomingCalls::write_result(std::uint32_t id, const Result<Value>& result,
                                                 std::int64_t age_ns, std::int64_t took_ns) {
  if (result && output_.queued() > max_queued_bytes)
    return Error(Errc::overloaded,
                 "the method has run, but its result was dropped, because the connection between the nodes "
                 "is too slow; request less data at once, or check the network",
                 Value{{"sent", true}});
  std::string& out = output_.output();
  FrameWriter frame(out, result ? FrameType::result : FrameType::error, id);
  try {
    if (result) {
      ResultFrame::write_head(out, age_ns, took_ns);
      write_document(*result, out);
    } else {
      json::write(error_document(result.error()), out);
    }
  } catch (const std::bad_alloc&) {
    frame.discard();
    return result_without_memory(out_of_memory());
  }
  const std::size_t size = frame.body_size();
  MemoryBudget& budget = MemoryBudget::process();
  if (size <= max_document_size && budget.has_room(size)) return std::nullopt;
  frame.discard();
  if (size <= max_document_size) return result_without_memory(budget.refuse(size));
  return Error(Errc::too_large,
               "the method's result or error is over the limit of 16 MiB; request less data at once");
}

}  // namespace p2p
