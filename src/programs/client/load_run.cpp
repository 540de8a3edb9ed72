#include "client/load_run.hpp"

#include <vector>

#include "client/response_error.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_response_bytes = 64 * 1024 * 1024, max_error_bytes = 16 * 1024;

/// Whether repeating the request would give the same error.
bool is_permanent(Errc code) noexcept {
  return code == Errc::forbidden || code == Errc::unauthenticated || code == Errc::method_not_found ||
         code == Errc::service_not_found || code == Errc::invalid_params;
}

class LoadConnection;

/// Notified by the connections.
class CallObserver {
 public:
  /// Returns whether another call may be sent, and counts it as running.
  virtual bool start_call() = 0;
  virtual void on_call_end(std::chrono::nanoseconds took, const Error* error) = 0;

 protected:
  ~CallObserver() = default;
};

/// One connection that sends requests one after another.
class LoadConnection final : public HttpResponseListener {
 public:
  LoadConnection(CallObserver& observer, const LoadPlan& plan, P2PClient& client)
      : observer_(observer), plan_(plan), client_(client), session_(client.loop(), client.server()) {}

  void send_next() {
    if (!observer_.start_call()) return;
    status_ = 0;
    size_ = 0;
    body_.clear();
    sent_at_ = client_.loop().clock().now();
    session_.send({.method = "POST", .target = plan_.target, .headers = plan_.headers, .body = plan_.body},
                  *this);
  }
  void close() { session_.close(); }

  void on_response_head(const HttpResponseHead& head) override { status_ = head.status; }
  void on_response_body(std::string_view piece) override {
    size_ += piece.size();
    if (status_ != 200) body_ += piece.substr(0, max_error_bytes - std::min(body_.size(), max_error_bytes));
    if (size_ <= max_response_bytes) return;
    session_.close();
    finish_call(fail(Errc::too_large,
                     "a response is over the limit of 64 MiB; measure a method with a smaller result"));
  }
  void on_response_end(Result<void> end) override {
    if (end && status_ != 200) {
      const ClientResponse response{.status = status_, .fields = {}, .body = body_};
      const Result<Value> document = parse_response(response, client_.address());
      end = fail(document ? Error(Errc::internal, "status " + std::to_string(status_)) : document.error());
    }
    finish_call(std::move(end));
  }

 private:
  void finish_call(Result<void> end) {
    observer_.on_call_end(client_.loop().clock().now() - sent_at_, end ? nullptr : &end.error());
    send_next();
  }

  CallObserver& observer_;
  const LoadPlan& plan_;
  P2PClient& client_;
  HttpClientConnection session_;
  Instant sent_at_;
  int status_ = 0;
  std::size_t size_ = 0;
  std::string body_;
};

}  // namespace

struct LoadRun::Impl final : CallObserver {
  Impl(P2PClient& client_in, LoadPlan plan_in) : client(client_in), plan(std::move(plan_in)) {
    for (std::size_t i = 0; i < plan.connections; ++i)
      connections.push_back(std::make_unique<LoadConnection>(*this, plan, client));
  }

  Result<LoadReport> run(std::uint64_t calls, std::chrono::milliseconds duration) {
    Loop& loop = client.loop();
    const Instant started = loop.clock().now();
    report = {};
    first_failure.reset();
    remaining = calls == 0 ? ~std::uint64_t{0} : calls;
    in_flight = consecutive_failures = 0;
    Executor::TimerId timer = 0;
    if (duration.count() > 0) timer = loop.post_at(started + duration, [this] { stop_starting(); });
    for (const auto& connection : connections) connection->send_next();
    if (in_flight > 0) client.run_loop([this] { give_up(); });
    loop.cancel(timer);
    loop.cancel(drain_timer);
    report.took = loop.clock().now() - started;
    report.interrupted = client.cancelled();
    if (first_failure && report.latencies.count() == 0) return fail(*first_failure);
    return std::move(report);
  }

  bool start_call() override {
    if (remaining == 0) return false;
    --remaining;
    ++in_flight;
    return true;
  }
  void on_call_end(std::chrono::nanoseconds took, const Error* error) override {
    --in_flight;
    if (error == nullptr) {
      report.latencies.add(took);
      consecutive_failures = 0;
    } else {
      ++report.errors[std::string(errc_name(error->code()))];
      if (!first_failure) first_failure = *error;
      if (report.latencies.count() == 0 && is_permanent(error->code())) remaining = 0;
      // A stopped node refuses connections at once, which would give thousands of errors.
      if (error->code() == Errc::node_unreachable && ++consecutive_failures > 2 * connections.size())
        remaining = 0;
    }
    if (remaining == 0 && in_flight == 0) client.loop().stop();
  }
  /// Sends no more calls, and waits for the responses of running ones.
  void stop_starting() {
    remaining = 0;
    if (in_flight == 0) return client.loop().stop();
    drain_timer = client.loop().post_at(client.loop().clock().now() + plan.drain_timeout, [this] {
      if (in_flight > 0) report.errors["timeout"] += in_flight;
      give_up();
    });
  }
  void give_up() {
    remaining = in_flight = 0;
    for (const auto& connection : connections) connection->close();
    client.loop().stop();
  }

  P2PClient& client;
  const LoadPlan plan;
  std::vector<std::unique_ptr<LoadConnection>> connections;
  LoadReport report;
  std::optional<Error> first_failure;
  std::uint64_t remaining = 0, in_flight = 0, consecutive_failures = 0;
  Executor::TimerId drain_timer = 0;
};

std::uint64_t LoadReport::failed() const {
  std::uint64_t count = 0;
  for (const auto& [name, number] : errors) count += number;
  return count;
}

LoadRun::LoadRun(P2PClient& client, LoadPlan plan) : impl_(std::make_unique<Impl>(client, std::move(plan))) {}
LoadRun::~LoadRun() = default;

Result<LoadReport> LoadRun::run(std::uint64_t calls, std::chrono::milliseconds duration) {
  return impl_->run(calls, duration);
}

}  // namespace p2p
