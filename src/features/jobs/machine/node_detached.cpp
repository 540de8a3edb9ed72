#include "jobs/machine/node_detached.hpp"

#include <unistd.h>

#include "base/files/read_text.hpp"
#include "base/threads/pool_job.hpp"
#include "framework/service_registry.hpp"
#include "service_layer/node_view.hpp"

namespace p2p {
namespace {

std::string patch_task(const std::string& job) { return "patch " + job; }

system_service::DetachedOrder patch_command(const system_service::DetachedOrder& order, std::string task) {
  std::string command = "exec p2p_admin __patch";
  for (const std::string option : {"security", "preview"})
    if (order.patch[option] == Value(true)) command += " --" + option;
  return {.job = std::move(task),
          .user = "root",
          .command = std::move(command),
          .timeout_ms = order.timeout_ms,
          .credential = order.credential,
          .by = order.by};
}

}  // namespace

NodeDetached::NodeDetached(JobsContext& node, std::function<std::vector<std::string>()> jobs_in_node)
    : node_(node),
      reboot_file_(node.home + "/reboot.json"),
      tasks_(node.loop, node.channels, node.state, node.home + "/commands"),
      checks_(node, tasks_,
              [this, jobs_in_node = std::move(jobs_in_node)](bool is_reboot) {
                std::vector<std::string> jobs = jobs_in_node();
                if (is_reboot) std::ranges::move(owners_.running_jobs(), std::back_inserter(jobs));
                return jobs;
              }),
      reboot_(node.clock, machine(), saved_reboot()) {
  node.loop.post([this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) reboot_.resume();
  });
}

Reboot::Machine NodeDetached::machine() {
  const std::string boot_id = read_text("/proc/sys/kernel/random/boot_id");
  return {
      .boot_id = boot_id.substr(0, boot_id.find('\n')),
      .has_systemd = ::access("/run/systemd/system/", F_OK) == 0,  // see sd_booted(3)
      .reboot_reason = [this] { return node_.fact_source->reboot_reason(); },
      .is_drained =
          [this] { return node_.view.health()["state"] == Value("draining") || node_.drain->is_moving(); },
      .set_drained =
          [this](bool is_drained) {
            if (!node_.is_stopping) node_.drain->set_drained(is_drained);
          },
      .running_calls = [this] { return node_.view.running_calls(); },
      .run =
          [this](const std::string& command, std::chrono::milliseconds limit,
                 std::function<void(Value)> done) {
            reboot_step_ = "reboot " + std::to_string(node_.random.next());
            tasks_.run({.job = reboot_step_, .user = "root", .command = command, .timeout_ms = limit.count()},
                       std::move(done));
          },
      .stop_command = [this] { tasks_.stop(reboot_step_, [](const Result<Value>&) {}); },
      .save = std::bind_front(&NodeDetached::save_reboot, this),
      .on_progress = [this] { answer_readers(); },
      .is_revoked =
          [this](const Value& credential) {
            return node_.peers.revocations().is_revoked(TokenOrigin::read(credential));
          },
      .check_restart = std::bind_front(&RestartChecks::check, &checks_, true),
      .start_patch =
          [this](const Reboot::Order& order, Reply done) {
            tasks_.start(patch_command(order, patch_task(order.job)), std::move(done));
          },
      .read_patch = std::bind_front(&NodeDetached::read_patch, this),
      .stop_patch =
          [this](const std::string& job) { tasks_.stop(patch_task(job), [](const Result<Value>&) {}); },
      .kernel_warning = [this] { return node_.fact_source->kernel_warning(); },
      .drain_after_moves = [this](const auto& options) { node_.drain->drain_after_moves(options); },
      .moves = [this] { return node_.drain->moves(); },
      .drain_status = [this] { return node_.drain->drain_status(); },
      .stop_programs =
          [this](const auto& done) {
            node_.services.program_shutdown().stop_programs([this, done] {
              if (!node_.is_stopping) done();
            });
          },
      .resume_programs = [this] { node_.services.program_shutdown().resume_programs(); },
      .kills_since = [this](Instant since) { return node_.services.versions().kills_since(since); }};
}

/// Whoever sees the end of the patch also sees the new facts.
void NodeDetached::read_patch(const std::string& job, std::uint64_t after, Reply done) {
  constexpr std::size_t bytes_per_read = std::size_t{256} << 10;
  tasks_.read(patch_task(job), after, bytes_per_read,
              [this, done = std::move(done)](const Result<Value>& item) {
                if (node_.is_stopping) return;  // its next start continues
                if (!item || (*item)["ended"].is_null()) return done(item);
                node_.fact_source->refresh_facts([alive = std::weak_ptr(alive_), done, item] {
                  if (!alive.expired()) done(item);
                });
              });
}

void NodeDetached::check_restart(const Value& options, Reply done) {
  checks_.check(false, RestartOptions::of(options), [done = std::move(done)](const RestartVerdict& verdict) {
    if (verdict.kind == RestartVerdict::Kind::proceed) return done(Value(verdict.text));
    done(verdict.kind == RestartVerdict::Kind::wait
             ? fail(Errc::overloaded, verdict.text, Value{{"reason", "locked"}})
             : fail(Errc::conflict, verdict.text));
  });
}

Value NodeDetached::saved_reboot() const {
  const Result<Secret> text = node_.state.read(reboot_file_);
  const Result<Value> record = text ? json::parse(text->reveal()) : fail(text.error());
  if (!record && record.error().code() != Errc::not_found)
    node_.log.error("Jobs",
                    "the record of the last reboot (reboot.json) cannot be read: {}; if a reboot job was "
                    "running, check yourself that this machine has rebooted and is healthy",
                    record.error().message());
  return record.value_or(Value());
}

void NodeDetached::save_reboot(const Value& record, std::function<void(Result<void>)> done) {
  run_on_pool(
      node_.loop, alive_,
      [&state = node_.state, file = reboot_file_, text = json::dump(record)] {
        return state.write(file, text);
      },
      [this, done = std::move(done)](const Result<void>& saved) {
        if (!saved) node_.log.error("Jobs", "the reboot cannot be recorded: {}", saved.error().message());
        done(saved);
      });
}

void NodeDetached::tick() {
  tasks_.tick();
  owners_.tick();
  if (!node_.is_stopping) reboot_.step();
  answer_readers();
}

void NodeDetached::answer_readers() {
  for (const auto& answer : std::exchange(readers_, {})) answer();
}

bool NodeDetached::knows(const std::string& job) const { return reboot_.knows(job) || tasks_.knows(job); }

void NodeDetached::start(system_service::DetachedOrder order, Reply done) {
  if (!order.patch.is_null() && order.is_by_rule)
    return done(fail(Errc::forbidden, "patch: requires the admin role"));
  if (std::as_const(order.patch)["preview"] == Value(true)) order = patch_command(order, order.job);
  if (order.reboot.is_null() && order.patch.is_null()) {
    owners_.add(order.job, order.credential);
    TaskService service;
    if (!order.service.empty() && order.is_by_rule)
      service.owned_services = node_.peers.rights().owned_services(order.by, node_.peers.self());
    return tasks_.start(order, std::move(done), std::move(service));
  }
  const Result<void> started = reboot_.start(order);
  done(started ? Result<Value>() : fail(started.error()));
}

void NodeDetached::read(const std::string& job, std::uint64_t after, std::size_t max_bytes, Reply done) {
  if (!reboot_.knows(job))
    return tasks_.read(job, after, max_bytes, [this, job, done = std::move(done)](Result<Value> item) {
      if (item && std::as_const(*item)["ended"].is_object()) owners_.note_end(job);
      done(std::move(item));
    });
  const Value item = reboot_.read(after);
  if (max_bytes == 0 || item["chunks"].size() > 0 || !item["ended"].is_null()) return done(item);
  readers_.emplace_back([this, job, after, done = std::move(done)] { read(job, after, 0, done); });
}

void NodeDetached::stop(const std::string& job, Reply done) {
  reboot_.knows(job) ? done(Value(reboot_.cancel())) : tasks_.stop(job, std::move(done));
}

void NodeDetached::release(const std::string& job) {
  owners_.remove(job);
  if (reboot_.knows(job)) reboot_.release();
  tasks_.release(reboot_.knows(job) ? patch_task(job) : job);
}

}  // namespace p2p
