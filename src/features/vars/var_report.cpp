#include "vars/var_report.hpp"

#include <algorithm>

#include "model/documents/fields.hpp"

namespace p2p {

bool VarReport::may_read(const VarEntries& entries) const {
  return is_busy || std::ranges::any_of(uses, [&](const Use& use) {
           return std::ranges::count(entries, use.name, &VarEntry::name) > 0;
         });
}

bool may_read_vars(const std::string& machine, const VarEntries& entries, const VarReports& reports) {
  const auto found = reports.find(machine);
  return found != reports.end() && found->second && found->second->may_read(entries);
}

constexpr std::array reported_var_use_fields{field<&VarReport::Use::service>("service").required(),
                                             field<&VarReport::Use::name>("name").required(),
                                             field<&VarReport::Use::version>("version").required(),
                                             field<&VarReport::Use::problem>("problem").required(),
                                             field<&VarReport::Use::type>("type").omit_empty(),
                                             field<&VarReport::Use::replaces>("replaces").omit_empty(),
                                             field<&VarReport::Use::is_untried>("untried").omit_empty(),
                                             field<&VarReport::Use::is_running>("running").omit_empty()};
constinit const DocumentType VarReport::Use::document = document_type<Use>(reported_var_use_fields);

constexpr std::array lost_var_fields{field<&VarReport::Lost::key>("key").required(),
                                     field<&VarReport::Lost::stamp>("stamp").required(),
                                     field<&VarReport::Lost::source>("source").omit_empty()};
constinit const DocumentType VarReport::Lost::document = document_type<Lost>(lost_var_fields);

constexpr std::array var_report_fields{field<&VarReport::table_version>("version").required(),
                                       field<&VarReport::newest_stamp>("stamp").required(),
                                       field<&VarReport::is_busy>("busy").required(),
                                       field<&VarReport::has_failed>("failed").required(),
                                       field<&VarReport::note>("note").required(),
                                       field<&VarReport::newer>("newer").required(),
                                       field<&VarReport::uses>("uses").required(),
                                       field<&VarReport::extra_time>("extra_time_ms").omit_empty(),
                                       field<&VarReport::stops_first>("stops_first").omit_empty(),
                                       field<&VarReport::is_about_service>("about_service").omit_empty(),
                                       field<&VarReport::proxy_failure>("proxy_failure").omit_empty(),
                                       field<&VarReport::lost>("lost").omit_empty()};
constinit const DocumentType VarReport::document = document_type<VarReport>(var_report_fields);

Result<VarReport> VarReport::read(const Value& received) {
  constexpr std::size_t max_note = 400;
  constexpr std::int64_t max_stamp = std::int64_t{1} << 42;  // in the year 2109
  Result<VarReport> report = from_response<VarReport>(received);
  if (!report) return fail(Errc::parse_error, "its report on variables is malformed");
  report->newest_stamp = std::min(report->newest_stamp, max_stamp);
  report->extra_time = std::clamp<std::chrono::milliseconds>(report->extra_time, {}, std::chrono::days(1));
  for (std::string* text : {&report->note, &report->proxy_failure})
    if (text->size() > max_note) text->replace(max_note, std::string::npos, "...");
  return report;
}

}  // namespace p2p
