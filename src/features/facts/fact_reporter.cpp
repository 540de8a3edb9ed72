#include "facts/fact_reporter.hpp"

#include <algorithm>
#include <utility>

#include "base/time/backoff.hpp"
#include "facts/fact_report.hpp"

namespace p2p {
namespace {

constexpr Backoff<std::chrono::seconds> report_retries{std::chrono::seconds(1),
                                                       FactReporter::confirm_interval};
constexpr std::uint64_t failures_before_warning = 5;

}  // namespace

void FactReporter::report_in(std::chrono::milliseconds delay) {
  if (is_sending_)
    is_due_ = true;
  else
    schedule(delay);
}

void FactReporter::report(NodeDone done) {
  if (!current_.is_known())
    return done(
        fail(Errc::unavailable, "this node has not collected its facts yet; try again in a few seconds"));
  waiting_.push_back(std::move(done));
  report_in({});
}

void FactReporter::schedule(std::chrono::milliseconds delay) {
  loop_.cancel(timer_);
  timer_ = loop_.post_at(loop_.clock().now() + delay, [this, alive = std::weak_ptr(alive_)] {
    if (alive.expired() || !current_.is_known()) return;
    served_ = std::exchange(waiting_, {});
    send();
  });
}

void FactReporter::send() {
  is_sending_ = true;
  send_(make_fact_report(confirmed_, current_),
        [this, sent = current_](const Result<Value>& response) { take_response(sent, response); });
}

void FactReporter::take_response(const MachineFacts& sent, const Result<Value>& response) {
  if (!response) return end(response);
  const Value& resend = (*response)["resend"];
  if (resend.is_array() && resend.size() == 0) {
    confirmed_ = sent;
    return end(Value::object());
  }
  if (resend.is_array() && prepare_resend(resend)) return send();
  end(fail(Errc::unavailable,
           "the coordinator sent an invalid response to this node's facts; check that both nodes run the "
           "same release"));
}

bool FactReporter::prepare_resend(const Value& names) {
  for (const Value& name : names.as_array()) {
    const std::size_t part = name == Value(MachineFacts::part_names[MachineFacts::packages])
                                 ? MachineFacts::packages
                                 : MachineFacts::general;
    const FactSetPtr before = std::exchange(confirmed_.parts[part], FactSet::empty());
    if (before != nullptr && before->size() == 0) return false;
  }
  return true;
}

void FactReporter::end(const Result<Value>& response) {
  is_sending_ = false;
  const std::chrono::seconds pause = response ? confirm_interval : report_retries.pause(failures_);
  failures_ = response ? 0 : failures_ + 1;
  // A coordinator that is off is visible in `status`.
  if (failures_ == failures_before_warning && response.error().code() != Errc::node_unreachable)
    log_.warn("Facts", "this machine's facts cannot be reported to the coordinator: {}; this node will retry",
              response.error().message());
  schedule(std::exchange(is_due_, false) ? std::chrono::seconds(0) : pause);
  for (NodeDone& done : std::exchange(served_, {})) done(response);
}

}  // namespace p2p
