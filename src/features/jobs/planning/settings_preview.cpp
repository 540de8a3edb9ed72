#include "jobs/planning/settings_preview.hpp"

#include <map>

#include "base/json/json.hpp"
#include "feature/settings_requests.hpp"
#include "fleet/fan_out.hpp"
#include "model/differences.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr FanOutRules settings_preview_rules{.batch = Peers::request_rules.batch,
                                             .total_timeout = std::chrono::seconds(8)};

/// Why a machine has no preview; empty if it has one.
std::string missing_settings_preview(const FanOutRow& row) {
  if (row.error) return "the old values are unknown (" + row.error->message() + ')';
  if (row.result["settings"].is_array()) return {};
  return "the change would be refused (" + plain_text(row.result["error"]) + ')';
}

SettingsPreview merged_settings_previews(const std::vector<FanOutRow>& rows) {
  std::map<std::string, std::pair<Value, std::vector<std::string>>> settings;  // by their text
  std::map<std::string, std::vector<std::string>> findings;
  for (const FanOutRow& row : rows) {
    if (const std::string why = missing_settings_preview(row); !why.empty()) {
      findings[why].push_back(row.node);
      continue;
    }
    for (const Value& setting : row.result["settings"].as_array()) {
      auto& [shown, nodes] = settings[json::dump(setting)];
      shown = setting;
      nodes.push_back(row.node);
      if (const std::string remark = plain_text(setting["remark"]); !remark.empty())
        findings[plain_text(setting["key"]) + ' ' + remark].push_back(row.node);
    }
  }
  Differences differences;
  for (const auto& [text, group] : settings) {
    const auto& [setting, nodes] = group;
    const std::string object =
        "setting " + plain_text(setting["key"]) + " on " + names_text(nodes, all_names);
    for (const char* member : {"value", "origin"})
      differences.add(object, member, setting["old"][member], setting["new"][member]);
  }
  Value report = Value::object();
  differences.report_in(report);
  SettingsPreview preview{.changes = report["changes"]};
  for (const auto& [finding, nodes] : findings)
    preview.warnings.push_back(finding + " on " + names_text(nodes));
  return preview;
}

}  // namespace

void preview_settings(Executor& loop, Peers& peers, std::vector<std::string> nodes, const Value& changes,
                      std::function<void(SettingsPreview)> done) {
  fan_out(
      loop, std::move(nodes), settings_preview_rules,
      [&peers, body = Value::object().set("config", changes)](std::size_t, const std::string& id,
                                                              NodeDone reply) {
        if (id != peers.self())
          return peers.request(preview_settings_route, {.node = id, .body = body}, std::move(reply));
        Caller self;
        self.subject = id;
        for (const Peers::Handled& own : peers.handlers())
          if (own.route.pattern == preview_settings_route.pattern)
            return own.handler({self, body}, std::move(reply));
        reply(fail(Errc::unavailable, "the node is starting"));
      },
      [done = std::move(done)](const std::vector<FanOutRow>& rows) { done(merged_settings_previews(rows)); });
}

}  // namespace p2p
