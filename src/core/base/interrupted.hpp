// The error of work that Ctrl-C has stopped. The command line exits with status 130 for it.
#pragma once

#include "base/result.hpp"

namespace p2p {

[[nodiscard]] inline Error interrupted_error() {
  return Error(Errc::cancelled, "interrupted").with("interrupted", true);
}

}  // namespace p2p
