// Prints an Error for the command line: the lines error, cause and hint, or a document with -o json, yaml or
// ndjson. Also gives its exit code, which comes from the error table.
//
// Members of Error::detail that are used here: `cause` (the reason), `hint` (what to do, often a command),
// `errors` (the invalid parameters one by one), `interrupted` (cancelled by Ctrl-C here).
#pragma once

#include "base/interrupted.hpp"
#include "base/result.hpp"
#include "cli/output/formats.hpp"

namespace p2p {

class Terminal;

inline constexpr int exit_usage = 2, exit_unreachable = 3, exit_partial = 7, exit_nothing_matched = 8,
                     exit_interrupted = 130;

[[nodiscard]] int exit_code_of(const Error& error);

/// Prints text to stderr, or a document to stdout. Returns the exit code.
int print_error(Terminal& terminal, OutputFormat output, const Error& error);

/// {"error": {...}} with the members of a problem document (RFC 9457).
[[nodiscard]] Value error_document(const Error& error);

}  // namespace p2p
