#include "host/program_service.hpp"

#include <filesystem>
#include <utility>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "host/service_host.hpp"

namespace p2p {

ProgramService::ProgramService(const DeclaredService& declared, ServiceHost& its_host)
    : HostedService(declared, its_host) {
  host().on_runner_notification = std::bind_front(&ProgramService::on_runner_notification, this);
}

ProgramService::~ProgramService() { host().on_runner_notification = nullptr; }

void ProgramService::configure(const ServiceSettings& settings, const std::string& content) {
  order_ = {.settings = settings.process.program.value_or(ProgramSettings()),
            .host = host().launch().ports->host(),
            .start_timeout = settings.start,
            .stop_timeout = settings.stop,
            .check_timeout = settings.health.timeout};
  order_.port = order_.settings.fixed_port;
  if (const auto& adopted = host().launch().adopted) order_.host = adopted->host;
  for (const auto& [name, value] : settings.config.as_object())
    order_.variables[name] = value.is_string() ? value.as_string() : json::dump(value);
  // It is stored, so it is too short to confirm a guess of a secret.
  constexpr std::size_t digits = 4;
  version_ = hex(as_text(sha256(content + settings.hash))) +
             hex(as_text(sha256(json::dump(settings.config)))).substr(0, digits);
}

void ProgramService::set_start_limit(std::chrono::milliseconds limit, const std::string& name) {
  order_.start_timeout = limit;
  order_.start_limit = name;
}

Task<> ProgramService::precheck(std::uint16_t own_port) {
  ProgramOrder order = order_;
  if (order.port == own_port) order.port = 0;
  Value params{{"data_dir", host().own_data_dir().value_or(data_dir())},
               {"program", to_value(std::as_const(order))}};
  try {
    (void)co_await request("precheck", std::move(params));
  } catch (const Error& error) {
    host().report_failed_start(error);
    throw;
  }
}

void ProgramService::signal_endpoints_changed(std::int64_t change) {
  if (!host().has_answered_hello()) return;  // it will start with the new files
  reload_.wanted = change;
  host().notify("endpoints_changed", Value{{"change", change}});
}

EndpointsReload ProgramService::endpoints_reload() const {
  return confirms_endpoints_ ? reload_ : EndpointsReload();
}

void ProgramService::watch_traffic(std::chrono::milliseconds time, ServiceInstance::TrafficSeen seen) {
  traffic_seen_ = std::move(seen);
  host().notify("watch_traffic", Value{{"for_ms", time.count()}});
}

void ProgramService::on_runner_notification(std::string_view method, const Value& params) {
  if (method == "endpoints_loaded" && params["change"].kind() == Value::Kind::integer)
    reload_ = {.wanted = reload_.wanted, .loaded = std::min(params["change"].as_int(), reload_.wanted)};
  if (method == "endpoints_failed")
    reload_.problem = program_failure_text(Value{{"message", params["message"]}});
  if (method == "traffic_seen" && traffic_seen_)
    std::exchange(traffic_seen_, {})(program_failure_text(Value{{"message", params["message"]}}));
}

std::string ProgramService::digest_of(const Value& variables) const {
  const std::uint32_t salt = host().unit() == nullptr ? 0 : host().unit()->runner().slot;
  return hex(as_text(sha256(std::to_string(salt) + json::dump(variables))));
}

bool ProgramService::was_started_with(const Value& variables) const {
  const auto& adopted = host().launch().adopted;
  return !adopted || adopted->variables == digest_of(variables);
}

void ProgramService::record_as_serving() const {
  if (port_) host().launch().ports->note_serving(host().launch().folder, version_, *port_);
  if (const auto& write = host().launch().record.write; write && host().unit() != nullptr)
    write(host().unit()->runner(), {order_.host, order_.port, digest_of(config)});
}

Task<> ProgramService::cleanup() {
  if (const auto& forget = host().launch().record.forget; forget && host().unit() != nullptr)
    forget(host().unit()->runner().slot);
  if (host().has_answered_hello()) co_await HostedService::cleanup();
}

void ProgramService::choose_port() {
  const HostLaunch& launch = host().launch();
  Result<ProgramPorts::Claim> port =
      launch.adopted ? launch.ports->keep(launch.adopted->port) : launch.ports->take(launch.folder, version_);
  if (!port) throw Error(port.error());
  port_ = *std::move(port);
  order_.port = *port_;
}

Task<> ProgramService::initialize_process() {
  const HostLaunch& launch = host().launch();
  constexpr Duration pause{10'000'000};
  while (!launch.adopted && launch.stopping_units->contains(launch.folder))
    co_await sleep(pause);  // greet() waits too, but their port must be free before choose_port()
  if (order_.settings.auto_port) choose_port();
  // A server such as gunicorn listens first, and exits when it then cannot load its application.
  constexpr std::chrono::seconds new_version_trial{3};
  if (port_ && order_.settings.check_path.empty() && order_.settings.check_command.empty() &&
      !launch.ports->served_last(launch.folder, version_))
    order_.trial = new_version_trial;
  // Not in the data folder, which would then count as having data.
  order_.crash_dir =
      host().unit() != nullptr
          ? host().unit()->folders().cache + "/crashes"
          : (std::filesystem::path(data_dir()).parent_path().parent_path() / "crashes" / launch.folder)
                .string();
  const Value ready = co_await greet(Value{{"program", to_value(std::as_const(order_))}});
  if (ready["pid"].kind() == Value::Kind::integer) pid_ = ready["pid"].as_int();
  confirms_endpoints_ = ready["confirms_endpoints"] == Value(true);
  // It may have missed a change, or have failed to load one under the previous node.
  if (launch.adopted && order_.settings.endpoints_signal != 0 && reload_.wanted == 0)
    signal_endpoints_changed(EndpointsReload::first_change);
}

}  // namespace p2p
