#include "deploy/deployment_store.hpp"

#include <algorithm>
#include <utility>

namespace p2p {

DeploymentStore::DeploymentStore(const StateDir& state, Seal seal) : state_(state), seal_(std::move(seal)) {}

Result<DeploymentTable> DeploymentStore::read(std::string_view document, bool is_own) const {
  const Result<std::string> text = seal_.open(document, is_own);
  if (!text) return fail(text.error());
  return DeploymentTable::parse(*text);
}

void DeploymentStore::use(DeploymentTable table, std::string document) {
  table_ = std::move(table);
  document_ = std::move(document);
  lacks_seal_ = seal_.is_missing && seal_.is_missing(document_);
}

Result<bool> DeploymentStore::refresh() {
  struct stat facts{};
  if (::stat((state_.path() / file).c_str(), &facts) != 0) return false;
  const auto& changed = facts.st_mtim;
  if (facts.st_ino == inode_ && changed.tv_sec == changed_.tv_sec && changed.tv_nsec == changed_.tv_nsec)
    return false;
  inode_ = facts.st_ino;
  changed_ = changed;
  const Result<Secret> document = state_.read(file);
  if (!document) return fail(document.error());
  Result<DeploymentTable> table = read(document->reveal(), true);
  if (!table)
    return fail(Errc::unavailable, (state_.path() / file).native() + ": " + table.error().message());
  if (table->version <= table_.version) return false;
  use(*std::move(table), std::string(document->reveal()));
  return true;
}

Result<void> DeploymentStore::change(const Edit& edit, const std::vector<std::uint64_t>& known) {
  if (!may_change()) return fail(Errc::unavailable, "only the coordinator changes the deployments");
  DeploymentTable next;
  std::string document;
  auto written = state_.update(file, [&](std::string_view old) -> Result<Secret> {
    next = table_;
    if (!old.empty()) {
      Result<DeploymentTable> current = read(old, true);  // another node of this machine may have changed it
      if (!current) return fail(current.error());
      if (current->version > next.version) next = *std::move(current);
    }
    if (auto edited = edit(next); !edited) return fail(edited.error());
    const std::uint64_t own = next.version;
    for (const std::uint64_t version : known)
      if (version > next.version && version - own <= max_versions_ahead) next.version = version;
    ++next.version;
    Result<std::string> sealed = seal_.close(next.serialise());
    if (!sealed) return fail(sealed.error());
    if (sealed->size() > DeploymentTable::max_bytes)
      return fail(Errc::too_large, "the table of deployments is full; remove some with p2p_admin deploy rm");
    document = *std::move(sealed);
    return Secret(std::string(document));
  });
  if (!written) return written;
  use(std::move(next), std::move(document));
  return {};
}

Result<bool> DeploymentStore::accept(std::string_view document) {
  Result<DeploymentTable> newer = read(document, false);
  if (!newer) return fail(newer.error());
  if (newer->version <= table_.version) return false;
  auto written = state_.update(file, [&](std::string_view old) -> Result<Secret> {
    const Result<DeploymentTable> current = old.empty() ? fail(Errc::not_found, "") : read(old, true);
    const bool is_newer = !current || newer->version > current->version;
    return Secret(std::string(is_newer ? document : old));
  });
  if (!written)
    return fail(written.error().code(), written.error().message(), Value{{"reason", "not_stored"}});
  use(*std::move(newer), std::string(document));
  return true;
}

}  // namespace p2p
