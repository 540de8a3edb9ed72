// The methods with which nodes watch each other. A drained node still answers them, so that its log and its problems can
// be read during maintenance, and they are not counted as its work.
#pragma once

#include "model/method_path.hpp"

namespace p2p {

[[nodiscard]] constexpr bool reads_records(const MethodPath& path) noexcept {
  return path.service == "system" &&
         (path.method.starts_with("read_") || path.method == "get_activity" || path.method == "get_problems");
}

}  // namespace p2p
