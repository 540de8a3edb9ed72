#include "jobs/restarts/restart_checks.hpp"

#include <sstream>

#include <fmt/format.h>
#include <unistd.h>

#include "config/live_config.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "jobs/kinds/upgrade_command.hpp"
#include "model/value_text.hpp"

namespace p2p {

extern const char* const restart_check_script[][2];

namespace {

constexpr std::chrono::milliseconds time_for_restart_check{15'000};
constexpr PeerRoute restart_forecast_route{.verb = "POST",
                                           .pattern = "/peer/jobs/restart-check",
                                           .scope = "admin:nodes",
                                           .timeout = time_for_restart_check + std::chrono::seconds(2)};

std::vector<std::string> forecast_warnings(const std::vector<FanOutRow>& rows) {
  std::map<std::string, std::vector<std::string>> by_text;
  for (const FanOutRow& row : rows) {
    by_text[row.error ? "could not be checked: " + row.error->message() : text_in(row.result["forecast"])]
        .push_back(row.node);
    std::istringstream lines(text_in(row.result["rollback"]));
    for (std::string line; std::getline(lines, line);) by_text[line].push_back(row.node);
  }
  std::vector<std::string> warnings;
  for (const auto& [text, nodes] : by_text)
    if (!text.empty()) warnings.push_back(names_text(nodes, nodes.size()) + ": " + text);
  return warnings;
}

}  // namespace

RestartChecks::RestartChecks(JobsContext& node, CommandTasks& tasks, RunningJobs running_jobs)
    : node_(node), tasks_(tasks), running_jobs_(std::move(running_jobs)) {
  node.peers.handle(restart_forecast_route, [this](const PeerCall& call, NodeDone reply) {
    forecast_own(call.body, std::move(reply));
  });
}

/// The locks are read last, as close to the restart as possible.
void RestartChecks::check(bool is_reboot, RestartOptions options, std::function<void(RestartVerdict)> done) {
  const system_service::DetachedOrder order{
      .job = fmt::format("check {}", node_.random.next()),
      .user = "root",
      .command = fmt::format("set -- {} {}\n{}", is_reboot ? "machine" : "node", ::getpid(),
                             restart_check_script[0][1]),
      .timeout_ms = time_for_restart_check.count()};
  const auto judge = [this, is_reboot, options, done = std::move(done)](const std::string& mistake,
                                                                        const Value& ended) {
    if (ended["started"] == Value(false))
      return done(
          {RestartVerdict::Kind::refuse,
           fmt::format("{} needs root: {}", is_reboot ? "a reboot" : "an upgrade", failure_of_step(ended))});
    RestartFindings found{.jobs = running_jobs_(is_reboot)};
    if (!mistake.empty()) found.refusals.push_back("its settings have an error (" + mistake + ')');
    if (ended["status"] != Value("done")) found.error = failure_of_step(ended);
    found.add_lines(text_in(ended["output"]));
    done(found.verdict(options));
  };
  node_.live_config.check([this, alive = std::weak_ptr(alive_), order, judge](const std::string& mistake) {
    if (!alive.expired()) tasks_.run(order, std::bind_front(judge, mistake));
  });
}

void RestartChecks::forecast_own(const Value& question, NodeDone done) {
  const bool is_needed = question["if_needed"] != Value(true) || !node_.fact_source->reboot_reason().empty();
  check(question["reboot"] == Value(true), RestartOptions::of(question),
        [this, is_needed, packages = question["rollback"],
         reply = std::make_shared<NodeDone>(std::move(done))](const RestartVerdict& verdict) {
          Value response{{"forecast", is_needed || verdict.awaits_packages ? verdict.forecast() : ""}};
          if (!packages.is_array()) return (*reply)(std::move(response));
          preview_rollback(packages, std::move(response), std::move(*reply));
        });
}

void RestartChecks::preview_rollback(const Value& packages, Value response, NodeDone done) {
  UpgradeJob preview{.action = "preview"};
  for (const Value& hash : packages.as_array()) {
    if (!is_sha256_text(text_in(hash)))
      return done(fail(Errc::invalid_params, "rollback: expected SHA-256 hashes"));
    preview.packages.push_back(text_in(hash));
  }
  const system_service::DetachedOrder order{.job = fmt::format("preview {}", node_.random.next()),
                                            .user = "root",
                                            .command = command_of_upgrade(preview),
                                            .timeout_ms = time_for_restart_check.count()};
  tasks_.run(order, [response = std::move(response),
                     reply = std::make_shared<NodeDone>(std::move(done))](const Value& ended) {
    if (ended["started"] == Value(false)) return (*reply)(response);  // the forecast has the cause
    const std::string found =
        ended["status"] == Value("done")
            ? text_in(ended["output"])
            : "what the earlier release would lack could not be checked: " + failure_of_step(ended);
    (*reply)(Value(response).set("rollback", found));
  });
}

void RestartChecks::forecast(const JobRecord& plan, Warnings done) {
  const JobTraits traits = traits_of(plan.spec);
  Value question = RestartOptions::of(plan.spec).to_value();
  question.set("reboot", traits.reboots).set("if_needed", traits.reboots_if_needed_now);
  if (traits.downgrades)
    question.set("rollback", string_array(std::get<UpgradeJob>(plan.spec.work).packages));
  std::vector<std::string> nodes;
  for (const JobNode& node : plan.nodes)
    if (!node.has_ended() && !node.is_awaited()) nodes.push_back(node.id);
  if (nodes.empty()) return done({});
  fan_out(
      node_.loop, std::move(nodes), Peers::request_rules,
      [this, question](std::size_t, const std::string& id, NodeDone reply) {
        if (id == node_.facts.node_id) return forecast_own(question, std::move(reply));
        node_.peers.request(restart_forecast_route, {.node = id, .body = question}, std::move(reply));
      },
      [done = std::move(done)](const std::vector<FanOutRow>& rows) { done(forecast_warnings(rows)); });
}

}  // namespace p2p
