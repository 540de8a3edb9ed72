// AccessStore: this node's copy of the cluster's access table (auth/access_table.hpp), in access.json. The CA signs
// each version, so it does not matter which node a copy comes from.
//
//   store.change([](AccessTable& table) { return table.remove_user("eve", now); });   // on the coordinator
//   store.accept(document);                                                           // from another node
//
// A table that has diverged from this node's is kept beside it, in access.other-N.json, until one arrives that includes
// both. Meanwhile the node enforces the removals of all of them.
//
// Threads: the main loop; `table` any.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "auth/access_table.hpp"
#include "base/result.hpp"
#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"
#include "base/threads/published.hpp"
#include "base/time/clock.hpp"
#include "fleet/control_store.hpp"
#include "fleet/table_signer.hpp"
#include "fleet/table_store.hpp"
#include "pki/cluster_ca.hpp"
#include "state/state_dir.hpp"

namespace p2p {

inline constexpr TableFormat access_format{
    .name = "access table", .prefix = {}, .max_bytes = AccessTable::max_bytes};

[[nodiscard]] Error access_table_is_full();

class AccessStore final : public TableStore {
 public:
  using Edit = std::function<Result<void>(AccessTable& table)>;
  static constexpr std::string_view shared_name = "access";  ///< in the ControlStore

  /// `ca`: only on the coordinator, which may change the table. unavailable when a file is missing or damaged.
  [[nodiscard]] static Result<std::unique_ptr<AccessStore>> open(const StateDir& state,
                                                                 std::string ca_certificate,
                                                                 const ClusterCa* ca, const Clock& clock,
                                                                 Random& random);

  /// From now on each version is committed to `control` first.
  void share(ControlStore& control) noexcept { control_ = &control; }
  /// When the trusted CAs have changed. `outgoing` signs the table until its rotation ends, since all nodes trust it.
  void use_authority(std::string certificates, const ClusterCa* outgoing) {
    ca_certificate_ = std::move(certificates);
    outgoing_ca_ = outgoing == nullptr ? std::nullopt : std::optional(outgoing->clone());
  }

  /// As for `merge_tables`.
  std::function<std::vector<AccessTable::SpentToken>()> series_uses = [] {
    return std::vector<AccessTable::SpentToken>();
  };

  /// What this node enforces.
  [[nodiscard]] AccessTablePtr table() const { return table_.get(); }
  [[nodiscard]] std::uint64_t version() const override { return table()->version; }
  [[nodiscard]] std::string_view document() const override { return copies_.front().document.reveal(); }
  [[nodiscard]] bool includes(std::string_view document, std::string_view other) const override;
  [[nodiscard]] std::string_view hash() const override { return hash_; }
  [[nodiscard]] bool has_diverged() const override { return copies_.size() > 1; }
  /// `document`, and the tables that have diverged from it.
  [[nodiscard]] std::vector<std::string_view> documents() const;
  [[nodiscard]] std::vector<std::string_view> missing_in(std::string_view document) const override;
  /// The table in a document; unauthenticated unless the CA has signed it.
  [[nodiscard]] static Result<AccessTable> verify(std::string_view document, std::string_view ca_certificate);
  [[nodiscard]] Result<AccessTable> verify(std::string_view document) const {
    return verify(document, ca_certificate_);
  }

  /// Makes the next version, which is on disk when this returns. After an error nothing has changed. The versions that
  /// other nodes announce do not matter, since tables are merged.
  [[nodiscard]] Result<void> change(const Edit& edit, std::span<const std::uint64_t> announced = {});
  /// For the upkeep that timers repeat: the version is enforced at once, and saved as by `save`. Both callbacks run inside the
  /// call. If a crash loses the version, the copies of other nodes are merged.
  void change_later(const Edit& edit, std::span<const std::uint64_t> announced, Job used,
                    WriteQueue::Done done);
  /// Takes over another node's table; false when it has nothing new. It is enforced even if it cannot be saved.
  [[nodiscard]] Result<bool> accept(std::string_view document) override;
  /// On the coordinator, while `has_diverged`: merges one of the diverged tables into a new version, which is enforced
  /// even if it cannot be saved. Returns MergedTable::notes.
  [[nodiscard]] Result<std::vector<std::string>> merge();

  [[nodiscard]] std::string_view save_error() const override { return save_error_; }
  /// Writes the table in the background. Call it again after a `save_error`.
  void save();

  /// A signed table, as `document`.
  [[nodiscard]] static Result<Secret> sign(const ClusterCa& ca, const AccessTable& table);

 private:
  struct Copy {
    Secret document;
    AccessTable table;
  };

  AccessStore(const StateDir& state, std::string ca_certificate, const ClusterCa* ca, const Clock& clock,
              std::string writer)
      : state_(state),
        ca_certificate_(std::move(ca_certificate)),
        ca_(ca),
        clock_(clock),
        writer_(std::move(writer)) {}
  [[nodiscard]] Result<void> load(const std::string& file);
  [[nodiscard]] bool add(Copy copy);
  [[nodiscard]] Result<Copy> signed_copy(const AccessTable& table) const;
  [[nodiscard]] bool needs_majority(const AccessTable& next) const;
  [[nodiscard]] Result<Copy> commit_next(const Edit& edit);
  [[nodiscard]] WriteQueue::Write write_of(const Copy& first);
  void note_saved();
  void publish();

  const StateDir& state_;
  std::string ca_certificate_;
  const ClusterCa* const ca_;
  std::optional<ClusterCa> outgoing_ca_;
  ControlStore* control_ = nullptr;
  const Clock& clock_;
  const std::string writer_;
  std::vector<Copy> copies_;     // none includes another; only the first one grants access
  std::size_t other_files_ = 0;  // the highest number of a file that may exist
  Published<AccessTable> table_;
  std::string hash_, save_error_;
};

}  // namespace p2p
