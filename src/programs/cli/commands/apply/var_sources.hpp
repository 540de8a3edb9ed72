// Which stored secret a listed one continues, although its selectors differ. The file cannot say so, and a wrong guess would
// give machines another environment's password, so any doubt means no source.
//
// Pure. Threads: any.
#pragma once

#include "cli/commands/apply/var_entries.hpp"

namespace p2p {

/// By the key of the listed entry.
using VarSources = std::map<std::string, VarEntry>;

/// A source is a secret that the file no longer lists, and that has a service in common with the listed one, or none at all like
/// it. Each of the two must be the other's only such partner, or the only one with which it also has a machine in common.
/// Without a machine in common, its services must also be leaving its machines.
[[nodiscard]] VarSources secret_sources(const ListedVariable& listed, const VarEntries& stored,
                                        const PlanInput& input);

}  // namespace p2p
