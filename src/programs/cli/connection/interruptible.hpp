// Blocking work that Ctrl-C must be able to end. Signals arrive on the client's loop, so they wait while it does not run.
#pragma once

#include <functional>
#include <string_view>

#include "client/p2p_client.hpp"

namespace p2p {

/// Runs `work` on another thread, and waits for it. It must return soon after the descriptor `interrupt` has become readable.
/// Fails with `cancelled` after Ctrl-C.
[[nodiscard]] Result<void> run_interruptibly(P2PClient& client,
                                             const std::function<void(int interrupt)>& work);

[[nodiscard]] bool is_interrupted(int interrupt);

/// Fails with `cancelled` when `interrupt` becomes readable while the reader of standard output pauses.
[[nodiscard]] Result<void> write_stdout(std::string_view bytes, int interrupt);

}  // namespace p2p
