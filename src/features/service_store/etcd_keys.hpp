// EtcdKeys: the keys of one store in etcd.
//
//   h/SERVICE       "NUMBER HEAD" of its last commit; empty during an import
//   e/SERVICE/KEY   "NUMBER VERSION_LENGTH VERSIONVALUE"
//   n/SERVICE/NAME  a note
//
// Every change writes the head, on the condition that nothing else has done so. So it happens at most once, and never after a
// later change.
//
// Threads: the main loop. Callbacks may run inside the call, and after this object's destruction.
#pragma once

#include <span>

#include "database/store_rows.hpp"
#include "fleet/control_store.hpp"

namespace p2p {

struct EtcdHead {
  std::uint64_t revision = 0;  ///< at which etcd has written it
  bool is_complete = false;    ///< otherwise the store is missing, or partly imported
  std::uint64_t number = 0;
  std::string head{};
};

/// A head that also says that a replica with it has all changes up to `revision` of that group's etcd.
[[nodiscard]] std::string head_after_revision(std::string_view group, std::uint64_t revision,
                                              std::uint64_t random);
/// 0 for a head from another group, or from a time without etcd.
[[nodiscard]] std::uint64_t revision_in_head(std::string_view group, std::string_view head);

[[nodiscard]] std::string etcd_entry_text(const StoreRow& row, std::uint64_t commit_number);
[[nodiscard]] std::optional<StoreRow> read_etcd_entry(std::string key, std::string_view text);

class EtcdKeys {
 public:
  template <class T>
  using Done = std::move_only_function<void(Result<T>)>;
  struct Listing {
    std::vector<std::pair<std::string, std::uint64_t>> revisions;  ///< of each key, in their order
    bool is_last = true;
  };
  struct Range {
    std::string first, last;
  };

  EtcdKeys(ControlStore& control, std::string name) : control_(control), name_(std::move(name)) {}

  [[nodiscard]] const std::string& name() const { return name_; }
  void read_head(Done<EtcdHead> done) const;
  /// These fail unless the head is still `at`.
  void list(const EtcdHead& at, const std::string& after, Done<Listing> done) const;
  void read(const EtcdHead& at, std::span<const Range> ranges, Done<std::vector<StoreRow>> done) const;
  void read_notes(const EtcdHead& at, Done<StoreNotes> done) const;
  /// The commit names each key once, and has no rows if it `clears`. Only this call can have an unknown outcome.
  void change(const EtcdHead& at, const StoreCommit& commit, bool is_complete, Done<EtcdHead> done) const;
  /// For a store that etcd lacks, or has in an unknown form.
  [[nodiscard]] Error damage() const;

 private:
  [[nodiscard]] std::string head_key() const { return "h/" + name_; }
  [[nodiscard]] std::string entry_key(const std::string& key) const { return "e/" + name_ + '/' + key; }
  [[nodiscard]] std::string end_of_entries() const { return "e/" + name_ + '0'; }  // follows the slash
  [[nodiscard]] std::string note_key(const std::string& note) const { return "n/" + name_ + '/' + note; }
  [[nodiscard]] Value all_notes() const;
  [[nodiscard]] std::string key_of(const Value& entry) const;
  [[nodiscard]] Array head_query() const;
  [[nodiscard]] Value if_head_is(const EtcdHead& at, Array operations) const;
  void query(Value transaction, Done<Value> done) const;

  ControlStore& control_;
  std::string name_;
};

}  // namespace p2p
