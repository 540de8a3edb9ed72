#include "node/version.hpp"

// CMake defines this for this file only, so that a new commit recompiles nothing else.
#ifndef P2P_COMMIT
#define P2P_COMMIT ""
#endif

namespace p2p {

std::string_view product_commit() noexcept { return P2P_COMMIT; }

}  // namespace p2p
