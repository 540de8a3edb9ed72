#include "node/version.hpp"

namespace p2p {

// CMake defines these for this file only, so that a new commit recompiles nothing else.
std::string_view product_commit() noexcept { return P2P_COMMIT; }
std::string_view product_build() noexcept { return P2P_BUILD; }

}  // namespace p2p
