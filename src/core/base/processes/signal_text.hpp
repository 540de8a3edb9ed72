// Signals in messages.
#pragma once

#include <string>

namespace p2p {

/// For example "signal 11 (SIGSEGV)". The name is left out for a signal that does not usually end a process.
[[nodiscard]] std::string signal_text(int number);

}  // namespace p2p
