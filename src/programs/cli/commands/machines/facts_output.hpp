// Prints the response of GET /cluster/facts: a row for each machine, a line for each fact, or counts.
#pragma once

#include "cli/cli_context.hpp"

namespace p2p {

/// `is_long`: a table has a line for each fact, instead of a column.
void print_machine_facts(CliContext& cli, const Value& document, bool is_long);
/// Groups the machines that have the same values. Machines without facts are left out.
void print_fact_counts(CliContext& cli, const Value& document);

}  // namespace p2p
