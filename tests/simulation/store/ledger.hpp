// Ledger: what the services have been told about their writes, and so what each key may contain. A key has one request at a time.
#pragma once

#include <vector>

#include "testing/cluster/history.hpp"
#include "tests/simulation/store/saved_stores.hpp"

namespace p2p::sim {

class Ledger {
 public:
  struct Write {
    Content content{};
    Instant sent_at{};
    /// All puts of higher numbers were sent after this write was confirmed.
    std::int64_t confirmed_after = 0;
    /// The standby that must have it, because the writer has confirmed it without reporting otherwise.
    std::string standby{};
  };

  explicit Ledger(History& history) : history_(history) {}

  [[nodiscard]] std::int64_t next_number() { return ++last_number_; }
  void confirm(const StoreKey& key, Write write);
  void doubt(const StoreKey& key, const Write& write);
  void check_read(const StoreKey& key, const Content& found);

  /// The writer continues from `writers`, and a standby will return with `standbys`.
  void go_back(const SavedStores& writers, const SavedStores& standbys);
  /// `survivor` continues from `saved`, after a warning that it may lack writes.
  void recover(const std::string& survivor, const SavedStores& saved);
  /// Once the cluster has settled: checks what has become of the key, and takes that as its last confirmed write.
  void settle(const StoreKey& key, const Content& found,
              const std::set<std::pair<std::string, Content>>& superseded);

 private:
  enum class Promise {
    survives,
    survives_or_is_reported,  ///< only the standby has the write
    none                      ///< no disk has it, as the restore or recovery has warned
  };
  struct Entry {
    Write confirmed;
    std::vector<Write> unknown;
    Promise promise = Promise::survives;
    /// The last write was lost, so `confirmed` is only what was left. A backup may bring another content of the key back.
    bool is_left_over = false;

    [[nodiscard]] bool allows(const Content& found) const;
  };

  [[nodiscard]] static bool has_write(const SavedStores& saved, const StoreKey& key, const Write& write);
  void fail_at(const StoreKey& key, const Content& found, std::string_view remark);

  History& history_;
  std::map<StoreKey, Entry> entries_;
  std::int64_t last_number_ = 0;
};

[[nodiscard]] std::string text_of(const Content& content);

}  // namespace p2p::sim
