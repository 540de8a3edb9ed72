// EtcdStore: the ControlStore of a coordinator. It is shared while the access table names a group of three or more.
//
// Twice a second each coordinator reads what has been committed, and applies it to its files. The coordinator of etcd's leader
// becomes the writer by storing a new random term in the key `writer`. Every commit is conditional on that term, so a commit of an
// earlier writer, or one whose response was lost, either is seen by the new writer or never happens.
//
// Threads: the main loop. Lifetime: what `Parts` refers to outlives it.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/secrets/random.hpp"
#include "etcd/etcd_member.hpp"
#include "etcd/store_mirror.hpp"
#include "fleet/control_store.hpp"
#include "model/problems/problem_code.hpp"

namespace p2p {

class EtcdStore final : public ControlStore {
 public:
  struct Parts {
    Executor& loop;
    Log& log;
    Peers& peers;
    std::unique_ptr<EtcdHost> host;
    Random& random;
    /// All members run: records in the access table that the group is active, and so calls `use_group`.
    std::function<Result<void>()> activate;
    /// This node has become the writer, and has applied all documents. After an error it stops being the writer.
    std::function<Result<void>()> took_over;
    std::function<void()> stepped_down;
  };
  /// Registers its routes.
  explicit EtcdStore(Parts parts);

  /// Call it at the start, and whenever the access table has changed. Nothing is started before the loop runs.
  void use_group(StoreGroup group);
  /// Lets another coordinator take over at once. `finish` waits a moment for that.
  void begin_stop();
  void finish(Job done);
  /// On the writer: asks etcd to make `node` the next one. False when that one does not vote.
  [[nodiscard]] bool hand_over(const std::string& node) { return is_writer_ && member_->hand_over(node); }

  /// The members that this node knows to have a vote and to be running.
  [[nodiscard]] std::vector<std::string> voters() const;
  /// Why the store does not work on this node; empty when nothing is known to be wrong.
  [[nodiscard]] std::string problem() const;
  [[nodiscard]] ProblemCode problem_code() const;
  /// How many votes etcd needs for a change. A coordinator that is still joining does not count.
  [[nodiscard]] std::size_t majority() const;
  [[nodiscard]] std::set<std::string, std::less<>> alarms() const;
  /// The path of this machine's etcd; empty when it is not installed.
  [[nodiscard]] std::string program() const { return parts_.host->program(); }
  /// That of the etcd that runs, or else of `program`.
  [[nodiscard]] std::string version() const;

  [[nodiscard]] std::string_view group() const override {
    return group_.is_active ? std::string_view(group_.id) : std::string_view();
  }
  [[nodiscard]] bool has_majority() const override { return has_majority_; }
  [[nodiscard]] bool reaches(const std::string& node) const override;
  [[nodiscard]] bool may_write() const override { return !is_shared() || is_writer_; }
  [[nodiscard]] Result<void> confirm_writer() override;
  [[nodiscard]] Result<void> commit(std::string_view name, std::string_view text) override;
  void commit_with(std::string_view other, std::string_view name, std::string text) override;
  [[nodiscard]] Result<void> saved(std::string_view name, Result<void> written) override;
  void catch_up(Confirmed done) override;
  [[nodiscard]] std::string writer() const override;
  [[nodiscard]] bool is_down() const override;
  [[nodiscard]] Error refusal() const override;
  HttpFetch send_to(const std::string& node, HttpFetchRequest request, HttpFetchCallback done) override {
    return parts_.host->send_to(node, std::move(request), std::move(done));
  }
  [[nodiscard]] const StoredDocuments& documents() const override { return mirror_.documents(); }
  void replace(const std::string& name, std::optional<std::string> text, Confirmed done) override;
  void replace_as_writer(RecordChanges changes, Written done) override;
  [[nodiscard]] std::string_view term() const override {
    return is_writer_ ? std::string_view(own_term_) : std::string_view();
  }
  void transact(Value transaction, std::optional<std::size_t> bytes, NodeDone done) override;
  [[nodiscard]] bool has_room_for_entries() const override {
    return member_ == nullptr || member_->status().has_room_for_entries();
  }

 private:
  using Texts = std::map<std::string, std::string, std::less<>>;
  struct Attached {
    std::string other, name, text;
  };
  struct WriterCheck {
    std::string term{}, fault{};
    int failures = 0;
    Instant next_at{};
  };
  struct EntryChange {
    Value transaction;
    std::size_t bytes;
    std::string group, term;
    NodeDone done;
  };

  void poll_after(std::chrono::milliseconds pause);
  void poll();
  void form();
  void read_writer();
  void read_changes();
  void settle();
  void lose_majority();
  void claim();
  void import_documents();
  void begin_writing();
  void step_down();
  /// Brings all that has been committed so far into the mirror. `done` is dropped if this node leaves the group first.
  void read(NodeDone done);
  void begin_reading();
  void read_page(Array operations, bool is_first, int attempt);
  void end_reading(const Result<Value>& result);
  void check_writer();
  void yield_to_objectors();
  [[nodiscard]] std::string objection() const;
  [[nodiscard]] bool apply_documents();
  [[nodiscard]] Result<void> commit_all(const Texts& texts, Array operations, Value condition,
                                        std::chrono::milliseconds timeout);
  void write_records(RecordChanges changes, Written done);
  [[nodiscard]] bool may_use_entries() const { return member_ != nullptr && may_write() && !is_stopping_; }
  void begin_entry_change();
  void send_entry_change();
  void end_entry_change(Result<Value> response);
  [[nodiscard]] static Error unconfirmed_change(const Error& cause);
  /// Wraps a callback for the member so that it also runs, with an error, if this node leaves the group first.
  [[nodiscard]] NodeDone outlasting_member(NodeDone done);
  [[nodiscard]] std::string new_term() const;
  [[nodiscard]] Instant now() const { return parts_.loop.clock().now(); }
  [[nodiscard]] const std::string& self() const { return parts_.peers.self(); }

  const Parts parts_;
  StoreGroup group_;
  std::shared_ptr<EtcdMember> member_;  // null without a group, and until the first `poll`
  StoreMirror mirror_;
  std::map<std::string, std::uint64_t, std::less<>>
      applied_;  // the revision of each document in this node's files
  std::optional<Attached> attached_;
  std::map<std::uint64_t, NodeDone> waiting_;  // see outlasting_member
  std::string own_term_, stored_term_;         // values of the key `writer`: "NODE RANDOM"
  bool has_majority_ = false, is_writer_ = false, is_stopping_ = false;
  std::vector<NodeDone> readers_, next_readers_;  // of the reading that is under way, and of the next
  std::deque<EntryChange> entry_changes_;         // the first is under way
  EntryPace entry_pace_;
  Instant confirmed_at_{};  // when a majority last confirmed this node's term
  WriterCheck check_;
  std::vector<std::string> objectors_;  // against `stored_term_`
  Instant writer_seen_at_{}, yield_at_{};
  std::uint64_t last_waiting_ = 0;
  std::string problem_;  // with the folder or a document
  ProblemCode problem_code_ = ProblemCode::etcd_failing;
  Executor::TimerId timer_ = 0;
};

/// For nodes without an EtcdStore, so that all have the same routes.
void refuse_store_routes(Peers& peers);

}  // namespace p2p
