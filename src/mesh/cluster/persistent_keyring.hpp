// PersistentKeyring: the cluster's keys as other members change them (`serf keys`). Each change is reported,
// so that it is logged and saved. A key that cannot be saved is rejected: the node could not rejoin after a
// restart.
//
// Threads: the gossip thread's.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "gossip/keyring.hpp"
#include "gossip/serf_core.hpp"

namespace p2p {

class PersistentKeyring final : public gossip::KeyringControl {
 public:
  static constexpr std::size_t key_bytes = 32, max_keys = 3;  ///< limits of the file gossip.keys
  /// `what` has happened to a key: "added", "removed".
  using ChangeCallback = std::function<void(std::string_view what)>;

  /// `keyring` outlives it. Unless `is_persistent`, all keys that the keyring supports are accepted.
  PersistentKeyring(gossip::Keyring& keyring, bool is_persistent, ChangeCallback on_change)
      : keyring_(keyring), is_persistent_(is_persistent), on_change_(std::move(on_change)) {}

  [[nodiscard]] Result<void> install(std::string_view key) override;
  [[nodiscard]] Result<void> use(std::string_view key) override;
  [[nodiscard]] Result<void> remove(std::string_view key) override;
  [[nodiscard]] std::vector<std::string_view> keys() const override { return keyring_.keys(); }

 private:
  [[nodiscard]] Result<void> notify_if_changed(Result<void> done, bool changes, std::string_view what);

  gossip::Keyring& keyring_;
  bool is_persistent_;
  ChangeCallback on_change_;
};

}  // namespace p2p
