// A program's output may hold its users' data, so it is shown only to those who may read logs.
#pragma once

#include <algorithm>

#include "framework/failure_reason.hpp"

namespace p2p {

inline constexpr std::string_view program_output_heading = "\nits last output:";

[[nodiscard]] inline FailureReason for_viewers(FailureReason reason) {
  reason.message.resize(std::min(reason.message.size(), reason.message.find(program_output_heading)));
  return reason;
}

}  // namespace p2p
