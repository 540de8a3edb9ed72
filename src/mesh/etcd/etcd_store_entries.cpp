// EtcdStore: transactions on the entries of the services' stores. Their changes share one queue, which documents never enter.
#include <utility>

#include "etcd/etcd_store.hpp"
#include "etcd/writer_key.hpp"

namespace p2p {
namespace {

/// The read before a change turns an unknown outcome into a refusal. So soon after a success, it would rarely fail.
constexpr std::chrono::milliseconds recent_confirmation{100};

}  // namespace

void EtcdStore::transact(Value transaction, std::optional<std::size_t> bytes, NodeDone done) {
  if (!may_use_entries()) return done(fail(refusal()));
  const Value& given = std::as_const(transaction)["compare"];
  Array conditions = given.is_array() ? given.as_array() : Array();
  conditions.push_back(is_shared() ? has_term(own_term_) : has_no_writer());
  transaction.set("compare", std::move(conditions));
  if (!bytes)
    return member_->client().request_repeatable("kv/txn", transaction, EtcdClient::bulk_timeout,
                                                outlasting_member(std::move(done)));
  entry_changes_.push_back({std::move(transaction), *bytes, group_.id, std::string(term()), std::move(done)});
  if (entry_changes_.size() == 1) begin_entry_change();
}

void EtcdStore::begin_entry_change() {
  if (now() < entry_pace_.next_at()) {
    parts_.loop.post_at(entry_pace_.next_at(), [this] { begin_entry_change(); });
    return;
  }
  if (now() < confirmed_at_ + recent_confirmation) return send_entry_change();
  replace_as_writer({}, [this](const Result<void>& confirmed) {
    if (!confirmed) return end_entry_change(fail(confirmed.error()));
    send_entry_change();
  });
}

void EtcdStore::send_entry_change() {
  const EntryChange& change = entry_changes_.front();
  if (!may_use_entries() || change.group != group_.id || change.term != term() || !alarms().empty())
    return end_entry_change(fail(refusal()));
  entry_pace_.count(change.bytes, now());
  auto ended = [this](const Result<Value>& response) {
    confirmed_at_ = response && (*response)["succeeded"] == Value(true) ? now() : Instant();
    end_entry_change(response ? response : fail(unconfirmed_change(response.error())));
  };
  member_->client().request_repeatable("kv/txn", change.transaction, EtcdClient::write_timeout,
                                       outlasting_member(ended));
  member_->space().pad_log(change.bytes);
}

void EtcdStore::end_entry_change(Result<Value> response) {
  NodeDone done = std::move(entry_changes_.front().done);
  entry_changes_.pop_front();
  if (!entry_changes_.empty()) parts_.loop.post([this] { begin_entry_change(); });
  done(std::move(response));
}

}  // namespace p2p
