// The part of ConfigReader that reads environment variables, and secrets from them or from the files they
// name.
#include <algorithm>
#include <filesystem>
#include <set>

#include "auth/secret_check.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/text_encoding.hpp"
#include "cli/settings/config_reader.hpp"
#include "cli/settings/credentials.hpp"
#include "config/config_values.hpp"
#include "config/guarded_file.hpp"

namespace p2p {
namespace {

std::string_view without_line_end(std::string_view text) {
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.remove_suffix(1);
  return text;
}

std::string path_in(const Environment& environment, const char* name) {
  return std::string(environment.get(name));
}

/// Without the byte-order mark of a file that Windows has saved, and without the end of the line.
Secret plain_secret(const Secret& saved) {
  return Secret(std::string(without_line_end(without_byte_order_mark(saved.reveal()))));
}

/// Blanks and quotes at the ends are rarely meant, and make another secret.
bool looks_wrapped(std::string_view secret) {
  const auto is_outer = [](char c) { return c == ' ' || c == '\t' || c == '"' || c == '\''; };
  return is_outer(secret.front()) || is_outer(secret.back());
}

/// Kubernetes sets variables with the address of each service, unless enableServiceLinks is false. For a service named
/// p2p-node: P2P_NODE_PORT=tcp://10.0.0.1:8001, P2P_NODE_SERVICE_HOST, P2P_NODE_PORT_8001_TCP_ADDR and more.
bool is_service_address(std::string_view name, std::string_view text) {
  return name.ends_with("_PORT") && (text.starts_with("tcp://") || text.starts_with("udp://"));
}
bool belongs_to_service_address(std::string_view name) {
  return name.contains("_SERVICE_HOST") || name.contains("_SERVICE_PORT") ||
         (name.contains("_PORT_") && (name.contains("_TCP") || name.contains("_UDP")));
}

/// What a text has that was hardly meant as a part of the value, and what to do; empty when there is nothing.
std::string_view odd_part(const ConfigKey& key, std::string_view text) {
  const auto quotes = std::ranges::count(text, '"');
  if (quotes % 2 != 0) return "an unmatched quote is part of the value; remove it";
  if (text.contains("“") || text.contains("”") || text.contains("„"))
    return "typographic quotes are part of the value: use plain quotes (\") or no quotes";
  if (quotes == 0 && (text.contains(" #") || text.contains("\t#")))
    return "the trailing comment is part of the value; move it to its own line";
  if (key.kind == ConfigKind::table && text.contains(';'))
    return "';' is part of the value: separate the entries with commas";
  return {};
}

}  // namespace

void ConfigReader::merge_environment(const Environment& environment) {
  config_.variables = environment.for_services();
  merge_redis_url_file(environment);
  for (const ConfigKey& key : config_keys()) {
    const std::string current_name = config_env(key.name);
    for (const std::string_view name :
         {std::string_view(current_name), key.legacy_env})  // the second one overrides
      if (const auto text = name.empty() ? std::nullopt : environment.find(name))
        if (!text->empty() || key.name == "cache.redis_url") merge_variable(key, name, *text);
  }
  check_unknown_variables(environment);
}

void ConfigReader::merge_variable(const ConfigKey& key, std::string_view name, std::string_view text) {
  const std::string where(name);
  if (is_service_address(name, text)) {
    config_.warnings.push_back(
        where + '=' + shortened(text) +
        " is the address of a Kubernetes service, not a setting, and has no effect; set "
        "enableServiceLinks: false in the pod");
    return;
  }
  const std::string shown = key.secret ? where : where + '=' + shortened(text);
  const std::size_t errors = errors_.size();
  const bool is_valid = set(key, value_of_text(key, text), shown, "", "env " + where);
  const std::string_view odd = odd_part(key, text);
  if (odd.empty()) return;
  if (is_valid)
    config_.warnings.push_back(shown + ": " + std::string(odd));
  else if (errors_.size() > errors)
    errors_.back().what += "; " + std::string(odd);
}

void ConfigReader::merge_redis_url_file(const Environment& environment) {
  for (const char* name : {"P2P_CACHE_REDIS_URL_FILE", "REDIS_URL_FILE"}) {
    const std::string path = path_in(environment, name);
    if (path.empty()) continue;
    const ConfigKey& key = *find_config_key("cache.redis_url");
    if (const std::optional<Secret> url = read_secret(name, path))
      set(key, Value(without_byte_order_mark(url->reveal())), path, "cache.redis_url ",
          "env " + std::string(name) + " (" + path + ')');
  }
}

/// Warns about misspelt variables such as P2P_HTTP_MAX_BODI. Not an error, because the environment may
/// contain variables of other programs.
void ConfigReader::check_unknown_variables(const Environment& environment) {
  std::set<std::string, std::less<>> known{"P2P_CACHE_REDIS_URL_FILE", "P2P_JOIN_TOKEN",
                                           "P2P_JOIN_TOKEN_FILE"};
  for (const ConfigKey& key : config_keys()) known.insert(config_env(key.name));
  for (const auto& [name, value] : environment.all()) {
    if (known.contains(name) || !name.starts_with("P2P_") || belongs_to_service_address(name)) continue;
    std::string key = lower_case(std::string_view(name).substr(4));
    const auto line = key.find('_');
    if (line == key.npos || !is_config_section(std::string_view(key).substr(0, line))) continue;
    key[line] = '.';
    if (key == "services.retry_failed") continue;  // it is always on
    if (!reserved_config_key(key).empty())
      add_error(name, unknown_config_key(key));
    else if (const std::string close = nearest_config_key(key); !close.empty())
      config_.warnings.push_back(name + " is not a setting and has no effect; did you mean " +
                                 config_env(close) + '?');
    else
      config_.warnings.push_back(name + " is not a setting and has no effect");
  }
}

/// Uses the first that exists: JWT_SECRET_KEY, the file of JWT_SECRET_KEY_FILE, systemd's credential
/// jwt_secret, the file of auth.secret_file.
void ConfigReader::merge_secrets(const Environment& environment) {
  const std::string credential = find_credential(environment, "jwt_secret");
  const std::string from_settings = config_.secret_file,
                    origin(origin_of(config_, *find_config_key("auth.secret_file")));
  if (const auto text = environment.get("JWT_SECRET_KEY"); !text.empty())
    set_secret("env JWT_SECRET_KEY", "JWT_SECRET_KEY", Secret(std::string(text)));
  else if (const std::string path = path_in(environment, "JWT_SECRET_KEY_FILE"); !path.empty())
    set_secret("env JWT_SECRET_KEY_FILE (" + path + ')', path, read_secret("JWT_SECRET_KEY_FILE", path));
  else if (!credential.empty())
    set_secret("env CREDENTIALS_DIRECTORY (" + credential + ')', credential,
               read_secret("CREDENTIALS_DIRECTORY", credential));
  else if (!from_settings.empty())
    set_secret(origin, from_settings, read_secret(origin, from_settings));
  merge_previous_secret(environment);
}

/// Without them it would be another secret than the one that has signed tokens, so they stay.
void ConfigReader::warn_if_wrapped(const std::string& where, const Secret& secret) {
  if (looks_wrapped(secret.reveal()))
    config_.warnings.push_back(
        where +
        ": the secret begins or ends with a quote or blank, which counts as part of it; remove it if that is "
        "unintended (Docker keeps the quotes in an --env-file; systemd and shells do not)");
}

void ConfigReader::set_secret(std::string origin, const std::string& where, std::optional<Secret> saved) {
  if (!saved) return;
  Secret secret = plain_secret(*saved);
  if (auto strong = check_secret(secret.reveal()); !strong) return add_error(where, strong.error().message());
  warn_if_wrapped(where, secret);
  // Earlier versions signed with the mark as well; such tokens stay valid.
  if (secret.size() != saved->size()) config_.jwt_previous = std::move(saved);
  config_.jwt_secret = std::move(secret);
  config_.origins["auth.secret_file"] = std::move(origin);
}

/// The previous secret only verifies: tokens signed with it stay valid while the secret is being replaced.
void ConfigReader::merge_previous_secret(const Environment& environment) {
  std::optional<Secret> secret;
  if (const auto text = environment.get("JWT_SECRET_KEY_PREVIOUS"); !text.empty())
    secret = Secret(std::string(text));
  else if (const std::string path = path_in(environment, "JWT_SECRET_KEY_PREVIOUS_FILE"); !path.empty())
    secret = read_secret("JWT_SECRET_KEY_PREVIOUS_FILE", path);
  if (!secret) return;
  secret = plain_secret(*secret);
  if (auto strong = check_secret(secret->reveal()); !strong)
    return add_error("JWT_SECRET_KEY_PREVIOUS", strong.error().message());
  if (!config_.jwt_secret)
    return add_error("JWT_SECRET_KEY_PREVIOUS", "has no effect without JWT_SECRET_KEY: set both");
  warn_if_wrapped("JWT_SECRET_KEY_PREVIOUS", *secret);
  config_.jwt_previous = std::move(secret);
}

std::optional<Secret> ConfigReader::read_secret(std::string_view name, const std::string& text) {
  const std::string path = find_path(text).value_or(text);
  const Result<GuardedFile> file = read_guarded(path, Guard::secret, secret_bytes);
  if (!file || is_utf16(file->text)) {
    add_error(std::string(name), path + ": " + (file ? encoding_error(file->text) : file.error().message()));
    return std::nullopt;
  }
  add_warning(path, *file);
  return Secret(std::string(without_line_end(file->text)));
}

}  // namespace p2p
