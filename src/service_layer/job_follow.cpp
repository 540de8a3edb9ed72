#include "service_layer/job_follow.hpp"

#include <algorithm>

#include <p2p/detail/attachment.hpp>

#include "model/byte_rows.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds pause_before_retry{1};
constexpr int max_job_retries = 60;  // one after another: a node that restarts is back by then

}  // namespace

/// The call and the stream that it feeds. `stream` is null once the client has gone.
class JobFollowers::Follower final : public FollowedStream, private RpcCall {
 public:
  Follower(JobFollowers& all, HttpExchange& exchange, Query query, Format format)
      : FollowedStream(all.api_.runner.executor(), exchange, format),
        all_(all),
        query_(std::move(query)),
        self_(std::make_shared<Follower*>(this)) {
    wants_items = true;
  }
  ~Follower() {
    *self_ = nullptr;
    loop().cancel(timer_);
    is_closed_ = true;
    while (is_running_)
      all_.api_.rpc.cancel(*this);  // the second time it does not wait for the audit record either
  }

  void start() {
    CallRequest request;
    request.path = {"system", "read_job"};
    request.target = query_.keeper;
    request.params = query_.params;
    request.caller = query_.caller;
    request.options = query_.options;
    is_running_ = true;
    all_.api_.rpc.call(std::move(request), *this);
  }

 private:
  [[nodiscard]] Executor& loop() const { return all_.api_.runner.executor(); }

  Next next(std::string& text) override {
    Value row;
    if (!is_running_ || !all_.api_.rpc.take_item(*this, row)) return Next::nothing;
    retries_ = 0;
    if (const Value& position = row["position"]; !position.is_null()) query_.params.set("after", position);
    if (const std::string* bytes = detail::attachment_of(row)) {
      append_byte_row(detail::without_attachment(row), *bytes, text);
      return Next::piece;
    }
    has_ended_ = row.find("job") != nullptr;
    const char* const event = has_ended_ ? "job" : row.find("node") != nullptr ? "node" : "output";
    add_object(event, json::dump(row), {}, text);
    return Next::piece;
  }

  void items_ready() override { later(&Follower::send_pending_rows); }
  void send_pending_rows() { send_pending(); }

  void on_result(Result<Value> result) override {
    is_running_ = false;
    if (is_closed_) return;
    if (has_ended_) return later(&Follower::end_job);
    const bool is_time_over = result || result.error().code() == Errc::timeout;  // of the method
    if (is_time_over) return later(&Follower::start);
    error_ = result.error().message();
    const Errc code = result.error().code();
    const bool is_final =
        code == Errc::not_found || code == Errc::forbidden || code == Errc::method_not_found;
    if (is_final || ++retries_ > max_job_retries) return later(&Follower::end_with_error);
    timer_ = loop().post_at(all_.api_.clock.now() + pause_before_retry, [this] {
      timer_ = 0;
      start();
    });
  }
  [[nodiscard]] std::string peer() const override { return query_.peer; }

  /// Never inside a function of the call or of the stream, which would then use a destroyed object.
  void later(void (Follower::*step)()) {
    loop().post([self = self_, step] {
      if (*self != nullptr) (*self->*step)();
    });
  }
  void end_job() { finish_stream(); }
  void end_with_error() {
    std::string text;
    add_object("error", json::dump(Value{{"error", error_}}), {}, text);
    send(text);
    finish_stream();
  }
  void finish_stream() { on_client_disconnected(); }  // ends the response, and destroys this object
  void on_ended() override { all_.remove(*this); }

  JobFollowers& all_;
  Query query_;
  bool is_running_ = false, is_closed_ = false, has_ended_ = false;
  int retries_ = 0;
  std::string error_;
  Executor::TimerId timer_ = 0;
  const std::shared_ptr<Follower*> self_;
};

JobFollowers::JobFollowers(ApiContext& api) : api_(api) {}

JobFollowers::~JobFollowers() { api_.runner.executor().cancel(keepalive_timer_); }

void JobFollowers::follow(HttpExchange& exchange, Query query, FollowedStream::Format format,
                          const Caller& caller) {
  followers_.push_back(std::make_unique<Follower>(*this, exchange, std::move(query), format));
  if (followers_.size() == 1) schedule_keepalives();
  Follower& follower = *followers_.back();
  follower.end_with_token(caller, api_.runner.revocations());
  follower.start();
  exchange.set_listener(&follower);  // may destroy the follower
}

void JobFollowers::remove(const Follower& follower) {
  std::erase_if(followers_, [&](const auto& each) { return each.get() == &follower; });
  if (followers_.empty()) api_.runner.executor().cancel(std::exchange(keepalive_timer_, 0));
}

void JobFollowers::schedule_keepalives() {
  keepalive_timer_ =
      api_.runner.executor().post_at(api_.clock.now() + FollowedStream::keepalive_interval, [this] {
        for (const auto& follower : followers_) follower->send_keepalive();
        schedule_keepalives();
      });
}

}  // namespace p2p
