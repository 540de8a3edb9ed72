// Makes a pipeline of a runbook fail if any of its commands fails, unless that command was ended by SIGPIPE because its reader,
// such as `head`, had read enough (docs/adr/0100-a-runbook-keeps-the-defaults-of-its-release.md).
//
// The machines get an ordinary command or script, so they may run any release. No I/O. Threads: any.
#pragma once

#include <string>
#include <string_view>

#include "feature/job_spec.hpp"

namespace p2p {

/// Wraps each command that writes into a pipeline, so that it succeeds after SIGPIPE. Line numbers stay the same. From the first
/// syntax that it does not know, the text is left alone.
[[nodiscard]] std::string with_sigpipe_ignored(std::string_view shell_text);

/// The spec with the text that its machines run. That differs only for a CommandJob with `has_pipefail` that contains a pipe and
/// does not name its own interpreter.
[[nodiscard]] JobSpec spec_for_machines(JobSpec spec);

}  // namespace p2p
