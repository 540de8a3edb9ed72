// backup and restore: the state directory of this machine and the data of its services, to and from an archive.
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <ranges>
#include <set>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "audit/audit_store.hpp"
#include "base/files/file_io.hpp"
#include "base/files/staged_file.hpp"
#include "cli/command_line/accepting.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/backup/restore_state.hpp"
#include "cli/commands/backup/saved_deployments.hpp"
#include "cli/commands/backup/state_owner.hpp"
#include "cli/commands/backup/store_lag.hpp"
#include "cli/commands/backup/torn_data.hpp"
#include "cli/commands/backup/write_backup.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "cli/settings/config_sources.hpp"
#include "config/written_path.hpp"
#include "hosting/accounts/account_data.hpp"
#include "launcher/account_files.hpp"
#include "launcher/actions.hpp"
#include "state/network_files.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

struct LocalState {
  std::filesystem::path folder;
  std::string audit_file;  ///< empty: in the folder
  bool is_of_package = false;
};

Result<LocalState> find_local_state(const Invocation& args, const CliContext& cli) {
  const Result<Config> config = local_config();
  if (!config && !args.has("state-dir")) return fail(config.error());
  const std::string named = args.has("state-dir") ? args.text("state-dir") : config->state_dir;
  if (named.empty())
    return fail(Errc::invalid_params, "--state-dir: the path is empty; specify the state directory");
  const bool is_default = !args.has("state-dir") && !config->origins.contains("node.state_dir");
  const std::filesystem::path folder =
      backup::find_state_dir(written_path(named, cli.environment.home).value_or(named), is_default);
  return LocalState{folder, config ? config->audit_file : "",
                    backup::is_state_of_package(folder, args.has("state-dir"))};
}

/// Warns of each name, and returns them for the JSON output.
template <class Names>
Value warn_of_each(CliContext& cli, const Names& names, std::string_view what) {
  Value list = Value::array();
  for (const std::string& name : names) {
    list.push_back(backup::shown_name(name));
    cli.terminal.err(fmt::format("warning: {}: {}\n", backup::shown_name(name), what));
  }
  return list;
}

Value list_of_names(const std::ranges::input_range auto& names) {
  Value list = Value::array();
  for (const std::string& name : names) list.push_back(name);
  return list;
}

/// Returns whether there is no service in `torn` that is not accepted. `advice` has {0} for the name of a service.
bool report_torn(CliContext& cli, const std::set<std::string>& torn, const Acceptance& accepted,
                 std::string_view advice) {
  const std::set<std::string> services = backup::unaccepted_services(torn, accepted);
  for (const std::string& service : services)
    cli.terminal.err(
        fmt::format("error: {}: its files changed while the backup copied them, or some are missing, so they "
                    "may not fit together; {}\n",
                    service, fmt::format(fmt::runtime(advice), service)));
  return services.empty();
}

constexpr std::string_view save_apart_text =
    "save them with 'p2p_admin service backup {0}', and add --accept data:{0} to this command";

constexpr std::string_view skipped_file_text =
    "left out: backup and restore skip special files, and links that may point outside a service's data "
    "folder; copy it yourself if you need it";

struct BackupResult {
  backup::Written written;
  std::vector<std::string> skipped_files;
  bool is_of_coordinator = false;
  std::optional<bool> are_stores_current{};
  std::vector<std::string> lost_versions{};

  [[nodiscard]] bool is_complete() const {
    return lost_versions.empty() && written.damaged_stores.empty() && written.lost_accounts.empty();
  }
};

/// The folders NAME@PORT of services that have, or had, their own account. `names` are paths in the state directory.
std::set<std::string> recorded_accounts(std::ranges::input_range auto names) {
  std::set<std::string> folders;
  for (const std::string& name : names) {
    const std::filesystem::path path = name, node = path.parent_path().parent_path();
    if (node.parent_path() != "nodes" || path.parent_path().filename() != AccountRecord::folder_name)
      continue;
    std::string folder = path.stem().native() + '@' + node.filename().native();
    if (launcher::parse_folder_name(folder)) folders.insert(std::move(folder));
  }
  return folders;
}

/// An account can have data without a record, for example from a release command, or after its node has changed its port.
std::set<std::string> accounts_of_machine() {
  std::set<std::string> folders;
  for (const launcher::Request& service : launcher::services_with_accounts())
    folders.insert(std::filesystem::path(launcher::names_of(service).state_folder).filename());
  std::error_code error;  // only root can list them
  for (std::filesystem::directory_iterator at(launcher::state_root, error), end; !error && at != end;
       at.increment(error))
    if (launcher::parse_folder_name(at->path().filename().native())) folders.insert(at->path().filename());
  return folders;
}

std::string data_folder_of(const std::string& account) { return launcher::state_root + ('/' + account); }

Result<BackupResult> write_as_owner(const LocalState& state, int file, const std::string& path,
                                    const Clock& clock) {
  const std::filesystem::path& folder = state.folder;
  std::set<std::string> accounts = state.is_of_package ? accounts_of_machine() : std::set<std::string>();
  const backup::ActingAsOwner owner(folder);
  if (!owner.status()) return fail(owner.status().error());
  const std::optional<bool> are_stores_current = backup::wait_for_stores(folder, clock);
  Result<backup::Snapshot> snapshot = backup::take_snapshot(folder);
  if (!snapshot) return fail(std::move(snapshot.error()));
  Result<std::vector<std::string>> lost = backup::lost_versions(*snapshot);
  if (!lost) return fail(std::move(lost.error()));
  const auto name_of = [](const backup::SnapshotFile& saved) { return saved.entry.name; };
  accounts.merge(recorded_accounts(std::views::transform(snapshot->files, name_of)));
  Result<backup::Written> written = backup::write_backup(*snapshot, *lost, accounts, file, path);
  if (!written) return fail(std::move(written.error()));
  snapshot->skipped_files.insert(snapshot->skipped_files.end(), written->skipped_files.begin(),
                                 written->skipped_files.end());
  // A new coordinator may not know yet that there are stores.
  const auto shows_coordinator = [](const std::string& name) {
    return name == ca_key_file || name.starts_with("stores/");
  };
  return BackupResult{*std::move(written), std::move(snapshot->skipped_files),
                      std::ranges::any_of(snapshot->files, shows_coordinator, name_of), are_stores_current,
                      *std::move(lost)};
}

std::unexpected<Error> backup_exists(const std::string& path) {
  return fail(Errc::conflict, path + ": already exists",
              Value{{"hint", "choose another name, or add --force to overwrite it"}});
}

Result<void> check_backup_path(const std::string& path, const std::filesystem::path& folder,
                               bool may_overwrite) {
  std::error_code ignored;
  const std::string whole =
      std::filesystem::weakly_canonical(std::filesystem::absolute(path, ignored), ignored);
  if (whole.starts_with(std::filesystem::weakly_canonical(folder, ignored).native() + '/'))
    return fail(Errc::invalid_params, path + ": is inside the state directory; choose another location");
  if (whole.starts_with(data_folder_of("")))
    return fail(Errc::invalid_params, path + ": is inside the data of services; choose another location");
  struct stat facts{};
  if (::lstat(path.c_str(), &facts) != 0) return {};
  if (!S_ISREG(facts.st_mode))
    return fail(Errc::invalid_params,
                path + ": is not a regular file; specify a file, or - for standard output");
  return may_overwrite ? Result<void>() : backup_exists(path);
}

/// The file gets its name only after it was verified.
Result<BackupResult> write_backup_file(const LocalState& state, const std::string& path, bool may_overwrite,
                                       const Clock& clock) {
  if (auto fits = check_backup_path(path, state.folder, may_overwrite); !fits)
    return fail(std::move(fits.error()));
  Result<StagedFile> file = StagedFile::create(path, {.may_replace = may_overwrite});
  if (!file) return fail(Errc::invalid_params, file.error().message());
  Result<BackupResult> result = write_as_owner(state, file->descriptor(), path, clock);
  if (!result) return result;
  Result<void> done = backup::verify_backup(result->written, file->descriptor(), path);
  if (done) done = file->publish();
  if (done) return result;
  return done.error().code() == Errc::conflict ? backup_exists(path) : fail(std::move(done.error()));
}

Result<UniqueFd> open_archive(const std::string& path, const CliContext& cli) {
  if (path == "-" && cli.terminal.info().in_is_terminal)
    return fail(Errc::invalid_params,
                "cannot read the archive: standard input is a terminal; specify a file, or use a pipe");
  UniqueFd file(path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                            : ::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return fail(Errc::invalid_params, system_failure(path, "open").error().message());
  return file;
}

/// The data folders that the archive's state refers to, or that it has files for, and that do not get restored.
Value warn_of_unrestored_accounts(CliContext& cli, const backup::Contents& contents, bool with_accounts) {
  std::vector<std::string> absent, unused;
  for (const std::string& name : recorded_accounts(std::views::keys(contents.entries)))
    if (!contents.accounts.contains(name)) absent.push_back(data_folder_of(name));
  for (const auto& [name, tree] : contents.accounts)
    if (!with_accounts && !tree.entries.empty()) unused.push_back(data_folder_of(name));
  (void)warn_of_each(cli, absent,
                     "not restored: this archive lacks all or some data of that account; if the service "
                     "needs it, restore it "
                     "separately before you start the node");
  (void)warn_of_each(
      cli, unused,
      "not restored: the data of accounts is restored only with the package's state directory; to look "
      "at it, extract it from the archive with tar");
  absent.insert(absent.end(), unused.begin(), unused.end());
  return list_of_names(absent);
}

Value report_contents(CliContext& cli, const backup::Contents& contents, bool with_accounts) {
  Value accounts = Value::array();
  for (const auto& [name, tree] : contents.accounts)
    if (with_accounts) accounts.push_back(data_folder_of(name));
  return {{"files", with_accounts ? contents.all_files() : contents.files},
          {"bytes", with_accounts ? contents.all_bytes() : contents.bytes},
          {"skipped", warn_of_each(cli, contents.skipped_files, skipped_file_text)},
          {"accounts", std::move(accounts)},
          {"torn", list_of_names(contents.torn)},
          {"account_data", warn_of_unrestored_accounts(cli, contents, with_accounts)},
          {"lost",
           warn_of_each(cli, contents.lost,
                        "was damaged or missing when this backup was made; an earlier backup may have it")},
          {"outside", warn_of_each(cli, contents.outside,
                                   "not restored: it is outside the state directory; if you need it, extract "
                                   "it from the archive with tar")}};
}

std::string steps_after_restore(const backup::Restored& restored, const std::filesystem::path& folder,
                                bool is_named) {
  const std::string role = restored.is_networked && !restored.has_ca_key ? "worker" : "coordinator";
  std::string text = "next: " +
                     (folder == packaged_state_dir
                          ? "systemctl enable --now p2p-admin@" + role
                          : "p2p_admin " + role + (is_named ? " --state-dir " + shell_quote(folder) : "")) +
                     '\n';
  if (folder == packaged_state_dir)
    text +=
        "      If services have their own accounts, first run: systemctl enable --now "
        "p2p-admin-launch.socket\n"
        "      If the machine was set up with --allow-root, also run: systemctl enable --now "
        "p2p-admin-root.socket\n";
  if (restored.has_ca_key)
    text +=
        "      Do not start the old coordinator again. Check 'p2p_admin status' until the workers are back.\n"
        "      If the coordinator has a new address, " +
        std::string(folder == packaged_state_dir ? "run on each worker: sudo p2p_admin setup"
                                                 : "start each worker once with: p2p_admin") +
        " worker --coord NEW:8001\n"
        "      If the cluster had other coordinators and they are lost too, start this one and run: "
        "p2p_admin coordinators recover\n";
  return text;
}

Result<int> check_archive_only(int archive, const std::string& path, const Acceptance& accepted,
                               CliContext& cli) {
  const Result<backup::Contents> contents = backup::read_contents(archive);
  if (!contents) return fail(contents.error());
  Value document = report_contents(cli, *contents, /*with_accounts=*/true);
  const bool is_complete =
      report_torn(
          cli, contents->torn, accepted,
          "a restore leaves {0} disabled, so you also need an archive from 'p2p_admin service backup {0}'") &&
      contents->lost.empty();
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, document.set("dry_run", true));
  else
    cli.terminal.note(fmt::format(
        "{}: {}, with {} ({}); nothing was restored\n", path, is_complete ? "complete" : "incomplete",
        quantity(contents->all_files(), "file"), text_of_bytes(static_cast<double>(contents->all_bytes()))));
  return is_complete ? 0 : exit_partial;
}

Value warn_of_lost_accounts(CliContext& cli, const backup::Written& written) {
  for (const auto& [folder, why] : written.lost_accounts)
    cli.terminal.err(fmt::format(
        "warning: {}: not saved completely: {}; keep your earlier backups, and {}\n", folder, why,
        ::getuid() == 0 ? "save this data with 'p2p_admin service backup'" : "back up again as root"));
  return list_of_names(std::views::keys(written.lost_accounts));
}

std::string_view verdict_of(bool is_complete, bool is_piped) {
  if (!is_complete) return "incomplete; see the messages above";
  return is_piped ? "not verified; check the saved archive with 'p2p_admin restore --dry-run FILE'"
                  : "verified";
}

Result<int> back_up_state(const Invocation& args, CliContext& cli) {
  const Result<Acceptance> accepted = acceptance_of(args);
  if (!accepted) return fail(accepted.error());
  const Result<LocalState> state = find_local_state(args, cli);
  if (!state) return fail(state.error());
  const std::string path = args.text("FILE");
  if (path.empty())
    return fail(Errc::invalid_params, "FILE: the path is empty; specify a file, or - for standard output");
  const bool is_piped = path == "-";
  if (is_piped && cli.terminal.info().out_is_terminal)
    return fail(Errc::invalid_params,
                "cannot write the archive: standard output is a terminal; specify a file, or use a pipe");
  const Result<BackupResult> result =
      is_piped ? write_as_owner(*state, STDOUT_FILENO, "standard output", cli.clock)
               : write_backup_file(*state, path, args.has("force"), cli.clock);
  if (!result) return fail(result.error());
  const backup::Written& written = result->written;
  const std::optional<bool> are_stores_current = result->are_stores_current;
  if (are_stores_current == false)
    cli.terminal.err(
        "warning: this coordinator has not caught up with the writer, so the backup may lack writes to "
        "stores; check 'p2p_admin status', and back up again\n");
  const Value document{
      {"file", path},
      {"state_dir", state->folder.native()},
      {"files", written.files},
      {"bytes", written.bytes},
      {"encrypted", false},
      {"stores_current", are_stores_current ? Value(*are_stores_current) : Value()},
      {"skipped", warn_of_each(cli, result->skipped_files, skipped_file_text)},
      {"accounts", list_of_names(written.accounts)},
      {"account_data", warn_of_lost_accounts(cli, written)},
      {"damaged", warn_of_each(cli, written.damaged_stores,
                               "is damaged or missing, so this backup has at most the last snapshot of that "
                               "store; keep your earlier backups")},
      {"lost_versions",
       warn_of_each(cli, result->lost_versions,
                    "is damaged or missing on this machine, so this backup cannot restore that version of a "
                    "service; keep your earlier backups, and back up again in two minutes, when the node has "
                    "fetched it or 'p2p_admin status' says why it cannot")},
      {"changed", warn_of_each(cli, written.changed_files, "changed while it was copied")},
      {"torn", list_of_names(written.torn)}};
  if (!state->audit_file.empty() && !state->audit_file.starts_with(state->folder.native() + '/'))
    cli.terminal.err(
        "warning: " + state->audit_file +
        ": left out: audit.file is outside the state directory; back up the audit log separately\n");
  const bool is_complete =
      report_torn(cli, written.torn, *accepted, save_apart_text) && result->is_complete();
  const int status = is_complete ? 0 : exit_partial;
  if (is_machine_readable(cli.output) && !is_piped) {
    print_document(cli.terminal, cli.output, document);
    return status;
  }
  cli.terminal.note(fmt::format(
      "backed up {} to {}: {} ({}), {}\n"
      "left out: compiled services, virtual environments, sockets and locks, which are recreated, and the "
      "folder 'replaced' (the state from before a restore)\n"
      "The archive contains all keys and secrets, unencrypted. To encrypt a backup: p2p_admin backup - | age "
      "-r RECIPIENT > FILE\n"
      "Copy the services folder, the configuration file and any /etc/p2p_admin/managed-*.json separately.\n",
      state->folder.native(), is_piped ? "standard output" : path, quantity(written.files, "file"),
      text_of_bytes(static_cast<double>(written.bytes)), verdict_of(is_complete, is_piped)));
  if (!written.accounts.empty())
    cli.terminal.note(fmt::format("It includes the data of {} in {}.\n",
                                  quantity(written.accounts.size(), "service"), launcher::state_root));
  if (result->is_of_coordinator && !are_stores_current.has_value())
    cli.terminal.note(
        "With several coordinators, only the writer's backup is sure to have the latest writes to stores.\n");
  return status;
}

Result<int> restore_backup(const Invocation& args, CliContext& cli) {
  const Result<Acceptance> accepted = acceptance_of(args);
  if (!accepted) return fail(accepted.error());
  const std::string path = args.text("FILE");
  const Result<UniqueFd> archive = open_archive(path, cli);
  if (!archive) return fail(archive.error());
  if (args.has("dry-run")) return check_archive_only(archive->get(), path, *accepted, cli);
  const Result<LocalState> state = find_local_state(args, cli);
  if (!state) return fail(state.error());
  if (auto prepared = backup::prepare_packaged_state_dir(state->folder); !prepared)
    return fail(prepared.error());
  const backup::ActingAsOwner owner(state->folder);
  if (!owner.status()) return fail(owner.status().error());
  ::umask(077);  // a stricter one would give folders that the node refuses
  const Result<backup::Restored> restored =
      backup::restore_state(archive->get(), state->folder, cli.clock.wall(), state->is_of_package, *accepted);
  if (!restored) return fail(restored.error());
  Value document = report_contents(cli, restored->contents, state->is_of_package);
  for (const std::string& warning : restored->warnings) cli.terminal.err("warning: " + warning + '\n');
  const bool is_whole =
      report_torn(cli, restored->contents.torn, *accepted,
                  "{0} is disabled now; when the node runs, restore its own archive with "
                  "'p2p_admin service restore {0} FILE', and run 'p2p_admin service enable {0}'");
  const int status = is_whole ? 0 : exit_partial;
  if (is_machine_readable(cli.output)) {
    document.set("state_dir", state->folder.native()).set("cluster_id", restored->cluster_id);
    document.set("replaced", restored->replaced.empty() ? Value() : Value(restored->replaced.native()));
    document.set("replaced_data", list_of_names(restored->replaced_data));
    document.set("stopped", list_of_names(restored->stopped_services));
    print_document(cli.terminal, cli.output, document);
    return status;
  }
  cli.terminal.note(fmt::format("restored {} of the cluster {} to {}\n",
                                quantity(restored->contents.files, "file"), restored->cluster_id.substr(0, 8),
                                state->folder.native()));
  if (!restored->replaced.empty())
    cli.terminal.note("The replaced state, with its keys and audit log, is kept in " +
                      restored->replaced.native() + '\n');
  for (const auto& [name, tree] : restored->contents.accounts)
    if (state->is_of_package && !tree.entries.empty())
      cli.terminal.note(
          fmt::format("restored {} to {}\n", quantity(tree.files, "file"), data_folder_of(name)));
  for (const std::string& folder : restored->replaced_data)
    cli.terminal.note("The replaced data is kept in " + folder + '\n');
  for (const std::string& service : restored->stopped_services)
    cli.terminal.note(
        service +
        " was stopped, because its data was replaced. It starts with the node, unless it is disabled.\n");
  cli.terminal.note("Changes made after the backup are lost, unless another node has a copy of them.\n");
  cli.terminal.note(steps_after_restore(*restored, state->folder, args.has("state-dir")));
  return status;
}

}  // namespace

Command backup_command() {
  return {
      .name = "backup",
      .purpose = "write this machine's state directory to an archive",
      .run = &back_up_state,
      .arguments = {{.name = "FILE",
                     .purpose = "the archive to write (.tar.gz), or - for standard output",
                     .required = true,
                     .value_kind = ValueKind::file}},
      .options = {{.names = "--force", .purpose = "overwrite an existing file"},
                  {.names = "--accept",
                   .value = "RISK",
                   .purpose = "data:SERVICE: succeed although its files changed while they were copied",
                   .list = true}},
      .option_sets = message_options | output_options | state_dir_options,
      .examples = {"p2p_admin backup p2p_admin.tar.gz",
                   "sudo p2p_admin backup - | age -R recipients.txt > backup.age"},
      .description =
          "Run this on the node's machine; the node can keep running. It also saves the data of services "
          "with their own accounts. The archive contains all keys and "
          "secrets, unencrypted, and is created with mode 0600. It does not include the services folder or "
          "the configuration file, so copy those separately. If a deployed version or a store is damaged, or "
          "a service's data cannot be read or changes meanwhile, "
          "the rest is saved, and the exit status is 7."};
}

Command restore_command() {
  return {.name = "restore",
          .purpose = "replace this machine's state directory with a backup",
          .run = &restore_backup,
          .arguments = {{.name = "FILE",
                         .purpose = "an archive made by `backup` or tar, or - for standard input",
                         .required = true,
                         .value_kind = ValueKind::file}},
          .options = {{.names = "--dry-run",
                       .purpose = "only check that the archive is complete and safe to unpack"},
                      {.names = "--accept",
                       .value = "RISK",
                       .purpose = "data:SERVICE: start it although its files changed while they were copied",
                       .list = true}},
          .option_sets = message_options | output_options | state_dir_options,
          .examples = {"p2p_admin restore p2p_admin.tar.gz", "p2p_admin restore --dry-run p2p_admin.tar.gz",
                       "age -d -i backup.key backup.age | sudo p2p_admin restore -"},
          .description =
              "Stop the nodes on this machine first. The archive is checked before anything changes. The "
              "previous state is kept in the folder `replaced` inside the state directory. Services with "
              "their own accounts get their data back too, which requires root and stops their programs."};
}

}  // namespace p2p
