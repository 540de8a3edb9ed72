#include "cli/commands/services/service_data.hpp"

#include <algorithm>
#include <array>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/log/log_line.hpp"
#include "cli/command_line/accepting.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/commands/services/archive_stream.hpp"
#include "cli/connection/channel_watch.hpp"
#include "cli/connection/interruptible.hpp"
#include "cli/connection/one_node.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"

namespace p2p {
namespace {

constexpr int moved_copy_poll_ms = 300;
/// A moved copy is not ready until its node has installed it, and has noticed the data.
constexpr std::chrono::seconds longest_unready_after_move{60};
/// A cause that needs an administrator may also show for a moment, while the node gets the service's variables.
constexpr std::chrono::seconds longest_stuck_after_move{3};
constexpr std::chrono::hours longest_start_after_move{2};

Result<Value> get_data_plan(P2PClient& client, const std::string& service, std::string_view operation,
                            const std::string& node) {
  QueryBuilder query("/data-plans/" + percent_encoded(service));
  query.add("operation", std::string(operation));
  if (!node.empty()) query.add("node", node);
  Result<Value> plan = client.get(query.text());
  if (plan || plan.error().code() != Errc::not_found) return plan;
  return fail(
      Errc::conflict,
      client.address() + " runs an earlier release, which cannot back up or restore data; upgrade it");
}

Result<Value> request_move(P2PClient& client, const Invocation& args, const Value& plan, bool is_dry_run) {
  Value request{{"node", plan["node_id"]}, {"dry_run", is_dry_run}, {"after_restore", true}};
  if (args.has("from")) request.set("from", args.text("from"));
  return client.post("/deployments/" + percent_encoded(string_or_empty(plan["service"])) + "/move", request);
}

/// Includes the warnings of a move, and fails if that would be refused.
Result<Value> plan_transfer(P2PClient& client, const Invocation& args, std::string_view operation) {
  const Result<std::string> node = args.has("node") ? one_live_node(args, client) : std::string();
  if (!node) return fail(node.error());
  Result<Value> plan = get_data_plan(client, args.text("SERVICE"), operation, *node);
  if (!plan || (*plan)["needs_move"] != Value(true)) return plan;
  const Result<Value> move = request_move(client, args, *plan, true);
  if (!move) return move;
  Value warnings = (*plan)["warnings"];
  for (std::size_t i = 0; i < (*move)["warnings"].size(); ++i) warnings.push_back((*move)["warnings"][i]);
  plan->set("warnings", std::move(warnings));
  return plan;
}

void print_data_plan(const Invocation& args, CliContext& cli, const Value& plan) {
  const bool is_dry_run = args.has("dry-run");
  std::string text = "plan:\n";
  for (std::size_t i = 0; i < plan["steps"].size(); ++i)
    text += fmt::format("  {}. {}\n", i + 1, cell_text(plan["steps"][i]));
  if (!is_machine_readable(cli.output) && is_dry_run) cli.terminal.out(text);
  if (!is_machine_readable(cli.output) && !is_dry_run) cli.terminal.note(text);
  for (std::size_t i = 0; i < plan["warnings"].size(); ++i)
    cli.terminal.note("warning: " + cell_text(plan["warnings"][i]) + '\n');
}

int end_data_dry_run(CliContext& cli, const Value& plan) {
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, plan);
  else
    cli.terminal.out("dry run: nothing was changed\n");
  return 0;
}

struct ArchiveChannel {
  const char* kind;
  Value params;
  Acceptance accepted;
  std::function<Result<Value>(ArchiveStream&)> use;
  /// What is known when the connection is lost before and after the end of the archive.
  const char *if_incomplete, *if_complete;
};

/// Returns the node's message `done`, with the service and the node.
Result<Value> use_archive_channel(CliContext& cli, P2PClient& client, const Value& plan,
                                  ArchiveChannel order) {
  const std::string service = string_or_empty(plan["service"]), node = string_or_empty(plan["node_id"]);
  const Result<ChannelAccess> access = client.channel_access(node);
  if (!access) return fail(access.error());
  order.params.set("service", service);
  if (!order.accepted.empty()) order.params.set("accept", order.accepted.to_value());
  ChannelWatch watch(cli.clock);
  Result<Value> done;
  const char* known = nullptr;
  const Result<void> ran = run_interruptibly(client, [&](int interrupt) {
    Result<Channel> channel = open_channel(
        *access, {.node = node, .kind = order.kind, .params = order.params, .interrupt = interrupt});
    if (!channel) {
      done = fail(channel.error());
      return;
    }
    ArchiveStream stream(cli, *channel, interrupt);
    const Result<void> used = watch.during(*access, *channel, [&] {
      done = order.use(stream);
      return done ? Result<void>() : fail(done.error());
    });
    if (!used) done = fail(used.error());
    known = stream.is_complete() ? order.if_complete : order.if_incomplete;
  });
  if (done) {
    done->set("service", service).set("node_id", node);
    return done;
  }
  const Error& error = ran ? done.error() : ran.error();
  if (known == nullptr) return fail(error);
  const bool is_cut_off = !ran || error.code() == Errc::node_unreachable;
  return fail(error.code(),
              fmt::format("{} on {}: {}{}{}", service, node, error.message(), is_cut_off ? "; " : "",
                          is_cut_off ? known : ""),
              error.detail());
}

/// "12 entries, 3.1 MiB"
std::string archive_totals_text(const Value& done) {
  const std::int64_t bytes = done["bytes"].kind() == Value::Kind::integer ? done["bytes"].as_int() : 0;
  return fmt::format("{} {}, {}", cell_text(done["entries"]),
                     done["entries"] == Value(1) ? "entry" : "entries",
                     text_of_bytes(static_cast<double>(bytes)));
}

/// "the archive's checksum is correct; it is of db 2fa037b on db-1, made at 2027-01-09T11:30:00.000Z"
std::string archive_origin_text(const Value& done) {
  constexpr std::size_t shown_version = 7;
  const Value& archive = done["archive"];
  if (!archive.is_object()) return "the contents of the archive were not verified";
  const std::string version = string_or_empty(archive["version"]).substr(0, shown_version);
  return escape_control(fmt::format("the checksum is correct; the archive is of {}{}{} on {}, made at {}{}",
                                    cell_text(archive["service"]), version.empty() ? "" : " ", version,
                                    cell_text(archive["node"]), string_or_empty(archive["time"]),
                                    archive["live"] == Value(true) ? " with --live" : ""));
}

std::string copy_state_text(const Value& done) {
  if (done["state"] == Value("absent")) return "the machine has no copy of it";
  return done["state"] == Value("running") ? "it is running" : "it is not running, as before";
}

bool has_compressed_name(std::string_view path) {
  constexpr std::array<std::string_view, 6> endings{".gz", ".tgz", ".bz2", ".xz", ".zst", ".zip"};
  return std::ranges::any_of(endings, [&](std::string_view ending) { return path.ends_with(ending); });
}

/// The risks of a backup are those of replacing an earlier one, so a new file accepts them.
Result<Acceptance> accept_backup_risks(const Invocation& args, CliContext& cli, P2PClient& client,
                                       const Value& plan) {
  Risks risks;
  for (std::size_t i = 0; i < plan["risks"].size(); ++i)
    if (Result<Risk> risk = MemberCodec<Risk>::read(plan["risks"][i])) risks.push_back(*std::move(risk));
  const bool is_new = ArchiveTarget::is_new(args.text("FILE"));
  const auto check = [&](Acceptance accepted) -> Result<Value> {
    if (is_new)
      for (const Risk& risk : risks) {
        cli.terminal.err("warning: " + escape_control(risk.text) + '\n');
        accepted.add(risk.kind, risk.subject);
      }
    if (auto allowed = accepted.check(risks); !allowed) return fail(allowed.error());
    return accepted.to_value();
  };
  const Result<Value> accepted = RiskConsent(args, cli, client).send(check);
  return accepted ? Acceptance::read(*accepted) : fail(accepted.error());
}

Result<int> run_service_backup(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::string path = args.text("FILE");
  const bool is_live = args.has("live");
  if (path == "-" && cli.terminal.info().out_is_terminal && !args.has("dry-run"))
    return fail(Errc::invalid_params, "FILE: standard output is a terminal; redirect it, or name a file");
  const Result<Value> plan = plan_transfer(session.client(), args, is_live ? "live-backup" : "backup");
  if (!plan) return fail(plan.error());
  if (has_compressed_name(path))
    cli.terminal.err("warning: " + escape_control(path) +
                     ": the archive is a plain tar file, despite this name; to compress it, "
                     "use - as FILE and a pipe\n");
  print_data_plan(args, cli, *plan);
  const Result<Acceptance> accepted = accept_backup_risks(args, cli, session.client(), *plan);
  if (!accepted) return fail(accepted.error());
  if (args.has("dry-run")) return end_data_dry_run(cli, *plan);
  if (auto agreed = confirm(args, cli, session, "service backup " + args.text("SERVICE")); !agreed)
    return fail(agreed.error());
  Result<ArchiveTarget> target = ArchiveTarget::open(path);
  if (!target) return fail(target.error());
  const Result<Value> done = use_archive_channel(
      cli, session.client(), *plan,
      {"backup", Value{{"live", is_live}}, *accepted,
       [&](ArchiveStream& stream) { return stream.download(*target); },
       "no backup was made, and the node starts the copy again by itself; note that it ends a backup whose "
       "client reads "
       "nothing for one minute, or for ten with --live",
       "the archive is complete, but check with `p2p_admin status` that the copy is running"});
  if (!done) return fail(done.error());
  const std::string line = escape_control(fmt::format(
      "ok: backed up {} on {} to {} ({}); {}", cell_text((*done)["service"]), cell_text((*done)["node_id"]),
      path == "-" ? "standard output" : path, archive_totals_text(*done), copy_state_text(*done)));
  if (path == "-")
    cli.terminal.note(line + '\n');
  else if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, *done);
  else
    cli.terminal.out(line + '\n');
  return 0;
}

Result<void> await_moved_copy(CliContext& cli, P2PClient& client, const std::string& service,
                              const std::string& node) {
  const Instant began = cli.clock.now();
  std::string shown;
  for (Instant hopeful_at = began, unstuck_at = began;;) {
    const Result<Value> plan = get_data_plan(client, service, "backup", node);
    if (!plan) return fail(plan.error());
    const Value& state = (*plan)["state"];
    if (state == Value("ready")) return {};
    const Instant now = cli.clock.now();
    if (state == Value("starting")) hopeful_at = now;
    const std::string reason = string_or_empty((*plan)["reason"]),
                      remedy = string_or_empty((*plan)["remedy"]);
    if (remedy.empty()) unstuck_at = now;
    if (now - unstuck_at > longest_stuck_after_move)
      return fail(Errc::unavailable, fmt::format("it is not ready: {}; {}", reason, remedy));
    if (now - hopeful_at > longest_unready_after_move || now - began > longest_start_after_move)
      return fail(Errc::unavailable, "it is not ready: " + reason);
    if (std::exchange(shown, reason) != reason && !reason.empty() && !is_machine_readable(cli.output))
      cli.terminal.note(escape_control(fmt::format("waiting for {} on {}: {}", service, node, reason)) +
                        '\n');
    const Result<void> paused = run_interruptibly(client, [](int interrupt) {
      pollfd watched{interrupt, POLLIN, 0};
      (void)::poll(&watched, 1, moved_copy_poll_ms);
    });
    if (!paused) return paused;
  }
}

Result<void> move_restored_copy(const Invocation& args, CliContext& cli, P2PClient& client,
                                const Value& plan) {
  const std::string service = string_or_empty(plan["service"]), node = string_or_empty(plan["node_id"]);
  if (const Result<Value> moved = request_move(client, args, plan, false); !moved)
    return fail(moved.error().code(),
                fmt::format("{}: its data is restored on {}, but the move has failed: {}", service, node,
                            moved.error().message()),
                Value{{"hint", fmt::format("p2p_admin service move {} --node {}", service, node)}});
  const Result<void> ready = await_moved_copy(cli, client, service, node);
  if (ready) return {};
  return fail(ready.error().code(),
              fmt::format("{}: its data is restored and its copy has moved to {}, but: {}", service, node,
                          ready.error().message()),
              ready.error().detail());
}

/// The node names the risks when it has seen the beginning of the archive, so a question needs a file that can be read again.
Result<Value> upload_archive(const Invocation& args, CliContext& cli, P2PClient& client, const Value& plan,
                             int file) {
  const std::string path = args.text("FILE");
  const bool is_dry_run = args.has("dry-run");
  const off_t start = ::lseek(file, 0, SEEK_CUR);
  const auto upload = [&](const Acceptance& accepted) -> Result<Value> {
    if (start >= 0 && ::lseek(file, start, SEEK_SET) < 0) return system_failure(path, "seek");
    return use_archive_channel(
        cli, client, plan,
        {"restore", is_dry_run ? Value{{"dry_run", true}} : Value::object(), accepted,
         [&](ArchiveStream& stream) { return stream.upload(file, path); }, "nothing was replaced",
         is_dry_run
             ? "nothing was replaced"
             : "the data may have been replaced; see the record service.restore in `p2p_admin audit`"});
  };
  if (start >= 0) return RiskConsent(args, cli, client).send(upload);
  const Result<Acceptance> accepted = acceptance_of(args);
  return accepted ? upload(*accepted) : fail(accepted.error());
}

Result<int> verify_archive(const Invocation& args, CliContext& cli, P2PClient& client, Value plan, int file) {
  if (plan["risks"].is_null())
    return fail(Errc::conflict,
                client.address() + " runs an earlier release, which cannot verify an archive; upgrade it");
  const Result<Value> done = upload_archive(args, cli, client, plan, file);
  if (!done) return fail(done.error());
  for (const char* const name : {"entries", "bytes", "archive"}) plan.set(name, (*done)[name]);
  if (!is_machine_readable(cli.output))
    cli.terminal.out(fmt::format("{}; {}\n", archive_totals_text(*done), archive_origin_text(*done)));
  return end_data_dry_run(cli, plan);
}

Result<int> run_service_restore(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::string path = args.text("FILE");
  if (path == "-" && cli.terminal.info().in_is_terminal)
    return fail(Errc::invalid_params, "FILE: standard input is a terminal; redirect it, or name a file");
  const UniqueFd file(path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                  : ::open(path.c_str(), O_RDONLY | O_NOCTTY | O_CLOEXEC));
  if (!file) return fail(Errc::invalid_params, system_failure(path, "open").error().message());
  const Result<Value> plan = plan_transfer(session.client(), args, "restore");
  if (!plan) return fail(plan.error());
  print_data_plan(args, cli, *plan);
  if (args.has("dry-run")) return verify_archive(args, cli, session.client(), *plan, file.get());
  if (auto agreed = confirm(args, cli, session, "service restore " + args.text("SERVICE")); !agreed)
    return fail(agreed.error());
  Result<Value> done = upload_archive(args, cli, session.client(), *plan, file.get());
  if (!done) return fail(done.error());
  if ((*plan)["needs_move"] == Value(true)) {
    if (auto moved = move_restored_copy(args, cli, session.client(), *plan); !moved)
      return fail(moved.error());
    done->set("state", "running");
  }
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *done);
    return 0;
  }
  cli.terminal.out(fmt::format("ok: restored {} on {} ({}); {}\n", cell_text((*done)["service"]),
                               cell_text((*done)["node_id"]), archive_totals_text(*done),
                               copy_state_text(*done)));
  cli.terminal.out(archive_origin_text(*done) + '\n');
  if (const Value& former = (*done)["former"]; former.is_string())
    cli.terminal.out("its former data is in " + cell_text(former) + '\n');
  return 0;
}

constexpr Argument archived_service{.name = "SERVICE",
                                    .purpose = "the name of the service",
                                    .required = true,
                                    .value_kind = ValueKind::service};

}  // namespace

Command service_backup_command() {
  return {
      .name = "backup",
      .purpose = "save a service's data folder as a tar archive",
      .run = &connected<run_service_backup, false>,
      .arguments = {archived_service,
                    {.name = "FILE",
                     .purpose = "the archive on this machine, or - for standard output",
                     .required = true,
                     .value_kind = ValueKind::file}},
      .options = {one_node_option("the machine whose data is saved, if several have a copy"),
                  {.names = "--live",
                   .purpose = "do not stop the copy; files that change meanwhile are reported"},
                  accept_option,
                  {.names = "--dry-run", .purpose = "show the plan, and change nothing"}},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin service backup db db.tar", "p2p_admin service backup uploads files.tar --live"},
      .description =
          "The copy is stopped meanwhile. Its node starts it again, even if this command is interrupted. "
          "An existing FILE is replaced only by a complete archive. While `status` reports that the copy has "
          "started without its data, only a new FILE is written without --accept data. Requires the admin "
          "role."};
}

Command service_restore_command() {
  return {
      .name = "restore",
      .purpose = "replace a service's data with a tar archive",
      .run = &connected<run_service_restore, false>,
      .arguments = {archived_service,
                    {.name = "FILE",
                     .purpose = "a tar archive, plain or compressed with gzip, or - for standard input",
                     .required = true,
                     .value_kind = ValueKind::file}},
      .options = {one_node_option("the machine that gets the data; a stateful copy moves there"),
                  {.names = "--from",
                   .value = "NODE",
                   .purpose = "the id of the node whose copy moves, if there are several",
                   .value_kind = ValueKind::node},
                  accept_option,
                  {.names = "--dry-run",
                   .purpose = "show the plan and verify the whole archive, but change nothing"}},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin service restore db db.tar", "p2p_admin service restore db db.tar --node db-2"},
      .description =
          "Nothing is replaced until the whole archive has been unpacked and verified. The copy is then "
          "stopped for a "
          "moment, and its former data is kept at least until the next restore. Another service's archive, "
          "and one without a manifest, need --accept data. Requires the admin role."};
}

}  // namespace p2p
