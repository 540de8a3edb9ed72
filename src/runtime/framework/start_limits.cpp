#include "framework/start_limits.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr const char* unknown_version = "?";

}  // namespace

std::string program_version(std::string_view content, const Value& variables) {
  // It is stored, so the part for the variables is too short to confirm a guess of a secret.
  constexpr std::size_t content_digits = 16, variable_digits = 4;
  return hex(as_text(sha256(content))).substr(0, content_digits) +
         hex(as_text(sha256(json::dump(variables)))).substr(0, variable_digits);
}

void StartLimits::restore(const std::string& saved, Save save) {
  save_ = std::move(save);
  std::istringstream words(saved);
  Entry entry;
  std::int64_t limit_ms = 0;
  while (entries_.size() < max_entries && words >> entry.folder >> entry.version >> limit_ms) {
    entry.limit = std::min(std::chrono::milliseconds(limit_ms), longest);
    entries_.push_back(entry);
  }
}

void StartLimits::assume_has_run(const std::string& folder) {
  if (entries_.size() < max_entries) entries_.push_back({folder, unknown_version});
}

StartLimit StartLimits::limit_of(const std::string& folder, const std::string& version,
                                 const ServiceSettings& settings) const {
  const auto known = std::ranges::find_if(entries_, [&](const Entry& entry) {
    return entry.folder == folder && (entry.version == version || entry.version == unknown_version);
  });
  const bool has_run = known != entries_.end();
  const std::chrono::milliseconds configured = settings.start + settings.health.warm_up;
  if (has_run && known->limit > configured)
    return {known->limit, "extended, because this version has run before", true, true};
  const bool warms_up = settings.health.warm_up.count() > 0;
  return {configured, warms_up ? "timeouts.start and health.warm_up" : "timeouts.start", has_run, false};
}

void StartLimits::note_start(const std::string& folder, const std::string& version,
                             std::chrono::milliseconds took) {
  const std::chrono::milliseconds twice = std::chrono::floor<std::chrono::seconds>(2 * took);
  remember({folder, version, std::min(twice, longest)});
}

std::chrono::milliseconds StartLimits::note_timeout(const std::string& folder, const std::string& version,
                                                    std::chrono::milliseconds expired) {
  if (expired >= longest) return expired;
  const std::chrono::milliseconds next = std::min(2 * expired, longest);
  remember({folder, version, next});
  return next;
}

void StartLimits::remember(Entry entry) {
  std::vector<Entry> kept{entry};
  std::size_t of_folder = 1;
  for (Entry& old : entries_) {
    const bool is_dropped =
        old.folder == entry.folder &&
        (old.version == entry.version || old.version == unknown_version || ++of_folder > max_versions);
    if (!is_dropped && kept.size() < max_entries) kept.push_back(std::move(old));
  }
  entries_ = std::move(kept);
  save();
}

void StartLimits::save() const {
  if (!save_) return;
  std::string text;
  for (const Entry& each : entries_)
    text += fmt::format("{} {} {}\n", each.folder, each.version, each.limit.count());
  save_(text);
}

}  // namespace p2p
