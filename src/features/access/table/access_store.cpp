#include "access/table/access_store.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "auth/access_merge.hpp"
#include "auth/unreadable_rows.hpp"
#include "base/secrets/digest.hpp"
#include "state/cluster_keys.hpp"
#include "state/network_files.hpp"

namespace p2p {

Result<Secret> AccessStore::sign(const ClusterCa& ca, const AccessTable& table) {
  Result<std::string> document = access_format.sign(ca, table.serialise().reveal());
  if (!document) return fail(std::move(document.error()));
  return Secret(*std::move(document));
}

Result<AccessTable> AccessStore::verify(std::string_view document, std::string_view ca_certificate) {
  const Result<std::string> text = access_format.verify(ca_certificate, document);
  return text ? AccessTable::parse(*text) : fail(text.error());
}

Result<std::unique_ptr<AccessStore>> AccessStore::open(const StateDir& state, std::string ca_certificate,
                                                       const ClusterCa* ca, const Clock& clock,
                                                       Random& random) {
  std::unique_ptr<AccessStore> store(
      new AccessStore(state, std::move(ca_certificate), ca, clock, fmt::format("{:016x}", random.next())));
  if (auto loaded = store->load(std::string(access_file)); !loaded)
    return fail(
        Errc::unavailable,
        (state.path() / access_file).native() + ": " + loaded.error().message() +
            "; restore it from a backup or from another node of the cluster (all nodes have the same file)");
  for (std::size_t number = 1; number <= max_other_access_files; ++number) {
    const Result<void> loaded = store->load(other_access_file(number));
    if (loaded) store->other_files_ = number;
    if (!loaded && loaded.error().code() != Errc::not_found)
      return fail(Errc::unavailable, (state.path() / other_access_file(number)).native() + ": " +
                                         loaded.error().message() +
                                         "; if you delete it, revocations of users, tokens and nodes that "
                                         "only this node knows of are lost");
  }
  store->publish();
  if (store->other_files_ > 0) store->save();  // one of them may have replaced access.json
  return store;
}

Result<void> AccessStore::load(const std::string& file) {
  Result<Secret> document = state_.read(file);
  Result<AccessTable> table = document ? verify(document->reveal()) : fail(document.error());
  if (!table) return fail(std::move(table.error()));
  (void)add({*std::move(document), *std::move(table)});  // one that is included in another is not needed
  return {};
}

/// A coordinator continues its own table. A worker follows the latest writer, and then the highest version, as nodes of
/// earlier releases do.
bool AccessStore::add(Copy copy) {
  const auto has_it = [&copy](const Copy& known) {
    return known.document.reveal() == copy.document.reveal() || p2p::includes(known.table, copy.table);
  };
  if (std::ranges::any_of(copies_, has_it)) return false;
  const auto rank = [](const AccessTable& table) { return std::pair(table.roster.term, table.version); };
  const bool is_first = copies_.empty() || p2p::includes(copy.table, copies_.front().table) ||
                        (ca_ == nullptr && rank(copy.table) > rank(copies_.front().table));
  std::erase_if(copies_, [&copy](const Copy& known) { return p2p::includes(copy.table, known.table); });
  copies_.insert(is_first ? copies_.begin() : copies_.end(), std::move(copy));
  return true;
}

void AccessStore::publish() {
  AccessTable enforced = copies_.front().table;
  for (std::size_t i = 1; i < copies_.size(); ++i) add_removals(enforced, copies_[i].table);
  table_.set(std::make_shared<const AccessTable>(std::move(enforced)));
  hash_ = hex(as_text(sha256(document()))).substr(0, 16);
}

/// Together with the gossip keys, which the next start needs.
WriteQueue::Write AccessStore::write_of(const Copy& first) {
  std::vector<Secret> keys;
  keys.reserve(first.table.gossip_keys.size());
  for (const std::string& key : first.table.gossip_keys) keys.emplace_back(key);
  Result<FileChange> gossip = gossip_keys_file(keys);
  if (!gossip) return [error = gossip.error()] { return Result<void>(fail(error)); };
  std::vector<FileChange> files;
  files.push_back({std::string(access_file), first.document.clone()});
  files.push_back(*std::move(gossip));
  const std::size_t others = copies_.size() - 1;
  other_files_ = std::max(others, other_files_);
  for (std::size_t number = 1; number <= other_files_; ++number)
    files.push_back({other_access_file(number),
                     number <= others ? std::optional(copies_[number].document.clone()) : std::nullopt});
  return [&state = state_, files = std::move(files), has_series = ca_ != nullptr && first.table.has_series(),
          has_roster = ca_ != nullptr && !first.table.roster.members.empty(),
          uses_sso = ca_ != nullptr && first.table.uses_sso(),
          uses_etcd = first.table.uses_etcd()]() -> Result<void> {
    if (auto raised = has_series ? raise_format_for_copies(state) : Result<void>(); !raised) return raised;
    if (auto raised = uses_sso ? raise_format_for_databases(state) : Result<void>(); !raised) return raised;
    if (auto set = has_roster ? set_format_for_coordinators(state, uses_etcd) : Result<void>(); !set)
      return set;
    return state.write_together(files);
  };
}

void AccessStore::note_saved() {
  if (!writes().is_busy()) other_files_ = copies_.size() - 1;
  save_error_.clear();
}

void AccessStore::save() {
  writes().replace(write_of(copies_.front()), [this](const Result<void>& written) {
    if (written) return note_saved();
    save_error_ = written.error().message();
    if (control_ != nullptr) (void)control_->saved(shared_name, written);  // which applies the table again
  });
}

Error access_table_is_full() {
  return {Errc::too_large,
          "the access table (users and revocations) is full; remove users, or try again tomorrow, when old "
          "revocations have expired"};
}

/// The table is read back, since no node could start with a version that is over a limit.
Result<AccessStore::Copy> AccessStore::signed_copy(const AccessTable& table) const {
  Result<Secret> document = sign(table.authority.is_rotating() && outgoing_ca_ ? *outgoing_ca_ : *ca_, table);
  if (!document) return fail(std::move(document.error()));
  Result<AccessTable> read = verify(document->reveal());
  if (!read || document->size() > AccessTable::max_bytes ||
      unreadable_rows(*read).size() > unreadable_rows(table).size())
    return fail(access_table_is_full());
  return Copy{*std::move(document), *std::move(read)};
}

/// A recovery is the one change that does not.
bool AccessStore::needs_majority(const AccessTable& next) const {
  return control_ != nullptr && next.roster.term == table()->roster.term;
}

Result<AccessStore::Copy> AccessStore::commit_next(const Edit& edit) {
  if (ca_ == nullptr)
    return fail(
        Errc::unavailable,
        "only the coordinator can change users, keys and revocations; send the request to the coordinator");
  AccessTable next = *table();
  next.begin_version(writer_);
  next.drop_expired(clock_.wall());
  if (auto edited = edit(next); !edited) return fail(std::move(edited.error()));
  next.drop_expired(clock_.wall());
  Result<Copy> copy = signed_copy(next);
  if (!copy) return fail(std::move(copy.error()));
  if (needs_majority(next))
    if (auto committed = control_->commit(shared_name, copy->document.reveal()); !committed)
      return fail(std::move(committed.error()));
  return copy;
}

Result<void> AccessStore::change(const Edit& edit, std::span<const std::uint64_t>) {
  if (auto earlier = WriteQueue::finish_all(); !earlier) return earlier;  // they may raise the state format
  Result<Copy> copy = commit_next(edit);
  if (!copy) return fail(std::move(copy.error()));
  if (auto written = write_of(*copy)(); !written)
    return needs_majority(copy->table) ? control_->saved(shared_name, written) : written;
  note_saved();
  copies_.front() = *std::move(copy);
  publish();
  return {};
}

void AccessStore::change_later(const Edit& edit, std::span<const std::uint64_t>, Job used,
                               WriteQueue::Done done) {
  Result<Copy> copy = commit_next(edit);
  if (!copy) return done(fail(std::move(copy.error())));
  copies_.front() = *std::move(copy);
  publish();
  save();
  used();
  done({});
}

Result<bool> AccessStore::accept(std::string_view document) {
  if (document == this->document()) return false;
  Result<AccessTable> table = verify(document);
  if (!table) return fail(std::move(table.error()));
  const auto is_related = [&](const Copy& known) {
    return known.document.reveal() == document || p2p::includes(known.table, *table) ||
           p2p::includes(*table, known.table);
  };
  if (copies_.size() > max_other_access_files && std::ranges::none_of(copies_, is_related))
    return fail(Errc::conflict,
                fmt::format("a copy of the access table (users and revocations) from another node was "
                            "refused: {} conflicting copies are already waiting for the coordinator to merge "
                            "them; check that the coordinator is running",
                            max_other_access_files));
  if (!add({Secret(std::string(document)), *std::move(table)})) return false;
  publish();
  save();
  return true;
}

Result<std::vector<std::string>> AccessStore::merge() {
  if (auto possible = check_mergeable(copies_.front().table, copies_.back().table); !possible)
    return fail(std::move(possible.error()));
  MergedTable merged =
      merge_tables(copies_.front().table, copies_.back().table, writer_, clock_.wall(), series_uses());
  merged.table.drop_expired(clock_.wall());
  Result<Copy> copy = signed_copy(merged.table);
  if (!copy) return fail(std::move(copy.error()));
  if (auto committed =
          control_ != nullptr ? control_->commit(shared_name, copy->document.reveal()) : Result<void>();
      !committed)
    return fail(std::move(committed.error()));
  copies_.pop_back();
  copies_.front() = *std::move(copy);
  std::erase_if(copies_, [first = copies_.front().table](const Copy& other) {
    return p2p::includes(first, other.table);
  });
  publish();
  save();
  return std::move(merged.notes);
}

bool AccessStore::includes(std::string_view document, std::string_view other) const {
  const Result<AccessTable> one = verify(document), another = verify(other);
  return one && another && p2p::includes(*one, *another);
}

std::vector<std::string_view> AccessStore::documents() const {
  std::vector<std::string_view> all;
  all.reserve(copies_.size());
  for (const Copy& copy : copies_) all.push_back(copy.document.reveal());
  return all;
}

std::vector<std::string_view> AccessStore::missing_in(std::string_view document) const {
  std::vector<std::string_view> missing;
  const Result<AccessTable> table = verify(document);
  if (!table) return missing;
  for (const Copy& copy : copies_)
    if (copy.document.reveal() != document && !p2p::includes(*table, copy.table))
      missing.push_back(copy.document.reveal());
  return missing;
}

}  // namespace p2p
