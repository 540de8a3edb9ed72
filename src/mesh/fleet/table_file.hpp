// TableFile: a replicated table in one file of the state directory, which all nodes of this machine share. The highest
// version wins. `Table` has the member `version` and the functions `serialise` and `parse`.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>

#include <sys/stat.h>

#include "fleet/control_store.hpp"
#include "fleet/table_signer.hpp"
#include "fleet/table_store.hpp"
#include "state/state_dir.hpp"

namespace p2p {

template <class Table>
class TableFile final : public TableStore {
 public:
  using Edit = std::function<Result<void>(Table& table)>;
  /// By how much a restored table may be older than those of other nodes. What is further ahead is taken for a false
  /// version: one near the end of the numbers would leave none for later tables.
  static constexpr std::uint64_t max_versions_ahead = 1'000'000;

  /// The table is empty until `refresh`. `when_full` is the message for a table over its size limit.
  TableFile(const StateDir& state, std::string file, TableFormat format, TableSigner signer,
            std::string when_full)
      : state_(state),
        file_(std::move(file)),
        when_full_(std::move(when_full)),
        format_(format),
        signer_(signer) {}

  /// From now on `change` commits each version to `store` first.
  void share(ControlStore& store, std::string name) {
    store_ = &store;
    name_ = std::move(name);
  }

  [[nodiscard]] const Table& table() const noexcept { return table_; }
  [[nodiscard]] std::uint64_t version() const override { return table_.version; }
  [[nodiscard]] std::string_view document() const override { return document_; }
  /// The table was written in local mode, so other machines accept it only after a `change`.
  [[nodiscard]] bool lacks_signature() const noexcept { return lacks_signature_; }

  [[nodiscard]] bool includes(std::string_view document, std::string_view other) const override {
    const Result<Table> one = read(document, false), another = read(other, false);
    return one && another && one->version >= another->version;
  }

  /// Makes the next version, which is also greater than those that other nodes have `announced`. It is on disk when this
  /// returns. After an error nothing has changed.
  [[nodiscard]] Result<void> change(const Edit& edit, std::span<const std::uint64_t> announced = {}) {
    if (!signer_.may_sign())
      return fail(Errc::unavailable, "only the coordinator can change the " + std::string(format_.name));
    Table next;
    std::string document;
    auto written = state_.update(file_, [&](std::string_view old) -> Result<Secret> {
      next = table_;
      if (!old.empty()) {
        Result<Table> current = read(old, true);  // another node of this machine may have changed it
        if (!current) return fail(current.error());
        if (current->version > next.version) next = *std::move(current);
      }
      if (auto edited = edit(next); !edited) return fail(edited.error());
      const std::uint64_t own = next.version;
      for (const std::uint64_t other : announced)
        if (other > next.version && other - own <= max_versions_ahead) next.version = other;
      ++next.version;
      Result<std::string> text =
          signer_.ca == nullptr ? next.serialise() : format_.sign(*signer_.ca, next.serialise());
      if (!text) return fail(text.error());
      if (text->size() > format_.max_bytes) return fail(Errc::too_large, when_full_);
      if (auto committed = store_ != nullptr ? store_->commit(name_, *text) : Result<void>(); !committed)
        return fail(std::move(committed.error()));
      document = *std::move(text);
      return Secret(std::string(document));
    });
    if (written) use(std::move(next), document);
    return store_ == nullptr || document.empty() ? written : store_->saved(name_, std::move(written));
  }

  [[nodiscard]] Result<bool> accept(std::string_view document) override {
    Result<Table> newer = read(document, false);
    if (!newer) return fail(newer.error());
    if (newer->version <= table_.version) return false;
    auto written = state_.update(file_, [&](std::string_view old) -> Result<Secret> {
      const Result<Table> current = old.empty() ? fail(Errc::not_found, "") : read(old, true);
      return Secret(std::string(!current || newer->version > current->version ? document : old));
    });
    if (!written)
      return fail(written.error().code(), written.error().message(), Value{{"reason", "not_stored"}});
    use(*std::move(newer), document);
    return true;
  }

  /// Reads the file again if another node of this machine has changed it. Returns whether there is a newer version.
  [[nodiscard]] Result<bool> refresh() {
    struct stat facts{};
    if (::stat((state_.path() / file_).c_str(), &facts) != 0) return false;
    const auto& changed = facts.st_mtim;
    if (facts.st_ino == inode_ && changed.tv_sec == changed_.tv_sec && changed.tv_nsec == changed_.tv_nsec)
      return false;
    inode_ = facts.st_ino;
    changed_ = changed;
    const Result<Secret> document = state_.read(file_);
    if (!document) return fail(document.error());
    Result<Table> found = read(document->reveal(), true);
    if (!found)
      return fail(Errc::unavailable, (state_.path() / file_).native() + ": " + found.error().message());
    if (found->version <= table_.version) return false;
    use(*std::move(found), document->reveal());
    return true;
  }

 private:
  /// `is_own`: it is this machine's file, which a coordinator may have written in local mode.
  [[nodiscard]] Result<Table> read(std::string_view document, bool is_own) const {
    if (signer_.ca_certificate == nullptr ||
        (is_own && signer_.ca != nullptr && format_.is_unsigned(document)))
      return Table::parse(document);
    const Result<std::string> text = format_.verify(*signer_.ca_certificate, document);
    return text ? Table::parse(*text) : fail(text.error());
  }
  void use(Table table, std::string_view document) {
    table_ = std::move(table);
    document_ = document;
    lacks_signature_ = signer_.ca_certificate != nullptr && format_.is_unsigned(document);
  }

  const StateDir& state_;
  const std::string file_, when_full_;
  const TableFormat format_;
  const TableSigner signer_;
  ControlStore* store_ = nullptr;
  std::string name_;  // in the store
  Table table_;
  std::string document_;
  bool lacks_signature_ = false;
  struct timespec changed_{};  // of the file that was read last
  ino_t inode_ = 0;
};

}  // namespace p2p
