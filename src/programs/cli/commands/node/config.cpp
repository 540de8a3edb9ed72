// config show | check | init | path: the settings that a node started here would use. They need no running
// node; remote_config.hpp has the commands that do.
#include <filesystem>
#include <system_error>

#include <sys/stat.h>
#include <unistd.h>

#include "base/files/staged_file.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/doctor/package.hpp"
#include "cli/commands/node/managed_file.hpp"
#include "cli/commands/node/remote_config.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/errors.hpp"
#include "cli/settings/config_sources.hpp"
#include "config/config_text.hpp"
#include "config/guarded_file.hpp"
#include "hosting/folder/folder_check.hpp"
#include "node/p2p_admin_system.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

constexpr mode_t file_mode = 0644, folder_mode = 0755;

ConfigSources sources_of(const Invocation& args) {
  ConfigSources sources;
  sources.environment = Environment::capture();
  sources.files = ConfigSources::default_files(sources.environment, args.text("config"));
  if (const auto unit = find_packaged_unit(sources.environment))
    sources.managed_file = packaged_managed_file(unit->role);
  else if (const Result<Config> config = sources.read())
    sources.managed_file = own_managed_file(config->state_dir, config->port.value_or(default_port));
  return sources;
}

/// The setting of this name, those of a section, or all for an empty word.
Result<std::vector<const ConfigKey*>> find_keys(const std::string& word) {
  std::vector<const ConfigKey*> keys;
  for (const ConfigKey& key : config_keys())
    if (word.empty() || key.name == word || key.section() == word) keys.push_back(&key);
  if (!keys.empty()) return keys;
  return fail(Errc::not_found, unknown_config_key(word), Value{{"hint", "p2p_admin config show"}});
}

std::string config_lines(const std::vector<const ConfigKey*>& keys, const Config& config, bool origin) {
  std::vector<std::string> lines;
  std::size_t width = 0;
  for (const ConfigKey* key : keys) {
    lines.push_back(std::string(key->name) + " = " + config_value_text(*key, config));
    width = std::max(width, std::min<std::size_t>(lines.back().size(), 60));
  }
  std::string text;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    std::string& line = lines[i];
    if (origin) {
      line.resize(std::max(line.size(), width), ' ');
      line += "   # " + std::string(origin_of(config, *keys[i]));
    }
    text += line + '\n';
  }
  return text;
}

std::string config_csv(const std::vector<const ConfigKey*>& keys, const Config& config) {
  std::string text = csv_line({"KEY", "VALUE", "ORIGIN"});
  for (const ConfigKey* key : keys)
    text += csv_line({key->name, config_key_document(*key, config)["value"], origin_of(config, *key)});
  return text;
}

/// A single value is printed without quotes, for scripts.
std::string bare_value(const ConfigKey& key, const Config& config) {
  const Value value = key.get(config);
  return (value.is_string() ? value.as_string()
          : value.is_null() ? std::string()
                            : config_value_text(key, config)) +
         '\n';
}

Value document_of(const std::vector<const ConfigKey*>& keys, const Config& config) {
  Value all = Value::array();
  for (const ConfigKey* key : keys) all.push_back(config_key_document(*key, config));
  return Value{{"keys", std::move(all)}, {"total", keys.size()}};
}

/// Prints one error per line, in the format of compilers.
int print_config_errors(CliContext& cli, const Error& error) {
  if (is_machine_readable(cli.output)) return print_error(cli.terminal, cli.output, error);
  for (const std::string& line : config_errors(error)) cli.terminal.err(escape_control(line) + '\n');
  return exit_usage;
}

Result<Config> read_file_alone(const std::string& path, const Environment& environment) {
  Config config;
  config.state_dir = default_state_dir(environment);
  config.variables = environment.for_services();  // HOME, for paths that begin with ~
  ConfigReader reader(std::move(config));
  reader.merge_file(path, true);
  reader.merge_secrets({});
  return reader.finish();
}

bool exists(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

Result<void> write_template(const std::string& path, bool replace) {
  const Result<void> written =
      write_atomically(path, config_template(), {.mode = file_mode, .may_replace = replace});
  if (written) return {};
  if (written.error().code() == Errc::conflict)
    return fail(
        Errc::conflict, path + " already exists",
        Value{{"hint", "add --force to overwrite it, or check it with: p2p_admin config check " + path}});
  return fail(Errc::unavailable,
              path + " cannot be written: " + written.error().message().substr(path.size() + 2),
              Value{{"hint", "p2p_admin config init --config ./p2p_admin.toml"}});
}

Result<int> config_show(const Invocation& args, CliContext& cli) {
  const auto keys = find_keys(args.text("KEY"));
  if (!keys) return fail(keys.error());
  if (selectors_of(args).size() > 0 || args.has("coord") || args.has("context"))
    return show_remote_config(args, cli, *keys);
  const Result<Config> config = sources_of(args).read();
  if (!config) return fail(config.error());
  for (const std::string& note : config->warnings) cli.terminal.note(note + '\n');
  if (auto checked = P2PAdminSystem::check(*config); !checked)
    cli.terminal.note(checked.error().message() + '\n');
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, document_of(*keys, *config));
  else if (cli.output == OutputFormat::csv)
    cli.terminal.out(config_csv(*keys, *config));
  else if (keys->size() == 1 && !args.has("origin"))
    cli.terminal.out(bare_value(*keys->front(), *config));
  else
    cli.terminal.out(config_lines(*keys, *config, args.has("origin")));
  return 0;
}

/// Prints the errors or, without any, the warnings. Returns whether there are no errors.
bool check_settings(const Result<Config>& config, CliContext& cli) {
  Result<void> valid = config ? P2PAdminSystem::check(*config) : fail(config.error());
  if (valid) valid = check_certificate(*config, cli.clock.wall());
  if (!valid) print_config_errors(cli, valid.error());
  if (valid)
    for (const std::string& note : config->warnings) cli.terminal.note(note + '\n');
  return valid.has_value();
}

/// The settings of a packaged node. A folder that it cannot use counts as an error in them.
Result<Config> read_packaged_config(const PackagedUnit& unit) {
  Result<Config> config = unit.sources().read();
  if (!config) return config;
  DoctorReport report;
  check_named_paths(unit, *config, report);
  const std::string services = std::filesystem::absolute(config->services_dir).lexically_normal(),
                    state = config->state_dir;
  ConfigReader errors(*std::move(config));
  for (const DoctorLine& line : report.lines()) errors.add_error(unit.name, line.text + "; " + line.repair);
  if (!report.lines().empty()) return errors.finish();
  if (const auto safe = exists(services) ? check_path_permissions(services) : HostingResult<void>(); !safe)
    errors.add_error(unit.name, safe.error().message);
  if (exists(state))
    if (const Result<StateDir> usable = StateDir::open(state); !usable)
      errors.add_error(unit.name,
                       usable.error().message() + "; " + string_or_empty(usable.error().detail()["hint"]));
  return errors.finish();
}

Result<int> check_packaged_config(const PackagedUnit& unit, CliContext& cli) {
  const std::string root_socket = root_socket_text();
  const ActingAsNode acting;
  const Result<Config> config = acting.status() ? read_packaged_config(unit) : fail(acting.status().error());
  if (!check_settings(config, cli)) return exit_usage;
  cli.terminal.note(unit.name + ": no errors; " + config_origin_text(*config) + "\nthe root socket is " +
                    root_socket + '\n');
  return 0;
}

Result<int> config_check(const Invocation& args, CliContext& cli) {
  const std::string path = args.text("FILE");
  const ConfigSources sources = sources_of(args);
  const auto unit =
      path.empty() && !args.has("config") ? find_packaged_unit(sources.environment) : std::nullopt;
  if (unit && ::geteuid() == 0) return check_packaged_config(*unit, cli);
  const Result<Config> config = path.empty() ? sources.read() : read_file_alone(path, sources.environment);
  if (!check_settings(config, cli)) return exit_usage;
  cli.terminal.note((path.empty() ? "" : path + ": ") + "no errors; " + config_origin_text(*config) + '\n');
  if (unit)
    cli.terminal.note("the folders of " + unit->name + " were not checked; run this command as root\n");
  return 0;
}

Result<int> config_init(const Invocation& args, CliContext& cli) {
  const std::string path = sources_of(args).files.back().path;
  const std::string folder = std::filesystem::path(path).parent_path().string();
  if (path == system_config_file && ::mkdir(folder.c_str(), folder_mode) == 0)
    ::chmod(folder.c_str(),
            folder_mode);  // regardless of the umask, because the node may run as another user
  if (auto written = write_template(path, args.has("force")); !written) return fail(written.error());
  cli.terminal.note(path + " written, with all settings commented out\n");
  return 0;
}

Result<int> config_path(const Invocation& args, CliContext& cli) {
  const ConfigSources sources = sources_of(args);
  const std::vector<ConfigSources::File>& files = sources.files;
  if (exists(sources.managed_file))
    cli.terminal.note("values of `config set` override these: " + sources.managed_file + '\n');
  for (auto file = files.rbegin(); file != files.rend(); ++file)
    if (exists(file->path))
      cli.terminal.out(file->path + '\n');
    else
      cli.terminal.note("does not exist: " + file->path + '\n');
  return 0;
}

constexpr Option config_file{
    .names = "--config",
    .value = "FILE",
    .purpose = "a configuration file whose settings override /etc/p2p_admin/config.toml (env P2P_CONFIG)",
    .value_kind = ValueKind::file};

}  // namespace

Command config_command() {
  const Command show{
      .name = "show",
      .purpose = "print the settings of this machine, or compare those of running nodes",
      .run = &config_show,
      .arguments = {{.name = "KEY",
                     .purpose = "a setting or a section; for a single setting, only the value is printed",
                     .value_kind = ValueKind::setting}},
      .options = {{.names = "--origin", .purpose = "show where each value comes from"}, config_file},
      .option_sets = request_options | selector_options,
      .examples = {"p2p_admin config show --origin", "p2p_admin config show http",
                   "p2p_admin config show node.port", "p2p_admin config show system --label role=web"},
      .description =
          "With selectors, it shows what those running nodes use, with their differences last and passwords "
          "masked. That requires the admin role, and exits with status 7 if a node could not be read.",
      .prints_list = true};
  const Command check{
      .name = "check",
      .purpose = "check the configuration and list all errors with their file and line",
      .run = &config_check,
      .arguments = {{.name = "FILE",
                     .purpose = "check only this file instead of all files that a node would read",
                     .value_kind = ValueKind::file}},
      .options = {config_file},
      .option_sets = message_options | output_options,
      .examples = {"p2p_admin config check ./p2p_admin.toml"}};
  const Command init{.name = "init",
                     .purpose = "write a configuration file with all settings, commented out",
                     .run = &config_init,
                     .options = {{.names = "--force", .purpose = "overwrite an existing file"},
                                 {.names = "--config",
                                  .value = "FILE",
                                  .purpose = "the file to write (env P2P_CONFIG)",
                                  .default_value = "/etc/p2p_admin/config.toml",
                                  .value_kind = ValueKind::file}},
                     .examples = {"p2p_admin config init --config ./p2p_admin.toml"}};
  const Command path{.name = "path",
                     .purpose = "list the configuration files, highest priority first",
                     .run = &config_path,
                     .options = {config_file},
                     .examples = {"p2p_admin config path"}};
  return {
      .name = "config",
      .purpose = "manage a node's settings (show, set, unset, check, init, path)",
      .examples = {"p2p_admin config show --origin"},
      .subcommands = {show, config_change_command(true), config_change_command(false), check, init, path}};
}

}  // namespace p2p
