#include "deploy/routes/deployment_follow.hpp"

#include <utility>

#include "base/json/json.hpp"

namespace p2p {
namespace {

class DeploymentStream final : public FollowedStream {
 public:
  DeploymentStream(DeploymentReader& reader, ApiContext& api, HttpExchange& exchange, std::string service,
                   Format format)
      : FollowedStream(api.streams, deployment_streams, exchange, format),
        reader_(reader),
        api_(api),
        service_(std::move(service)) {}
  ~DeploymentStream() override {
    *alive_ = false;
    api_.runner.executor().cancel(timer_);
  }

 private:
  void on_added() override {
    api_.runner.executor().post([this, alive = alive_] {
      if (*alive) look();
    });
  }
  void look() {
    timer_ = 0;
    reader_.read(service_, [this, alive = alive_](const Result<DeploymentPage>& read) {
      if (*alive) confirm(read);
    });
  }
  /// The last document is the client's verdict, and this node's reports may be older than the end of the rollout.
  void confirm(const Result<DeploymentPage>& read) {
    if (!read || read->rollout.rollout.status == RolloutStatus::running || read->unmet.empty())
      return take(read);
    reader_.read_afresh(service_, [this, alive = alive_](const Result<DeploymentPage>& again) {
      if (*alive) take(again);
    });
  }
  void take(const Result<DeploymentPage>& read) {
    if (read) {
      std::string text = json::dump(to_response(*read));
      if (text != last_) waiting_ = last_ = std::move(text);
    }
    is_over_ = !read || read->rollout.rollout.status != RolloutStatus::running;
    const std::chrono::milliseconds interval = reader_.follow_interval(service_);
    if (!is_over_) timer_ = api_.runner.executor().post_at(api_.clock.now() + interval, [this] { look(); });
    send_pending();  // may destroy this object
  }

  Next next(std::string& text) override {
    if (!waiting_.empty()) {
      add_object("deployment", std::exchange(waiting_, {}), {}, text);
      return Next::piece;
    }
    if (!is_over_) return Next::nothing;
    end("rollout_ended");
    return Next::ended;
  }

  DeploymentReader& reader_;
  ApiContext& api_;
  const std::string service_;
  std::string waiting_, last_;
  bool is_over_ = false;
  Executor::TimerId timer_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

void follow_deployment(DeploymentReader& reader, ApiContext& api, HttpExchange& exchange, std::string service,
                       FollowedStream::Format format, const Caller& caller) {
  api.streams.add(std::make_unique<DeploymentStream>(reader, api, exchange, std::move(service), format),
                  caller);
}

}  // namespace p2p
