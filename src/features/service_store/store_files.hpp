// StoreFiles: a coordinator's copies of all stores, in memory and in stores/SERVICE.json. Without etcd the writer's are the
// stores, and a standby copies them. With etcd they follow its records, for backups and for the time after it. A store is never
// removed, only emptied.
//
// Threads: the main loop; files are written on the pool, one at a time.
#pragma once

#include <map>
#include <set>

#include "feature/feature.hpp"
#include "service_store/store_document.hpp"

namespace p2p {

class StoreFiles {
 public:
  struct Copy {
    std::string text, hash;
    std::optional<std::size_t> keys;  ///< none: it is damaged
  };
  using Copies = std::map<std::string, Copy, std::less<>>;

  explicit StoreFiles(NodeContext& node);
  /// These two block. The second is for local mode, where the directory's lock orders the nodes.
  [[nodiscard]] static Result<Copies> read_all(const StateDir& state);
  [[nodiscard]] static Result<StoreRound> update(const StateDir& state,
                                                 std::span<const StoreRequest> requests);

  /// Before the loop runs.
  [[nodiscard]] Result<void> load();
  void tick();
  /// On the writer, these are the committed stores.
  [[nodiscard]] const Copies& current();
  [[nodiscard]] const Copies& copies() const { return copies_; }
  /// On the writer, one at a time. Without a text it confirms that this node is still the writer.
  void commit(const std::string& name, std::optional<std::string> text, ControlStore::Written done);
  [[nodiscard]] bool is_saved() const { return unsaved_.empty() && !is_saving_; }
  [[nodiscard]] const std::string& problem() const { return save_error_.empty() ? copy_error_ : save_error_; }

 private:
  struct Commit {
    std::string name, text;
    ControlStore::Written done;
  };

  void share(const std::string& name);
  /// Without a text, the writer has no such store.
  void adopt(const std::string& name, std::optional<std::string_view> text);
  void save_next();
  void end_commit(const Result<void>& written);
  void follow_etcd();
  void follow_writer();
  [[nodiscard]] Result<Value> changes_for_standby(const Value& hashes) const;

  NodeContext& node_;
  ControlStore& control_;
  Copies copies_;
  std::set<std::string> unsaved_;
  std::map<std::string, std::string> displaced_;  // good texts to save before their files are replaced
  std::optional<Commit> commit_;                  // to a file
  std::string followed_term_, last_saved_, save_error_, copy_error_;
  bool is_saving_ = false, is_copying_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
