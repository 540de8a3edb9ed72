#include "jobs/job_machines.hpp"

#include <algorithm>

#include "fleet/broadcast.hpp"
#include "jobs/job_request.hpp"
#include "model/protocol_level.hpp"

namespace p2p {

bool JobMachine::shares_machine(const JobMachine& other) const {
  if (id == other.id) return !id.empty();
  if (dials_out || other.dials_out) return !hostname.empty() && hostname == other.hostname;
  return !address.empty() && address == other.address;
}

JobMachines::JobMachines(const Value& rows, const std::vector<std::string>& hubs, Voters voters)
    : voters_(std::move(voters)) {
  for (const Value& row : rows.as_array()) {
    const std::string id = text_in(row["node_id"]);
    const bool dials_out = row["dial_out"] == Value(true);
    JobMachine& node =
        nodes_[id] = {.id = id,
                      .hostname = text_in(row["hostname"]),
                      .address = dials_out ? "" : text_in(row["address"]),
                      .off_status = is_off(row) ? text_in(row["status"]) : std::string(),
                      .protocol_level = protocol_level_of(row),
                      .is_up = !is_off(row),
                      .is_expected = row["in_inventory"] != Value(false) || row["ephemeral"] == Value(true),
                      .dials_out = dials_out,
                      .roams = row["roaming"] == Value(true),
                      .is_coordinator = row["role"] == Value("coordinator"),
                      .is_hub = std::ranges::count(hubs, id) > 0};
    (void)read_job_texts(row, "via", node.via);
    if (node.is_up && !node.address.empty()) by_address_.emplace(node.address, id);
    if (node.is_up && node.via.size() == 1) by_only_hub_.emplace(node.via.front(), id);
    if (row["self"] == Value(true)) self_ = id;
    if ((node.is_coordinator || node.is_hub) && (node.is_up || node.is_expected)) central_.push_back(id);
  }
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
