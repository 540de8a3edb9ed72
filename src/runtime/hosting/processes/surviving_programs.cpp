#include "hosting/processes/surviving_programs.hpp"

#include <filesystem>

#include <unistd.h>

#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/json/json.hpp"
#include "host/service_unit.hpp"
#include "hosting/settings/service_toml.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds unit_end_poll{100}, unit_end_repeat{10'000};
constexpr std::size_t max_program_record = 8 * service_toml_limit;

constexpr std::array program_record_fields{field<&ProgramRecord::slot>("slot").required(),
                                           field<&ProgramRecord::uid>("uid").required(),
                                           field<&ProgramRecord::runner_pid>("runner_pid").required(),
                                           field<&ProgramRecord::cgroup>("cgroup"),
                                           field<&ProgramRecord::host>("host"),
                                           field<&ProgramRecord::port>("port"),
                                           field<&ProgramRecord::service_toml>("service_toml"),

                                           field<&ProgramRecord::content>("content"),
                                           field<&ProgramRecord::program>("program"),
                                           field<&ProgramRecord::environment>("environment"),
                                           field<&ProgramRecord::variables>("variables")};

std::chrono::milliseconds recorded_linger(const std::string& service, const ProgramRecord& record) {
  const ServiceSettings settings =
      read_service_toml(service, record.service_toml).value_or(ServiceSettings());
  return settings.process.program.value_or(ProgramSettings()).linger;
}

}  // namespace

constinit const DocumentType ProgramRecord::document = document_type<ProgramRecord>(program_record_fields);

std::map<std::string, ProgramRecord> SurvivingPrograms::take_over() {
  std::map<std::string, ProgramRecord> serving;
  if (!can_have_units(policy_)) return serving;
  std::error_code error;
  for (std::filesystem::directory_iterator file(launcher::units_folder, error), last; !error && file != last;
       file.increment(error)) {
    const auto unit = launcher::parse_unit_name(file->path().filename().native());
    if (!unit || unit->port != policy_.port) continue;
    const Result<ProgramRecord> record = read(unit->service);
    if (record && record->slot == unit->slot)
      serving.emplace(unit->service, *record);
    else
      end(unit->service, unit->slot, recorded_linger(unit->service, record.value_or(ProgramRecord())));
  }
  if (error && error != std::errc::no_such_file_or_directory)
    log_.error("Hosting", "{}: cannot look for programs that are still running: {}", launcher::units_folder,
               error.message());
  return serving;
}

std::string SurvivingPrograms::path_of(const std::string& service) const {
  return policy_.folder + "/run/" + service + ".program";
}

Result<ProgramRecord> SurvivingPrograms::read(const std::string& service) const {
  return from_stored<ProgramRecord>(
      json::parse(read_text(path_of(service), max_program_record)).value_or(Value()));
}

void SurvivingPrograms::write(const std::string& service, const ProgramRecord& record) {
  if (const auto written =
          write_atomically(path_of(service), json::dump(to_stored(record)), {.is_durable = false});
      !written)
    log_.warn("Hosting", "{}: the node's next start will restart this program: {}", service,
              written.error().message());
}

void SurvivingPrograms::forget(const std::string& service, std::uint32_t slot) {
  if (const auto record = read(service); record && record->slot == slot)
    (void)::unlink(path_of(service).c_str());  // without its unit, it has no effect
}

void SurvivingPrograms::end(const std::string& service, std::uint32_t slot,
                            std::chrono::milliseconds linger) {
  if (is_stopped_) return;
  forget(service, slot);
  stopping_->insert(service);
  await_end({launcher::Verb::end, policy_.port, service, slot}, loop_.clock().now() + linger, false);
}

/// The request is repeated, because the launcher may be away.
void SurvivingPrograms::await_end(const launcher::Request& unit, Instant ask_at, bool has_asked) {
  if (!unit_exists(unit)) {
    stopping_->extract(unit.service);
    if (has_asked)
      tell_launcher({launcher::Verb::show, unit.port, unit.service, unit.slot});  // deletes its files
    return;
  }
  const Instant now = loop_.clock().now();
  if (now >= ask_at) {
    if (!std::exchange(has_asked, true))
      log_.info("Hosting", "{}: stopping {}, which is left from before the node's start", unit.service,
                launcher::names_of(unit).unit);
    ask_launcher(loop_, unit, [&log = log_, unit](const auto& answer) {
      if (!answer && unit_exists(unit))
        log.warn("Hosting", "{}: cannot stop its old version: {}", unit.service, answer.error());
    });
    ask_at = now + unit_end_repeat;
  }
  loop_.post_at(now + unit_end_poll, [weak = weak_from_this(), unit, ask_at, has_asked] {
    if (const auto self = weak.lock()) self->await_end(unit, ask_at, has_asked);
  });
}

bool SurvivingPrograms::must_end() const {
  const std::string script = policy_.python_sdk + "/../end-programs";
  return can_have_units(policy_) &&
         (time_of_end_request() != earlier_end_request_ || ::access(script.c_str(), F_OK) != 0);
}

std::int64_t SurvivingPrograms::time_of_end_request() {
  std::error_code missing;
  return std::filesystem::last_write_time("/run/p2p-admin-end-programs", missing).time_since_epoch().count();
}

}  // namespace p2p
