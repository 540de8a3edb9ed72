// Lineage: which changes a replica of a table or store contains. Version numbers repeat after a restore, so they cannot tell. With
// their lineages, two replicas are merged entry by entry, by one rule:
//
//   - An entry that only one replica has changed or removed since they parted takes that change.
//   - If both have, a change of the writer's current generation wins, and otherwise the later one. The other is *superseded*.
//
// A *run* is the changes that one writer process makes in one generation (state/generation.hpp). A process never goes back in
// time, so a run and a version identify a change, however the files were copied. See docs/adr/0058-one-rule-for-going-back.md.
//
// Pure. Threads: any.
// Limits: entries that are no longer listed count as changed together, which may supersede more than is needed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace p2p {

struct LineageEntry {
  Value value;
  /// What a user has decided, if the node changes the entry too. A change of this wins over all others.
  std::string intent{};
  std::string content{};  ///< differs after each change that counts
};
/// By their names for people: "runbook purge".
using LineageEntries = std::map<std::string, LineageEntry>;

class Lineage {
 public:
  /// Both cost about 40 bytes each in every replica.
  static constexpr std::size_t max_runs = 100, max_stamps = 1000;

  struct Change {
    std::uint64_t run = 0;  ///< the time at which it began, in microseconds
    std::uint64_t generation = 0, version = 0;
  };
  struct Merged {
    LineageEntries entries;
    Object superseded;  ///< the values that have lost; null for a removal
  };

  /// Of a replica that an earlier release wrote, which is assumed to contain all changes up to its version.
  explicit Lineage(std::uint64_t version = 0) : base_(version), rest_{0, version} {}
  [[nodiscard]] static Result<Lineage> parse(std::string_view text);
  [[nodiscard]] std::string text() const;

  [[nodiscard]] bool is_recorded() const { return !runs_.empty(); }
  [[nodiscard]] std::uint64_t version() const;
  /// Whether this replica contains all changes of `other`. For those of the generation `current`, no assumption is enough.
  [[nodiscard]] bool includes(const Lineage& other, std::uint64_t current = no_generation) const;

  void record(const Change& change, const LineageEntries& before, const LineageEntries& after);
  /// Adds the changes of another replica. `current` is the writer's generation.
  [[nodiscard]] Merged merge(const LineageEntries& own, const Lineage& other, const LineageEntries& others,
                             std::uint64_t current);
  /// Stops listing all but the `most` entries that were changed last.
  void shorten(std::size_t most);

 private:
  static constexpr std::uint64_t no_generation = UINT64_MAX;
  struct Stamp {
    std::uint64_t run = 0, version = 0;
  };
  struct Run {
    std::uint64_t generation = 0, last_version = 0;
  };
  enum class Verdict { unchanged, own, other, own_supersedes, other_supersedes };

  [[nodiscard]] Stamp stamp_of(std::uint64_t key) const;
  [[nodiscard]] bool is_of(Stamp stamp, std::uint64_t generation) const;
  [[nodiscard]] bool contains(Stamp stamp, bool needs_proof) const;
  [[nodiscard]] Verdict judge(Stamp own, const Lineage& other, Stamp others, std::uint64_t current) const;
  void add_changes_of(const Lineage& other, std::uint64_t current);

  std::uint64_t base_;  // changes of runs that are not listed are assumed to be contained up to this version
  std::map<std::uint64_t, Run> runs_;
  std::map<std::uint64_t, Stamp> stamps_;  // the last change, by a hash of the entry's name
  Stamp rest_;                             // of all entries that are not listed
};

/// What is superseded when the replica `lost` is given up as a whole.
[[nodiscard]] Object differing_entries(const LineageEntries& lost, const LineageEntries& kept);

}  // namespace p2p
