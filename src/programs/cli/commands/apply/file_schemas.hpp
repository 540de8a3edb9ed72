// The JSON Schemas of cluster.toml and service.toml, for editors. They have no references.
#pragma once

#include <p2p/value.hpp>

namespace p2p {

/// Taplo, and so Even Better TOML, understands no later draft.
inline constexpr const char* file_schema_draft = "http://json-schema.org/draft-07/schema#";
/// What parse_duration reads.
inline constexpr const char* duration_text_pattern = "^([0-9]+|([0-9]+(d|h|m|s|ms|us|ns))+)$";

/// Follows from the tables by which the file is read.
[[nodiscard]] Value cluster_file_schema();
/// The tables of that file's reader hold functions, so tests/apply/schemas_test.py compares the two.
[[nodiscard]] Value service_file_schema();

}  // namespace p2p
