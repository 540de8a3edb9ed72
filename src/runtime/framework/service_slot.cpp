#include "framework/service_slot.hpp"

#include "base/secrets/known_secrets.hpp"
#include "framework/event_handlers.hpp"
#include "framework/viewer_reason.hpp"

namespace p2p {
namespace {

constexpr std::size_t shown_digits = 7;  // of a digest: enough to tell the versions of one service apart

Value names_of(const std::vector<std::string>& names) {
  Value list = Value::array();
  for (const std::string& name : names) list.push_back(name);
  return list;
}

std::string_view reload_mode_name(ReloadMode mode) {
  switch (mode) {
    case ReloadMode::overlap: return "overlap";
    case ReloadMode::stop_first: return "stop-first";
    case ReloadMode::manual: return "manual";
    case ReloadMode::pause: return "pause";
  }
  return "";
}

/// The operator's settings without `config`, which may hold secrets.
Value settings_json(const ServiceSettings& settings, const Generation& generation) {
  Value overridden = Value::object(), switched_off = Value::array();
  for (const MethodEntry* method : generation.methods())
    if (!method->overridden_options.empty())
      overridden.set(method->name, names_of(method->overridden_options));
  for (const auto& [name, method] : settings.methods)
    if (!method.enabled.value_or(true)) switched_off.push_back(name);
  return Value{{"file", settings.file.empty() ? Value() : Value(settings.file)},
               {"reload", reload_mode_name(settings.reload)},
               {"role", role_name(settings.role)},
               {"overridden", std::move(overridden)},
               {"switched_off", std::move(switched_off)}};
}

std::string_view enforcer_name(LimitInForce::By by) {
  switch (by) {
    case LimitInForce::By::kernel: return "kernel";
    case LimitInForce::By::polling: return "polling";
    case LimitInForce::By::nothing: return "nothing";
  }
  return "";
}

Value confinement_json(const Confinement& confinement) {
  Value limits = Value::array();
  for (const LimitInForce& limit : confinement.limits) {
    Value row{{"name", limit.name}, {"value", limit.value}, {"enforced_by", enforcer_name(limit.by)}};
    if (!limit.missing_controller.empty()) row.set("missing_controller", limit.missing_controller);
    limits.push_back(std::move(row));
  }
  Value shown{{"limits", std::move(limits)}};
  if (!confinement.account.empty()) shown.set("account", confinement.account).set("unit", confinement.unit);
  if (!confinement.why_shared.empty()) shown.set("why_shared", confinement.why_shared);
  return shown;
}

Value process_json(const ProgramProcess& process, const ProgramSettings& settings) {
  Value shown{{"pid", process.pid}};
  if (process.port != 0) {
    const std::string host = process.host.contains(':') ? '[' + process.host + ']' : process.host;
    shown.set("address", host + ':' + std::to_string(process.port)).set("port", process.port);
  }
  if (settings.relay != 0) shown.set("relay", settings.relay);
  return shown;
}

}  // namespace

bool ServiceSlot::stops_before(const ServiceSettings& next) const {
  if (running == nullptr) return false;
  return asks_to_stop_before(next) || (has_data && !next.is_stateless) || running->instance().has_hand_over();
}

bool ServiceSlot::asks_to_stop_before(const ServiceSettings& next) const {
  const bool changes_kind = running->program() != nullptr && !next.process.program;
  return next.reload == ReloadMode::stop_first || changes_kind || next.runs_alone() ||
         running->settings().runs_alone();
}

bool ServiceSlot::is_called_by_folder() const noexcept {
  for (const std::unique_ptr<LiveService>* live : {&running, &candidate, &halted})
    if (*live != nullptr) return (*live)->instance().is_called_by_folder();
  return false;
}

std::optional<ProgramListing> ServiceSlot::listing() const {
  if (running == nullptr) return detached;
  const ProgramSettings* const settings = running->program();
  if (settings == nullptr || !settings->has_port() || running->is_unlisted()) return std::nullopt;
  return ProgramListing{running->instance().program().port, settings->relay, !settings->check_path.empty(),
                        running->instance().outlives_node()};
}

const ServiceSlot::Crash* ServiceSlot::crash_of_running_version() const {
  const bool is_same = last_crash != nullptr && running != nullptr &&
                       last_crash->content == running->instance().content_hash() &&
                       last_crash->config == running->settings().config;
  return is_same ? last_crash.get() : nullptr;
}

void ServiceSlot::queue(ServiceOffer offer) {
  if (queued != nullptr) queued->instance->unload();
  queued = std::make_unique<ServiceOffer>(std::move(offer));
}

Value ServiceSlot::describe(std::string_view node_id) const {
  Value entry{{"status", status_name(status)}};
  std::vector<std::string> open, internal;
  if (running != nullptr)
    for (const MethodEntry* method : running->generation()->methods())
      (method->is_public ? open : internal).push_back(method->name);
  if (LiveService* live = running.get()) {
    const ServiceInfo& info = live->info();
    const SecretScope secrets(folder);
    entry.set("info", Value{{"name", service},
                            {"version", info.version},
                            {"description", masked_text(info.description)},
                            {"dependencies", names_of(info.dependencies)},
                            {"exposed_methods", names_of(open)},
                            {"node_id", node_id},
                            {"domain", info.domain},
                            {"metadata", masked_value(info.metadata)}});
    if (live->settings() != ServiceSettings{})
      entry.set("settings", settings_json(live->settings(), *live->generation()));
    entry.set("language", live->instance().language()).set("isolation", live->instance().isolation());
    if (const auto& settings = live->settings().process.program)
      entry.set("process", process_json(live->instance().program(), *settings));
    if (live->instance().isolation() != "builtin")
      entry.set("confinement", confinement_json(live->instance().confinement()));
  }
  entry.set("methods", names_of(open)).set("internal", names_of(internal)).set("folder", folder);
  if (!step.empty()) entry.set("step", step);
  if (activity == Activity::waiting && has_waited_long) entry.set("waits_long", true);
  entry.set("generation", running == nullptr ? std::uint64_t{0} : running->number());
  if (!loaded_at.empty()) entry.set("loaded_at", loaded_at);
  if (status == ServiceStatus::error || (status == ServiceStatus::failed && retry != 0))
    entry.set("retry_at", rfc3339(retry_at));
  if (is_tried_again()) entry.set("retrying", true);
  entry.set("reason", reason ? for_viewers(*reason).to_value() : Value());
  if (!problem.empty()) entry.set("problem", problem);
  if (Value events = subscriptions_of(this); events.size() > 0) entry.set("events", std::move(events));
  if (lease == Lease::awaited) entry.set("problem", step);
  if (lease == Lease::elsewhere) entry.set("standby", true);
  if (running != nullptr ? running->program() != nullptr : is_program) entry.set("kind", "program");
  if (has_page) entry.set("ui", true);
  if (!program.empty()) entry.set("program", program.substr(0, shown_digits));
  Value update;
  if (pending) update.set("pending", true);
  if (update_reason) update.set("reason", for_viewers(*update_reason).to_value());
  if (!update.is_null()) entry.set("update", std::move(update));
  return entry;
}

}  // namespace p2p
