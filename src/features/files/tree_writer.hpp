// TreeWriter: what the receiver of a copy does to the file system, or in a dry run would do. It reports each entry that
// succeeds to its listener, and returns the error of one that fails.
//
// Threads: one at a time. Lifetime: call `commit` before destroying it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "files/commit_batch.hpp"
#include "files/existing_entry.hpp"
#include "files/file_validation.hpp"
#include "files/part_file.hpp"
#include "files/piece_reader.hpp"
#include "files/target_claims.hpp"

namespace p2p {

struct ReceiveOptions {
  CopyTarget target;
  WantedAttributes attributes{};
  mode_t umask = 022;
  bool is_dry_run = false, wants_diff = false;
  int interrupt = -1;  ///< the copy fails with `cancelled` when this is readable
  bool is_in_place = false, keeps_backup = false;
  FileValidation validation{};
  /// Copies of the options share it, because the folders of several nodes may have hard links to one file.
  std::shared_ptr<TargetClaims> claims = std::make_shared<TargetClaims>();
  std::function<void(const CopyMessage& result)> on_reply{};  ///< gets the results that go to the sender
};

/// An offer whose path is that at the target.
struct PlacedOffer : CopyMessage {
  std::string shown{};       ///< the target, before links were followed
  std::string old_sha256{};  ///< from `examine`
};

/// A file whose contents are arriving.
struct IncomingFile {
  PlacedOffer offer;
  std::optional<PartFile> part{};  ///< none in a dry run without validation
  Sha256 sum{};
  std::uint64_t size = 0, resumed_at = 0;
  std::optional<std::string> text{};  ///< the contents, while they may be needed for a diff

  [[nodiscard]] Result<void> add(std::string_view bytes);
  /// Leaves what has arrived for the next copy, if that can resume.
  void suspend();
};

class TreeWriter {
 public:
  TreeWriter(const ReceiveOptions& options, const CopyListener& listener)
      : options_(options),
        listener_(listener),
        target_(options.target, options.is_dry_run, options.attributes),
        batch_(target_, listener),
        reader_(options.interrupt) {}

  [[nodiscard]] Result<PlacedOffer> place(const CopyMessage& offer);
  [[nodiscard]] std::string full_path(const std::string& path) const { return target_.full_path(path); }

  [[nodiscard]] Result<void> add_folder(const PlacedOffer& offer);
  [[nodiscard]] Result<void> add_link(const PlacedOffer& offer);
  /// The reply to the offer of a file: `want`, `compare`, or in a dry run `settled`.
  [[nodiscard]] Result<CopyMessage> examine(const PlacedOffer& offer);
  /// The contents are equal, but the attributes may differ.
  [[nodiscard]] Result<void> keep_entry(const PlacedOffer& offer, const std::string& sha256 = {});
  /// In a dry run: the contents differ.
  [[nodiscard]] Result<void> would_replace(const PlacedOffer& offer);

  [[nodiscard]] Result<std::unique_ptr<IncomingFile>> begin_file(const PlacedOffer& offer,
                                                                 std::uint64_t offset);
  /// `end` has the size and SHA-256 that the file must have.
  [[nodiscard]] Result<void> verify(IncomingFile& file, const CopyMessage& end) const;
  [[nodiscard]] Result<void> finish_file(IncomingFile& file, const CopyMessage& end);
  void commit() { batch_.commit(); }

 private:
  using Existing = ExistingEntry;
  /// Its folder is valid until the next use of target_.
  [[nodiscard]] Result<Existing> look_at(const std::string& path);
  [[nodiscard]] Result<void> check_replaceable(const CopyMessage& offer, const Existing& old) const;
  [[nodiscard]] bool overwrites(const CopyMessage& offer, const Existing& old) const;
  [[nodiscard]] Result<void> claim(const PlacedOffer& offer, const Existing& old,
                                   const std::string& sha256 = {}) const;
  [[nodiscard]] Result<void> count_space(const CopyMessage& offer, const Existing& old);
  [[nodiscard]] Result<void> prepare_part(PartFile& part, const CopyMessage& offer,
                                          const Existing& old) const;
  [[nodiscard]] Result<void> back_up(const Existing& old, CopyMessage& result) const;
  [[nodiscard]] std::string digest_if_size(const std::string& path, const Existing& old, std::uint64_t size);
  [[nodiscard]] std::string diff_to(const std::string& path, const Existing& old,
                                    const std::optional<std::string>& text);
  [[nodiscard]] CommitBatch::Change replacement(const CopyMessage& offer, const Existing& old) const;
  void report(CommitBatch::Change change);

  const ReceiveOptions& options_;
  const CopyListener& listener_;
  TargetFolder target_;
  CommitBatch batch_;
  PieceReader reader_;
  std::map<unsigned long, std::uint64_t> planned_bytes_;    // in a dry run, for each file system
  std::chrono::milliseconds time_for_lost_copies_{35'000};  // what is left of it, for all files together
};

}  // namespace p2p
