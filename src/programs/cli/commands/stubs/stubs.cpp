// stubs: writes the types of the services' methods for mypy or tsc, or checks that the written ones are current.
#include <filesystem>
#include <ranges>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/commands/stubs/generators.hpp"
#include "cli/commands/stubs/sources.hpp"
#include "cli/commands/stubs/stub_file.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace stubs {
namespace {

struct Language {
  std::string (*generate)(const Services&);
  std::string_view comment, file;
  std::string_view usage;  // {} is the file's name without its extension
};

Result<Language> chosen_language(const Invocation& args) {
  if (!args.has("lang"))
    return fail(Errc::invalid_params, "--lang is missing; add --lang python or --lang typescript");
  if (args.text("lang") == "typescript") {
    if (args.has("client"))
      return fail(Errc::invalid_params, "--client: is for the Python client; use --lang python");
    return Language{&typescript_stubs, "//", "p2p-stubs.d.ts",
                    "this.proxy is typed if tsconfig.json includes the file"};
  }
  if (args.has("client"))
    return Language{&python_client_stubs, "#", "p2p_client_stubs.py",
                    "use it with: from {} import AsyncCluster, Cluster"};
  return Language{&python_service_stubs, "#", "p2p_stubs.py",
                  "use it in a service with: from {} import BaseService\nfor the Python client, run this "
                  "command with --client"};
}

std::string output_path(const Invocation& args, const Language& language) {
  const std::filesystem::path path = args.text("out", language.file);
  std::error_code ignored;
  return path != "-" && std::filesystem::is_directory(path, ignored) ? path / language.file : path;
}

Result<void> read_sources(const Invocation& args, CliContext& cli, Collection& collection) {
  if (Result<void> read = collect_folders(args.all("dir"), collection); !read) return read;
  if (args.has("dir") && !args.has("cluster")) return collect_builtin(collection);
  const auto session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  return collect_cluster((*session)->client(), collection);
}

Result<Collection> collect(const Invocation& args, CliContext& cli) {
  Collection collection{.named = {args.all("SERVICE").begin(), args.all("SERVICE").end()},
                        .excluded = {args.all("exclude").begin(), args.all("exclude").end()}};
  if (const Result<void> read = read_sources(args, cli, collection); !read) return fail(read.error());
  for (const std::string& name : collection.named)
    if (collection.lacks(name))
      return fail(Errc::service_not_found,
                  name + ": no enabled service with methods has this name; check the spelling");
  if (collection.services.empty())
    return fail(Errc::invalid_params, "--exclude: no service is left; exclude fewer");
  for (auto& [service, methods] : collection.services) {
    if (args.has("client")) std::erase_if(methods, [](const auto& entry) { return !entry.second.is_public; });
    for (const auto& [name, method] : methods)
      if (!method.loosened.empty())
        collection.warnings.push_back(
            fmt::format("{}.{}: is only partly typed, because {}", service, name, method.loosened));
  }
  return collection;
}

/// Returns the file's status.
Result<std::string> update_file(const std::string& path, const std::string& text, const Language& language,
                                bool only_checks) {
  const Result<std::string> old = read_stub_file(path, language.comment);
  if (!old) return fail(old.error());
  if (*old == text) return "current";  // writing it would make a node examine the service's folder
  if (only_checks) return old->empty() ? "missing" : "outdated";
  if (const Result<void> written = write_stub_file(path, text); !written) return fail(written.error());
  return "written";
}

void print_status(CliContext& cli, const std::string& path, const std::string& status,
                  const Collection& collection) {
  const auto names = std::views::keys(collection.services);
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output,
                   Value{{"file", path},
                         {"status", status},
                         {"services", Array(names.begin(), names.end())},
                         {"warnings", Array(collection.warnings.begin(), collection.warnings.end())}});
  } else if (cli.output == OutputFormat::name) {
    cli.terminal.out(path + '\n');
  } else {
    cli.terminal.out(fmt::format("{}: {} ({})\n", path, status, fmt::join(names, ", ")));
  }
}

Result<int> run_stubs(const Invocation& args, CliContext& cli) {
  const Result<Language> language = chosen_language(args);
  if (!language) return fail(language.error());
  const std::string path = output_path(args, *language);
  if (path.empty() || (path == "-" && args.has("check")))
    return fail(Errc::invalid_params, "--out: expected the name of a file");
  const Result<Collection> collection = collect(args, cli);
  if (!collection) return fail(collection.error());
  for (const std::string& warning : collection->warnings)
    cli.terminal.err("warning: " + escape_control_in_lines(warning) + '\n');

  const std::string text = first_line(language->comment) + language->generate(collection->services);
  if (path == "-") {
    cli.terminal.out(text);
    return 0;
  }
  const Result<std::string> status = update_file(path, text, *language, args.has("check"));
  if (!status) return fail(status.error());
  print_status(cli, path, *status, *collection);
  if (*status == "current") return 0;
  if (args.has("check")) {
    cli.terminal.note("to update it, run the same command without --check\n");
    return 1;
  }
  cli.terminal.note(fmt::format(fmt::runtime(language->usage), std::filesystem::path(path).stem().string()) +
                    '\n');
  return 0;
}

}  // namespace
}  // namespace stubs

Command stubs_command() {
  return {
      .name = "stubs",
      .purpose = "write types of methods, so that mypy or tsc checks calls",
      .run = &stubs::run_stubs,
      .arguments = {{.name = "SERVICE",
                     .purpose = "the services to include; by default all",
                     .takes_rest = true,
                     .value_kind = ValueKind::service}},
      .options = {{.names = "--lang",
                   .value = "LANG",
                   .purpose = "python or typescript (required)",
                   .choices = "python|typescript"},
                  {.names = "--client", .purpose = "write types for the Python client instead of a service"},
                  {.names = "--out",
                   .value = "PATH",
                   .purpose = "the file or its folder, or - for stdout",
                   .value_kind = ValueKind::file},
                  {.names = "--check",
                   .purpose = "write nothing; exit with status 1 if the file is missing or outdated"},
                  {.names = "--dir",
                   .value = "DIR",
                   .purpose = "read a service's folder, or a folder of services, instead of the cluster",
                   .value_kind = ValueKind::folder,
                   .repeatable = true},
                  {.names = "--cluster",
                   .purpose = "with --dir, read the remaining services from the cluster"},
                  {.names = "--exclude",
                   .value = "SERVICE",
                   .purpose = "leave out this service",
                   .value_kind = ValueKind::service,
                   .list = true}},
      .option_sets = request_options,
      .examples = {"p2p_admin stubs --lang python --out services/watcher",
                   "p2p_admin stubs --lang python --client shop system",
                   "p2p_admin stubs --lang typescript --dir services --check"},
      .description =
          "Writes p2p_stubs.py, p2p_client_stubs.py or p2p-stubs.d.ts, by default into the current folder. "
          "In Python, import BaseService or Cluster from that file. "
          "Only a generated file is ever replaced.\n"
          "With --dir no node is needed: the services are loaded as by lint, which runs their code.",
      .any_node = true};
}

}  // namespace p2p
