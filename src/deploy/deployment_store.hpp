// DeploymentStore: the table of deployments in the state directory (deployments.json), which all nodes of this machine
// share. In network mode the coordinator signs each version, so it does not matter from which node a copy comes.
//
//   store.change([](DeploymentTable& table) -> Result<void> { ... });
//   store.accept(document);                       // from another node
//   if (store.refresh()) ...                      // another node of this machine has changed it
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <sys/stat.h>

#include "deploy/deployment.hpp"
#include "state/state_dir.hpp"

namespace p2p {

class DeploymentStore {
 public:
  static constexpr std::string_view file = "deployments.json";
  struct Seal {
    /// Makes the document for a table's text. Null: this node may not change it.
    std::function<Result<std::string>(std::string_view text)> close;
    /// The text in a document, if it was made by who may. `is_own`: it is this machine's file.
    std::function<Result<std::string>(std::string_view document, bool is_own)> open;
    /// Whether a document that `open` has accepted is one that other machines would refuse. May be null.
    std::function<bool(std::string_view document)> is_missing{};
  };
  using Edit = std::function<Result<void>(DeploymentTable& table)>;
  /// By how much a restored table may be older than those of other nodes. What is further ahead is taken for a false
  /// version: one near the end of the numbers would leave none for later tables.
  static constexpr std::uint64_t max_versions_ahead = 1'000'000;

  /// The table is empty until `refresh`.
  DeploymentStore(const StateDir& state, Seal seal);

  [[nodiscard]] const DeploymentTable& table() const noexcept { return table_; }
  [[nodiscard]] const std::string& document() const noexcept { return document_; }
  [[nodiscard]] bool may_change() const noexcept { return seal_.close != nullptr; }
  /// The table was written in local mode, so other machines accept it only after a `change`.
  [[nodiscard]] bool lacks_seal() const noexcept { return lacks_seal_; }

  /// Makes the next version, which is greater than all of `known` as well: those that other nodes say they have. It is on
  /// disk when this returns. Errors of `edit` change nothing.
  [[nodiscard]] Result<void> change(const Edit& edit, const std::vector<std::uint64_t>& known = {});
  /// Takes over a newer version; false when it is not newer. When it cannot be stored, the error has the reason "not_stored".
  [[nodiscard]] Result<bool> accept(std::string_view document);
  /// Reads the file again if it has changed. Returns whether there is a newer version.
  [[nodiscard]] Result<bool> refresh();

 private:
  [[nodiscard]] Result<DeploymentTable> read(std::string_view document, bool is_own) const;
  void use(DeploymentTable table, std::string document);

  const StateDir& state_;
  const Seal seal_;
  DeploymentTable table_;
  std::string document_;
  bool lacks_seal_ = false;
  struct timespec changed_{};  // of the file that was read last
  ino_t inode_ = 0;
};

}  // namespace p2p
