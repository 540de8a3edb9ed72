#include "files/target_claims.hpp"

#include <vector>

#include <fmt/format.h>

#include "files/file_names.hpp"

namespace p2p {

Result<void> TargetClaims::add(const ExistingEntry& entry, bool includes_hard_links, const Claim& claim) {
  struct stat above{};
  std::string below = entry.name;
  // In a dry run, the nearest folders may be missing.
  for (std::string folder = parent_of_path(entry.shown);
       ::fstat(entry.folder, &above) != 0 && ::stat(folder.empty() ? "." : folder.c_str(), &above) != 0 &&
       !folder.empty() && folder != "/";
       folder = parent_of_path(folder))
    below = joined_path(name_of_path(folder), below);
  std::vector<Key> keys{{above.st_dev, above.st_ino, below}};
  if (includes_hard_links) keys.emplace_back(entry.facts.st_dev, entry.facts.st_ino, "");
  const std::scoped_lock lock(mutex_);
  for (const Key& key : keys) {
    const auto found = claims_.find(key);
    if (found == claims_.end() || found->second.shown == claim.shown) continue;
    const Claim& first = found->second;
    if (claim.contents.empty() || claim.contents != first.contents ||
        (first.is_new && claim.mode != first.mode))
      return fail(Errc::conflict,
                  fmt::format("{}: not written, because it is the same file as {}, and their sources differ; "
                              "copy only one of them, or remove the link",
                              shown_bytes(claim.shown), shown_bytes(first.shown)));
  }
  for (const Key& key : keys) claims_.emplace(key, claim);
  return {};
}

}  // namespace p2p
