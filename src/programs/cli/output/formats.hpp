// OutputFormat: the formats of -o, and how documents are printed in the machine-readable ones.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p {

class Terminal;

enum class OutputFormat { table, wide, json, yaml, ndjson, name, csv };
inline constexpr std::string_view output_format_names = "table|wide|json|yaml|ndjson|name|csv";

[[nodiscard]] std::optional<OutputFormat> parse_output_format(std::string_view word);
/// json, yaml and ndjson: in these formats errors are documents too.
[[nodiscard]] bool is_machine_readable(OutputFormat output) noexcept;

/// Escapes U+007F to U+009F in JSON text. JSON allows them raw, but terminals act on them. The functions below do this
/// themselves.
[[nodiscard]] std::string escape_json_controls(std::string json);

/// Indented by two spaces per level.
[[nodiscard]] std::string pretty_json(const Value& value);
/// YAML 1.2 in block style; strings are quoted where a parser could take them for another type.
[[nodiscard]] std::string yaml(const Value& value);

/// Prints a document with a line end. json is indented on a terminal and on one line in a pipe; ndjson is on
/// one line; table, wide and name print as json.
void print_document(Terminal& terminal, OutputFormat output, const Value& document);

}  // namespace p2p
