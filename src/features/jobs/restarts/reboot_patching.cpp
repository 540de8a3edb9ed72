// Reboot: the phase in which a patch job installs updates. The program's output joins the record, to outlast the reboot.
#include <p2p/detail/attachment.hpp>

#include "jobs/planning/job_request.hpp"
#include "jobs/restarts/reboot.hpp"

namespace p2p {

void Reboot::start_patch(const Order& order) {
  const auto not_run = [this](const std::string& why) {
    end(Value{{"status", is_cancelled_ ? "cancelled" : "failed"}, {"started", false}, {"error", why}});
  };
  enter(Phase::patching, {}, [this, order, not_run](const Result<void>& saved) {
    if (!saved) return not_run("the patch cannot be recorded: " + saved.error().message());
    if (is_cancelled_) return not_run("cancelled");
    is_busy_ = true;
    machine_.start_patch(order, [this, not_run](const Result<Value>& started) {
      is_busy_ = false;
      started ? step() : not_run("a patch needs root: " + started.error().message());
    });
  });
}

/// After other errors than a missing program, the next step reads again.
void Reboot::follow_patch() {
  if (is_cancelled_) machine_.stop_patch(record_.job);
  is_busy_ = true;
  machine_.read_patch(record_.job, record_.patch_read, [this](const Result<Value>& item) {
    is_busy_ = false;
    if (!item && (item.error().code() == Errc::not_found || elapsed_ms() >= record_.limit_ms))
      finish_patch(
          Value{{"status", "failed"},
                {"error", "the patch was interrupted, so packages may have changed without a report: " +
                              item.error().message()}});
    if (!item) return;
    const std::uint64_t before = record_.patch_read;
    add_patch_output(*item);
    if (const Value& ended = (*item)["ended"]; ended.is_object()) return finish_patch(ended);
    record_.patch_read == before ? step() : enter(Phase::patching, {});
  });
}

void Reboot::add_patch_output(const Value& item) {
  const std::string bytes = text_in(item[detail::attachment_member]);
  if (record_.output.size() + bytes.size() <= max_output) record_.output += bytes;
  record_.patch_read = std::max(record_.patch_read, unsigned_in(item["next"]));
}

void Reboot::finish_patch(const Value& ended) {
  const bool is_whole = record_.output.size() == record_.patch_read;
  if (!record_.output.empty() && !record_.output.ends_with('\n')) record_.output += '\n';
  const bool is_explained = record_.output.contains("stopped; ");  // the program's last line after a signal
  if (!is_whole || (!is_explained && ended["return_code"].is_null() && ended["started"] != Value(false)))
    record_.output += "incomplete report: see /var/log/p2p_admin-patch.log on the machine\n";
  if (ended["status"] != Value("done")) return end(ended);
  if (!is_whole)
    return end(Value{{"status", "failed"},
                     {"error", "patched, but a part of the report is lost; use `jobs retry`"}});
  time_for_reboot_ = std::chrono::milliseconds(unsigned_in(record_.patch["reboot_timeout_ms"]));
  wait_until_ = clock_.now() + time_for_reboot_;
  record_.limit_ms = elapsed_ms() + time_for_reboot_.count();
  if (record_.patch["reboot"] == Value(true)) return reboot_if_needed();
  const std::string reason = machine_.reboot_reason(),
                    line = reason.empty() ? "" : "a reboot is still needed: " + reason;
  if (record_.check.empty()) return end(ended, line);
  if (record_.is_unchecked) machine_.set_drained(true);
  enter(Phase::checking, line);
}

}  // namespace p2p
