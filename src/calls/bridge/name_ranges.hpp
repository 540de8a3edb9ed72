// Ranges of numbers in names of nodes, as pdsh, clush and Ansible write them: web-[1-10], web-[01-10], web0[1:3] and
// web-[1,3,10-12].
//
// Brackets that make sense as a glob, such as [12], [1-3] and [a-c], are no range and stay as they are.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

/// The names or globs that `pattern` stands for; only itself when it has no range. invalid_request for a range that is
/// descending, negated or incomplete, for one that could also be meant as a glob ([1-35]), and for more than `most` names.
[[nodiscard]] Result<std::vector<std::string>> expand_ranges(std::string_view pattern, std::size_t most);

}  // namespace p2p
