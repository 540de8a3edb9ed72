// ControlStore: where the documents that control a cluster are committed before they take effect: the access table, the
// join tokens, the inventory, the deployments and the key that signs tokens.
//
// With one or two coordinators their files are enough, and this class does nothing. From three on it is *shared*
// (etcd/etcd_store.hpp): a document counts once a majority of the coordinators has it. Its owner does the same in both cases:
//
//   store.add("labels", {.read = ..., .apply = ...});                // once, while it is installed
//   if (auto committed = store.commit("labels", text); !committed) return committed;
//   return store.saved("labels", state.write("labels.json", text));
//
// One coordinator at a time is the writer of these documents. *Records* are documents that any coordinator may replace, if
// they are unchanged since it has read them.
//
// Threads: the main loop. `commit` and `confirm_writer` block it for a round trip to the other coordinators, as writing a file
//          does for the disk. docs/adr/0039-etcd-for-three-or-more-coordinators.md has the reasons.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "net/http_client/http_fetch.hpp"

namespace p2p {

struct StoredDocument {
  std::string text;
  std::uint64_t revision = 0;
};
using StoredDocuments = std::map<std::string, StoredDocument, std::less<>>;

class ControlStore {
 public:
  struct Document {
    std::function<std::string()>
        read;  ///< this node's copy, for the move into the store; empty: there is none
    /// Takes over what another coordinator has committed. After an error it is called again.
    std::function<Result<void>(std::string_view text)> apply;
    /// On the writer: signs the document again, as a version that also replaces those of writers that were cut off.
    std::function<Result<void>()> reissue{};
  };
  using Confirmed = std::move_only_function<void(bool is_confirmed)>;

  ControlStore() = default;
  ControlStore(const ControlStore&) = delete;
  ControlStore& operator=(const ControlStore&) = delete;
  virtual ~ControlStore() = default;

  void add(std::string name, Document document) { owners_.emplace(std::move(name), std::move(document)); }
  [[nodiscard]] Result<void> reissue_all() const {
    for (const auto& [name, document] : owners_)
      if (auto issued = document.reissue ? document.reissue() : Result<void>(); !issued) return issued;
    return {};
  }

  /// Whether all coordinators have state format 4, so that what they share need not be readable by release 1.2.0.
  std::function<bool()> all_read_journals = [] { return false; };
  /// Whether another coordinator has reported that it permits state format 5. `check_format_5` has the whole answer.
  std::function<bool(const std::string& node)> permits_databases = [](const std::string&) { return false; };

  /// Differs each time that the cluster grows to three coordinators; empty while the store is not shared.
  [[nodiscard]] virtual std::string_view group() const { return {}; }
  [[nodiscard]] bool is_shared() const { return !group().empty(); }
  [[nodiscard]] virtual bool has_majority() const { return false; }
  /// Whether this node is in contact with the store of another coordinator.
  [[nodiscard]] virtual bool reaches(const std::string& /*node*/) const { return false; }

  // ---------------------------------------------------------------- documents

  /// Whether the store lets this node write. Leadership has the whole answer.
  [[nodiscard]] virtual bool may_write() const { return true; }
  /// Asks a majority whether it still does, before this node acts on its copies without changing them.
  [[nodiscard]] virtual Result<void> confirm_writer() { return {}; }
  /// After an error for which `is_outcome_unknown`, the document may still take effect.
  [[nodiscard]] virtual Result<void> commit(std::string_view /*name*/, std::string_view /*text*/) {
    return {};
  }
  /// While shared: commits a document together with the next commit of `other` in this turn of the loop, and then applies it.
  virtual void commit_with(std::string_view /*other*/, std::string_view /*name*/, std::string /*text*/) {}
  /// Takes the result of writing a committed document to this node's disk, and returns that of the change.
  [[nodiscard]] virtual Result<void> saved(std::string_view /*name*/, Result<void> written) {
    return written;
  }
  /// Applies all that has been committed so far. `done` may run inside the call.
  virtual void catch_up(Confirmed done) { done(true); }

  // ---------------------------------------------------------------- requests for the writer, while shared

  /// Empty when there is none at the moment.
  [[nodiscard]] virtual std::string writer() const { return {}; }
  /// Whether there has been none for longer than an election takes.
  [[nodiscard]] virtual bool is_down() const { return false; }
  /// Why this node does not make a change.
  [[nodiscard]] virtual Error refusal() const { return {Errc::unavailable, "this node is not the writer"}; }
  virtual HttpFetch send_to(const std::string& /*node*/, HttpFetchRequest /*request*/,
                            HttpFetchCallback done) {
    done(fail(refusal()));
    return {};
  }

  // ---------------------------------------------------------------- records, while shared

  /// All documents as this node has last read them.
  [[nodiscard]] virtual const StoredDocuments& documents() const { return none_; }
  /// Replaces or removes a record, unless it differs from that in `documents`. When that is not confirmed, it may still
  /// happen until the record is changed in another way.
  virtual void replace(const std::string& /*name*/, std::optional<std::string> /*text*/, Confirmed done) {
    done(false);
  }
  using RecordChanges = std::map<std::string, std::optional<std::string>, std::less<>>;
  using Written = std::move_only_function<void(Result<void>)>;
  /// Replaces or removes all these records at once if this node is still the writer; without any, only confirms that it is.
  /// It does not block. After an error for which `is_outcome_unknown`, this node has stepped down.
  virtual void replace_as_writer(RecordChanges /*changes*/, Written done) { done({}); }
  /// Differs each time that this node becomes the writer; empty while it is not, or the store is not shared.
  [[nodiscard]] virtual std::string_view term() const { return {}; }
  /// Says why the records are still needed, which keeps the cluster from returning to two coordinators by removing `node`.
  [[nodiscard]] Result<void> give_up_records(const std::string& node) const {
    for (const auto& give_up : record_owners)
      if (auto possible = give_up(node); !possible) return possible;
    return {};
  }
  /// Each feature that keeps records here adds its part of `give_up_records`.
  std::vector<std::function<Result<void>(const std::string& node)>> record_owners;

  // ---------------------------------------------------------------- entries, which are not mirrored

  /// Sends a transaction of etcd with the further condition that this node is the writer or, during `prepare_entries`, that
  /// there is none yet. `bytes`: the size of its changes; none if it only reads. Changes wait for their turn.
  ///
  /// It may arrive twice, and late after an error for which `is_outcome_unknown`, so a change needs a condition that it makes
  /// false. This node remains the writer after such an error. `done` runs once, possibly inside the call.
  virtual void transact(Value /*transaction*/, std::optional<std::size_t> /*bytes*/,
                        std::move_only_function<void(Result<Value>)> done) {
    done(fail(refusal()));
  }
  /// Half of etcd's quota is reserved for documents and records.
  [[nodiscard]] virtual bool has_room_for_entries() const { return true; }
  /// While it is false, the writer tries to hand over.
  std::function<bool()> can_save_entries = [] { return true; };
  /// Called several times per second on the node whose files count, once a new group runs. When it returns true, the store
  /// becomes shared in the same turn of the loop.
  std::function<bool(const std::string& group)> prepare_entries = [](const std::string&) { return true; };

 protected:
  [[nodiscard]] const std::map<std::string, Document, std::less<>>& owners() const noexcept {
    return owners_;
  }

 private:
  std::map<std::string, Document, std::less<>> owners_;
  const StoredDocuments none_;
};

/// Whether the change behind this error may have taken effect, or may still do so.
[[nodiscard]] inline bool is_outcome_unknown(const Error& error) {
  return error.detail()["reason"] == Value("outcome_unknown");
}
/// Whether the error comes from a shared store, and says itself what has happened.
[[nodiscard]] inline bool is_store_error(const Error& error) {
  return is_outcome_unknown(error) || error.detail()["reason"] == Value("no_writer");
}

}  // namespace p2p
