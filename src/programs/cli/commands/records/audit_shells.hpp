// How `audit` shows shells. A shell leaves a record for each connection, on both of its nodes, and one of its end.
#pragma once

#include <string>

#include <p2p/value.hpp>

namespace p2p {

/// The same for all records of one user and shell. Empty for other records and for denials.
[[nodiscard]] std::string shell_key(const Value& record);

/// Whether a record of a shell is that of its first connection.
[[nodiscard]] bool opens_shell(const Value& record);

/// Replaces the records of each shell by one, at the time of its start. `records`: oldest first.
[[nodiscard]] Array merge_shell_records(const Array& records);

}  // namespace p2p
