#include "cli/commands/deploy/package_upload.hpp"

#include <algorithm>
#include <cstdlib>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "archive/settings_file.hpp"
#include "base/files/file_io.hpp"
#include "base/text/toml.hpp"
#include "cli/commands/deploy/chunk_upload.hpp"
#include "cli/commands/deploy/ignored_secrets.hpp"
#include "cli/output/cells.hpp"
#include "deploy/plans/new_settings.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

std::size_t received_of(const Value& progress) {
  const Value& received = progress["received"];
  return received.kind() == Value::Kind::integer ? static_cast<std::size_t>(received.as_int()) : 0;
}

/// Creates `file` at the first piece. Not in /tmp, which is often in memory.
Result<void> spool_piece(Result<UniqueFd>& file, std::string_view piece) {
  const char* const given = std::getenv("TMPDIR");  // NOLINT(concurrency-mt-unsafe)
  const std::string folder = given != nullptr && *given != '\0' ? given : "/var/tmp";
  if (!*file) file = create_unnamed_file(folder);
  Result<void> written = file ? write_all(file->get(), piece, folder) : fail(file.error());
  if (written) return {};
  return fail(Error(written.error()).with("hint", "set TMPDIR to a folder that has room for the package"));
}

/// The name in a line such as `static SERVICE_NAME = 'shop';`, or else empty.
std::string_view name_declared_in(std::string_view line) {
  constexpr std::string_view key = " SERVICE_NAME";
  const std::size_t start = line.find(key), equals = line.find('=');
  if (start == line.npos || equals == line.npos || equals < start || line.find_first_of("#/") < start ||
      line.find_first_of(" :=", start + 1) != start + key.size())
    return {};
  const std::size_t quote = line.find_first_not_of(' ', equals + 1);
  if (quote == line.npos || (line[quote] != '"' && line[quote] != '\'')) return {};
  const std::string_view name = line.substr(quote + 1, line.find(line[quote], quote + 1) - quote - 1);
  return is_service_name(name) ? name : std::string_view();
}

constexpr const char* main_sources[]{"main.py", "main.cpp", "main.js", "main.mjs", "main.ts"};

/// The machines would report these errors only during the rollout, and as those of service.toml.
Result<void> check_chosen_settings(const LocalPackage& package, const std::filesystem::path& folder,
                                   const std::string& file) {
  const std::string path = (folder / file).string();
  const Result<TomlNode> settings = read_toml(packaged_service_toml(package.archive));
  if (!settings) return fail(Errc::invalid_params, path + ':' + settings.error().message());
  std::error_code error;
  const auto is_present = [&](const char* main) { return std::filesystem::exists(folder / main, error); };
  if (!settings->members.empty() || std::ranges::any_of(main_sources, is_present)) return {};
  return fail(Errc::invalid_params, path + ": has no settings, so nothing would run; add a [program] table");
}

Result<void> upload_whole(CliContext& cli, PackageSender& sender, const LocalPackage& package) {
  const std::string target = "/packages/" + package.hash;
  const std::size_t size = package.archive.size();
  const bool is_shown = size > package_piece;
  Result<Value> progress = sender.send({.target = target}, longest_package_piece);
  if (!progress && progress.error().code() != Errc::not_found) return fail(progress.error());
  while (!progress || (*progress)["complete"] != Value(true)) {
    const std::size_t offset = progress ? std::min(received_of(*progress), size) : 0;
    if (is_shown) show_package_progress(cli, "uploading", offset, size);
    Result<std::string> piece = package.archive.read(offset, package_piece);
    if (!piece) return fail(piece.error());
    const bool is_last_of_large = size > small_package_bytes && offset + package_piece >= size;
    progress = sender.send({.method = "PUT",
                            .target = fmt::format("{}?offset={}&size={}", target, offset, size),
                            .body = *std::move(piece)},
                           is_last_of_large ? longest_package_check : longest_package_piece);
    if (!progress) break;
    if ((*progress)["complete"] != Value(true) && received_of(*progress) <= offset)
      return sender.not_stored();
  }
  if (is_shown) show_package_step(cli, {});
  return progress ? Result<void>() : fail(progress.error());
}

}  // namespace

std::string declared_name_problem(const LocalPackage& package, const std::string& service) {
  constexpr std::size_t max_source_bytes = std::size_t{4} << 20;
  if (program_facts_in(package.archive)) return {};
  std::string problem;
  for (const char* const main : main_sources) {
    std::string text = read_package_file(package.archive, main, max_source_bytes).value_or("");
    std::ranges::replace(text, '\t', ' ');
    for (const auto line : std::views::split(text, '\n')) {
      const std::string_view name = name_declared_in(std::string_view(line));
      if (name == service) return {};
      if (!name.empty())
        problem = fmt::format(
            "{0} sets SERVICE_NAME to {1}, so it would take the calls of {1}; remove that line, and the "
            "service has the name under which it is deployed",
            main, name);
    }
  }
  return problem;
}

Result<LocalPackage> pack_for_upload(CliContext& cli, const std::filesystem::path& folder,
                                     const std::string& file) {
  if (auto checked = check_ignored_secrets(cli.clock, folder); !checked) return fail(checked.error());
  std::string bytes;
  Result<UniqueFd> spool;
  std::size_t spooled = 0;
  ChunkCutter cutter;
  Result<Package> package =
      pack_with_settings(folder, file, [&](std::string_view piece, std::size_t expected) {
        if (expected > package_piece) cutter.add(piece);  // a smaller package takes a single request
        if (expected <= small_package_bytes) {
          bytes.reserve(expected + package_piece);
          bytes += piece;
          return Result<void>();
        }
        spooled += piece.size();
        if (spooled % (4 * package_piece) < piece.size())
          show_package_progress(cli, "packing", spooled, expected);
        return spool_piece(spool, piece);
      });
  if (spooled > 0) show_package_step(cli, {});
  if (!package) return fail(package.error());
  if (!package->changed_paths.empty())
    return fail(Error(Errc::conflict, fmt::format("{}: it was written while it was packed, so the package "
                                                  "may have a mix of its old and new content",
                                                  cell_text(Value(package->changed_paths.front()))))
                    .with("hint", "deploy again when it is complete, or list it in .deployignore"));
  LocalPackage packed{*std::move(package),
                      *spool ? ArchiveFile(*std::move(spool)) : ArchiveFile(std::move(bytes)),
                      std::move(cutter).finish()};
  if (auto checked = check_service_toml_size(packed.archive); !checked) return fail(checked.error());
  if (auto checked = file.empty() ? Result<void>() : check_chosen_settings(packed, folder, file); !checked)
    return fail(checked.error());
  return packed;
}

void describe_settings(const LocalPackage& package, Value& body) {
  const std::vector<std::string> keys = new_settings_in(package.archive);
  if (!keys.empty()) body.set("settings", Array(keys.begin(), keys.end()));
  if (std::ranges::count(keys, stateful_setting) > 0) body.set("stateful", true);
  if (const auto program = program_facts_in(package.archive)) body.set("program", to_request(*program));
  // From this, a dry run before the upload finds the machines that lack a variable, and what an owner may not deploy.
  if (std::string text = packaged_service_toml(package.archive); !text.empty())
    body.set("service_toml", std::move(text));
}

std::vector<std::string> missing_code_warnings(const std::filesystem::path& folder, const Package& package) {
  std::vector<std::string> warnings;
  std::error_code error;
  const bool has_requirements = std::filesystem::exists(folder / "requirements.txt", error);
  bool has_named_bytecode = false;
  for (const std::string& path : package.left_out) {
    if (!has_requirements && path.ends_with('/') && is_virtual_environment(folder / path))
      warnings.push_back(
          fmt::format("{} is a virtual environment and is left out; list its packages in requirements.txt",
                      cell_text(Value(path))));
    if (path.ends_with(".pyc") && !std::filesystem::exists((folder / path).replace_extension(".py"), error) &&
        !std::exchange(has_named_bytecode, true))
      warnings.push_back(fmt::format(
          "{} has no source and is left out; if the program needs it, add !*.pyc to .deployignore",
          cell_text(Value(path))));
  }
  return warnings;
}

Result<void> upload_package(CliContext& cli, P2PClient& client, const LocalPackage& package) {
  PackageSender sender(client);
  if (!package.chunks.empty()) {
    const Result<bool> is_uploaded = upload_chunks(cli, sender, package);
    if (!is_uploaded) return fail(is_uploaded.error());
    if (*is_uploaded) return {};
    cli.terminal.note("upload: the node runs an older p2p_admin, so the whole package is sent\n");
  }
  return upload_whole(cli, sender, package);
}

}  // namespace p2p
