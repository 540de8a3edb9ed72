#include "jobs/planning/job_machines.hpp"

#include <algorithm>

namespace p2p {

bool JobMachine::shares_machine(const JobMachine& other) const {
  if (id == other.id) return !id.empty();
  if (dials_out || other.dials_out) return !hostname.empty() && hostname == other.hostname;
  return !address.empty() && address == other.address;
}

JobMachines::JobMachines(const NodeRows& rows, const std::vector<std::string>& hubs, Voters voters)
    : voters_(std::move(voters)) {
  for (const NodeRow& row : rows) {
    const std::string& id = row.id;
    const JobMachine& node = nodes_[id] = {.id = id,
                                           .hostname = row.hostname.value_or(""),
                                           .address = row.dials_out ? "" : row.address,
                                           .off_status = row.is_off() ? row.status : "",
                                           .protocol_level = row.level(),
                                           .via = row.via,
                                           .is_up = !row.is_off(),
                                           .is_expected = row.in_inventory || row.is_ephemeral,
                                           .dials_out = row.dials_out,
                                           .roams = row.is_roaming,
                                           .is_coordinator = row.is_coordinator(),
                                           .is_hub = std::ranges::count(hubs, id) > 0};
    if (node.is_up && !node.address.empty()) by_address_.emplace(node.address, id);
    if (node.is_up && node.via.size() == 1) by_only_hub_.emplace(node.via.front(), id);
    if (row.is_self) self_ = id;
    if ((node.is_coordinator || node.is_hub) && (node.is_up || node.is_expected)) central_.push_back(id);
  }
  correct_voters();
}

void JobMachines::correct_voters() {
  const auto own = voters_.find(self_);
  if (own == voters_.end() || own->second) return;
  const auto is_other_and_up = [&](const auto& voter) {
    return voter.first != self_ && (*this)[voter.first].is_up;
  };
  if (2 * std::ranges::count_if(voters_, is_other_and_up) > std::ssize(voters_))
    for (auto& voter : voters_) voter.second = is_other_and_up(voter);
  else
    own->second = true;
}

const JobMachine& JobMachines::operator[](const std::string& id) const {
  const auto found = nodes_.find(id);
  return found == nodes_.end() ? unknown_ : found->second;
}

std::vector<std::string> JobMachines::central_beside(const std::string& id) const {
  std::vector<std::string> found = central_;
  std::erase_if(found, [&](const std::string& each) { return !(*this)[each].shares_machine((*this)[id]); });
  return found;
}

std::vector<std::string> JobMachines::dependants_of(const std::string& id) const {
  std::vector<std::string> found;
  for (auto [at, end] = by_address_.equal_range((*this)[id].address); at != end; ++at) {
    if (at->second != id) found.push_back(at->second);
    for (auto [behind, last] = by_only_hub_.equal_range(at->second); behind != last; ++behind)
      found.push_back(behind->second);
  }
  return found;
}

std::size_t JobMachines::tunnels_to(const std::string& id) const {
  std::size_t count = 0;
  for (const std::string& hub : central_beside(id))
    for (const auto& [name, node] : nodes_)
      if (node.is_up && std::ranges::count(node.via, hub) > 0) ++count;
  return count;
}

void JobMachines::add_differing(const JobMachines& other, std::set<std::string>& ids) const {
  for (const auto& [id, node] : nodes_)
    if (const JobMachine& same = other[id]; same.is_up != node.is_up || same.is_expected != node.is_expected)
      ids.insert(id);
}

}  // namespace p2p
