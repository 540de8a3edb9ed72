// The services that a change of variables concerns, as their machines have reported them, and what they require of it. No
// error quotes a value.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "vars/var_request.hpp"

namespace p2p {

/// One copy that gets another entry for one of its variables.
struct ChangedVarUse {
  std::string machine{};
  VarReport::Use use{};
  const VarEntry* chosen =
      nullptr;  ///< in the table after the change; after a removal, the one that takes its place
  bool has_new_value = false;  ///< false after a move, for example
};

/// Neither table has a running change.
[[nodiscard]] std::vector<ChangedVarUse> changed_var_uses(const VarTable& before, const VarTable& after,
                                                          const VarRequest::Cluster& cluster);

/// invalid_params if a value does not fit the type in which a service reads it.
[[nodiscard]] Result<void> check_var_types(const std::vector<ChangedVarUse>& uses);

/// For a new entry that names no service: conflict if a service on its machines runs with a variable of that name, because
/// the service would keep its value.
[[nodiscard]] Result<void> check_no_reader_missed(const VarEntry& entry, const VarRequest::Cluster& cluster);

/// Whether one of the entry's services reads a variable of that name, on any machine.
[[nodiscard]] bool is_var_in_use(const VarEntry& entry, const VarReports& reports);

/// The largest size up to `batch` with which no batch has all copies of a service that has several.
[[nodiscard]] std::size_t batch_that_keeps_copies(const VarChange& change, const VarReports& reports,
                                                  std::size_t batch);

}  // namespace p2p
