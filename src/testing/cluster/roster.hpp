// Roster: who the coordinators are. It stands in for the access table, which the simulation does not run. The writer
// commits it, gossip spreads it, and the higher version wins. A restore leaves it alone, because a real coordinator gets the
// newer table from the workers before it accepts requests.
#pragma once

#include <cstdint>
#include <sstream>
#include <string>
#include <vector>

namespace p2p::sim {

struct Roster {
  std::uint64_t version = 0;
  std::vector<std::string> coordinators{};  ///< the writer first
  std::uint64_t group = 0;                  ///< of etcd; 0: there are fewer than three coordinators
  bool is_group_active = false;

  [[nodiscard]] std::string text() const {
    std::ostringstream text;
    text << version << ' ' << group << ' ' << is_group_active;
    for (const std::string& id : coordinators) text << ' ' << id;
    return text.str();
  }
  [[nodiscard]] static Roster parse(std::string_view text) {
    std::istringstream words{std::string(text)};
    Roster roster;
    words >> roster.version >> roster.group >> roster.is_group_active;
    for (std::string id; words >> id;) roster.coordinators.push_back(id);
    return roster;
  }
};

}  // namespace p2p::sim
