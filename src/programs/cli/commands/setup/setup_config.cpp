#include "cli/commands/setup/setup_config.hpp"

#include <algorithm>
#include <array>
#include <iterator>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/staged_file.hpp"
#include "base/text/toml.hpp"
#include "cli/commands/node/join_options.hpp"
#include "cli/commands/setup/packaged_node.hpp"
#include "cli/settings/config_edit.hpp"
#include "config/guarded_file.hpp"

namespace p2p {
namespace {

/// Keeps the owner and the mode, and follows a link. With `only_group`, only that group and the owner can read the file.
Result<void> replace_config_file(std::string_view text, std::optional<gid_t> only_group) {
  std::error_code ignored;
  const std::filesystem::path path = std::filesystem::weakly_canonical(system_config_file, ignored);
  struct stat old{};
  if (::stat(path.c_str(), &old) != 0) old.st_mode = 0644;
  if (only_group && (old.st_mode & S_IROTH) != 0) {
    old.st_gid = *only_group;
    old.st_mode = (old.st_mode & S_IRWXU) | S_IRGRP;
  }
  Result<StagedFile> file = StagedFile::create(path, {.mode = old.st_mode & 0777});
  if (!file) return fail(file.error());
  if (::fchown(file->descriptor(), old.st_uid, old.st_gid) != 0)
    return system_failure(path.native(), "chown");
  if (auto written = write_all(file->descriptor(), text, path.native()); !written) return written;
  return file->publish();
}

bool has_proxy_password(std::string_view key, const Value& value) {
  return key == "join.proxy" && value.is_string() && value.as_string().contains('@');
}

void preview_assignment(const std::string& text, const Assignment& assignment, Differences& differences) {
  const auto& [key, value] = assignment;
  const Result<TomlNode> root = read_toml(text);
  const Value file = root ? root->to_value() : Value();
  const Value& old = file[key.substr(0, key.find('.'))][key.substr(key.find('.') + 1)];
  if (has_proxy_password(key, old) || has_proxy_password(key, value))
    differences.add_secret(config_file_object(), key, !old.is_null(), true);
  else
    differences.add(config_file_object(), key, old, value);
}

}  // namespace

std::vector<FlagSetting> settings_of_setup(const Invocation& args) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 4> keys{
      {{"coord", "join.coordinators"},
       {"address", "node.address"},
       {"advertise", "node.advertise"},
       {"node-id", "node.id"}}};
  std::vector<FlagSetting> settings;
  for (const auto& [flag, key] : keys)
    if (std::vector<std::string> texts = args.values_of(flag); !texts.empty())
      settings.push_back({key, "--" + std::string(flag), std::move(texts)});
  std::ranges::move(dial_out_settings(args), std::back_inserter(settings));
  return settings;
}

std::vector<Assignment> settings_of_new_machine() { return {{"audit.service_calls", "summary"}}; }

std::string config_file_object() { return std::string("file ") + system_config_file; }

Result<bool> write_assignments(const std::vector<Assignment>& assignments, const Preview& preview,
                               CliContext& cli) {
  std::string text, changes;
  gid_t node_group = 0;
  bool has_password = false;
  {
    const ActingAsNode acting;  // the file may belong to that user
    node_group = ::getegid();
    Result<GuardedFile> file = read_guarded(system_config_file, Guard::readable, ConfigReader::file_bytes);
    if (!file && file.error().code() != Errc::not_found) return fail(file.error());
    if (file) text = std::move(file->text);
  }
  for (const auto& [key, value] : assignments) {
    Result<std::string> edited = with_setting(text, key, value);
    if (!edited) return fail(edited.error());
    const bool is_secret = has_proxy_password(key, value);
    has_password = has_password || is_secret;
    if (*edited == text) continue;
    if (preview) preview_assignment(text, {key, value}, *preview);
    changes += fmt::format(
        "{}: set {} = {}\n", system_config_file, key,
        is_secret ? "a URL with a password; other users can no longer read the file" : toml_text(value));
    text = *std::move(edited);
  }
  if (changes.empty() || preview) return !changes.empty();
  if (auto written = replace_config_file(text, has_password ? std::optional(node_group) : std::nullopt);
      !written)
    return fail(written.error());
  cli.terminal.note(changes);
  return true;
}

}  // namespace p2p
