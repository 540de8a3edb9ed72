// Turns what a node sends of a command's output into rows of the job's log, and notes in its JobNode how far it was read.
//
//   {"node_id":"web-1","offset":0,"stream":"stdout","size":3}            a chunk of whole lines; its bytes follow (model/byte_rows.hpp)
//   {"node_id":"web-1","stream":"stderr","text":"...","dropped":4096}    a notice; `dropped`: output is missing
//   {"read":17,"node_id":"web-1"}                                        lines read from a node of protocol level 1
//   {"node":{...}}                                                       the state of a node has changed
//
// A chunk with `late` fills a gap before output that the log has already.
// Logs of earlier releases have a row with `text` for each line. No I/O. Threads: one.
#pragma once

#include <string>
#include <string_view>

#include "jobs/saved/job.hpp"

namespace p2p {

/// `item`: of system.read_command, or the `lines` of a job that is one call. Without `has_room` its output is counted as dropped.
void add_output_rows(const Value& item, JobNode& node, bool has_room, std::string& rows);

/// Adds those of the bytes that the log lacks. `chunk`: their row in the log of the job's earlier coordinator.
void add_recovered_rows(const Value& chunk, std::string_view bytes, JobNode& node, std::string& rows);

void add_notice_row(const std::string& node, std::string_view text, std::string& rows);
void add_state_row(const JobNode& node, std::string& rows);

/// At most `max` bytes, whole characters, and "..." if it was longer.
[[nodiscard]] std::string shortened(std::string text, std::size_t max);

}  // namespace p2p
