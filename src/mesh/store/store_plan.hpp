// Decides which coordinator writes, and which members etcd has. EtcdStore and EtcdMember carry it out.
//
// No I/O. Threads: any.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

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

/// A member as etcd lists it.
struct ListedMember {
  std::string id, node;
  bool is_learner = false, has_started = false;

  [[nodiscard]] bool has_vote() const noexcept { return has_started && !is_learner; }
};

/// From the response to a request for cluster/member/*.
[[nodiscard]] std::vector<ListedMember> read_etcd_members(const Value& response);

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
