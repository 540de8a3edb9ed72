#include "cli/settings/config_reader.hpp"

#include <algorithm>

#include "config/config_values.hpp"
#include "config/guarded_file.hpp"
#include "config/written_path.hpp"
#include "hosting/folder/folder_check.hpp"

namespace p2p {
namespace {

std::string location(const std::string& file, TomlPosition at) {
  return file + ':' + std::to_string(at.line) + ':' + std::to_string(at.column);
}

/// `key = value `, the beginning of an error message.
std::string assignment(const ConfigKey& key, const TomlNode& entry) {
  if (key.secret) return std::string(key.name) + ' ';
  if (!entry.unsupported.empty())
    return std::string(key.name) + " is " + std::string(entry.unsupported) + "; it ";
  return std::string(key.name) + " = " + shortened(toml_text(entry.to_value())) + ' ';
}

/// Whether the URL has a password that is marked as one: a word before '@' without a colon may also be a user's name.
bool has_password(const Config& config) {
  const std::string shown = without_password(config.cache.redis_url);
  return shown != config.cache.redis_url && (shown.contains(":***@") || shown.contains("password=***"));
}

}  // namespace

void ConfigReader::add_error(std::string where, std::string what) {
  if (errors_.size() == max_errors)
    ++omitted_errors_;
  else
    errors_.push_back({std::move(where), std::move(what)});
}

Result<std::string> ConfigReader::find_path(const std::string& text) {
  std::string home;
  if (text.starts_with('~')) {  // only then: without HOME the system's list of users is read
    const auto variable = config_.variables.find("HOME");
    home = home_folder(variable == config_.variables.end() ? "" : variable->second);
  }
  Result<std::string> path = written_path(text, home);
  if (path && text.starts_with('~') && *path == text)
    config_.warnings.push_back(
        "the folder or file '" + text +
        "' exists below the current folder and is used; if you meant your home folder, move it there");
  return path;
}

void ConfigReader::add_warning(const std::string& path, const GuardedFile& file) {
  if (!file.warning.empty()) config_.warnings.push_back(path + ": " + file.warning);
}

bool ConfigReader::set(const ConfigKey& key, Result<Value> value, const std::string& where,
                       const std::string& shown, std::string origin) {
  if (value && value->is_string() && holds_path(key)) {
    Result<std::string> path = find_path(value->as_string());
    value = path ? Result<Value>(*std::move(path)) : fail(path.error());
  }
  const Result<void> read = value ? key.read(key, config_, *value) : Result<void>(fail(value.error()));
  if (read)
    config_.origins[std::string(key.name)] = std::move(origin);
  else
    add_error(where, shown + read.error().message());
  return read.has_value();
}

// ---- files

void ConfigReader::merge_file(const std::string& text, bool required) {
  const std::string path = find_path(text).value_or(text);
  if (required) named_file_ = path;
  const Result<GuardedFile> file = read_guarded(path, Guard::readable, file_bytes);
  if (file) {
    add_warning(path, *file);
    merge_toml(file->text, path, file->is_world_readable && !file->is_mounted);
    if (file->is_world_readable && file->is_mounted && has_password(config_))
      config_.warnings.push_back(
          path +
          ": cache.redis_url contains a password and every user can read the file; restrict the file's mode, "
          "or put the URL into a private file and set REDIS_URL_FILE");
    return;
  }
  if (required || file.error().code() != Errc::not_found) add_error(path, file.error().message());
}

void ConfigReader::merge_toml(std::string_view text, const std::string& name, bool all_may_read) {
  const Result<TomlNode> root = read_toml(text, {.bytes = file_bytes});
  if (!root) {
    const Value& why = root.error().detail();
    const TomlPosition at{static_cast<std::uint32_t>(why["line"].as_int()),
                          static_cast<std::uint32_t>(why["column"].as_int())};
    return add_error(location(name, at), why["what"].as_string());
  }
  for (const TomlNode& section : root->members)
    if (section.is_table)
      merge_section(section, name, all_may_read);
    else
      add_error(location(name, section.key_position),
                is_config_section(section.key)
                    ? '\'' + section.key + "' is a section: write [" + section.key + ']'
                    : unknown_config_key(section.key));
}

void ConfigReader::merge_section(const TomlNode& section, const std::string& name, bool all_may_read) {
  if (section.members.empty() && !is_config_section(section.key))
    add_error(location(name, section.key_position), "unknown section '" + shortened(section.key) + '\'');
  for (const TomlNode& entry : section.members)
    merge_entry(entry, section.key + '.' + entry.key, name, all_may_read);
}

void ConfigReader::merge_entry(const TomlNode& entry, const std::string& key_name, const std::string& name,
                               bool all_may_read) {
  const ConfigKey* key = find_config_key(key_name);
  if (key == nullptr) return add_error(location(name, entry.key_position), unknown_config_key(key_name));
  const std::string where = location(name, entry.value_position);
  if (!set(*key, entry.to_value(), where, assignment(*key, entry),
           name + ':' + std::to_string(entry.key_position.line)))
    return;
  if (key->name == "cache.redis_url" && all_may_read && has_password(config_))
    add_error(where, "cache.redis_url contains a password and every user can read the file; run: chmod o-r " +
                         name + ", or put the URL into a private file and set REDIS_URL_FILE");
  if (key->name == "join.proxy" && all_may_read && config_.dial_out.proxy.contains('@'))
    add_error(where,
              "join.proxy contains a password and every user can read the file; run: chmod o-r " + name);
}

void ConfigReader::merge_texts(const std::map<std::string, std::string>& texts, const std::string& origin) {
  for (const auto& [name, text] : texts)
    set(*find_config_key(name), value_of_text(*find_config_key(name), text), origin, name + ' ', origin);
}

// ---- flags

void ConfigReader::merge_flags(std::span<const FlagSetting> flags) {
  for (const FlagSetting& flag : flags) {
    const ConfigKey& key = *find_config_key(flag.key);
    const std::string where = key.secret ? flag.flag : flag.flag + ' ' + shortened(flag.texts.back());
    set(key, value_of_texts(key, flag.texts), where, "", "flag " + flag.flag);
  }
}

// ---- the end

std::string ConfigReader::check_command() const {
  return "p2p_admin config check" +
         (named_file_.empty() ? std::string() : " --config " + quoted_for_shell(named_file_));
}

Result<Config> ConfigReader::finish() {
  if (errors_.empty()) return std::move(config_);
  Value all = Value::array();
  for (const ConfigError& error : errors_)
    all.push_back(Value{{"pointer", error.where}, {"detail", error.what}});
  if (omitted_errors_ > 0)
    all.push_back(Value{{"pointer", "and " + std::to_string(omitted_errors_) + " more"},
                        {"detail", "correct the errors above to see the rest"}});
  const bool flags_only =
      std::ranges::all_of(errors_, [](const ConfigError& error) { return error.where.starts_with("--"); });
  std::string what = errors_.front().where + ": " + errors_.front().what;
  if (errors_.size() > 1)
    what = "the configuration has " + std::to_string(errors_.size() + omitted_errors_) + " errors";
  return fail(Errc::invalid_params, std::move(what),
              Value{{"errors", std::move(all)},
                    {"hint", flags_only ? "p2p_admin help " + config_.role : check_command()},
                    {"usage", flags_only}});
}

}  // namespace p2p
