#include "library_host/node_calls.hpp"

#include "base/json/json.hpp"
#include "model/failure_rule.hpp"
#include "registry/received_items.hpp"

namespace p2p {
namespace {

constexpr std::size_t credit_batch = 32;

Value take_member(Value& object, std::string_view name) {
  for (Member& member : object.make_object())
    if (member.first == name) return std::move(member.second);
  return {};
}

}  // namespace

class NodeCalls::Call final : public OutstandingCall, public std::enable_shared_from_this<Call> {
 public:
  Call(NodeCalls& all, CallRunner& runner, CallRecord& record, RemoteCallRequest request)
      : owner_(all),
        runner_(runner),
        record_(&record),
        path_(request.call.path.text()),
        is_broadcast_(!request.broadcast_options.is_null()),
        wants_items_(request.call.options.wants_items) {
    params_ = Value{{"service", request.call.path.service}, {"method", request.call.path.method}};
    params_.set("args", request.call.params.is_null() ? Value::object() : std::move(request.call.params));
    const std::int64_t left =
        request.deadline_ns - runner.executor().clock().coarse_now().time_since_epoch().count();
    params_.set("timeout_ms", std::max<std::int64_t>(1, left / 1'000'000));
    if (!request.call.target.empty()) params_.set("target", request.call.target);
    // The node rejects calls for a user that do not name the request in which they are made.
    const bool from_service = !record.context.service.empty();
    const std::int64_t parent = all.find_parent_(record);
    if (!from_service || parent != 0) params_.set("parent", parent);
    if (from_service) params_.set("as_service", true);
    if (request.call.options.idempotent) params_.set("idempotent", true);
    if (request.call.options.wants_items) params_.set("stream", true);
    wants_outcome_ = !is_broadcast_ && !wants_items_;
    if (wants_outcome_) params_.set("outcome", true);
    is_explain_ = request.broadcast_options["explain"] == Value(true);
    if (is_explain_)
      params_.set("explain", true);
    else if (is_broadcast_)
      params_.set("options", std::move(request.broadcast_options));
  }

  void send() override {
    Result<std::int64_t> id =
        owner_.channel_.send_request(is_broadcast_ && !is_explain_ ? "broadcast" : "call", params_);
    params_ = Value();
    if (id) {
      owner_.calls_.emplace(id_ = *id, shared_from_this());
      return;
    }
    runner_.executor().post([self = shared_from_this(), error = std::move(id.error())]() mutable {
      self->finish(fail(std::move(error)));
    });
  }
  void abandon(Stop why) override {
    record_ = nullptr;
    const bool late = why == Stop::timeout;
    if (id_ != 0)
      owner_.channel_.send_notification("$/cancel",
                                        Value{{"id", id_}, {"reason", late ? "deadline" : "caller"}});
  }

  [[nodiscard]] bool is_readable() const noexcept override { return items_.is_readable(); }
  [[nodiscard]] bool take_item(Value& item, std::optional<Error>& error) override {
    if (!items_.take(item, error)) {
      record_ = nullptr;
      return false;
    }
    if (++taken_ >= credit_batch && !items_.has_ended())
      owner_.channel_.send_notification("$/credit", Value{{"id", id_}, {"items", std::exchange(taken_, 0)}});
    return true;
  }
  void request_items() override { items_.wait(); }
  [[nodiscard]] bool reported_failure() const noexcept override { return reported_failure_; }
  [[nodiscard]] std::string path() const override { return path_; }

  void on_items(Value items) {
    for (Value& item : items.make_array()) items_.add(std::move(item));
    if (record_ != nullptr) items_.wake_reader(runner_, *record_);
  }
  /// Delivers the final response.
  void finish(Result<Value> result) {
    id_ = 0;
    runner_.outstanding().on_ended();
    if (record_ == nullptr) return;
    if (result && wants_outcome_) result = json::with_top_built(*std::move(result));
    std::optional<Error> error;
    if (!result) error = std::move(result.error());
    if (result && wants_outcome_ && result->size() == 2 && result->find("outcome") != nullptr) {
      reported_failure_ = (*result)["outcome"] == Value(failed_outcome);
      result = take_member(*result, "result");
    }
    if (!wants_items_)
      return runner_.outstanding().finish(*std::exchange(record_, nullptr),
                                          result ? *std::move(result) : Value(), std::move(error));
    items_.end(std::move(error));
    items_.wake_reader(runner_, *record_);
  }

 private:
  NodeCalls& owner_;
  CallRunner& runner_;
  CallRecord* record_;  // null when the caller has stopped waiting
  const std::string path_;
  const bool is_broadcast_, wants_items_;
  bool wants_outcome_ = false, reported_failure_ = false;
  bool is_explain_ = false;
  Value params_;
  std::int64_t id_ = 0;  // 0: no request is pending
  ReceivedItems items_;
  std::size_t taken_ = 0;
};

NodeCalls::~NodeCalls() = default;

Result<bool> NodeCalls::is_remote(std::string_view target, const MethodPath& path, bool) const {
  return path.service != service_ || !(target.empty() || target == "local");
}

std::shared_ptr<OutstandingCall> NodeCalls::make_call(CallRunner& runner, CallRecord& record,
                                                      RemoteCallRequest request) {
  return std::make_shared<Call>(*this, runner, record, std::move(request));
}

void NodeCalls::on_response(std::int64_t id, Result<Value> result) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  const std::shared_ptr<Call> call = std::move(found->second);
  calls_.erase(found);
  call->finish(std::move(result));
}

void NodeCalls::on_items(std::int64_t id, Value items) {
  if (const auto found = calls_.find(id); found != calls_.end() && items.is_array())
    found->second->on_items(std::move(items));
}

}  // namespace p2p
