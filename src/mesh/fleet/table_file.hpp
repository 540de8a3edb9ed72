// TableFile: a replicated table in one file of the state directory, which all nodes of this machine share. `Table` is as
// for TableReplica. A node replaces its copy only by one that includes it. The writer merges copies that have diverged.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <sys/stat.h>

#include "base/secrets/digest.hpp"
#include "fleet/conditional_write.hpp"
#include "fleet/leadership.hpp"
#include "fleet/table_replica.hpp"
#include "fleet/table_signer.hpp"
#include "fleet/table_store.hpp"
#include "fleet/writer_run.hpp"
#include "state/state_dir.hpp"
#include "state/superseded.hpp"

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

  /// From now on `change` commits each version to the ControlStore first, and records it in the lineage.
  void share(const Leadership& leadership, const Clock& clock, std::string name) {
    leadership_ = &leadership;
    store_ = &leadership.store();
    if (Copy::has_rows && signer_.ca != nullptr) run_.emplace(state_, clock);
    name_ = std::move(name);
  }

  [[nodiscard]] const Table& table() const noexcept { return own_.table; }
  [[nodiscard]] std::uint64_t version() const override { return own_.table.version; }
  [[nodiscard]] std::string_view document() const override { return document_; }
  [[nodiscard]] std::string_view hash() const override { return hash_; }
  [[nodiscard]] bool has_diverged() const override { return has_diverged_; }
  /// The table was written in local mode, so other machines accept it only after a `change`.
  [[nodiscard]] bool lacks_signature() const noexcept { return lacks_signature_; }

  [[nodiscard]] bool includes(std::string_view document, std::string_view other) const override {
    const Result<Copy> one = read(document, false), another = read(other, false);
    return one && another && has_all_of(*one, *another);
  }

  /// Makes the next version, which is also greater than those that other nodes have `announced`. It is on disk when this
  /// returns. After an error nothing has changed.
  [[nodiscard]] Result<void> change(const Edit& edit, std::span<const std::uint64_t> announced = {}) {
    if (!signer_.may_sign()) return not_signer();
    std::optional<Version> next;
    auto written = state_.update(file_, [&](std::string_view old) -> Result<Secret> {
      Result<Version> made = commit_next(old, step_of(edit, announced));
      if (!made) return fail(made.error());
      return Secret(std::string(next.emplace(*std::move(made)).document));
    });
    if (!next) return written;
    if (written) {
      use(std::move(next->copy), next->document);
      save_error_.clear();
    }
    return store_ == nullptr ? written : store_->saved(name_, std::move(written));
  }

  /// The same without waiting for the disk; conflict while `writes` is busy. `edit` runs inside the call. `used` runs when
  /// the version is durable and takes effect, and `done` when this node has written it.
  void change_later(const Edit& edit, std::span<const std::uint64_t> announced, Job used,
                    WriteQueue::Done done) {
    step_later(step_of(edit, announced), std::move(used), std::move(done));
  }

  /// Only `accept_later` merges.
  [[nodiscard]] Result<bool> accept(std::string_view document) override {
    Result<Copy> other = read(document, false);
    if (!other) return fail(other.error());
    if (own_.includes(*other) || !is_replaced_by(*other)) return false;
    if (auto written = write_unless_older(document, other->lineage)(); !written)
      return not_stored(written.error());
    use(*std::move(other), document);
    return true;
  }

  void accept_later(std::string_view document, Accepted done) override {
    Result<Copy> other = read(document, false);
    if (!other) return done(fail(other.error()));
    take({*std::move(other), std::string(document)}, {}, std::move(done));
  }

  /// For a document that is durable in the shared store: uses it at once, and writes it in the background. If that fails,
  /// there is a `save_error`, and the store applies the document again.
  [[nodiscard]] Result<bool> adopt(std::string_view document) {
    Result<Copy> other = read(document, false);
    if (!other) return fail(other.error());
    if (!own_.includes(*other) && !other->includes(own_))
      if (auto kept = keep_superseded(state_, name_, differing_entries(own_.entries(), other->entries()));
          !kept)
        return fail(kept.error());
    const bool is_newer = use_if_newer({*std::move(other), std::string(document)});
    if (is_newer || !save_error_.empty())
      writes().replace(write_unless_older(document_, own_.lineage),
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
    if (!document_.empty() && document->reveal() == document_) return false;  // this node's own write
    Result<Copy> found = read(document->reveal(), true);
    if (!found)
      return fail(Errc::unavailable, (state_.path() / file_).native() + ": " + found.error().message());
    if (!continues(*found)) return false;
    use(*std::move(found), document->reveal());
    return true;
  }

 private:
  using Copy = TableReplica<Table>;
  using Step = std::function<Result<void>(Copy&)>;
  struct Version {
    Copy copy;
    std::string document;
  };

  [[nodiscard]] std::unexpected<Error> not_signer() const {
    return fail(Errc::unavailable, "only the coordinator can change the " + std::string(format_.name));
  }
  [[nodiscard]] static std::unexpected<Error> not_stored(const Error& error) {
    return fail(error.code(), error.message(), Value{{"reason", "not_stored"}});
  }

  // ---------------------------------------------------------------- copies of other nodes

  [[nodiscard]] bool is_writer() const { return run_ && leadership_->is_leader(); }
  [[nodiscard]] bool has_all_of(const Copy& one, const Copy& other) const {
    if (!is_writer()) return one.includes(other);
    return one.lineage.includes(other.lineage, read_generation(state_).value_or(0));
  }
  /// The writer could not merge what a replaced CA has signed.
  [[nodiscard]] bool is_replaced_by(const Copy& other) const {
    return has_all_of(other, own_) || (!is_writer() && !read(document_, false));
  }
  /// For a copy that another node of this machine has saved. If it has diverged, the writer fetches it from that node.
  [[nodiscard]] bool continues(const Copy& saved) const {
    return saved.table.version > version() && (!is_writer() || has_all_of(saved, own_));
  }

  /// Decides while no write is under way, and anew after each wait. `kept`: what is already in the folder `superseded`.
  void take(Version other, const Value& kept, Accepted done) {
    if (own_.includes(other.copy)) return done(false);
    if (writes().is_busy()) return writes().after_writes(then_take(std::move(other), kept, std::move(done)));
    if (is_replaced_by(other.copy)) return replace(std::move(other), std::move(done));
    if (is_writer()) return merge(std::move(other), kept, std::move(done));
    has_diverged_ = other.copy.lineage.is_recorded();  // an earlier release does not merge
    done(false);
  }
  [[nodiscard]] WriteQueue::Done then_take(Version other, Value kept, Accepted done) {
    return [this, other = std::move(other), kept = std::move(kept),
            done = std::move(done)](const Result<void>& written) mutable {
      if (!written) return done(not_stored(written.error()));
      take(std::move(other), kept, std::move(done));
    };
  }

  void replace(Version next, Accepted done) {
    WriteQueue::Write write = write_unless_older(next.document, next.copy.lineage);
    writes().push(std::move(write), [this, next = std::move(next),
                                     done = std::move(done)](const Result<void>& written) mutable {
      if (!written) return done(not_stored(written.error()));
      save_error_.clear();
      done(use_if_newer(std::move(next)));
    });
  }

  void merge(Version other, const Value& kept, Accepted done) {
    const Result<std::uint64_t> generation = read_generation(state_);
    if (!generation) return done(fail(generation.error()));
    Copy merged = own_;
    const Object lost =
        merged.merge(other.copy, *generation, [this](Copy whole) { return document_of(whole).has_value(); });
    if (!lost.empty() && Value(lost) != kept)
      return writes().push(
          [&state = state_, name = name_, lost] { return keep_superseded(state, name, lost); },
          then_take(std::move(other), lost, std::move(done)));
    const auto step = [&](Copy& next) {
      next = merged;
      return advance(next, merged);
    };
    step_later(
        step, [] {},
        [this, before = version(), done = std::move(done)](const Result<void>& written) mutable {
          if (!written && version() == before) return done(not_stored(written.error()));
          done(true);
        });
  }

  // ---------------------------------------------------------------- new versions

  [[nodiscard]] Step step_of(const Edit& edit, std::span<const std::uint64_t> announced) {
    return [this, &edit, announced](Copy& next) -> Result<void> {
      const Copy before = next;
      if (auto edited = edit(next.table); !edited) return edited;
      if (auto settled = next.settle_skipped(before); !settled) return settled;
      const std::uint64_t own = next.table.version;
      for (const std::uint64_t other : announced)
        if (other > next.table.version && other - own <= max_versions_ahead) next.table.version = other;
      return advance(next, before);
    };
  }
  [[nodiscard]] Result<void> advance(Copy& next, const Copy& before) {
    ++next.table.version;
    if (!run_) {
      next.forget_lineage();
      return {};
    }
    const Result<Lineage::Change> made = run_->change(next.table.version);
    if (!made) return fail(made.error());
    next.record(*made, before);
    return {};
  }

  /// The lineage gives up its list of entries if the table needs the room.
  [[nodiscard]] Result<std::string> document_of(Copy& copy) const {
    for (const std::size_t stamps : {Lineage::max_stamps, std::size_t{0}}) {
      copy.lineage.shorten(stamps);
      Result<std::string> text = signer_.ca == nullptr ? copy.text() : format_.sign(*signer_.ca, copy.text());
      if (!text || text->size() <= format_.max_bytes) return text;
    }
    return fail(Errc::too_large, when_full_);
  }

  void step_later(const Step& step, Job used, WriteQueue::Done done) {
    if (!signer_.may_sign()) return done(not_signer());
    if (writes().is_busy()) return done(fail(Errc::conflict, "an earlier change is still being written"));
    Result<Secret> old = state_.read(file_);
    if (!old && old.error().code() == Errc::not_found) old = Secret();
    Result<Version> next = old ? commit_next(old->reveal(), step) : fail(old.error());
    if (!next) return done(fail(next.error()));
    if (store_ != nullptr && store_->is_shared()) {
      use(std::move(next->copy), next->document);
      writes().push(
          write_unless_older(document_, own_.lineage),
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

  /// Makes the version that follows the file's content `old`, and commits it to the store.
  [[nodiscard]] Result<Version> commit_next(std::string_view old, const Step& step) {
    Copy next = own_;
    if (!old.empty() && old != document_) {
      Result<Copy> current = read(old, true);  // another node of this machine may have changed it
      if (!current) return fail(current.error());
      if (continues(*current)) next = *std::move(current);
    }
    if (auto made = step(next); !made) return fail(made.error());
    Result<std::string> text = document_of(next);
    if (!text) return fail(text.error());
    if (auto committed = store_ != nullptr ? store_->commit(name_, *text) : Result<void>(); !committed)
      return fail(std::move(committed.error()));
    return Version{std::move(next), *std::move(text)};
  }

  /// Keeps a file in which another node of this machine has saved a copy that includes this one.
  [[nodiscard]] WriteQueue::Write write_unless_older(std::string_view document,
                                                     const Lineage& lineage) const {
    return [&state = state_, file = file_, parse = reader(true), text = std::string(document), lineage] {
      return state.update(file, [&](std::string_view old) -> Result<Secret> {
        const Result<Copy> current = old.empty() ? fail(Errc::not_found, "") : parse(old);
        return Secret(
            std::string(!current || !current->lineage.includes(lineage) ? std::string_view(text) : old));
      });
    };
  }
  [[nodiscard]] Result<void> note_saved(const Result<void>& written) {
    save_error_ = written ? "" : written.error().message();
    return store_->saved(name_, written);
  }

  /// For any thread. `is_own`: it reads this machine's file, which a coordinator may have written in local mode.
  [[nodiscard]] std::function<Result<Copy>(std::string_view)> reader(bool is_own) const {
    if (signer_.ca_certificate == nullptr)
      return [](std::string_view document) { return Copy::parse(document); };
    return [format = format_, certificate = *signer_.ca_certificate,
            may_be_unsigned = is_own && signer_.ca != nullptr](std::string_view document) -> Result<Copy> {
      if (may_be_unsigned && format.is_unsigned(document)) return Copy::parse(document);
      const Result<std::string> text = format.verify(certificate, document);
      return text ? Copy::parse(*text) : fail(text.error());
    };
  }
  [[nodiscard]] Result<Copy> read(std::string_view document, bool is_own) const {
    return reader(is_own)(document);
  }
  bool use_if_newer(Version next) {
    if (own_.includes(next.copy)) return false;
    use(std::move(next.copy), next.document);
    return true;
  }
  void use(Copy copy, std::string_view document) {
    own_ = std::move(copy);
    if (Copy::has_rows && signer_.ca_certificate != nullptr) hash_ = hex(as_text(sha256(document)));
    has_diverged_ = false;
    document_ = document;
    lacks_signature_ = signer_.ca_certificate != nullptr && format_.is_unsigned(document);
  }

  const StateDir& state_;
  const std::string file_, when_full_;
  const TableFormat format_;
  const TableSigner signer_;
  ControlStore* store_ = nullptr;
  std::string name_;  // in the store
  const Leadership* leadership_ = nullptr;
  std::optional<WriterRun> run_;  // on a coordinator in network mode
  Copy own_;
  std::string document_, hash_, save_error_;
  bool lacks_signature_ = false, has_diverged_ = false;
  struct timespec changed_{};  // of the file that was read last
  ino_t inode_ = 0;
};

}  // namespace p2p
