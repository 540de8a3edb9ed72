// Sends requests to the launcher without waiting for it.
#pragma once

#include <functional>

#include "base/threads/executor.hpp"
#include "launcher/launch_request.hpp"

namespace p2p {

using LauncherAnswered = std::move_only_function<void(const launcher::Outcome<launcher::Answer>&)>;

[[nodiscard]] bool is_launcher_running();

/// Sends the request now, if possible. `answered` runs later on the loop, within two minutes.
void ask_launcher(Executor& loop, const launcher::Request& request, LauncherAnswered answered);

/// One attempt, whose answer is not read. Threads: any.
void tell_launcher(const launcher::Request& request);

}  // namespace p2p
