// KeptResults: the full text of truncated results, for the tool read_result. An assistant cannot get the rest by calling a
// tool again, because the tool may change something.
//
// Threads: the main loop. Limits: the oldest results are dropped first, but never the newest for lack of space.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/threads/executor.hpp"
#include "model/caller.hpp"

namespace p2p::mcp {

inline constexpr std::string_view read_result_tool = "read_result";
[[nodiscard]] Value describe_read_result();

class KeptResults {
 public:
  static constexpr std::size_t max_bytes = std::size_t{32} << 20;  ///< of memory, for all callers
  static constexpr std::chrono::minutes lifetime{15};              ///< after the last use

  explicit KeptResults(Executor& loop) : loop_(loop) {}
  KeptResults(const KeptResults&) = delete;
  KeptResults& operator=(const KeptResults&) = delete;
  ~KeptResults();

  /// Returns its id.
  [[nodiscard]] std::string keep(const Caller& caller, std::string_view text);
  /// Runs read_result. The caller needs the same name, role and scopes, but may have renewed its token.
  [[nodiscard]] Result<Value> read(const Caller& caller, const Value& arguments);

 private:
  struct Entry {
    std::string id, owner, text;
    Executor::TimerId expiry = 0;
  };
  using Place = std::list<Entry>::iterator;

  void mark_used(Place entry);
  void drop(Place entry);

  Executor& loop_;
  std::list<Entry> entries_;  // least recently used first
  std::size_t bytes_ = 0;
};

}  // namespace p2p::mcp
