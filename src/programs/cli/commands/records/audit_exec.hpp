// How `audit` shows exec channels. An Ansible play leaves several records for each machine: those of every channel that it
// opened, on both of its nodes, and a summary of each channel's commands.
#pragma once

#include <string>

#include <p2p/value.hpp>

namespace p2p {

[[nodiscard]] bool is_exec_record(const Value& record);

/// For example: ansible play "Web servers" (site.yml) as root: 20 tasks
[[nodiscard]] std::string text_of_exec(const Value& record);

/// Replaces the records of one user, machine and group by one record, at the place of the first. `records`: oldest first.
[[nodiscard]] Array merge_exec_records(const Array& records);

}  // namespace p2p
