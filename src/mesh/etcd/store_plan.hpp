// Decides which coordinator writes, which members etcd has, and when it compacts. EtcdStore and EtcdMember carry it out.
//
// No I/O. Threads: any.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"

namespace p2p {

/// What a coordinator knows after a read that a majority has confirmed.
struct WriterFacts {
  bool leads_etcd = false;
  bool is_writer = false;                      ///< until now
  bool is_current = false;                     ///< it has applied all documents to its files
  bool is_first = false;                       ///< of the group; its files count until they are imported
  std::string_view own_term{}, stored_term{};  ///< see writer_key.hpp
};

enum class WriterStep : std::uint8_t {
  follow,
  keep_writing,
  import_documents,
  hand_to_first,
  hand_to_any,
  claim
};

/// A writer steps down before any step but `keep_writing`.
[[nodiscard]] WriterStep next_writer_step(const WriterFacts& facts);

/// Whether more coordinators reject the writer than accept it, itself included. A tie does not tell whose fault it is.
[[nodiscard]] bool is_writer_rejected(const std::vector<std::string>& voters,
                                      const std::vector<std::string>& objectors);

inline constexpr std::string_view no_space_alarm = "NOSPACE", corruption_alarm = "CORRUPT";

struct EtcdStatus {
  bool is_leader = false;
  std::string version{};
  std::uint64_t revision = 0, used_bytes = 0;
  std::set<std::string, std::less<>> alarms{};  ///< of all members; etcd refuses changes while there is one
  std::uint64_t quota_bytes = std::uint64_t{2} << 30;  ///< etcd's default; it reports its quota from 3.6 on

  [[nodiscard]] bool has_room_for_entries() const { return used_bytes < quota_bytes / 2; }
};

/// From the response of maintenance/status.
[[nodiscard]] EtcdStatus read_etcd_status(const Value& response);

/// Old revisions are dropped after many commits, or after a few large ones.
class CompactionSchedule {
 public:
  static constexpr std::uint64_t max_commits = 10'000, max_growth = std::uint64_t{8} << 20;
  /// Whether to compact now.
  [[nodiscard]] bool begin(const EtcdStatus& status);

 private:
  std::uint64_t revision_ = 0, least_bytes_ = 0;  // at and since the last compaction
};

/// Limits the bytes that the stores of services write, so that the members' disks and links have time for administration.
class EntryPace {
 public:
  static constexpr std::size_t bytes_per_second = std::size_t{5} << 20;
  [[nodiscard]] Instant next_at() const { return next_at_; }
  void count(std::size_t bytes, Instant now);

 private:
  Instant next_at_{};
};

/// A member as etcd lists it.
struct ListedMember {
  std::string id, node;
  bool is_learner = false, has_started = false;

  [[nodiscard]] bool has_vote() const noexcept { return has_started && !is_learner; }
};

/// From the response to a request for cluster/member/*.
[[nodiscard]] std::vector<ListedMember> read_etcd_members(const Value& response);

/// Learners do not count, but members that are off do.
[[nodiscard]] std::size_t majority_of(const std::vector<ListedMember>& members);

struct EtcdMemberChange {
  std::string_view path;  ///< of the request to etcd
  std::string id;
  bool operator==(const EtcdMemberChange&) const = default;
};

/// Removes a member that is no longer a coordinator, or gives a learner its vote, which etcd refuses until it has caught up.
[[nodiscard]] std::optional<EtcdMemberChange> next_member_change(
    const std::vector<ListedMember>& members, const std::vector<std::string>& coordinators);

/// A member that must be removed before `node` can become a learner; null if there is none.
[[nodiscard]] const ListedMember* obstacle_to_admission(
    const std::vector<ListedMember>& members, const std::string& node,
    const std::function<bool(const std::string&)>& is_connected);

}  // namespace p2p
