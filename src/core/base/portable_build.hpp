// Whether this is the program of the archive and the rpm, which has all libraries but glibc linked in (ADR 0043).
#pragma once

namespace p2p {

#ifdef P2P_PORTABLE
inline constexpr bool is_portable_build = true;
#else
inline constexpr bool is_portable_build = false;
#endif

}  // namespace p2p
