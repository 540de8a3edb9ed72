#include "etcd/store_plan.hpp"

#include <algorithm>

#include "etcd/etcd_folder.hpp"
#include "etcd/store_mirror.hpp"

namespace p2p {

WriterStep next_writer_step(const WriterFacts& facts) {
  if (!facts.leads_etcd) return WriterStep::follow;
  if (facts.is_writer && facts.is_current && facts.stored_term == facts.own_term)
    return WriterStep::keep_writing;
  if (facts.stored_term.empty())  // the first coordinator was interrupted before the import
    return facts.is_first ? WriterStep::import_documents : WriterStep::hand_to_first;
  return facts.is_current ? WriterStep::claim : WriterStep::hand_to_any;
}

bool is_writer_rejected(const std::vector<std::string>& voters, const std::vector<std::string>& objectors) {
  const auto accepts = [&](const std::string& node) { return std::ranges::count(objectors, node) == 0; };
  return std::ssize(objectors) > std::ranges::count_if(voters, accepts);
}

/// An alarm is among the errors as "memberID:7 alarm:NOSPACE".
EtcdStatus read_etcd_status(const Value& response) {
  EtcdStatus status{.is_leader = response["leader"] == response["header"]["member_id"],
                    .version = response["version"].is_string() ? response["version"].as_string() : "",
                    .revision = etcd_number(response["header"]["revision"]),
                    .used_bytes = etcd_number(response["dbSizeInUse"])};
  for (std::size_t i = 0; i < response["errors"].size(); ++i)
    for (const std::string_view alarm : {no_space_alarm, corruption_alarm})
      if (const Value& error = response["errors"][i]; error.is_string() && error.as_string().contains(alarm))
        status.alarms.emplace(alarm);
  if (const std::uint64_t quota = etcd_number(response["dbSizeQuota"]); quota > 0) status.quota_bytes = quota;
  return status;
}

bool CompactionSchedule::begin(const EtcdStatus& status) {
  least_bytes_ = std::min(least_bytes_, status.used_bytes);
  const bool has_grown = status.revision > revision_ && status.used_bytes >= least_bytes_ + max_growth;
  if (!has_grown && status.revision < revision_ + max_commits) return false;
  revision_ = status.revision;
  least_bytes_ = status.used_bytes;
  return true;
}

void EntryPace::count(std::size_t bytes, Instant now) {
  next_at_ = now + std::chrono::microseconds(bytes * std::micro::den / bytes_per_second);
}

std::size_t majority_of(const std::vector<ListedMember>& members) {
  return static_cast<std::size_t>(std::ranges::count(members, false, &ListedMember::is_learner)) / 2 + 1;
}

std::vector<ListedMember> read_etcd_members(const Value& response) {
  std::vector<ListedMember> members;
  const auto text = [](const Value& value) { return value.is_string() ? value.as_string() : std::string(); };
  for (std::size_t i = 0; i < response["members"].size(); ++i) {
    const Value& row = response["members"][i];
    members.push_back({text(row["ID"]), EtcdFolder::node_of(text(row["peerURLs"][0])),
                       row["isLearner"] == Value(true), row["clientURLs"].size() > 0});
  }
  return members;
}

std::optional<EtcdMemberChange> next_member_change(const std::vector<ListedMember>& members,
                                                   const std::vector<std::string>& coordinators) {
  for (const ListedMember& member : members) {
    if (std::ranges::count(coordinators, member.node) == 0)
      return EtcdMemberChange{"cluster/member/remove", member.id};
    if (member.is_learner && member.has_started) return EtcdMemberChange{"cluster/member/promote", member.id};
  }
  return std::nullopt;
}

/// etcd allows one learner at a time, so one that is not connected has to make room.
const ListedMember* obstacle_to_admission(const std::vector<ListedMember>& members, const std::string& node,
                                          const std::function<bool(const std::string&)>& is_connected) {
  const auto found = std::ranges::find_if(members, [&](const ListedMember& member) {
    return member.node == node || (member.is_learner && !is_connected(member.node));
  });
  return found == members.end() ? nullptr : &*found;
}

}  // namespace p2p
