#include "deploy/machine/boot_check.hpp"

#include <utility>

#include "hosting/service_loader.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds boot_check_poll{100};

}  // namespace

BootCheck::BootCheck(DeployContext& node, const DeploymentStore& table, TableConfirmation& confirmation,
                     const ServiceKeeper& keeper, std::function<void()> apply_table)
    : node_(node),
      table_(table),
      confirmation_(confirmation),
      keeper_(keeper),
      apply_table_(std::move(apply_table)),
      phase_(node.leadership.is_networked() ? Phase::asking : Phase::over) {
  node.loader.defers_start = [this, alive = std::weak_ptr(alive_)](const std::string& folder) {
    if (alive.expired()) return false;
    deferred_.erase(folder);
    return must_wait(folder) && deferred_.insert(folder).second;
  };
}

void BootCheck::start() {
  if (deadline_) return;
  deadline_ = node_.clock.now() + longest_question;
  if (table_.snapshot().services().empty()) phase_ = Phase::over;
  advance();
}

bool BootCheck::has_answer() const {
  return confirmation_.is_confirmed() || node_.leadership.check_may_write().has_value();
}

bool BootCheck::must_wait(const std::string& folder) const {
  if (phase_ == Phase::asking) return keeper_.has_installed(folder);
  return phase_ == Phase::replacing && keeper_.has_outdated_files(folder);
}

void BootCheck::advance() {
  if (node_.is_stopping) return;
  const Instant now = node_.clock.now();
  if (phase_ == Phase::asking && (has_answer() || now >= deadline_)) {
    if (!has_answer() && !deferred_.empty())
      node_.log.info(
          "Deploy",
          "no coordinator has responded within {} s, so the deployed services start in the versions "
          "that this node has",
          longest_question.count());
    phase_ = Phase::replacing;
    deadline_ = now + longest_replacement;
    apply_table_();
  }
  if (phase_ == Phase::asking) confirmation_.ask();
  if (phase_ == Phase::replacing && now >= deadline_) phase_ = Phase::over;
  for (const std::string& folder : std::set(deferred_)) {
    if (must_wait(folder)) continue;
    deferred_.erase(folder);
    if (!keeper_.has_requested_load(folder)) node_.loader.force_load(folder);
  }
  if (phase_ == Phase::over) return;
  node_.loop.post_at(now + boot_check_poll, [this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) advance();
  });
}

}  // namespace p2p
