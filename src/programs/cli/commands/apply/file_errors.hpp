// Errors that name a line of cluster.toml, and reading its tables through field tables.
//
// Pure. Threads: any.
#pragma once

#include <string>

#include "base/text/toml.hpp"
#include "model/documents/document.hpp"

namespace p2p {

/// invalid_params with the detail `line`. The command puts the file's name and that line before `text`.
[[nodiscard]] std::unexpected<Error> invalid_at(const TomlNode& node, const std::string& text);
/// The same for an error about `node`, or about the member of it that the error's detail names. `object`: "user eve".
[[nodiscard]] std::unexpected<Error> invalid_at(const TomlNode& node, const std::string& object,
                                                const Error& error);

/// Reads a table as the request `T`.
template <class T>
[[nodiscard]] Result<T> read_entry(const TomlNode& node, const std::string& object) {
  if (!node.is_table) return invalid_at(node, object + ": expected a table");
  Result<T> entry = from_request<T>(node.to_value());
  if (!entry) return invalid_at(node, object, entry.error());
  return entry;
}

/// Fails unless `node` is a list of tables, which are then its `items`.
[[nodiscard]] Result<void> check_table_list(const TomlNode& node, const std::string& heading);

/// Fails if a list in `table` that narrows a selection is empty. Requests take it for an omitted one, which selects everything.
/// `table` may be null.
[[nodiscard]] Result<void> check_no_empty_selector(const TomlNode* table, const std::string& object);

/// "cluster.toml:12: ...", if the error has a line.
[[nodiscard]] Error in_file(const std::string& path, const Error& error);

}  // namespace p2p
