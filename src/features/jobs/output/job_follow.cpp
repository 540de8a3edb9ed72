#include "jobs/output/job_follow.hpp"

#include <algorithm>

#include <p2p/detail/attachment.hpp>

#include "model/byte_rows.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds pause_before_retry{1000};  // at the same node
constexpr int max_job_retries = 60;  // one after another: a node that restarts is back by then

/// The call and the stream that it feeds. `stream` is null once the client has gone.
class JobStream final : public FollowedStream, private RpcCall {
 public:
  JobStream(ApiContext& api, HttpExchange& exchange, FollowedJob query, Format format)
      : FollowedStream(api.streams, job_streams, exchange, format),
        api_(api),
        query_(std::move(query)),
        self_(std::make_shared<JobStream*>(this)) {
    wants_items = true;
  }
  ~JobStream() override {
    *self_ = nullptr;
    loop().cancel(timer_);
    is_closed_ = true;
    while (is_running_)
      api_.node.peers().cancel(*this);  // the second time it does not wait for the audit record either
  }

 private:
  void on_added() override { start(); }
  void start() {
    CallRequest request;
    request.path = {"system", "read_job"};
    request.target = query_.keepers.front();
    request.params = query_.params;
    request.caller = query_.caller;
    request.options = query_.options;
    is_running_ = true;
    api_.node.peers().call(std::move(request), *this);
  }

  [[nodiscard]] Executor& loop() const { return api_.runner.executor(); }

  Next next(std::string& text) override {
    Value row;
    if (!is_running_ || !api_.node.peers().take_item(*this, row)) return Next::nothing;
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

  void items_ready() override { later(&JobStream::send_pending_rows); }
  void send_pending_rows() { send_pending(); }

  void on_result(Result<Value> result) override {
    is_running_ = false;
    if (is_closed_) return;
    if (has_ended_) return later(&JobStream::end_job);
    const bool is_time_over = result || result.error().code() == Errc::timeout;  // of the method
    if (is_time_over) return later(&JobStream::start);
    const Errc code = result.error().code();
    error_ = Value{{"error", result.error().message()}, {"code", errc_name(code)}};
    const bool is_final = (code == Errc::not_found && query_.keepers.size() == 1) ||
                          code == Errc::forbidden || code == Errc::method_not_found;
    const auto keepers = static_cast<int>(query_.keepers.size());
    if (is_final || ++retries_ > max_job_retries * keepers) return later(&JobStream::end_with_error);
    std::rotate(query_.keepers.begin(), query_.keepers.begin() + 1, query_.keepers.end());
    timer_ = loop().post_at(api_.clock.now() + pause_before_retry / keepers, [this] {
      timer_ = 0;
      start();
    });
  }
  [[nodiscard]] std::string peer() const override { return query_.peer; }

  /// Never inside a function of the call or of the stream, which would then use a destroyed object.
  void later(void (JobStream::*step)()) {
    loop().post([self = self_, step] {
      if (*self != nullptr) (*self->*step)();
    });
  }
  void end_job() { finish_stream(); }
  void end_with_error() {
    std::string text;
    add_object("error", json::dump(error_), {}, text);
    send(text);
    finish_stream();
  }
  void finish_stream() { on_client_disconnected(); }  // ends the response, and destroys this object

  ApiContext& api_;
  FollowedJob query_;
  bool is_running_ = false, is_closed_ = false, has_ended_ = false;
  int retries_ = 0;
  Value error_;  // the last row of a stream that fails
  Executor::TimerId timer_ = 0;
  const std::shared_ptr<JobStream*> self_;
};

}  // namespace

void follow_job(ApiContext& api, HttpExchange& exchange, FollowedJob query, FollowedStream::Format format,
                const Caller& caller) {
  api.streams.add(std::make_unique<JobStream>(api, exchange, std::move(query), format), caller);
}

}  // namespace p2p
