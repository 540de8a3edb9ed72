// Contexts: saved clusters, each with a name, an address and a token, in contexts.toml in the configuration
// directory. A file that other users can read is rejected with the chmod command that fixes it. Writes
// replace the file atomically.
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"

namespace p2p {

struct SavedContext {
  std::string name;
  std::string coord;
  Secret token;               ///< empty: none
  std::string token_file;     ///< empty: none
  std::string ca;             ///< root certificate, for network mode
  bool is_protected = false;  ///< changes need a confirmation
  std::string account{};      ///< the default of --as; empty: none
};

struct Contexts {
  std::string current;  ///< empty: none
  std::vector<SavedContext> all;

  /// invalid_params with similar names when the name is unknown.
  [[nodiscard]] Result<const SavedContext*> find(std::string_view name) const;
  /// Without a current context, commands connect to the node of this machine.
  void remove(const std::string& name);
};

/// The context with this address, preferably `current`; null when there is none.
[[nodiscard]] const SavedContext* find_by_address(const Contexts& contexts, std::string_view coord,
                                                  std::string_view current);

/// The context in which a login at `coord` is saved: the one with this address; else a new name: "default", then the
/// host, with a number if that is taken too.
[[nodiscard]] std::string context_name_for(const Contexts& contexts, const std::string& coord);

/// Letters, digits, `-`, `_` and `.`, at most 64.
[[nodiscard]] bool is_context_name(std::string_view name);

/// Empty when there is no file. invalid_params for a wrong file mode, or for wrong content with its line.
[[nodiscard]] Result<Contexts> read_contexts(const std::string& config_dir);
[[nodiscard]] Result<void> write_contexts(const std::string& config_dir, const Contexts& contexts);

}  // namespace p2p
