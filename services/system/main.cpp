// The start and end of the service, and the methods for system information and metrics.
#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "host_facts.hpp"
#include "mounts.hpp"
#include "omit_null.hpp"
#include "parameter_validator.hpp"
#include "run.hpp"
#include "steady.hpp"
#include "systemctl.hpp"

namespace system_service {
namespace {

using namespace p2p;

/// None of the node's secrets is among them.
std::vector<std::string> environment_of_commands() {
  std::vector<std::string> environment;
  for (const char* name : {"PATH", "HOME", "LANG", "TZ", "USER"})
    if (const char* value = std::getenv(name))
      environment.push_back(std::string(name) + '=' + value);  // NOLINT(concurrency-mt-unsafe)
  return environment;
}

}  // namespace

Run::Run()
    : guard_(environment_of_commands()),
      commands_(environment_of_commands(), guard_),
      systemctl_(systemctl_environment(environment_of_commands()), guard_),
      job_pool_(environment_of_commands(), guard_),
      processes_(std::make_shared<Processes>()) {
  info.description = "Reports on this machine, its processes and its services, and runs commands";
  info.domain = "system";
  describe();
}

/// Adds limits to the schemas that the C++ types do not express.
void Run::describe() {
  const auto integer = [](std::int64_t least, std::int64_t most, Value fallback) {
    Value schema{{"type", "integer"}, {"minimum", least}, {"maximum", most}};
    return fallback.is_null() ? schema : std::move(schema.set("default", std::move(fallback)));
  };
  const auto one_of = [](std::initializer_list<Value> words) {
    return Value{{"type", "string"}, {"enum", Value::array(words)}};
  };
  const auto text = [](std::int64_t least, std::int64_t most) {
    return Value{{"type", "string"}, {"minLength", least}, {"maxLength", most}};
  };
  const auto or_null = [](Value schema, std::string_view type) {
    schema.set("type", Value::array({type, "null"})).set("default", nullptr);
    return schema;
  };
  const auto parameter = [](MethodInfo& method, std::string_view name, Value schema) {
    Value properties = method.params_schema["properties"];
    method.params_schema.set("properties", std::move(properties.set(name, std::move(schema))));
  };
  const auto result = [](MethodInfo& method, Value schema) {
    const std::string rule(failed_if(method));  // which is kept there
    method.result_schema = std::move(schema);
    if (!rule.empty()) set_failed_if(method, rule);
  };
  for (MethodInfo& method : declared_methods()) {
    if (method.name == "get_system_metrics") result(method, schema<SystemMetrics>());
    if (method.name.starts_with("execute_")) result(method, schema<CommandResult>());
    if (method.name == "list_processes") result(method, schema<ProcessList>());
    if (method.name == "execute_command") {
      parameter(method, "command", text(1, 8192));
      parameter(method, "timeout",
                Value{{"type", "integer"},
                      {"minimum", 1},
                      {"default", 30},
                      {"description",
                       "the command's time limit in seconds, up to the setting system.execute_timeout_max "
                       "(590 unless changed); if omitted, the timeout that the caller set for the whole call "
                       "applies, or else 30 s"}});
      parameter(method, "working_dir", or_null(text(1, 4096), "string"));
    } else if (method.name == "list_processes") {
      parameter(method, "filter_name", or_null(text(1, 255), "string"));
      parameter(method, "limit", integer(1, 5000, 1000));
      parameter(method, "sort", one_of({"cpu", "memory", "pid"}).set("default", "pid"));
    } else if (method.name == "get_process_info") {
      parameter(method, "pid", integer(1, max_pid, {}));
    } else if (method.name == "terminate_process") {
      parameter(method, "pid", integer(1, max_pid, {}));
      parameter(method, "grace", integer(0, 30, 5));
    } else if (method.name == "read_log") {
      parameter(method, "level", one_of({"trace", "debug", "info", "warn", "error"}).set("default", "trace"));
      parameter(method, "tail", integer(0, 10'000, 100));
    } else if (method.name == "read_activity") {
      parameter(method, "steps", integer(1, 360, 360));
      parameter(method, "width", integer(1, 360, 1));
    } else if (method.name == "read_journal") {
      parameter(method, "tail", integer(0, 10'000, 100));
    } else if (method.name == "read_audit" || method.name == "read_calls") {
      parameter(method, "limit", integer(1, 1000, 100));
    } else if (method.name == "list_services") {
      parameter(method, "pattern", text(1, 255).set("default", "*.service"));
      parameter(method, "limit", integer(1, 1000, 500));
    } else if (method.name == "service_action") {
      parameter(method, "service_name", text(1, 255).set("pattern", R"(^(?!-)[A-Za-z0-9@._:\\-]{1,255}$)"));
      parameter(method, "action",
                one_of({"start", "stop", "restart", "reload", "enable", "disable", "status"}));
    }
  }
}

void Run::read_config() {
  std::vector<std::string> warnings;
  settings_ = read_settings(config, warnings);
  for (const std::string& warning : warnings) logger.warning("{}", warning);
  sampler_.set_interval_ms(settings_.sample_interval_ms);
}

Task<> Run::initialize() {
  read_config();
  // Metrics that the node and Prometheus read without a call.
  sampler_.on_sample([cpu = gauge("cpu_percent_hundredths"), memory = gauge("memory_percent_hundredths"),
                      at = gauge("sampled_at_monotonic_ms")](const Sample& sample) mutable {
    cpu.set(std::llround(sample.metrics.cpu_percent * 100));
    memory.set(std::llround(sample.metrics.memory_percent * 100));
    at.set(sample.at_ns / ns_per_ms);
  });
  sampler_.start();
  try {
    co_await refresh_disks();  // so that the first get_system_info is complete
  } catch (const Error& error) {
    logger.warning("disk usage is not available yet: {}; it is measured again every 30 s", error.message());
  }
  report_load();
  every("disk usage", 30_s, &Run::refresh_disks);
  every("sampler", 5_s, &Run::check_sampler);
  every("readers of commands", 5_s, &Run::wake_command_readers);
}

Task<> Run::config_changed() {
  read_config();
  co_return;
}

Task<> Run::cleanup() {
  sampler_.stop();
  commands_.stop_all();
  systemctl_.stop_all();
  job_pool_.stop_all();
  try {
    while (commands_.running() + systemctl_.running() + job_pool_.running() > 0) co_await sleep(10_ms);
  } catch (const Error&) {
    // The pools' destructors kill them.
    logger.warning("the system service is stopping and kills the commands that are still running");
  }
}

// ---------------------------------------------------------------- system information and metrics

Task<SystemInfo> Run::get_system_info() {
  SystemInfo facts = co_await run_blocking([] { return read_host_facts(); });
  const Sample sample = sampler_.newest();
  facts.cpu_count = static_cast<std::int64_t>(sample.metrics.cpu_percent_per_core.size());
  facts.memory_total = sample.metrics.memory.total;
  facts.boot_time = sample.boot_time;
  facts.disk_usage = disks_.usage();
  facts.stale_mounts = disks_.stale_mounts();
  facts.node_id = node_id();
  facts.node_version = node_version();
  facts.timestamp = timestamp();
  co_return facts;
}

Value Run::get_system_metrics() {
  Sample sample = sampler_.newest();
  SystemMetrics& metrics = sample.metrics;
  metrics.timestamp = timestamp();
  metrics.sample_age_ms = (steady_ns() - sample.at_ns) / ns_per_ms;
  metrics.node_id = node_id();
  metrics.limits = limits_;
  (void)is_sampler_late(metrics.sample_age_ms);
  return omit_null(to_value(metrics), "limits");
}

Task<Value> Run::health_check() {
  Value health = co_await BaseService::health_check();
  if (is_sampler_late(sample_age_ms()))
    health.set("status", "degraded").set("reason", "system metrics are outdated");
  co_return health;
}

std::int64_t Run::sample_age_ms() const { return (steady_ns() - sampler_.newest().at_ns) / ns_per_ms; }

bool Run::is_sampler_late(std::int64_t age_ms) {
  const SampleAge::Status status = sample_age_.update(age_ms, sampler_.interval_ms());
  if (status == SampleAge::Status::newly_late)
    logger.warning(
        "system metrics are not updated: the last sample is {} ms old, but one is due every {} ms; the "
        "machine may be overloaded",
        age_ms, sampler_.interval_ms());
  return status != SampleAge::Status::fresh;
}

/// Detects a sampler that hangs even when no method asks for metrics.
Task<> Run::check_sampler() {
  (void)is_sampler_late(sample_age_ms());
  report_load();
  co_return;
}

void set_load_listener(BaseService& system, LoadListener listener) {
  static_cast<Run&>(system).set_load_listener(std::move(listener));
}

void Run::report_load() const {
  if (!load_listener_) return;
  const Sample sample = sampler_.newest();
  load_listener_({.read_at = std::chrono::nanoseconds(sample.at_ns),
                  .cpu_busy = sample.cpu.busy,
                  .cpu_total = sample.cpu.all,
                  .memory_percent = sample.metrics.memory_percent,
                  .disk_io = sample.metrics.disk_io,
                  .network_io = sample.metrics.network_io,
                  .disks = disks_.usage()});
}

/// Each mount has two seconds: the wait starts again with each result and ends when no query is pending.
Task<> Run::refresh_disks() {
  struct Found {
    std::vector<std::string> mounts;
    std::optional<Limits> limits;
  };
  Found found = co_await run_blocking([] { return Found{read_real_mounts(), read_limits()}; });
  limits_ = found.limits;
  disks_.begin_round(found.mounts);
  while (disks_.try_add_worker()) spawn("disk usage", [this] { return query_mounts(); });
  std::size_t completed = disks_.completed_queries();
  Duration waited, step = 1_ms;
  while (disks_.is_waiting() && waited < 2_s) {
    co_await sleep(step);
    waited.ns += step.ns;
    step.ns = std::min(2 * step.ns, (256_ms).ns);
    if (disks_.completed_queries() != std::exchange(completed, disks_.completed_queries())) waited = {};
  }
  disks_.end_round();
}

Task<> Run::query_mounts() {
  struct Leaving {
    DiskUsage& disks;
    ~Leaving() { disks.remove_worker(); }
  } leaving{disks_};
  while (std::optional<std::string> mount = disks_.next_mount()) {
    try {
      disks_.set_space(*mount, co_await run_blocking([name = *mount] { return read_disk_space(name); }));
    } catch (...) {
      disks_.cancel_query(*mount);
      throw;
    }
  }
}

}  // namespace system_service

EXPORT_SERVICE(system_service::Run)
