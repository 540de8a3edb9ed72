#include "jobs/restarts/restart_findings.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <system/text_scan.hpp>

#include "jobs/kinds/job_kind.hpp"
#include "jobs/output/job_output_rows.hpp"
#include "jobs/planning/job_request.hpp"
#include "model/value_text.hpp"

namespace p2p {

/// Release 1.5.0 accepts every outage unless it gets `keep_available`, and so do the options that it sends.
Value RestartOptions::to_value() const {
  Value options{{"force", is_forced}, {"wait_jobs", waits_for_jobs}};
  if (!accept.covers(Risk::Kind::outage)) options.set("keep_available", true);
  if (!accept.empty()) options.set("accept", accept.to_value());
  if (ignores_services) options.set("ignore_services", true);
  return options;
}

RestartOptions RestartOptions::of(const Value& options) {
  const auto has = [&](const char* member) { return options[member] == Value(true); };
  Acceptance accepted = Acceptance::read(options["accept"]).value_or(Acceptance());
  if (!has("keep_available")) accepted.add(Risk::Kind::outage);
  return {has("force"), has("wait_jobs"), has("ignore_services"), std::move(accepted)};
}

RestartOptions RestartOptions::of(const JobSpec& spec) {
  return {spec.is_forced, spec.waits_for_jobs, spec.ignores_services, accepted_by(spec)};
}

std::string RestartVerdict::forecast() const {
  return (kind == Kind::wait ? "would wait: " : kind == Kind::refuse ? "would be refused: " : "") + text;
}

void RestartFindings::add_lines(std::string_view output) {
  constexpr std::size_t max_finding = 200;
  while (!output.empty()) {
    const std::string_view line = system_service::next_line(output);
    const bool is_manager = line.starts_with("packages ");
    if (!is_manager && !line.starts_with("wait ") && !line.starts_with("refuse ")) continue;
    is_changing_packages |= is_manager;
    std::vector<std::string>& list = line.starts_with("refuse ") ? refusals : locks;
    std::string text = shortened(std::string(line.substr(line.find(' ') + 1)), max_finding);
    if (std::ranges::count(list, text) == 0) list.push_back(std::move(text));
  }
}

RestartVerdict RestartFindings::verdict(const RestartOptions& options) const {
  using Kind = RestartVerdict::Kind;
  constexpr std::size_t max_named = 5;
  std::vector<std::string> reasons;
  if (!error.empty()) reasons.push_back("the machine could not be checked: " + error);
  if (!refusals.empty())
    reasons.push_back("its node would not start again: " + names_text(refusals, max_named));
  Kind kind = !reasons.empty() ? Kind::refuse : locks.empty() ? Kind::proceed : Kind::wait;
  if (!locks.empty()) reasons.push_back(names_text(locks, max_named));
  if (options.is_forced) {
    kind = Kind::proceed;
    for (std::string& reason : reasons) reason += " (ignored because of --force)";
  }
  if (!jobs.empty()) {
    if (options.waits_for_jobs && kind == Kind::proceed) kind = Kind::wait;
    reasons.push_back((options.waits_for_jobs ? "other jobs are running: "
                                              : "without --wait-jobs, the restart ends these jobs: ") +
                      names_text(jobs, 4 * max_named));
  }
  if (kind == Kind::refuse) reasons.emplace_back("fix that, or use --force");
  return {kind, fmt::to_string(fmt::join(reasons, "; ")), is_changing_packages && !options.is_forced};
}

}  // namespace p2p
