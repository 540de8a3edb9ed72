// Shows one object of a list, as in `user show eve`.
#pragma once

#include "cli/output/lists.hpp"

namespace p2p {

/// The row whose first column is `name`; otherwise not_found with similar names. `noun` is for that message: "user".
[[nodiscard]] Result<Value> find_row(const ListLayout& layout, const Value& document, std::string_view noun,
                                     const std::string& name);

/// Prints a row in the chosen output format; as a table, with a line for each member.
void print_row(CliContext& cli, const ListLayout& layout, const Value& row);

/// Both of the above.
[[nodiscard]] Result<int> show_row(CliContext& cli, const ListLayout& layout, const Value& document,
                                   std::string_view noun, const std::string& name);

}  // namespace p2p
