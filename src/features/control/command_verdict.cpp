#include "control/command_verdict.hpp"

#include <memory>
#include <utility>

#include "base/secrets/known_secrets.hpp"
#include "framework/health_checker.hpp"
#include "framework/service_registry.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// A service may need a moment after its start, for example to connect to its database.
constexpr std::chrono::seconds time_to_pass_check{15};
constexpr std::chrono::milliseconds pause_between_checks{250};

/// Each waiting step keeps it alive.
class CommandVerdict : public std::enable_shared_from_this<CommandVerdict> {
 public:
  CommandVerdict(NodeContext& node, std::string service, std::chrono::milliseconds limit, NodeDone done)
      : node_(node), service_(std::move(service)), deadline_(began_ + limit), done_(std::move(done)) {}

  void begin(ServiceAction action, Result<Value> result) {
    if (!result || action == ServiceAction::disable) return conclude(std::move(result));
    document_ = *std::move(result);
    started_at_ = node_.clock.now();
    check();
  }

 private:
  void check() {
    node_.health.check(service_,
                       [self = shared_from_this()](const Result<void>& passed) { self->take(passed); });
  }

  /// A check that only warns has passed too.
  void take(const Result<void>& passed) {
    if (passed || node_.health.has_passed(service_)) return conclude(std::move(document_));
    const Instant now = node_.clock.now();
    const bool is_warming_up = node_.health.is_warming_up(service_);
    if (!node_.is_stopping && now < deadline_ && (is_warming_up || now - started_at_ < time_to_pass_check)) {
      node_.loop.post_at(now + pause_between_checks, [self = shared_from_this()] { self->check(); });
      return;
    }
    const ServiceSlot* const slot = node_.services.find(service_);
    const SecretScope secrets(slot == nullptr ? service_ : slot->folder);
    conclude(fail(Errc::unavailable, service_ + " has started, but " +
                                         (is_warming_up ? "is still warming up: " : "does not work: ") +
                                         first_line(node_.log.masked(passed.error().message()))));
  }

  void conclude(Result<Value> result) {
    if (const std::string loss = node_.services.versions().kill_since(service_, began_); !loss.empty()) {
      const Error error =
          result ? Error(Errc::conflict, service_ + " is " + string_or_empty((*result)["status"]))
                 : result.error();
      return done_(fail(error.code(), error.message() + "; before that, " + loss, error.detail()));
    }
    if (Value row = result ? node_.view.local_service(service_) : Value(); !row.is_null())
      result = std::move(row);
    done_(std::move(result));
  }

  NodeContext& node_;
  const std::string service_;
  const Instant began_ = node_.clock.now(), deadline_;
  Instant started_at_{};
  Value document_;
  NodeDone done_;
};

}  // namespace

ServiceActions::Done judged_command(NodeContext& node, ServiceAction action, std::string service,
                                    std::chrono::milliseconds limit, NodeDone done) {
  auto verdict = std::make_shared<CommandVerdict>(node, std::move(service), limit, std::move(done));
  // The action may end in the middle of a change of the registry.
  return [&node, action, verdict = std::move(verdict)](Result<Value> result) {
    node.loop.post([action, verdict, result = std::move(result)]() mutable {
      verdict->begin(action, std::move(result));
    });
  };
}

}  // namespace p2p
