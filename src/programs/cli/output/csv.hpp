// Lists as CSV (-o csv), quoted as in RFC 4180, with LF at the end of each line.
//
// Text that a spreadsheet would run as a formula gets an apostrophe in front. Control characters other than the line
// feed and the tab are escaped, as in a table.
#pragma once

#include <string>

#include "cli/output/table.hpp"

namespace p2p {

/// One line. Null is an empty cell; a list is joined with commas.
[[nodiscard]] std::string csv_line(const Array& cells);

/// The titles of all columns, and NOTE if rows can have a note.
[[nodiscard]] std::string csv_heading(const ListLayout& layout);
/// A line for each row, with the values as the API has them: not rounded, not cut, and times instead of ages.
[[nodiscard]] std::string csv_rows(const ListLayout& layout, const Value& rows);

}  // namespace p2p
