// TableFile: a replicated table in one file of the state directory, which all nodes of this machine share. The highest
// version wins. `Table` has the member `version` and the functions `serialise` and `parse`.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <sys/stat.h>

#include "fleet/conditional_write.hpp"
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
    if (!signer_.may_sign()) return not_signer();
    std::optional<Version> next;
    auto written = state_.update(file_, [&](std::string_view old) -> Result<Secret> {
      Result<Version> made = commit_next(old, edit, announced);
      if (!made) return fail(made.error());
      return Secret(std::string(next.emplace(*std::move(made)).document));
    });
    if (!next) return written;
    if (written) {
      use(std::move(next->table), next->document);
      save_error_.clear();
    }
    return store_ == nullptr ? written : store_->saved(name_, std::move(written));
  }

  /// The same without waiting for the disk; conflict while `writes` is busy. `edit` runs inside the call. `used` runs when
  /// the version is durable and takes effect, and `done` when this node has written it.
  void change_later(const Edit& edit, std::span<const std::uint64_t> announced, Job used,
                    WriteQueue::Done done) {
    if (!signer_.may_sign()) return done(not_signer());
    if (writes().is_busy()) return done(fail(Errc::conflict, "an earlier change is still being written"));
    Result<Secret> old = state_.read(file_);
    if (!old && old.error().code() == Errc::not_found) old = Secret();
    Result<Version> next = old ? commit_next(old->reveal(), edit, announced) : fail(old.error());
    if (!next) return done(fail(next.error()));
    if (store_ != nullptr && store_->is_shared()) {
      use(std::move(next->table), next->document);
      writes().push(
          write_unless_older(document_, version()),
          [this, done = std::move(done)](const Result<void>& written) mutable { done(note_saved(written)); });
      return used();
    }
    WriteQueue::Write write =
        write_if_unchanged(state_, file_, *std::move(old), Secret(std::string(next->document)));
    writes().push(std::move(write), [this, next = *std::move(next), used = std::move(used),
                                     done = std::move(done)](const Result<void>& written) mutable {
      if (written && use_if_newer(std::move(next))) used();  // a `change` may have continued from the file
      done(written);
    });
  }

  [[nodiscard]] Result<bool> accept(std::string_view document) override {
    Result<Table> newer = read(document, false);
    if (!newer) return fail(newer.error());
    if (newer->version <= table_.version) return false;
    if (auto written = write_unless_older(document, newer->version)(); !written)
      return not_stored(written.error());
    use(*std::move(newer), document);
    return true;
  }

  void accept_later(std::string_view document, Accepted done) override {
    Result<Table> newer = read(document, false);
    if (!newer) return done(fail(newer.error()));
    if (newer->version <= table_.version) return done(false);
    WriteQueue::Write write = write_unless_older(document, newer->version);
    writes().push(std::move(write), [this, next = Version{*std::move(newer), std::string(document)},
                                     done = std::move(done)](const Result<void>& written) mutable {
      if (!written) return done(not_stored(written.error()));
      save_error_.clear();
      done(use_if_newer(std::move(next)));
    });
  }

  /// For a document that is durable in the shared store: uses it at once, and writes it in the background. If that fails,
  /// there is a `save_error`, and the store applies the document again.
  [[nodiscard]] Result<bool> adopt(std::string_view document) {
    Result<Table> table = read(document, false);
    if (!table) return fail(table.error());
    const bool is_newer = use_if_newer({*std::move(table), std::string(document)});
    if (is_newer || !save_error_.empty())
      writes().replace(write_unless_older(document_, version()),
                       [this](const Result<void>& written) { (void)note_saved(written); });
    return is_newer;
  }
  [[nodiscard]] std::string_view save_error() const override { return save_error_; }

  /// Reads the file again if another node of this machine has changed it. Returns whether there is a newer version.
  [[nodiscard]] Result<bool> refresh() {
    if (writes().is_busy()) return false;  // the file may not be durable yet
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
  struct Version {
    Table table;
    std::string document;
  };

  [[nodiscard]] std::unexpected<Error> not_signer() const {
    return fail(Errc::unavailable, "only the coordinator can change the " + std::string(format_.name));
  }
  [[nodiscard]] static std::unexpected<Error> not_stored(const Error& error) {
    return fail(error.code(), error.message(), Value{{"reason", "not_stored"}});
  }

  /// Makes the version that follows the file's content `old`, and commits it to the store.
  [[nodiscard]] Result<Version> commit_next(std::string_view old, const Edit& edit,
                                            std::span<const std::uint64_t> announced) {
    Table next = table_;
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
    return Version{std::move(next), *std::move(text)};
  }

  /// Keeps a file in which another node of this machine has saved the same or a later version.
  [[nodiscard]] WriteQueue::Write write_unless_older(std::string_view document,
                                                     std::uint64_t its_version) const {
    return [&state = state_, file = file_, parse = reader(true), text = std::string(document), its_version] {
      return state.update(file, [&](std::string_view old) -> Result<Secret> {
        const Result<Table> current = old.empty() ? fail(Errc::not_found, "") : parse(old);
        return Secret(std::string(!current || its_version > current->version ? std::string_view(text) : old));
      });
    };
  }
  [[nodiscard]] Result<void> note_saved(const Result<void>& written) {
    save_error_ = written ? "" : written.error().message();
    return store_->saved(name_, written);
  }

  /// For any thread. `is_own`: it reads this machine's file, which a coordinator may have written in local mode.
  [[nodiscard]] std::function<Result<Table>(std::string_view)> reader(bool is_own) const {
    if (signer_.ca_certificate == nullptr)
      return [](std::string_view document) { return Table::parse(document); };
    return [format = format_, certificate = *signer_.ca_certificate,
            may_be_unsigned = is_own && signer_.ca != nullptr](std::string_view document) -> Result<Table> {
      if (may_be_unsigned && format.is_unsigned(document)) return Table::parse(document);
      const Result<std::string> text = format.verify(certificate, document);
      return text ? Table::parse(*text) : fail(text.error());
    };
  }
  [[nodiscard]] Result<Table> read(std::string_view document, bool is_own) const {
    return reader(is_own)(document);
  }
  bool use_if_newer(Version next) {
    if (next.table.version <= table_.version) return false;
    use(std::move(next.table), next.document);
    return true;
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
  std::string document_, save_error_;
  bool lacks_signature_ = false;
  struct timespec changed_{};  // of the file that was read last
  ino_t inode_ = 0;
};

}  // namespace p2p
