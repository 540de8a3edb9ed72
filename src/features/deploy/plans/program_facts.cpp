#include "deploy/plans/program_facts.hpp"

#include <fmt/ranges.h>

#include "base/text/cut_text.hpp"
#include "framework/program_times.hpp"
#include "hosting/settings/service_toml.hpp"
#include "model/documents/fields.hpp"

namespace p2p {

constexpr std::array program_facts_fields{
    field<&ProgramFacts::has_port>("has_port"),
    field<&ProgramFacts::is_http>("http"),
    field<&ProgramFacts::stops_first>("stops_first"),
    field<&ProgramFacts::relay>("relay").range(0, 65535),
    field<&ProgramFacts::fixed_port>("fixed_port").range(0, 65535),
    field<&ProgramFacts::linger>("linger_ms"),
    field<&ProgramFacts::longest_change>("longest_change_ms"),
    field<&ProgramFacts::release>("release").omit_empty(),
    field<&ProgramFacts::release_timeout>("release_timeout_ms").omit_empty(),
    field<&ProgramFacts::is_unreleased>("unreleased").omit_empty().only_in_storage()};
constinit const DocumentType ProgramFacts::document = document_type<ProgramFacts>(program_facts_fields);

std::optional<ProgramFacts> ProgramFacts::of(std::string_view service_toml) {
  constexpr std::size_t max_shown_command = 200;
  const HostingResult<ServiceSettings> settings = read_service_toml("package", service_toml);
  if (!settings) return std::nullopt;
  const std::optional<ProgramSettings>& program = settings->process.program;
  if (!program) return std::nullopt;
  return ProgramFacts{
      .has_port = program->has_port(),
      .is_http = !program->check_path.empty(),
      .stops_first = settings->reload == ReloadMode::stop_first,
      .relay = program->relay,
      .fixed_port = program->fixed_port,
      .linger = program->linger,
      .longest_change = longest_program_change(*settings),
      .release = cut_text(fmt::format("{}", fmt::join(program->release, " ")), max_shown_command),
      .release_timeout = program->release.empty() ? std::chrono::milliseconds() : program->release_timeout};
}

}  // namespace p2p
