#include "service_store/store_round.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "database/store_database.hpp"
#include "service_store/store_document.hpp"
#include "service_store/store_responses.hpp"

namespace p2p {
namespace {

/// Of a response without pages; and what a round reads before it leaves the other requests to the next one.
constexpr std::size_t max_unpaged_bytes = std::size_t{1} << 20,
                      max_bytes_read_in_round = std::size_t{4} << 20;

/// An upper bound for the number of JSON values that this row adds to a page. It avoids parsing the value: each nested value
/// follows a comma or an opening bracket, and the entry itself adds at most five.
std::size_t json_values_in(const StoreRow& row) {
  return 5 + static_cast<std::size_t>(
                 std::ranges::count_if(row.value, [](char c) { return c == ',' || c == '[' || c == '{'; }));
}

Error version_conflict(const StoreRow& row, const std::string& expected) {
  const char* const why = !row.exists()      ? "does not exist"
                          : expected.empty() ? "exists already"
                                             : "has changed";
  return {Errc::conflict, fmt::format("store: the key {} {}; read it again", row.key, why)};
}

/// The store as the requests of a round see it: its rows, and their changes so far.
class RoundPlanner {
 public:
  RoundPlanner(StoreRows& rows, const StoreState& state, const StoreRoom& room)
      : rows_(rows),
        room_(room),
        size_(state.size),
        commit_{.number = state.number + 1, .previous_head = state.head} {}

  Result<StoreRound> plan(std::span<const StoreRequest> requests) {
    StoreRound round;
    for (const StoreRequest& request : requests) {
      if (!round.results.empty() && !has_room_for(request)) break;
      round.results.push_back(serve(request));
      if (!has_read_) return fail(has_read_.error());
      if (request.is_write() && round.results.back()) commit_.head = request.new_version;
    }
    for (auto& [key, row] : changed_) commit_.rows.push_back(std::move(row));
    if (commit_.clears || !commit_.rows.empty()) round.commit = std::move(commit_);
    return round;
  }

 private:
  using Verb = StoreRequest::Verb;
  struct Listing {
    std::vector<StoreRow> rows;
    std::optional<std::string> next;
  };

  /// etcd cannot delete a range and write into it in one transaction.
  [[nodiscard]] bool has_room_for(const StoreRequest& request) const {
    if (room_.is_document) return true;
    if (commit_.clears || request.empties_store() || bytes_read_ >= max_bytes_read_in_round) return false;
    return !request.is_write() ||
           (changed_.size() + std::max<std::size_t>(request.changes.size(), 1) <= store_commit_limit.keys &&
            bytes_written_ + request.bytes() <= store_commit_limit.bytes);
  }

  Result<Value> serve(const StoreRequest& request) {
    if (request.verb == Verb::write) return write_several(request);
    if (request.empties_store()) return clear();
    if (request.verb == Verb::put || request.verb == Verb::remove) return write_one(request);
    if (request.verb == Verb::keys || request.verb == Verb::scan || request.verb == Verb::list ||
        request.key.empty())
      return list(request);
    const StoreRow row = find(request.key);
    if (request.verb == Verb::get) return Value{{"value", stored_value(row)}, {"version", row.version}};
    if (!row.exists())
      return fail(Errc::not_found, fmt::format("the store of {} has no key {}", request.store, request.key));
    return request.verb == Verb::erase ? write_one(request) : response_to(request, {{row}, {}});
  }

  // ---------------------------------------------------------------- reading

  StoreRow find(const std::string& key) {
    Result<StoreRow> row = StoreRow{key};
    if (changed_.contains(key))
      row = changed_.at(key);
    else if (!commit_.clears)
      row = rows_.find(key);
    if (!row) has_read_ = fail(row.error());
    if (row) bytes_read_ += row->bytes();
    return std::move(row).value_or(StoreRow{key});
  }

  void visit(const std::string& first, bool with_values, const StoreRows::Visitor& visitor) {
    auto change = changed_.lower_bound(first);
    bool wants_more = true;
    const auto pass_changes_before = [&](const std::string* key) {
      for (; wants_more && change != changed_.end() && (key == nullptr || change->first < *key); ++change)
        if (change->second.exists()) wants_more = visitor(change->second);
    };
    if (!commit_.clears)
      has_read_ = rows_.visit(first, with_values, [&](StoreRow row) {
        pass_changes_before(&row.key);
        if (wants_more && !changed_.contains(row.key)) wants_more = visitor(std::move(row));
        return wants_more;
      });
    pass_changes_before(nullptr);
  }

  Result<Value> list(const StoreRequest& request) {
    const bool has_values = request.verb == Verb::scan || request.verb == Verb::show;
    Listing listing;
    std::size_t bytes = 0, values = 0;
    visit(std::max(request.key, request.after), request.verb != Verb::keys, [&](StoreRow row) {
      if (!row.key.starts_with(request.key)) return false;
      if (!request.after.empty() && row.key == request.after) return true;
      bytes_read_ += row.bytes();
      bytes += row.key.size() + (has_values ? row.value.size() : 0);
      if (request.limit == 0 && request.verb != Verb::keys) bytes += store_row_overhead;
      if (has_values) values += json_values_in(row);
      const bool fits = request.limit == 0
                            ? bytes <= max_unpaged_bytes
                            : listing.rows.size() < std::min(request.limit, store_commit_limit.keys) &&
                                  bytes <= store_commit_limit.bytes && values <= max_store_json_values;
      if (fits || listing.rows.empty())
        listing.rows.push_back(std::move(row));
      else
        listing.next = listing.rows.back().key;
      return !listing.next;
    });
    if (!has_read_) return fail(has_read_.error());
    if (!listing.next || request.limit > 0) return response_to(request, listing);
    return fail(Errc::invalid_params,
                request.verb == Verb::keys
                    ? "store_keys: the keys have more than 1 MiB; read them in pages with store_scan"
                    : "store: the entries have more than 1 MiB; read them in pages with after and limit, or "
                      "upgrade the client",
                Value{{"reason", "needs_paging"}});
  }

  static Value response_to(const StoreRequest& request, const Listing& listing) {
    Array items;
    if (request.verb == Verb::keys) {
      for (const StoreRow& row : listing.rows) items.emplace_back(row.key);
      return items;
    }
    if (request.verb == Verb::scan) {
      for (const StoreRow& row : listing.rows)
        items.push_back(Value{{"key", row.key}, {"value", stored_value(row)}, {"version", row.version}});
      return Value{{"entries", std::move(items)}, {"next", listing.next ? Value(*listing.next) : Value()}};
    }
    StoreKeyList list{.service = request.store, .next = listing.next};
    for (const StoreRow& row : listing.rows) {
      list.entries.push_back({row.key, row.version, row.value.size()});
      if (request.verb == Verb::show) list.entries.back().value.emplace(stored_value(row));
    }
    return to_response(list);
  }

  // ---------------------------------------------------------------- writing

  Value clear() {
    commit_.clears = size_.keys > 0 || room_.marks_absent_keys || room_.is_document;
    changed_.clear();
    return std::exchange(size_, {0, room_.is_document ? empty_store.size() - 1 : 0}).keys;
  }

  Result<Value> write_one(const StoreRequest& request) {
    const StoreChange change{request.key, request.verb == Verb::put ? request.value : "", request.version};
    if (auto written = write(request, {&change, 1}); !written) return fail(written.error());
    if (request.verb == Verb::put) return request.new_version;
    return request.verb == Verb::erase ? Value(1) : Value();
  }

  Result<Value> write_several(const StoreRequest& request) {
    if (auto written = write(request, request.changes); !written) return fail(written.error());
    Array versions;
    for (const StoreChange& change : request.changes)
      versions.push_back(change.value.empty() ? Value() : Value(request.new_version));
    return Value{{"versions", std::move(versions)}};
  }

  /// The keys differ from each other.
  Result<void> write(const StoreRequest& request, std::span<const StoreChange> changes) {
    std::vector<StoreRow> rows;
    StoreSize size = size_;
    for (const StoreChange& change : changes) {
      const StoreRow old = find(change.key);
      if (change.version && *change.version != old.version) {
        Error conflict = version_conflict(old, *change.version);
        return fail(request.verb == Verb::write ? conflict.with("key", change.key) : conflict);
      }
      StoreRow row{change.key, change.value.empty() ? "" : request.new_version, change.value};
      size = {size.keys + row.exists() - old.exists(), size.bytes + bytes_of(row) - bytes_of(old)};
      if (row.exists() || old.exists() || room_.marks_absent_keys) rows.push_back(std::move(row));
    }
    if (std::ranges::any_of(rows, &StoreRow::exists))
      if (auto fits = check_room(request.store, size); !fits) return fits;
    for (StoreRow& row : rows) std::swap(changed_[row.key], row);
    size_ = size;
    bytes_written_ += request.bytes();
    return {};
  }

  [[nodiscard]] std::size_t bytes_of(const StoreRow& row) const {
    return room_.is_document ? store_document_entry(row).size() : row.bytes();
  }

  /// A database above a limit accepts what does not make that worse.
  [[nodiscard]] Result<void> check_room(const std::string& store, StoreSize size) const {
    const auto one_is_full = [&](std::size_t count, const char* unit, const char* limit) {
      return fail(
          Errc::invalid_params,
          fmt::format("the store of {} would have {} {}, but its limit is {}; delete keys, or store less",
                      store, count, unit, limit),
          Value{{"reason", "store_full"}});
    };
    const auto all_are_full = [](const char* limit) {
      return fail(Errc::invalid_params,
                  fmt::format("the stores of all services would exceed their limit of "
                              "{}; find unused ones with `p2p_admin store ls`",
                              limit),
                  Value{{"reason", "store_full"}});
    };
    if (room_.no_puts) return fail(*room_.no_puts);
    const bool adds_bytes = size.bytes > size_.bytes, adds_keys = size.keys > size_.keys;
    const StoreSize all{room_.others.keys + size.keys, room_.others.bytes + size.bytes};
    if (room_.is_document) {
      if (size.bytes > max_store_bytes) return one_is_full(size.bytes, "bytes", "256 KiB");
      if (adds_bytes && all.bytes > max_bytes_of_stores) return all_are_full("16 MiB");
      return {};
    }
    if (adds_bytes && size.bytes > store_size_limit.bytes) return one_is_full(size.bytes, "bytes", "32 MiB");
    if (adds_keys && size.keys > store_size_limit.keys) return one_is_full(size.keys, "keys", "50,000");
    if (adds_bytes && all.bytes > all_stores_size_limit.bytes) return all_are_full("128 MiB");
    if (adds_keys && all.keys > all_stores_size_limit.keys) return all_are_full("200,000 keys");
    return {};
  }

  StoreRows& rows_;
  const StoreRoom& room_;
  StoreSize size_;
  StoreCommit commit_;
  std::map<std::string, StoreRow> changed_;
  std::size_t bytes_read_ = 0, bytes_written_ = 0;
  Result<void> has_read_;  // a failure ends the round
};

}  // namespace

Value stored_value(const StoreRow& row) {
  if (!row.exists()) return {};
  Result<Value> value = json::parse(row.value, json::no_limits, json::no_levels);
  return value ? *std::move(value) : Value::from_json(row.value);
}

Result<StoreRound> plan_store_round(StoreRows& rows, std::span<const StoreRequest> requests,
                                    const StoreRoom& room) {
  const Result<StoreState> state = rows.state();
  if (!state) return fail(state.error());
  return RoundPlanner(rows, *state, room).plan(requests);
}

Result<StoreRound> commit_store_round(StoreDatabase& database, std::span<const StoreRequest> requests,
                                      const StoreRoom& room) {
  Result<StoreRound> round;
  const auto work = [&]() -> Result<void> {
    round = plan_store_round(database, requests, room);
    if (!round) return fail(round.error());
    const std::optional<StoreCommit>& commit = round->commit;
    return commit ? database.apply(*commit) : Result<void>();
  };
  const auto ended =
      std::ranges::any_of(requests, &StoreRequest::is_write) ? database.transact(work) : database.read(work);
  if (!ended) return fail(ended.error());
  return round;
}

}  // namespace p2p
