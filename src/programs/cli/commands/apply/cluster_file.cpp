#include "cli/commands/apply/cluster_file.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/text_encoding.hpp"
#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/apply/held_steps.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/toml_files.hpp"
#include "client/query_builder.hpp"

namespace p2p {
namespace {

Result<void> check_is_coordinator(const NodeRows& machines, bool is_networked) {
  for (const NodeRow& row : machines)
    if (row.is_self && is_networked && !row.is_coordinator())
      return fail(Errc::unavailable, row.id + " is a worker, and only coordinators know the whole cluster",
                  Value{{"hint", "connect to a coordinator: --coord HOST:PORT"}});
  return {};
}

/// The parser quotes what it could not read, which may be a secret that was pasted by mistake. Keys and single characters stay.
Error without_quoted_values(Error error) {
  std::string what = string_or_empty(error.detail()["what"]);
  if (what.contains("redefine")) return error;
  const std::size_t first = what.find('\''), last = what.rfind('\'');
  const std::size_t close = first == std::string::npos ? first : what.find('\'', first + 1);
  if (close != std::string::npos && close - first > 3 && !what.contains("expected"))
    what.replace(first, last - first + 1, "the value");
  else if (const std::size_t saw = what.find(", saw '"); saw != std::string::npos && last - saw > 9)
    what.resize(saw);
  return {error.code(), what, Value{{"line", error.detail()["line"]}}};
}

void order_by_phase(std::vector<ApplyStep>& steps) {
  std::multimap<ApplyPhase, ApplyStep> ordered;  // it keeps the order within a phase
  for (ApplyStep& step : std::exchange(steps, {})) ordered.insert({step.phase, std::move(step)});
  for (auto& [phase, step] : ordered) steps.push_back(std::move(step));
}

/// A problem during which machines may act on other tables than the coordinator lists.
struct TableFault {
  std::string_view code, section;  ///< no section: it concerns every file
  Remainder::Kind kind = Remainder::Kind::unknown;
};
constexpr std::array table_faults{TableFault{"no_majority", ""},
                                  TableFault{"writer_missing", ""},
                                  TableFault{"change_not_applied", ""},
                                  TableFault{"table_awaits_merge", ""},
                                  TableFault{"inventory_not_saved", "labels"},
                                  TableFault{"access_diverged", "users"},
                                  TableFault{"access_not_saved", "users"},
                                  TableFault{"access_rows_unreadable", "users"},
                                  TableFault{"variable_change_lost", "vars", Remainder::Kind::differs},
                                  TableFault{"variables_not_saved", "vars", Remainder::Kind::differs},
                                  TableFault{"deployments_not_saved", "deployments"}};

/// Any coordinator may have later tables than the one that was asked, and any worker may still admit a removed user.
void add_unheard_machines(const Value& outcomes, const NodeRows& machines, bool with_workers,
                          ApplyPlan& plan) {
  std::set<std::string> silent;
  for (const Value& row : outcomes.as_array())
    if (row["outcome"] != Value("ok") && row["outcome"] != Value("no_such_method"))
      silent.insert(string_or_empty(row["node_id"]));
  for (const NodeRow& row : machines) {
    if (!with_workers && !row.is_coordinator()) continue;
    if (row.is_off() && row.in_inventory && !row.is_ephemeral)
      add_absent_machine(row.id, &row, plan);
    else if (!row.is_off() && silent.contains(row.id))
      plan.remainders.push_back({Remainder::Kind::unknown, "machine " + row.id, "it has not responded"});
  }
}

/// The sections compare the tables of one coordinator. This adds the reasons to doubt that those are in force everywhere.
/// `file` is null for an export.
Result<void> add_doubts(P2PClient& client, const NodeRows& machines, const TomlNode* file, ApplyPlan& plan) {
  const Result<Value> problems = client.get("/cluster/problems");
  if (!problems) return fail(problems.error());
  const auto concerns = [file](std::string_view section) {
    return file == nullptr || section.empty() || file->find(section) != nullptr;
  };
  add_unheard_machines((*problems)["nodes"], machines, concerns("users"), plan);
  for (const Value& row : (*problems)["summary"].as_array())
    for (const auto& [code, section, kind] : table_faults)
      if (row["code"] == Value(code) && concerns(section))
        plan.remainders.push_back({kind, std::string(section.empty() ? "the coordinators" : section),
                                   string_or_empty(row["text"]), "p2p_admin status"});
  return {};
}

Result<void> check_heading(const TomlNode& root, const FileSections& sections) {
  const TomlNode* const given = root.find("format");
  if (given == nullptr)
    return invalid_at(root, root.members.empty() ? "the file is empty; `p2p_admin export` writes one"
                                                 : "format is missing; begin the file with: format = 1");
  if (given->value != Value(ClusterDescription::format))
    return invalid_at(*given, "format: expected 1, without quotes; a higher number needs a later p2p_admin");
  if (const TomlNode* const cluster = root.find("cluster"); cluster != nullptr && !cluster->value.is_string())
    return invalid_at(*cluster, "cluster: expected the cluster's id in quotes");
  std::vector<std::string_view> known{"format", "cluster"};
  for (const auto& section : sections) known.push_back(section->name());
  for (const TomlNode& member : root.members) {
    if (member.key == "groups")
      return invalid_at(member, R"(groups: they are listed among the users, as in [users."group:ops"])");
    if (std::ranges::count(known, member.key) == 0)
      return invalid_at(
          member, fmt::format("unknown member {:.64}; expected {}", member.key, fmt::join(known, ", ")));
  }
  if (const TomlNode* const found = unsupported_in(root))
    return invalid_at(*found, fmt::format("{:.64}: {} needs quotes", found->key, found->unsupported));
  return {};
}

/// The node checks each request. But some lists leave out what a user may not see, which would look like a difference.
Result<void> check_file_rights(P2PClient& client, const Value& session, bool only_reads) {
  if (session["role"] == Value("admin")) return {};
  const Value own = client.get("/auth/rules").value_or(Value());
  bool is_reviewer = false;
  for (std::size_t i = 0; i < own["rules"].size(); ++i)
    if (own["rules"][i]["action"] == Value("review")) is_reviewer = true;
  if (is_reviewer && only_reads) return {};
  if (is_reviewer)
    return fail(Errc::forbidden,
                "applying a file requires the admin role; your rule for review allows --dry-run and --check");
  return fail(
      Errc::forbidden,
      "reading the whole cluster requires the admin role, and this token has " + cell_text(session["role"]),
      Value{{"hint",
             "an administrator can allow export, --dry-run and --check with: p2p_admin allow NAME review"}});
}

}  // namespace

FileSections make_file_sections() {
  FileSections sections;
  for (const auto make : {&make_title_section, &make_color_section, &make_labels_section,
                          &make_settings_section, &make_vars_section, &make_deployments_section,
                          &make_runbooks_section, &make_receivers_section, &make_users_section})
    sections.push_back(make());
  return sections;
}

Result<ClusterFacts> ClusterFacts::fetch(P2PClient& client, bool only_reads) {
  const Result<Value> session = client.get("/auth/session");
  if (!session) return fail(session.error());
  if (auto allowed = check_file_rights(client, *session, only_reads); !allowed) return fail(allowed.error());
  const Result<Value> status = client.get("/cluster/status");
  const Result<Value> nodes = status ? fetch_list(client, QueryBuilder("/cluster/nodes"), node_list) : status;
  if (!nodes) return fail(nodes.error());
  ClusterFacts facts{string_or_empty((*status)["cluster_id"]), string_or_empty((*session)["subject"]),
                     (*session)["network_mode"] == Value(true), read_node_rows((*nodes)["nodes"])};
  std::ranges::sort(facts.machines, {}, &NodeRow::id);
  if (auto current = check_is_coordinator(facts.machines, facts.is_networked); !current)
    return fail(current.error());
  return facts;
}

Result<ClusterDescription> ClusterDescription::read(std::string_view text,
                                                    const std::filesystem::path& folder, CliContext& cli) {
  // A text on several lines must not depend on how git has checked the file out.
  std::string plain(without_byte_order_mark(text));
  const auto end = std::unique(plain.rbegin(), plain.rend(),
                               [](char kept, char before) { return kept == '\n' && before == '\r'; });
  plain.erase(plain.begin(), end.base());
  Result<TomlNode> root = read_toml(plain, {.bytes = max_bytes});
  if (!root) return fail(without_quoted_values(root.error()));
  ClusterDescription file;
  file.root_ = std::make_unique<const TomlNode>(*std::move(root));
  if (auto valid = check_heading(*file.root_, file.sections_); !valid) return fail(valid.error());
  for (const auto& section : file.sections_)
    if (const TomlNode* const node = file.root_->find(section->name()))
      if (auto valid = section->read(*node, folder, cli); !valid) return fail(valid.error());
  return file;
}

Result<void> ClusterDescription::check_cluster(const ClusterFacts& facts) const {
  const TomlNode* const cluster = root_->find("cluster");
  if (cluster == nullptr || cluster->value == Value(facts.cluster_id)) return {};
  return fail(
      invalid_at(*cluster, "cluster: the file is for another cluster; this one is " + facts.cluster_id)
          .error()
          .with("hint",
                "choose the right one with --context; to set up a new cluster from this file, remove that "
                "line"));
}

Result<ApplyPlan> ClusterDescription::compare(ApplyConnection& connection, bool prunes) {
  const Result<ClusterFacts> facts = ClusterFacts::fetch(
      connection.session.client(), connection.args.has("dry-run") || connection.args.has("check"));
  if (!facts) return fail(facts.error());
  if (auto same = check_cluster(*facts); !same) return fail(same.error());
  connection.is_networked = facts->is_networked;
  PlanInput input{.now = {facts->machines}, .future = {facts->machines}, .caller = facts->caller};
  std::vector<const FileSection*> described;
  for (const auto& section : sections_) {
    if (!has(*section) && !section->informs_others()) continue;
    if (auto fetched = section->fetch(connection, facts->machines); !fetched) return fail(fetched.error());
    described.insert(section->is_described_first() ? described.begin() : described.end(), section.get());
  }
  for (const FileSection* section : described) {
    input.prunes = prunes && has(*section);
    section->describe(input);
  }
  input.prunes = prunes;
  ApplyPlan plan;
  for (const auto& section : sections_) {
    if (!has(*section)) continue;
    section->preview(connection, input);
    if (auto planned = section->plan(input, plan); !planned) return fail(planned.error());
    for (ApplyStep& step : plan.steps)
      if (step.section == nullptr) step.section = section.get();
  }
  if (auto asked = add_doubts(connection.session.client(), facts->machines, root_.get(), plan); !asked)
    return fail(asked.error());
  order_by_phase(plan.steps);
  hold_back_steps(plan);
  drop_repetitions(plan);
  return plan;
}

Result<std::string> export_cluster(ApplyConnection& connection, ApplyPlan& gaps) {
  const Result<ClusterFacts> facts = ClusterFacts::fetch(connection.session.client(), true);
  if (!facts) return fail(facts.error());
  connection.is_networked = facts->is_networked;
  connection.is_export = true;
  std::string text = fmt::format("#:schema ./cluster.schema.json\nformat = {}\ncluster = {}\n",
                                 ClusterDescription::format, toml_line(Value(facts->cluster_id)));
  const ClusterModel now{facts->machines};
  // A key without a heading, such as `settings = []`, must come before the first heading.
  std::string tables;
  for (const auto& section : make_file_sections()) {
    if (auto fetched = section->fetch(connection, facts->machines); !fetched) return fail(fetched.error());
    const std::string part = section->exported(now, gaps);
    const std::size_t first = part.find_first_not_of('\n');
    if (first != std::string::npos && part[first] != '[' && part[first] != '#')
      text += part.substr(first);
    else
      tables += part;
  }
  if (auto asked = add_doubts(connection.session.client(), facts->machines, nullptr, gaps); !asked)
    return fail(asked.error());
  drop_repetitions(gaps);
  return text + tables;
}

void drop_repetitions(ApplyPlan& plan) {
  std::set<std::string> seen;
  std::erase_if(plan.remainders, [&seen](const Remainder& each) {
    return !seen.insert(each.object + '\n' + each.reason).second;
  });
  std::erase_if(plan.warnings, [&seen](const std::string& each) { return !seen.insert(each).second; });
}

}  // namespace p2p
