// Reads what a coordinator has on its disk, without asking its node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "testing/cluster/disk.hpp"

namespace p2p::sim {

struct StoreKey {
  std::string store, name;
  [[nodiscard]] std::string text() const { return "store " + store + " key " + name; }
  auto operator<=>(const StoreKey&) const = default;
};
/// Each put writes a higher number than all earlier ones. None: the key is absent.
using Content = std::optional<std::int64_t>;
using SavedStores = std::map<StoreKey, std::int64_t>;

[[nodiscard]] SavedStores saved_stores(const Disk::Image& image);
/// The entries in the folder `superseded`, by the `text` of their keys.
[[nodiscard]] std::set<std::pair<std::string, Content>> superseded_entries(const Disk::Image& image);

}  // namespace p2p::sim
