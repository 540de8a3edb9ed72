#include "config/live_config.hpp"

#include "base/threads/pool_job.hpp"
#include "net/processes/systemd.hpp"

namespace p2p {
namespace {

std::string place_of_mistake(const Error& error) {
  const Value& all = error.detail()["errors"];
  if (all.size() == 0 || !all[0]["pointer"].is_string()) return "see the node's log";
  return all[0]["pointer"].as_string() +
         (all.size() == 1 ? "" : " and " + std::to_string(all.size() - 1) + " more");
}

}  // namespace

void LiveConfig::reload() {
  if (!read_) return;
  reload_pending_ = reading_;
  if (reading_) return;
  reading_ = true;
  run_on_pool(loop_, alive_, read_, [this](Result<Config> reloaded) { on_read(std::move(reloaded)); });
}

void LiveConfig::tick() {
  if (refusal_.empty() || reading_) return;
  reading_ = true;
  run_on_pool(loop_, alive_, read_, [this](const Result<Config>& checked) { on_checked(checked); });
}

void LiveConfig::check(const std::function<void(const std::string&)>& done) {
  if (!read_) return done({});
  if (std::exchange(reading_, true)) {
    loop_.post_at(loop_.clock().now() + std::chrono::milliseconds(50),
                  [this, alive = std::weak_ptr(alive_), done] {
                    if (!alive.expired()) check(done);
                  });
    return;
  }
  run_on_pool(loop_, alive_, read_, [this, done](const Result<Config>& checked) {
    reading_ = false;
    if (reload_pending_) reload();
    done(checked ? std::string() : place_of_mistake(checked.error()));
  });
}

void LiveConfig::on_checked(const Result<Config>& checked) {
  reading_ = false;
  refusal_ = checked ? std::string() : place_of_mistake(checked.error());
  if (reload_pending_) return reload();
  if (checked)
    log_.info("Config", "the configuration no longer has errors; send SIGHUP to the node to apply it");
}

void LiveConfig::on_read(Result<Config> reloaded) {
  reading_ = false;
  refusal_ = reloaded ? std::string() : place_of_mistake(reloaded.error());
  if (reloaded) {
    for (const std::string& note : reloaded->warnings) log_.warn("Config", "{}", note);
    const std::vector<ConfigChange> changes = apply_changes(config_, *std::move(reloaded));
    if (apply_) apply_(changes);
    log_changes(changes);
  } else {
    for (const std::string& mistake : config_errors(reloaded.error())) log_.error("Config", "{}", mistake);
    log_.error("Config",
               "reload: the new configuration has errors, so the old one stays in effect; correct the "
               "errors and send SIGHUP to the node");
  }
  if (reload_pending_) return reload();
  report_to_systemd();
}

/// packaging/reload waits for this text to change, and takes the result of `systemctl reload` from its last word.
void LiveConfig::report_to_systemd() {
  const std::string result =
      refusal_.empty() ? "succeeded"
                       : "failed (" + escape_control(refusal_) + "); the old settings stay in effect";
  notify_systemd(config_.notify_socket, fmt::format("STATUS=reload {} {}", ++reloads_, result));
}

void LiveConfig::log_changes(const std::vector<ConfigChange>& changes) const {
  if (changes.empty()) log_.info("Config", "reload: no changes");
  for (const ConfigChange& change : changes)
    if (change.applied)
      log_.info("Config", "reload: {} changed to {}, was {} ({})", change.key->name, change.to, change.from,
                origin_of(config_, *change.key));
    else
      log_.warn("Config", "reload: {} changed to {}, but stays {} until the node is restarted",
                change.key->name, change.to, change.from);
}

std::vector<std::string> config_errors(const Error& error) {
  std::vector<std::string> lines;
  const Value& all = error.detail()["errors"];
  if (all.is_array())
    for (const Value& entry : all.as_array())
      lines.push_back(entry["pointer"].as_string() + ": " + entry["detail"].as_string());
  if (lines.empty()) lines.push_back(error.message());
  return lines;
}

}  // namespace p2p
