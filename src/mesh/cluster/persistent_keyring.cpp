#include "cluster/persistent_keyring.hpp"

#include <algorithm>
#include <string>

namespace p2p {

Result<void> PersistentKeyring::notify_if_changed(Result<void> done, bool changes, std::string_view what) {
  if (done && changes) on_change_(what);
  return done;
}

Result<void> PersistentKeyring::install(std::string_view key) {
  const auto before = keyring_.keys();
  const bool is_new = std::ranges::find(before, key) == before.end();
  if (is_persistent_ && key.size() != key_bytes)
    return fail(Errc::invalid_params, "the new gossip key was not installed: the key must be 32 bytes long");
  if (is_persistent_ && is_new && before.size() >= max_keys)
    return fail(Errc::too_large,
                "the new gossip key was not installed: there are already 3 gossip keys, which is the limit; "
                "remove one first with `serf keys -remove KEY`");
  return notify_if_changed(keyring_.add(Secret(std::string(key))), is_new, "added");
}

Result<void> PersistentKeyring::use(std::string_view key) {
  const bool changes = keyring_.keys().front() != key;
  return notify_if_changed(keyring_.use(key), changes, "made the primary key");
}

Result<void> PersistentKeyring::remove(std::string_view key) {
  return notify_if_changed(keyring_.remove(key), true, "removed");
}

}  // namespace p2p
