#include "config/config_change.hpp"

#include "config/config_text.hpp"

namespace p2p {

std::vector<ConfigChange> apply_changes(Config& running, Config reloaded) {
  std::vector<ConfigChange> changes;
  running.pending_restart.clear();
  for (const ConfigKey& key : config_keys()) {
    const bool same = key.is_equal(running, reloaded);
    if (!same) {
      changes.push_back(
          {&key, config_value_text(key, running), config_value_text(key, reloaded), key.reload});
      if (!key.reload) running.pending_restart.emplace(key.name, changes.back().to);
    }
    if (!same && !key.reload) continue;
    if (key.reload) key.move(reloaded, running);
    running.origins.erase(std::string(key.name));
    if (const auto origin = reloaded.origins.find(key.name); origin != reloaded.origins.end())
      running.origins.insert(*origin);
  }
  return changes;
}

}  // namespace p2p
