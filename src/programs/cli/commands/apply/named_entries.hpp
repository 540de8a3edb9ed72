// What [vars], [runbooks] and [receivers] share: their entries are requests of a route, without the name and without secrets.
//
// Pure. Threads: any.
#pragma once

#include <initializer_list>

#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/apply/plan.hpp"

namespace p2p {

/// Removes those of an object's members.
void erase_members(Value& object, std::initializer_list<std::string_view> members);

/// The JSON Schema of such a request without the members `omitted`.
[[nodiscard]] Value entry_schema(DocumentType type, std::initializer_list<std::string_view> omitted,
                                 Value& named);

/// `invalid_at` with a hint.
[[nodiscard]] std::unexpected<Error> invalid_with_hint(const TomlNode& node, const std::string& text,
                                                       const std::string& hint);

/// Records a secret or URL that the cluster lacks. The error about the first one has the commands for all of them.
void add_missing_secret(const TomlNode& node, const std::string& object, const std::string& reason,
                        const PlanInput& input, ApplyPlan& plan);

/// For a row that a later release has stored.
[[nodiscard]] Remainder unreadable_remainder(const std::string& object);

}  // namespace p2p
