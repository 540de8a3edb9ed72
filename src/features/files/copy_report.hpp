// Which files a copy has written or read. Its task tells the node on a socket of their own as it proceeds, so the node can record
// them however the copy ends.
//
//   {}                                                     it has begun
//   {"file": PATH} or {"failed": PATH}                     only for the first ones
//   {"file_count": N, "failed_count": N, "outcome": TEXT}  from time to time; the last one has `outcome`
//
// Threads: one at a time.
#pragma once

#include <optional>
#include <string>

#include "channel/channel.hpp"
#include "files/copy_message.hpp"

namespace p2p {

/// The first paths, and the number of all.
struct CopiedPaths {
  /// They make up most of an audit record.
  static constexpr std::size_t max_listed = 100, max_bytes = std::size_t{16} << 10;

  Array listed{};
  std::size_t bytes = 0, count = 0;

  /// Returns whether it is listed.
  bool add(const std::string& path);
};

/// The task's end. A copy continues when the node has gone.
class CopyReporter {
 public:
  /// Without a socket it does nothing.
  explicit CopyReporter(UniqueFd node);

  /// `changed`, `read` and `failed` count.
  void add(const CopyMessage& result);
  void finish(const Result<void>& copy);

 private:
  [[nodiscard]] Value counts() const;
  void send(const Value& message);

  std::optional<Channel> node_;
  CopiedPaths files_, failed_;
};

/// The node's end.
class AuditedCopy {
 public:
  void take(const Value& message);

  [[nodiscard]] bool has_ended() const { return !outcome_.empty(); }
  /// False if the task has not begun, or has succeeded without a change.
  [[nodiscard]] bool is_worth_a_record() const {
    return has_begun_ && (outcome_ != "ok" || files_.count > 0);
  }
  [[nodiscard]] std::string outcome() const { return has_ended() ? outcome_ : "unknown"; }
  void describe_in(Value& params) const;

 private:
  CopiedPaths files_, failed_;
  std::string outcome_;
  bool has_begun_ = false;
};

}  // namespace p2p
