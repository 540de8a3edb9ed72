// new service, lint: for authors of services. They need no running node.
#include "cli/commands/services/develop.hpp"

#include <filesystem>

#include "cli/command_line/invocation.hpp"
#include "cli/output/errors.hpp"
#include "cli/settings/config_sources.hpp"
#include "config/written_path.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/lint/lint.hpp"
#include "hosting/lint/service_description.hpp"
#include "hosting/templates/new_service.hpp"
#include "hosting/templates/service_template.hpp"

namespace p2p {
namespace {

Value document(const NewService& made, const std::string& name) {
  Value files = Value::array();
  for (const std::string& file : made.files) files.push_back(file);
  return Value{{"service", name}, {"folder", made.folder}, {"files", std::move(files)}};
}

void print_new_service(const NewService& made, const std::string& name, CliContext& cli) {
  if (is_machine_readable(cli.output)) return print_document(cli.terminal, cli.output, document(made, name));
  if (cli.output == OutputFormat::name) return cli.terminal.out(made.folder + '\n');
  for (const std::string& file : made.files) cli.terminal.out(file + '\n');
}

void print_next_steps(const NewService& made, const std::string& first_command, const std::string& services,
                      CliContext& cli) {
  if (!made.warning.empty())
    cli.terminal.err("warning: nodes will not load a service from this folder: " + made.warning + '\n');
  if (made.created_services_dir) cli.terminal.note("created the folder " + services + "\n");
  cli.terminal.note("a running node with --services-dir " + services + " loads it now. Try:\n  p2p_admin " +
                    first_command + "\n  p2p_admin lint " + quoted_for_shell(made.folder) + '\n');
}

std::string temporary_root() {
  std::error_code error;
  const auto folder = std::filesystem::temp_directory_path(error);
  return error ? "/tmp" : folder.string();
}

LintRequest lint_request_for(const std::string& folder, const Config& config) {
  LintRequest request;
  request.folder = folder;
  request.temporary = temporary_root();
  request.setup.compiler = request.compiler.program = config.compiler;
  request.compiler.timeout = config.compile_timeout;
  request.setup.sdk_include = config.sdk_include;
  request.setup.sdk_library = config.sdk_library;
  request.setup.extra_flags = flags_of_this_program();
  request.describer = {"/proc/self/exe", std::string(describe_verb)};
  request.hosts.python_sdk = config.sdk_python;
  request.hosts.environments = config.state_dir + "/venv";
  request.hosts.variables = config.variables;
  return request;
}

void print_lint_report(const LintReport& report, CliContext& cli) {
  if (is_machine_readable(cli.output)) return print_document(cli.terminal, cli.output, report.value());
  if (cli.output != OutputFormat::name) return cli.terminal.out(report.text());
  if (report.description.is_null()) return;
  for (const Value& method : report.description["methods"].as_array())
    cli.terminal.out(report.service + '.' + method["name"].as_string() + '\n');
}

Result<int> new_service(const Invocation& args, CliContext& cli) {
  const Result<Config> config = local_config();
  if (!config) return fail(config.error());
  const std::string name = args.text("NAME");
  const Result<std::string> folder = written_path(
      args.text("dir", config->services_dir), cli.environment.home);  // a shell leaves ~ in --dir=~/services
  if (!folder) return fail(Errc::invalid_params, "--dir: " + folder.error().message());
  const std::string& services = *folder;
  const Result<NewService> made =
      make_service(services, name, service_template(args.text("lang", "cpp"), name));
  if (!made) return fail(made.error());
  print_new_service(*made, name, cli);
  if (args.text("lang", "cpp") == "typescript")
    cli.terminal.note("with Node.js before 22.18, first run `npm install` in " +
                      quoted_for_shell(made->folder) + '\n');
  const bool is_program = args.text("lang", "cpp") == "program";
  print_next_steps(*made, is_program ? "services " + name : "call " + name + ".greet name=you", services,
                   cli);
  return 0;
}

Result<int> lint_service(const Invocation& args, CliContext& cli) {
  const Result<LintReport> report = lint_folder(args.text("DIR"), args.text("name"), args.text("file"));
  if (!report) return fail(report.error());
  if (args.has("verbose")) cli.terminal.note(report->build_log);
  print_lint_report(*report, cli);
  return report->ok() ? 0 : 1;
}

}  // namespace

Result<LintReport> lint_folder(const std::string& folder, const std::string& name, const std::string& file) {
  const Result<Config> config = local_config();
  if (!config) return fail(config.error());
  LintRequest request = lint_request_for(folder, *config);
  request.name = name;
  request.file = file;
  LintReport report = lint(request);
  if (report.interrupted)
    return fail(Errc::cancelled, "interrupted while checking " + report.folder, {{"interrupted", true}});
  return report;
}

int describe_library(const std::vector<std::string>& words) {
  if (words.size() != 5) return exit_usage;
  return describe_to_file({words[1], words[2], words[3], words[4]}) ? 0 : 1;
}

Command new_command() {
  const Command service{
      .name = "service",
      .purpose = "create services/NAME/ with code, a test and a README",
      .run = &new_service,
      .arguments = {{.name = "NAME",
                     .purpose = "the name of the service and its folder; must match [a-z][a-z0-9_-]{0,63}",
                     .required = true}},
      .options = {{.names = "--lang",
                   .value = "LANG",
                   .purpose = "cpp, python, node, typescript, or program for an existing program",
                   .default_value = "cpp",
                   .choices = template_languages},
                  {.names = "--dir",
                   .value = "DIR",
                   .purpose = "services directory (env SERVICES_DIR)",
                   .default_value = "./services",
                   .value_kind = ValueKind::folder}},
      .option_sets = message_options | output_options,
      .examples = {"p2p_admin new service hello", "p2p_admin new service stock --lang python",
                   "p2p_admin new service shop --lang program",
                   "p2p_admin new service prices --dir /srv/services"}};
  return {.name = "new",
          .purpose = "create services/NAME/ with code, a test and a README",
          .examples = {"p2p_admin new service hello"},
          .subcommands = {service},
          .label = "new service NAME"};
}

Command lint_command() {
  return {.name = "lint",
          .purpose = "check a service folder before a node loads it",
          .run = &lint_service,
          .arguments = {{.name = "DIR",
                         .purpose = "the service's folder",
                         .required = true,
                         .value_kind = ValueKind::folder}},
          .options = {{"--name", "NAME", "check it as `deploy --name` would install it"},
                      {"--file", "FILE", "use this file of the folder in place of its service.toml"}},
          .option_sets = message_options | output_options,
          .examples = {"p2p_admin lint services/hello", "p2p_admin lint shop --file worker.toml",
                       "p2p_admin lint . -o json"},
          .description =
              "Checks the names of the service and its files, their owners and modes, whether the service "
              "compiles, and the methods that it declares. C++ is compiled as on a node, but in a temporary "
              "folder. The service is loaded in a separate process, and its initialize() is not called.\n"
              "Exits with status 1 if a node would reject the service, and with status 0 if there are only "
              "warnings.",
          .label = "lint DIR"};
}

}  // namespace p2p
