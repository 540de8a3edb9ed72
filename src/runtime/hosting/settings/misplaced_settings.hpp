// Warnings about settings that were written below `[config]`. They are no errors, because `config` may have any keys.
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
  return warnings;
}

}  // namespace p2p
