// ConfigReader: merges a node's configuration from its sources; later sources override earlier ones. It does
// not stop at the first error: `finish` returns all errors with their locations, or the configuration.
//
//   file    /etc/p2p_admin/config.toml:9:1: unknown key 'http.max_bodi'; did you mean 'http.max_body'?
//   env     P2P_NODE_PORT=http: must be a whole number from 0 to 65535
//   flag    --port http: must be a whole number from 0 to 65535
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/text/toml.hpp"
#include "cli/settings/environment.hpp"
#include "config/config_keys.hpp"
#include "config/guarded_file.hpp"

namespace p2p {

/// A command-line option that sets a configuration key.
struct FlagSetting {
  std::string_view key;            ///< "node.port"
  std::string flag;                ///< "--port"
  std::vector<std::string> texts;  ///< its values as given, in order
};

class ConfigReader {
 public:
  static constexpr std::size_t file_bytes = 1024 * 1024, secret_bytes = 64 * 1024;
  static constexpr std::size_t max_errors = 20;  ///< reported in full; further ones are counted

  /// `config` holds the defaults, and in `variables` HOME for paths that begin with ~.
  explicit ConfigReader(Config config) : config_(std::move(config)) {}

  /// A missing file is an error only when it is `required`.
  void merge_file(const std::string& path, bool required);
  /// `name` is shown in errors. A file that every user may read must not contain a password.
  void merge_toml(std::string_view text, const std::string& name, bool all_may_read = false);
  /// The keys must exist.
  void merge_texts(const std::map<std::string, std::string>& texts, const std::string& origin);
  void merge_environment(const Environment& environment);
  void merge_flags(std::span<const FlagSetting> flags);
  /// Reads the secret that signs tokens and the previous one. Call it last, because auth.secret_file may name
  /// the file.
  void merge_secrets(const Environment& environment);
  /// Adds an error that was found elsewhere.
  void add_error(std::string where, std::string what);

  /// invalid_params with `errors` (a list of {pointer, detail}) and `hint`.
  [[nodiscard]] Result<Config> finish();

 private:
  struct ConfigError {
    std::string where, what;
  };
  void merge_section(const TomlNode& section, const std::string& name, bool all_may_read);
  void merge_entry(const TomlNode& entry, const std::string& key, const std::string& name, bool all_may_read);
  void merge_variable(const ConfigKey& key, std::string_view name, std::string_view text);
  void merge_redis_url_file(const Environment& environment);
  void check_unknown_variables(const Environment& environment);
  bool set(const ConfigKey& key, Result<Value> value, const std::string& where, const std::string& shown,
           std::string origin);
  /// The path with the home folder in place of ~.
  [[nodiscard]] Result<std::string> find_path(const std::string& text);
  void set_secret(std::string origin, const std::string& where, std::optional<Secret> saved);
  void warn_if_wrapped(const std::string& where, const Secret& secret);
  void merge_previous_secret(const Environment& environment);
  void add_warning(const std::string& path, const GuardedFile& file);
  [[nodiscard]] std::optional<Secret> read_secret(std::string_view name, const std::string& text);

  /// The command that checks the same files.
  [[nodiscard]] std::string check_command() const;

  Config config_;
  std::string named_file_;  ///< from --config or P2P_CONFIG
  std::vector<ConfigError> errors_;
  std::size_t omitted_errors_ = 0;
};

}  // namespace p2p
