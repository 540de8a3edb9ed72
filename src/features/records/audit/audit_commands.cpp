#include "records/audit/audit_commands.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>
#include <p2p/detail/nearest.hpp>

#include "base/text/lower_case.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

bool is_job_of_kind(const Value& record, std::string_view kind) {
  return record["params"][kind].is_object() || record["params"]["kind"] == Value(kind);
}

/// Its start is recorded as the command that the machines run.
bool is_upgrade_job(const Value& record, std::string_view word) {
  const std::string step(word == "upgrade" ? "" : word);
  return (step.empty() && is_job_of_kind(record, word)) ||
         plain_text(record["params"]["command"]).starts_with("p2p_admin __upgrade " + step);
}

bool is_retry(const Value& record, std::string_view /*word*/) {
  return record["params"]["retry_of"].is_string();
}

bool has_label_part(const Value& record, std::string_view word) {
  return record["params"][word == "set" ? "set" : "remove"].size() > 0;
}

/// Only the names of settings have a dot.
bool changes_settings_so(const Value& record, std::string_view word) {
  const Value& settings =
      record["params"]["config"].is_object() ? record["params"]["config"] : record["params"];
  return settings.is_object() && std::ranges::any_of(settings.as_object(), [&](const Member& each) {
           return each.first.contains('.') && each.second.is_null() == (word == "unset");
         });
}

bool is_call_of_system(const Value& record, const std::string& method) {
  return plain_text(record["object"]).starts_with("system/" + method + '@');
}

bool is_unit_action(const Value& record, std::string_view word) {
  const Value& params = record["params"];
  if (is_call_of_system(record, "service_action")) return params["action"] == Value(word);
  return record["action"] == Value("job.start") && params["unit"]["action"] == Value(word);
}

bool is_invalidation(const Value& record, std::string_view /*word*/) {
  return is_call_of_system(record, "invalidate_results");
}

bool is_verification(const Value& record, std::string_view /*word*/) {
  return is_call_of_system(record, "verify_audit");
}

/// `deploy scale` sends a deployment, so any that changes the number of copies but not the version counts.
bool changes_only_copies(const Value& record, std::string_view /*word*/) {
  const Value& changes = record["params"]["changes"];
  const auto has = [&](const char* member) {
    return std::ranges::any_of(changes.as_array(),
                               [&](const Value& row) { return row["member"] == Value(member); });
  };
  return changes.is_array() && has("copies") && !has("package");
}

constexpr auto audited_commands =
    std::to_array<AuditedCommand>({{"cp", "channel.files"},
                                   {"cp", "files.write"},
                                   {"cp", "files.read"},
                                   {"cp", "files.serve"},
                                   {"shell", "channel.shell"},
                                   {"shell", "shell.end"},
                                   {"shell", "channel.recording"},
                                   {"forward", "channel.forward"},
                                   {"ansible", "channel.exec"},
                                   {"ansible", "exec.command"},
                                   {"ansible", "exec.end"},
                                   {"audit", "audit.read"},
                                   {"audit acknowledge", "audit.acknowledge"},
                                   {"deploy scale", "deploy", &changes_only_copies},
                                   {"deploy rollback", "deploy.rollback"},
                                   {"deploy rm", "deploy.remove"},
                                   {"service accept-loss", "deploy.accept_loss"},
                                   {"service move", "deploy.move"},
                                   {"var set", "var.set"},
                                   {"var import", "var.set"},
                                   {"var move", "var.move"},
                                   {"var rm", "var.remove"},
                                   {"var cancel", "var.cancel"},
                                   {"store ls", "store.read"},
                                   {"store get", "store.read"},
                                   {"store rm", "store.remove"},
                                   {"service reload", "service.reload"},
                                   {"service restart", "service.restart"},
                                   {"service enable", "service.enable"},
                                   {"service disable", "service.disable"},
                                   {"service backup", "service.backup"},
                                   {"service backup", "channel.backup"},
                                   {"service restore", "service.restore"},
                                   {"service restore", "channel.restore"},
                                   {"jobs attach", "job.read"},
                                   {"jobs log", "job.read"},
                                   {"jobs cancel", "job.cancel"},
                                   {"runbook set", "runbook.set"},
                                   {"runbook apply", "runbook.set"},
                                   {"runbook rm", "runbook.remove"},
                                   {"runbook pause", "runbook.pause"},
                                   {"runbook resume", "runbook.resume"},
                                   {"notify set", "notify.set"},
                                   {"notify rm", "notify.remove"},
                                   {"notify test", "notify.test"},
                                   {"notify mute", "notify.mute"},
                                   {"notify unmute", "notify.unmute"},
                                   {"title set", "title.set"},
                                   {"title clear", "title.clear"},
                                   {"drain", "node.drain"},
                                   {"resume", "node.resume"},
                                   {"label", "node.label"},
                                   {"forget", "node.forget"},
                                   {"setup worker", "node.join"},
                                   {"setup coordinator", "node.join"},
                                   {"coordinators rm", "node.remove"},
                                   {"coordinators rm", "coordinators.handover"},
                                   {"coordinators recover", "coordinators.recover"},
                                   {"coordinators dismiss", "coordinators.dismiss"},
                                   {"hub add", "hub.add"},
                                   {"hub rm", "hub.remove"},
                                   {"login", "user.login"},
                                   {"user add", "user.add"},
                                   {"user set", "user.set"},
                                   {"user rm", "user.remove"},
                                   {"sso set", "sso.set"},
                                   {"sso rm", "sso.remove"},
                                   {"allow", "rule.add"},
                                   {"allow rm", "rule.remove"},
                                   {"keys rotate", "key.rotate"},
                                   {"keys rotate", "key.retire"},
                                   {"token join", "join_token.issue"},
                                   {"token issue", "token.issue"},
                                   {"token revoke", "token.revoke"},
                                   {"token revoke", "join_token.revoke"},
                                   {"token revoke", "node.remove"},
                                   {"label set", "node.label", &has_label_part},
                                   {"label rm", "node.label", &has_label_part},
                                   {"config set", "job.start", &changes_settings_so},
                                   {"config set", "config.change", &changes_settings_so},
                                   {"config unset", "job.start", &changes_settings_so},
                                   {"config unset", "config.change", &changes_settings_so},
                                   {"config", "job.start", &is_job_of_kind},
                                   {"config", "job.end", &is_job_of_kind},
                                   {"config", "config.change"},
                                   {"config", "config.reload"},
                                   {"config", "config.restore"},
                                   {"reboot", "job.start", &is_job_of_kind},
                                   {"reboot", "job.end", &is_job_of_kind},
                                   {"patch", "job.start", &is_job_of_kind},
                                   {"patch", "job.end", &is_job_of_kind},
                                   {"upgrade", "job.start", &is_upgrade_job},
                                   {"upgrade", "job.end", &is_upgrade_job},
                                   {"upgrade rollback", "job.start", &is_upgrade_job},
                                   {"upgrade finish", "job.start", &is_upgrade_job},
                                   {"jobs retry", "job.start", &is_retry},
                                   {"unit status", "job.start", &is_unit_action},
                                   {"unit status", "rpc", &is_unit_action},
                                   {"unit start", "job.start", &is_unit_action},
                                   {"unit start", "rpc", &is_unit_action},
                                   {"unit stop", "job.start", &is_unit_action},
                                   {"unit stop", "rpc", &is_unit_action},
                                   {"unit restart", "job.start", &is_unit_action},
                                   {"unit restart", "rpc", &is_unit_action},
                                   {"unit reload", "job.start", &is_unit_action},
                                   {"unit reload", "rpc", &is_unit_action},
                                   {"unit enable", "job.start", &is_unit_action},
                                   {"unit enable", "rpc", &is_unit_action},
                                   {"unit disable", "job.start", &is_unit_action},
                                   {"unit disable", "rpc", &is_unit_action},
                                   {"cache invalidate", "broadcast", &is_invalidation},
                                   {"cache invalidate", "rpc", &is_invalidation},
                                   {"audit verify", "broadcast", &is_verification},
                                   {"audit verify", "rpc", &is_verification}});

constexpr auto recorded_actions = std::to_array<std::string_view>({"access.merge",
                                                                   "audit.acknowledge",
                                                                   "audit.broken",
                                                                   "audit.gap",
                                                                   "audit.moved",
                                                                   "audit.read",
                                                                   "audit.removed",
                                                                   "audit.torn",
                                                                   "broadcast",
                                                                   "broadcast.cancel",
                                                                   "call.start",
                                                                   "certificate.renew",
                                                                   "channel.backup",
                                                                   "channel.exec",
                                                                   "channel.files",
                                                                   "channel.forward",
                                                                   "channel.input",
                                                                   "channel.recording",
                                                                   "channel.restore",
                                                                   "channel.shell",
                                                                   "config.change",
                                                                   "config.reload",
                                                                   "config.restore",
                                                                   "coordinators.dismiss",
                                                                   "coordinators.elect",
                                                                   "coordinators.handover",
                                                                   "coordinators.recover",
                                                                   "deploy",
                                                                   "deploy.accept_loss",
                                                                   "deploy.end",
                                                                   "deploy.move",
                                                                   "deploy.place",
                                                                   "deploy.release",
                                                                   "deploy.remove",
                                                                   "deploy.rollback",
                                                                   "exec.command",
                                                                   "exec.end",
                                                                   "files.read",
                                                                   "files.serve",
                                                                   "files.write",
                                                                   "hub.add",
                                                                   "hub.remove",
                                                                   "job.cancel",
                                                                   "job.end",
                                                                   "job.read",
                                                                   "job.start",
                                                                   "job.takeover",
                                                                   "join_token.issue",
                                                                   "join_token.revoke",
                                                                   "key.retire",
                                                                   "key.rotate",
                                                                   "node.drain",
                                                                   "node.forget",
                                                                   "node.join",
                                                                   "node.label",
                                                                   "node.remove",
                                                                   "node.resume",
                                                                   "node.start",
                                                                   "notify.mute",
                                                                   "notify.remove",
                                                                   "notify.set",
                                                                   "notify.test",
                                                                   "notify.unmute",
                                                                   "package.share",
                                                                   "package.upload",
                                                                   "recording.removed",
                                                                   "request",
                                                                   "rights.read",
                                                                   "rpc",
                                                                   "rule.add",
                                                                   "rule.expire",
                                                                   "rule.remove",
                                                                   "runbook.pause",
                                                                   "runbook.remove",
                                                                   "runbook.resume",
                                                                   "runbook.set",
                                                                   "service.backup",
                                                                   "service.disable",
                                                                   "service.enable",
                                                                   "service.install",
                                                                   "service.load",
                                                                   "service.release",
                                                                   "service.reload",
                                                                   "service.remove",
                                                                   "service.restart",
                                                                   "service.restore",
                                                                   "shell.end",
                                                                   "sso.remove",
                                                                   "sso.set",
                                                                   "store.read",
                                                                   "store.remove",
                                                                   "title.clear",
                                                                   "title.set",
                                                                   "token.issue",
                                                                   "token.revoke",
                                                                   "user.add",
                                                                   "user.login",
                                                                   "user.remove",
                                                                   "user.set",
                                                                   "var.cancel",
                                                                   "var.end",
                                                                   "var.move",
                                                                   "var.remove",
                                                                   "var.set"});

/// AuditMatch knows them.
constexpr std::array<std::string_view, 5> released_command_words{"run", "unit", "call", "deploy",
                                                                 "broadcast"};

/// In lower case, with single blanks between the words.
std::string normalised_command(std::string_view name) {
  std::string text;
  for (const char c : lower_case(name))
    if (c != ' ' || (!text.empty() && !text.ends_with(' '))) text += c;
  if (text.ends_with(' ')) text.pop_back();
  return text;
}

}  // namespace

bool AuditedCommand::has_caused(const Value& record) const {
  return is_of_command == nullptr || is_of_command(record, command.substr(command.rfind(' ') + 1));
}

std::vector<AuditedCommand> records_of_command(std::string_view name) {
  const std::string command = normalised_command(name);
  std::vector<AuditedCommand> own, of_group;
  if (std::ranges::count(released_command_words, command) > 0) return own;
  for (const AuditedCommand& row : audited_commands) {
    if (row.command == command) own.push_back(row);
    if (row.command.starts_with(command + ' ')) of_group.push_back(row);
  }
  return own.empty() ? of_group : own;
}

std::span<const std::string_view> audit_actions() noexcept { return recorded_actions; }

std::string unknown_action_warning(std::string_view name, std::span<const std::string> methods) {
  constexpr std::size_t max_shown = 64, max_suggested = 8;
  const std::string wanted = normalised_command(name.substr(0, max_shown));
  std::set<std::string> known(released_command_words.begin(), released_command_words.end());
  for (const AuditedCommand& row : audited_commands) {
    known.emplace(row.command);
    known.emplace(row.command.substr(0, row.command.find(' ')));
  }
  for (const std::string_view action : recorded_actions) known.emplace(action);
  known.insert(methods.begin(), methods.end());
  const std::vector<std::string> names(known.begin(), known.end());
  std::vector<std::string> similar;
  if (std::string close = nearest(wanted, std::span(names)); !close.empty())
    similar.push_back(std::move(close));
  const std::string first_word = wanted.substr(0, wanted.find_first_of(" ./*"));
  if (similar.empty() && first_word.size() > 2)
    std::ranges::copy_if(names, std::back_inserter(similar),
                         [&](const std::string& each) { return each.contains(first_word); });
  return fmt::format("action {}: no recorded command, action or offered method has this name; {}",
                     name.substr(0, max_shown),
                     similar.empty() ? "give a command that changes something, such as cp or 'user rm'"
                                     : "similar names: " + names_text(similar, max_suggested));
}

}  // namespace p2p
