#include "service_store/etcd_import.hpp"

#include "service_store/store_request.hpp"

namespace p2p {

bool EtcdImport::is_complete() const {
  const auto state = databases_.states().find(keys_.name());
  return head_.is_complete && state != databases_.states().end() && state->second &&
         state->second->head == head_.head;
}

void EtcdImport::pass(ControlStore::Written done) {
  done_ = std::move(done);
  unseen_ = std::exchange(seen_, {});
  if (head_.revision != 0) return read_page();
  unseen_.clear();
  unsent_.clear();
  keys_.read_head([this, self = shared_from_this()](Result<EtcdHead> head) {
    if (!head) return end_pass(fail(head.error()));
    head_ = *std::move(head);
    send({.clears = true}, false, [this] { read_page(); });
  });
}

void EtcdImport::read_page() {
  const std::string after = seen_.empty() ? "" : seen_.rbegin()->first;
  databases_.run(
      keys_.name(), [after](StoreDatabase& database) { return database.rows_after(after); },
      std::bind_front(&EtcdImport::take_page, shared_from_this()));
}

void EtcdImport::take_page(Result<StorePage> page) {
  if (!page) return end_pass(fail(page.error()));
  if (seen_.empty()) first_state_ = page->state;
  last_state_ = page->state;
  has_read_all_ = page->is_last;
  for (StoreRow& row : page->rows) {
    seen_.emplace(row.key, row.version);
    if (const auto old = unseen_.extract(row.key); !old || old.mapped() != row.version)
      unsent_.push_back(std::move(row));
  }
  if (has_read_all_)
    for (const auto& [key, version] : unseen_) unsent_.push_back({.key = key});
  continue_pass();
}

void EtcdImport::continue_pass() {
  if (!has_read_all_ && unsent_.empty()) return read_page();
  StoreCommit batch{.number = last_state_.number, .head = last_state_.head};
  for (; !unsent_.empty() && batch.rows.size() < store_commit_limit.keys; unsent_.pop_front())
    batch.rows.push_back(std::move(unsent_.front()));
  if (!has_read_all_ || !unsent_.empty()) return send(batch, false, [this] { continue_pass(); });
  databases_.run(
      keys_.name(), std::mem_fn(&StoreDatabase::notes),
      [this, self = shared_from_this(), batch = std::move(batch)](Result<StoreNotes> notes) mutable {
        if (!notes) return end_pass(fail(notes.error()));
        batch.notes = *std::move(notes);
        send(batch, first_state_.head == last_state_.head, [this] { end_pass({}); });
      });
}

void EtcdImport::send(const StoreCommit& commit, bool is_complete, Job then) {
  keys_.change(head_, commit, is_complete,
               [this, self = shared_from_this(), then = std::move(then)](Result<EtcdHead> head) mutable {
                 if (!head)
                   return end_pass(fail(store_not_reached("etcd has not confirmed a part of the store: " +
                                                          head.error().message())));
                 head_ = *std::move(head);
                 then();
               });
}

void EtcdImport::end_pass(const Result<void>& result) {
  if (!result) head_ = {};
  std::exchange(done_, {})(result);
}

}  // namespace p2p
