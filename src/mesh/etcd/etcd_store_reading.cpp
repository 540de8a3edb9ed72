// EtcdStore: reads the store into its mirror, one page at a time.
#include <utility>

#include "etcd/etcd_store.hpp"

namespace p2p {
namespace {

/// A compaction may drop the revision that is being read. The next attempt keeps the chunks that have arrived.
constexpr int max_reading_attempts = 3;

}  // namespace

/// A reading that is under way may have begun before the commit that the caller needs, so the caller waits for the next.
void EtcdStore::read(NodeDone done) {
  next_readers_.push_back(std::move(done));
  if (readers_.empty()) begin_reading();
}

void EtcdStore::begin_reading() {
  readers_ = std::exchange(next_readers_, {});
  if (!readers_.empty()) read_page(mirror_.first_page(), true, 1);
}

void EtcdStore::read_page(Array operations, bool is_first, int attempt) {
  member_->client().request("kv/txn", Value{{"success", std::move(operations)}},
                            is_first ? EtcdClient::read_timeout : EtcdClient::write_timeout,
                            [this, is_first, attempt](const Result<Value>& response) {
                              if (!response && !is_first && attempt < max_reading_attempts)
                                return read_page(mirror_.first_page(), true, attempt + 1);
                              if (!response) return end_reading(response);
                              Result<Array> next = mirror_.take_page(*response);
                              if (!next) {
                                problem_ = next.error().message();
                                problem_code_ = ProblemCode::etcd_failing;
                                return end_reading(fail(next.error()));
                              }
                              next->empty() ? end_reading(Value())
                                            : read_page(*std::move(next), false, attempt);
                            });
}

/// After a failure, those who wait for the next reading are not kept waiting for another timeout.
void EtcdStore::end_reading(const Result<Value>& result) {
  std::vector<NodeDone> readers = std::exchange(readers_, {});
  if (!result)
    for (NodeDone& done : std::exchange(next_readers_, {})) readers.push_back(std::move(done));
  begin_reading();
  const std::weak_ptr member = member_;
  for (NodeDone& done : readers)
    if (!member.expired()) done(result);
}

void EtcdStore::catch_up(Confirmed done) {
  if (!is_shared() || member_ == nullptr) return done(!is_shared());
  read(outlasting_member([this, done = std::move(done)](const Result<Value>& result) mutable {
    if (result) (void)apply_documents();
    done(result.has_value());
  }));
}

}  // namespace p2p
