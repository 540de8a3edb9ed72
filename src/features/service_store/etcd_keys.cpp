#include "service_store/etcd_keys.hpp"

#include <charconv>

#include <fmt/format.h>
#include <p2p/detail/base64.hpp>

#include "base/secrets/digest.hpp"
#include "etcd/store_mirror.hpp"
#include "service_store/store_request.hpp"

namespace p2p {
namespace {

constexpr std::size_t etcd_keys_per_listing = 2000;  // bounds the time on the main loop

/// Removes a number and the separator after it from the start of `text`.
std::optional<std::uint64_t> take_leading_number(std::string_view& text, char separator = ' ') {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (error != std::errc() || !text.starts_with(separator)) return std::nullopt;
  text.remove_prefix(1);
  return number;
}

std::string etcd_group_tag(std::string_view group) { return hex(as_text(sha256(group))).substr(0, 12); }

Value etcd_key_range(const std::string& first, const std::string& end) {
  return {{"key", detail::to_base64(first)}, {"range_end", detail::to_base64(end)}};
}

EtcdHead etcd_head_in(const Value& response) {
  const Value& row = response["responses"][0]["response_range"]["kvs"][0];
  const std::string text = etcd_bytes(row["value"]);
  std::string_view rest = text;
  const std::optional<std::uint64_t> number = take_leading_number(rest);
  return {etcd_number(row["mod_revision"]), number.has_value(), number.value_or(0), std::string(rest)};
}

}  // namespace

std::string head_after_revision(std::string_view group, std::uint64_t revision, std::uint64_t random) {
  return fmt::format("{}-{}-{:016x}", revision, etcd_group_tag(group), random);
}

std::uint64_t revision_in_head(std::string_view group, std::string_view head) {
  const std::optional<std::uint64_t> revision = take_leading_number(head, '-');
  return revision && head.starts_with(etcd_group_tag(group)) ? *revision : 0;
}

std::string etcd_entry_text(const StoreRow& row, std::uint64_t commit_number) {
  return fmt::format("{} {} {}{}", row.number == 0 ? commit_number : row.number, row.version.size(),
                     row.version, row.value);
}

std::optional<StoreRow> read_etcd_entry(std::string key, std::string_view text) {
  const std::optional<std::uint64_t> number = take_leading_number(text), length = take_leading_number(text);
  if (!number || !length || *length == 0 || *length >= text.size()) return std::nullopt;
  return StoreRow{std::move(key), std::string(text.substr(0, *length)), std::string(text.substr(*length)),
                  *number};
}

std::string EtcdKeys::key_of(const Value& entry) const {
  return etcd_bytes(entry["key"]).erase(0, entry_key("").size());
}

Array EtcdKeys::head_query() const {
  return Array(1, Value{{"request_range", Value{{"key", detail::to_base64(head_key())}}}});
}

Value EtcdKeys::if_head_is(const EtcdHead& at, Array operations) const {
  const Value condition{{"key", detail::to_base64(head_key())},
                        {"target", "MOD"},
                        {"mod_revision", std::to_string(at.revision)}};
  Value transaction{{"compare", Array(1, condition)}};
  transaction.set("success", std::move(operations));
  return transaction;
}

void EtcdKeys::query(Value transaction, Done<Value> done) const {
  control_.transact(
      std::move(transaction), std::nullopt, [done = std::move(done)](Result<Value> response) mutable {
        if (!response) return done(fail(store_not_reached(response.error().message())));
        if (std::as_const(*response)["succeeded"] != Value(true))
          return done(fail(store_not_reached("the writer or the store has changed during a read from etcd")));
        done(std::move(response));
      });
}

void EtcdKeys::read_head(Done<EtcdHead> done) const {
  query(Value{{"success", head_query()}}, [done = std::move(done)](const Result<Value>& response) mutable {
    if (!response) return done(fail(response.error()));
    done(etcd_head_in(*response));
  });
}

void EtcdKeys::list(const EtcdHead& at, const std::string& after, Done<Listing> done) const {
  Value range = etcd_key_range(entry_key(after) + '\0', end_of_entries());
  range.set("keys_only", true).set("limit", std::to_string(etcd_keys_per_listing));
  auto listed = [*this, done = std::move(done)](const Result<Value>& response) mutable {
    if (!response) return done(fail(response.error()));
    const Value& page = (*response)["responses"][0]["response_range"];
    Listing listing{{}, page["more"] != Value(true)};
    for (std::size_t i = 0; i < page["kvs"].size(); ++i)
      listing.revisions.emplace_back(key_of(page["kvs"][i]), etcd_number(page["kvs"][i]["mod_revision"]));
    done(std::move(listing));
  };
  query(if_head_is(at, Array(1, Value{{"request_range", range}})), std::move(listed));
}

void EtcdKeys::read(const EtcdHead& at, std::span<const Range> ranges,
                    Done<std::vector<StoreRow>> done) const {
  Array operations;
  for (const auto& [first, last] : ranges)
    operations.push_back(Value{{"request_range", etcd_key_range(entry_key(first), entry_key(last) + '\0')}});
  auto arrived = [*this, done = std::move(done)](const Result<Value>& response) mutable {
    if (!response) return done(fail(response.error()));
    std::vector<StoreRow> rows;
    for (std::size_t range = 0; range < (*response)["responses"].size(); ++range) {
      const Value& entries = (*response)["responses"][range]["response_range"]["kvs"];
      for (std::size_t i = 0; i < entries.size(); ++i) {
        std::optional<StoreRow> row = read_etcd_entry(key_of(entries[i]), etcd_bytes(entries[i]["value"]));
        if (!row) return done(fail(damage()));
        rows.push_back(*std::move(row));
      }
    }
    done(std::move(rows));
  };
  query(if_head_is(at, std::move(operations)), std::move(arrived));
}

Value EtcdKeys::all_notes() const { return etcd_key_range(note_key(""), "n/" + name_ + '0'); }

void EtcdKeys::read_notes(const EtcdHead& at, Done<StoreNotes> done) const {
  auto arrived = [*this, done = std::move(done)](const Result<Value>& response) mutable {
    if (!response) return done(fail(response.error()));
    const Value& rows = (*response)["responses"][0]["response_range"]["kvs"];
    StoreNotes notes;
    for (std::size_t i = 0; i < rows.size(); ++i) notes[key_of(rows[i])] = etcd_bytes(rows[i]["value"]);
    done(std::move(notes));
  };
  query(if_head_is(at, Array(1, Value{{"request_range", all_notes()}})), std::move(arrived));
}

void EtcdKeys::change(const EtcdHead& at, const StoreCommit& commit, bool is_complete,
                      Done<EtcdHead> done) const {
  Array operations(1,
                   etcd_put(head_key(), is_complete ? fmt::format("{} {}", commit.number, commit.head) : ""));
  if (commit.clears)
    operations.push_back(Value{{"request_delete_range", etcd_key_range(entry_key(""), end_of_entries())}});
  if (commit.clears && !is_complete) operations.push_back(Value{{"request_delete_range", all_notes()}});
  for (const auto& [note, text] : commit.notes) operations.push_back(etcd_put(note_key(note), text));
  std::size_t bytes = 0;
  for (const StoreRow& row : commit.rows) {
    const std::string key = entry_key(row.key);
    operations.push_back(row.exists() ? etcd_put(key, etcd_entry_text(row, commit.number))
                                      : etcd_delete(key));
    bytes += key.size() + row.value.size() + store_row_overhead;
  }
  auto ended = [before = at.revision, next = EtcdHead{0, is_complete, commit.number, commit.head},
                done = std::move(done)](const Result<Value>& response) mutable {
    if (!response) return done(fail(response.error()));
    next.revision = etcd_number((*response)["header"]["revision"]);
    if ((*response)["succeeded"] == Value(true)) return done(std::move(next));
    if (etcd_head_in(*response).revision == before)
      return done(fail(store_not_reached("the writer has changed")));
    // The transaction may have arrived twice, and have succeeded the first time.
    done(fail(store_response_lost(true, "etcd has not confirmed the commit")));
  };
  Value transaction = if_head_is(at, std::move(operations));
  transaction.set("failure", head_query());
  control_.transact(std::move(transaction), bytes, std::move(ended));
}

Error EtcdKeys::damage() const {
  return {Errc::unavailable,
          fmt::format("the store of {0} is damaged or missing in etcd, and the coordinators keep their "
                      "files; restore a backup, or empty it with: p2p_admin store rm {0}",
                      name_),
          Value{{"reason", "store_damaged"}, {"sent", false}}};
}

}  // namespace p2p
