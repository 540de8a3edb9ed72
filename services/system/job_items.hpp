// The results of system.read_command and system.follow_command, made from a command's output and outcome.
#pragma once

#include <cstdint>

#include <p2p/value.hpp>

#include "output_buffer.hpp"

namespace system_service {

/// For read_command: `chunks`, `next`, the `last_line` that is not blank, `ended` unless that is null, and the bytes of all
/// chunks, as an attachment or in base64 as `data`.
[[nodiscard]] p2p::Value chunk_item(OutputBuffer::Part part, p2p::Value ended, bool attaches);

/// For follow_command: `lines`, and in `last` the number of the last one. `lines_before` came before the part.
[[nodiscard]] p2p::Value line_item(const OutputBuffer::Part& part, std::uint64_t lines_before);

/// How the command has ended: `status` is that of the node in the job.
[[nodiscard]] p2p::Value end_item(const CommandOutcome& outcome, bool is_cancelled);

}  // namespace system_service
