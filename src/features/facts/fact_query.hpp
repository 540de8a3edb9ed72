// FactQuery: a question about the facts of many machines, and its answer. A worker sends the question to the coordinator as
// a document, so that both give the same answer:
//
//   {"kind": "rows" | "keys" | "match", "keys": "os.*,kernel", "where": [conditions], "nodes": [ids], "after": id, "limit": n}
//
// Pure. Threads: any.
#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "facts/condition.hpp"

namespace p2p {

struct QueriedMachine {
  std::string id, status;
  MachineFacts facts;
  std::string why_unknown{};  ///< if no facts are known
};

class FactQuery {
 public:
  static constexpr std::string_view usual_keys = "hostname,os.id,os.version,kernel,arch";
  static constexpr std::size_t max_terms =
      100;  ///< keys, and conditions; each may scan all facts of all machines
  static constexpr std::size_t max_rows = 1000, max_listed_keys = 5000;
  /// A page ends after the row with which it reaches this size, which bounds the time to write and parse it.
  static constexpr std::size_t page_bytes = 2 * 1024 * 1024UL;
  /// A running node confirms its facts much more often.
  static constexpr std::chrono::minutes stale_after{20};

  /// invalid_request for an invalid condition, and for too many terms.
  [[nodiscard]] static Result<FactQuery> read(const Value& question);

  [[nodiscard]] const std::vector<KeyPattern>& keys() const noexcept { return keys_; }
  [[nodiscard]] const std::vector<KeyPattern>& excluded() const noexcept { return excluded_; }

  /// `machines`: sorted by id. The documents of the kinds `rows` and `keys` are those of GET /cluster/facts and
  /// /cluster/facts/keys, with the last id of a page in `next_cursor`; that of `match` is for ApiSettings::match_facts.
  [[nodiscard]] Value answer(std::span<const QueriedMachine> machines, WallTime now) const;

 private:
  enum class Kind : std::uint8_t { rows, keys, match };
  /// What the machines have shown about one condition.
  struct Doubts {
    std::string first;      ///< one warning per condition is enough
    Array doubted, passed;  ///< ids
    bool is_matched = false;
  };
  struct Selection {
    std::vector<const QueriedMachine*> matching;
    Array lacking, stale;
    std::vector<Doubts> doubts;  ///< by condition
  };

  [[nodiscard]] Result<void> read_keys(std::string_view list);
  void each_chosen(const MachineFacts& facts, const std::function<void(const FactSet::Fact&)>& visit) const;
  void select(const QueriedMachine& machine, WallTime now, Selection& selection) const;
  /// {"text", "nodes"} for each condition that probably misleads on those machines.
  [[nodiscard]] Array warnings_of(const Selection& selection) const;
  [[nodiscard]] Value row_of(const QueriedMachine& machine, WallTime now, std::size_t& bytes) const;
  [[nodiscard]] Value page_of(Selection selection, WallTime now) const;
  [[nodiscard]] Value keys_of(const Selection& selection) const;

  Kind kind_ = Kind::rows;
  std::vector<KeyPattern> keys_, excluded_;
  std::vector<Condition> conditions_;
  std::string after_;
  std::size_t limit_ = max_rows;
};

/// The columns for these rows: each exact key of `patterns`, and for each glob the keys that occur, sorted.
[[nodiscard]] Array fact_columns(std::span<const KeyPattern> patterns, const Array& rows);

}  // namespace p2p
