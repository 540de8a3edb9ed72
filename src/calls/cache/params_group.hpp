// The group of a call's parameters: what `invalidate` finds results by.
//
// A result is returned only for the spelling that it was made for (ParamsKey), because a method may tell "1.50" from
// "1.5". But all spellings of the same parameters are in one group, and are invalidated together. A group may hold more
// than that, such as the same items in another order, since to invalidate too much only costs a run.
//
// The JSON Schema of the parameters gives formats and defaults. Its member `x-aliases` maps the names of enumerators to
// another JSON value that stands for the same one: {"small": 1}. Names of flags may be joined with "|".
//
// Threads: any.
#pragma once

#include <optional>
#include <string>

#include <p2p/value.hpp>

namespace p2p {

/// A digest. `params` is an object or null. None: they may mean the same as those of any group, because a spelling is
/// not known, or the default of a member that is left out.
[[nodiscard]] std::optional<std::string> params_group(const Value& params, const Value& schema);

}  // namespace p2p
