// Warnings about settings that have no effect. Those below `[config]` are no errors, because `config` may have any keys.
// Stored packages have `promote_late_calls`, and must still run.
#pragma once

#include "framework/service_settings.hpp"

namespace p2p {

[[nodiscard]] inline std::vector<std::string> misplaced_settings(const ServiceSettings& settings) {
  std::vector<std::string> warnings;
  const auto warn_if = [&warnings](bool is_misplaced, const std::string& key) {
    if (is_misplaced)
      warnings.push_back('`' + key +
                         "` is in [config], so the node only passes it to the service; if you mean "
                         "the setting, move it above the first [table] of service.toml");
  };
  warn_if(!settings.exclusive && settings.config["exclusive"] == Value(true), "exclusive");
  warn_if(!settings.stateful && settings.config["stateful"] == Value(true), "stateful");
  warn_if(!settings.interchangeable && settings.config["interchangeable"] == Value(true), "interchangeable");
  warn_if(settings.vars.empty() && settings.config["vars"].is_object(), "vars");
  warn_if(settings.events.empty() && settings.config["events"].is_object(), "events");
  const Value& isolation = settings.config["isolation"];
  warn_if(settings.process.isolation == Isolation::unstated &&
              (isolation == Value("account") || isolation == Value("auto") || isolation == Value("process") ||
               isolation == Value("in_process")),
          "isolation");
  if (settings.asks_for_promotion)
    warnings.emplace_back(
        "`promote_late_calls = true` has no effect, because work that outlives its method keeps its caller's "
        "rights; remove the line, and use spawn or as_service for work of the service itself");
  return warnings;
}

}  // namespace p2p
