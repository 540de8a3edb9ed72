// doctor: finds problems and says how to fix them. It changes nothing.
#include <filesystem>
#include <span>

#include "base/portable_build.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/doctor/cluster.hpp"
#include "cli/commands/doctor/machine.hpp"
#include "cli/commands/doctor/node.hpp"
#include "cli/commands/doctor/package.hpp"
#include "cli/commands/doctor/programs.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/csv.hpp"
#include "cli/settings/config_sources.hpp"
#include "cli/settings/environment.hpp"
#include "config/written_path.hpp"
#include "node/p2p_admin_system.hpp"
#include "node/version.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

constexpr std::uint16_t default_ports[] = {8001, 8002, 8003};

void check_program(const Config& config, DoctorReport& report) {
  const std::string text = "p2p_admin " + std::string(product_version);
  if (is_portable_build)
    return report.ok("program", text + ", the portable build, which runs no services in C++");
  if (config.sdk_include.empty())
    return report.warn("program", text + ", without the SDK for C++: C++ services cannot be compiled",
                       "install the package p2p-admin-dev in the same version as p2p_admin");
  report.ok("program", text + ", SDK in " + config.sdk_include);
}

/// Reports each configuration error on its own line.
void report_config_errors(const Error& error, DoctorReport& report) {
  constexpr std::string_view name = "configuration";
  const Value& hint = error.detail()["hint"];
  const std::string repair = hint.is_string() ? hint.as_string() : "correct this error in the configuration";
  const Value& errors = error.detail()["errors"];
  if (!errors.is_array() || errors.size() == 0) return report.fail(name, error.message(), repair);
  for (const Value& mistake : errors.as_array())
    report.fail(name, mistake["pointer"].as_string() + ": " + mistake["detail"].as_string(), repair);
}

/// The settings that a node started here would use. When they have errors, the defaults are checked instead.
struct Settings {
  Config config;
  bool is_valid = false;
};

Settings checked_settings(Result<Config> found, DoctorReport& report) {
  if (!found) {
    report_config_errors(found.error(), report);
    Config defaults;
    find_sdk(defaults);
    return {std::move(defaults), false};
  }
  if (auto checked = P2PAdminSystem::check(*found); !checked)  // as the start of a node does
    report.fail("configuration", checked.error().message(), "p2p_admin config check");
  else
    report.ok("configuration", "no errors");
  return {*std::move(found), true};
}

/// With the folders of the command line.
Settings settings(const Invocation& args, Environment environment, const std::string& home,
                  DoctorReport& report) {
  ConfigSources sources;
  sources.files = ConfigSources::default_files(environment, {});
  sources.environment = std::move(environment);
  const auto set_folders = [&](Config& config) {
    if (config.state_dir == default_state_dir(sources.environment))
      config.state_dir = state_dir_in_use(config.state_dir);
    const std::string state_dir = args.text("state-dir", config.state_dir);
    config.state_dir = written_path(state_dir, home).value_or(state_dir);
    config.services_dir = args.text("services-dir", config.services_dir);
  };
  Result<Config> read = sources.read();
  if (read) set_folders(*read);
  Settings found = checked_settings(std::move(read), report);
  if (!found.is_valid) set_folders(found.config);
  return found;
}

/// Whether this machine only connects to nodes of others.
bool is_client_only(const Invocation& args, const CliContext& cli, const Config& config) {
  std::error_code ignored;
  if (args.has("services-dir") || std::filesystem::exists(config.state_dir, ignored)) return false;
  const Result<NodeTarget> target = resolve_node(args, cli.environment);
  return target && target->login != nullptr;
}

void check_own_ports(const Config& config, DoctorReport& report) {
  const std::span<const std::uint16_t> ports = config.port
                                                   ? std::span(&*config.port, *config.port == 0 ? 0U : 1U)
                                                   : std::span(default_ports);  // 0: any free one
  check_ports(config.address, ports, report);
  if (config.local_trust) check_proxies(ports, report);
}

void check_folders(const Config& config, bool has_services, DoctorReport& report) {
  if (!config.state_dir.empty()) {
    check_state_dir(config.state_dir, report);
    check_space(config.state_dir, report);
    check_audit_log(config.state_dir, config.audit_file, report);
  }
  if (has_services) check_services_dir(config.services_dir, report, user_of_node(config.state_dir));
}

/// For nodes that this user starts by hand.
Config check_machine(const Invocation& args, const CliContext& cli, Settings found, DoctorReport& report) {
  const Config& config = found.config;
  check_program(config, report);
  check_folders(config, !is_client_only(args, cli, config), report);
  if (found.is_valid)  // otherwise the secret may be missing only because of the error
    check_secret_strength(config.jwt_secret, report);
  check_own_ports(config, report);
  check_open_files(report);
  return std::move(found.config);
}

/// The files of a packaged node, as its user sees them.
Settings check_packaged_files(const PackagedUnit& unit, DoctorReport& report) {
  const ActingAsNode acting;
  Settings found =
      checked_settings(acting.status() ? unit.sources().read() : fail(acting.status().error()), report);
  Config& config = found.config;
  check_program(config, report);
  if (!found.is_valid) return found;
  config.services_dir = std::filesystem::absolute(config.services_dir).lexically_normal();
  std::error_code ignored;
  if (config.state_dir == packaged_state_dir && !std::filesystem::exists(config.state_dir, ignored))
    config.state_dir.clear();  // systemd creates it
  check_named_paths(unit, config, report);
  check_folders(config, true, report);
  return found;
}

Config check_packaged_machine(const PackagedUnit& unit, DoctorReport& report) {
  report.set_packaged_role(unit.role);
  report_unit(unit, report);
  report.ok("root socket", root_socket_text());
  check_launcher(report);
  if (::geteuid() != 0) {
    report.warn("configuration", "not checked: only root can see the files of " + unit.name,
                "sudo p2p_admin doctor");
    return {};
  }
  Settings found = check_packaged_files(unit, report);
  if (const std::string credential = secret_credential(); !credential.empty())
    report.ok("secret", "systemd reads it from " + credential);
  else if (found.is_valid)
    check_secret_strength(found.config.jwt_secret, report);
  check_own_ports(found.config, report);
  if (unit.open_files != 0) report_open_files(unit.open_files, report);
  return std::move(found.config);
}

/// With -o name it prints only the checks that are not ok.
void print_report(const DoctorReport& report, CliContext& cli) {
  if (cli.output == OutputFormat::ndjson) {
    const Value document = report.value();
    for (const Value& check : document["checks"].as_array()) print_document(cli.terminal, cli.output, check);
    return;
  }
  if (cli.output == OutputFormat::csv) {
    const Value document = report.value();
    cli.terminal.out(csv_line({"CHECK", "LEVEL", "TEXT", "REPAIR", "CODE"}));
    for (const Value& row : document["checks"].as_array())
      cli.terminal.out(csv_line({row["check"], row["level"], row["text"], row["repair"], row["code"]}));
    return;
  }
  if (is_machine_readable(cli.output)) return print_document(cli.terminal, cli.output, report.value());
  if (cli.output != OutputFormat::name) return cli.terminal.out(report.text(cli.terminal));
  for (const DoctorLine& line : report.lines())
    if (line.level != DoctorLine::Level::ok) cli.terminal.out(line.check + '\n');
}

Result<int> run_doctor(const Invocation& args, CliContext& cli) {
  DoctorReport report;
  Loop loop(cli.clock, nullptr);
  Environment environment = Environment::capture();
  const bool names_folders = args.has("state-dir") || args.has("services-dir");
  const std::optional<PackagedUnit> unit = names_folders ? std::nullopt : find_packaged_unit(environment);
  const Config config =
      unit ? check_packaged_machine(*unit, report)
           : check_machine(args, cli, settings(args, std::move(environment), cli.environment.home, report),
                           report);
  if (!config.sdk_include.empty()) check_compiler(loop, config.compiler, report);
  check_libcurl(report);
  const auto link = NodeSession::open(args, cli);
  if (!link) return fail(link.error());
  const std::size_t max_names = cli.terminal.info().out_is_terminal ? names_on_screen : all_names;
  P2PClient& client = (*link)->client();
  const bool responds = check_node(client, report);
  if (!responds || !check_cluster(client, report, max_names))
    check_redis(config.cache.redis_url, config.cache.redis_ca, report);
  const bool is_here = !client.server().socket_path.empty() || client.server().endpoint.is_loopback();
  if (const Value offer = responds && is_here ? client.get("/auth/sso", true).value_or(Value()) : Value();
      offer["enabled"] == Value(true))
    check_libcjose(report);
  print_report(report, cli);
  return report.count(DoctorLine::Level::fail) == 0 ? 0 : 1;
}

}  // namespace

Command doctor_command() {
  return {.name = "doctor",
          .purpose = "find problems on this machine and suggest fixes",
          .run = &run_doctor,
          .options = {{.names = "--services-dir",
                       .value = "DIR",
                       .purpose = "services directory (env SERVICES_DIR)",
                       .default_value = "./services",
                       .value_kind = ValueKind::folder}},
          .option_sets = request_options | state_dir_options,
          .examples = {"p2p_admin doctor", "p2p_admin doctor --coord 127.0.0.1:9001 -o json"},
          .description =
              "Checks this machine and the node without changing anything. Exits with status 1 if any check "
              "reports FAIL.\nWith the Debian package, run it as root: it then checks the node's files with "
              "the permissions of the user p2p_admin.",
          .prints_list = true,
          .is_about_its_node = true};
}

}  // namespace p2p
