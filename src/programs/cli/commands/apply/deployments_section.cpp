// [deployments]: the services and programs, each with its folder or package.
#include <algorithm>

#include <fmt/format.h>

#include "base/interrupted.hpp"
#include "cli/commands/apply/deployed_copies.hpp"
#include "cli/commands/apply/deployment_steps.hpp"
#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/apply/file_section.hpp"
#include "cli/commands/deploy/folder_commit.hpp"
#include "cli/commands/deploy/rollout_view.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/lists.hpp"
#include "deploy/plans/new_settings.hpp"

namespace p2p {
namespace {

Result<KnownDeployments> fetch_known_deployments(P2PClient& client) {
  const Result<Value> list = client.get("/deployments?brief=1");
  if (!list) return fail(list.error());
  KnownDeployments known;
  for (const Value& page : (*list)["deployments"].as_array()) {
    known.order.push_back(string_or_empty(page["service"]));
    known.pages[known.order.back()] = page;
  }
  if (const Value& skipped = (*list)["skipped"]; skipped.is_object())
    for (const auto& [service, why] : skipped.as_object()) {
      known.order.push_back(service);
      known.skipped[service] = string_or_empty(why);
    }
  return known;
}

/// The machines that have not done what the rollout or the removal asked of them.
void add_lagging_copies(const Value& page, ApplyPlan& outcome) {
  const std::string object = "deployment " + string_or_empty(page["service"]);
  for (const Value& node : page["nodes"].as_array()) {
    const std::string id = string_or_empty(node["node_id"]);
    if (is_pending(node))
      outcome.remainders.push_back({Remainder::Kind::unknown, "machine " + id, "it is off"});
    if (node["why_shared"].is_string())
      outcome.warnings.push_back(
          fmt::format("{} shares the node's account on {}: {}", object, id, node["why_shared"].as_string()));
    if (node["late_traffic"].is_string())
      outcome.warnings.push_back(fmt::format("{} on {}: {}", object, id, node["late_traffic"].as_string()));
  }
  for (const std::string& problem : listed_names(page["proxy_problems"]))
    outcome.remainders.push_back({Remainder::Kind::differs, object, problem});
}

/// Whether a live machine is still stopping a copy that is no longer wanted, as after an interrupted run.
bool is_being_removed(const Value& page) {
  return page["nodes"].is_array() && std::ranges::any_of(page["nodes"].as_array(), [](const Value& node) {
           return !is_pending(node) && node["running"].is_string() && node["wanted"].is_null() &&
                  node["error"].is_null();
         });
}

/// Machines remove a service after its rollout, if there is one, and later steps may take away the service's variables.
Result<Value> await_service_removal(const std::string& service, const ApplyConnection& connection) {
  constexpr std::chrono::milliseconds pause{250};
  constexpr std::chrono::minutes longest_removal{10};
  const Instant limit = connection.cli.clock.now() + longest_removal;
  for (P2PClient& client = connection.session.client();;) {
    Result<Value> page = client.get(deployment_path(service));
    const bool may_pass =
        !page && (page.error().code() == Errc::node_unreachable || page.error().code() == Errc::unavailable);
    const bool is_late = connection.cli.clock.now() > limit;
    if (!page && (!may_pass || is_late)) return page;
    if (page) {
      const Array& nodes = std::as_const(*page)["nodes"].as_array();
      const auto holder = std::ranges::find_if(nodes, [](const Value& node) {
        return !is_pending(node) && node["running"].is_string() && node["wanted"].is_null();
      });
      if (holder == nodes.end()) return page;
      if (is_late)
        return fail(Errc::method_failed,
                    fmt::format("{} still has the service", cell_text((*holder)["node_id"])),
                    Value{{"hint", "p2p_admin deploy ls shows why"}});
    } else {
      (void)connection.session.fail_over();
    }
    if (!client.wait(pause)) return fail(Errc::cancelled, "stopped waiting; the removal continues");
  }
}

class DeploymentsSection final : public FileSection {
 public:
  [[nodiscard]] std::string_view name() const override { return "deployments"; }

  [[nodiscard]] Value schema(Value&) const override {
    return {{"type", "object"},
            {"description", "Services and programs by name, deployed in this order"},
            {"additionalProperties", deployment_entry_schema()}};
  }

  [[nodiscard]] Result<void> read(const TomlNode& node, const std::filesystem::path& folder,
                                  CliContext& cli) override {
    Result<std::vector<DeploymentEntry>> entries = read_deployment_entries(node, folder, cli);
    if (!entries) return fail(entries.error());
    entries_ = *std::move(entries);
    is_in_file_ = true;
    return {};
  }

  [[nodiscard]] bool informs_others() const override { return true; }

  [[nodiscard]] Result<void> fetch(const ApplyConnection& connection, const NodeRows& machines) override {
    if (auto placed = fetch_after_placement(connection, {machines}); !placed) return placed;
    P2PClient& client = connection.session.client();
    for (const DeploymentEntry& entry : entries_) {
      if (auto matched = fetch_facts(entry, client); !matched) return matched;
      if (!known_.has_other_definition(entry)) continue;
      if (auto present = check_pinned_package(entry, client); !present) return present;
    }
    return {};
  }

  /// Whether a secret moves depends on where its services will be.
  [[nodiscard]] bool is_described_first() const override { return true; }

  void describe(PlanInput& input) const override {
    for (const auto& [service, page] : known_.pages) {
      if (!page["definition"].is_object()) continue;
      input.now.services.insert(service);
      if (!input.prunes || page["canaries"].size() > 0) input.future.services.insert(service);
    }
    for (const auto& [service, why] : known_.skipped) {
      input.now.services.insert(service);
      input.future.services.insert(service);
    }
    for (const DeploymentEntry& entry : entries_) {
      input.future.services.insert(entry.request.service);
      input.future.selectors[entry.request.service] = entry.request.select;
    }
  }

  void preview(const ApplyConnection& connection, const PlanInput& input) override {
    P2PClient& client = connection.session.client();
    for (const DeploymentEntry& entry : entries_) {
      Value body = deployment_preview_body(entry, known_, input);
      if (body.is_null()) continue;
      Result<Value> tried = client.post("/deployments", body);
      if (const Risks risks = tried ? Risks() : refused_risks(tried.error()); !risks.empty()) {
        known_.risks[entry.request.service] = risks;
        tried = client.post("/deployments", body.set("accept", acceptance_of_all(risks).to_value()));
      }
      known_.previews.emplace(entry.request.service, std::move(tried));
    }
  }

  [[nodiscard]] Result<void> plan(const PlanInput& input, ApplyPlan& plan) const override {
    return plan_deployment_steps(entries_, known_, input, plan);
  }

  /// The warnings of other steps come from `preview`.
  void add_warnings(const ApplyStep& step, const ApplyConnection& connection,
                    std::vector<std::string>& warnings) const override {
    if (step.phase != ApplyPhase::remove_deployments) return;
    const Result<Value> tried = connection.session.client().remove(dry_run_target(step.path));
    if (!tried)
      return warnings.push_back(step.title + ": its effect on data is not known: " + tried.error().message());
    for (const std::string& warning : listed_names((*tried)["warnings"]))
      warnings.push_back(step.title + ": " + warning);
  }

  [[nodiscard]] Result<void> prepare(const ApplyStep& step, const ApplyConnection& connection) override {
    const DeploymentEntry* const entry = find_entry(string_or_empty(step.body["service"]));
    if (entry == nullptr || entry->folder.empty()) return {};
    const Result<LocalPackage> package = pack_for_upload(connection.cli, entry->folder, entry->request.file);
    if (!package) return fail(package.error());
    if (package->hash != entry->request.package)
      return fail(Errc::conflict, entry->folder.string() + " has changed since the plan was made");
    NodeSession& session = connection.session;
    Value& body = bodies_[entry->request.service] = step.body;
    add_folder_commit(connection.cli, entry->folder, package->left_out, body);
    Result<void> uploaded = upload_package(connection.cli, session.client(), *package);
    const bool is_large = std::ranges::count(entry->request.settings, large_package_setting) > 0;
    if (!session.deadline())
      session.client().set_timeout(is_large ? std::chrono::milliseconds(longest_package_check)
                                            : session.timeout());
    return uploaded;
  }

  [[nodiscard]] Value request_body(const ApplyStep& step) const override {
    const auto found = bodies_.find(string_or_empty(step.body["service"]));
    return found == bodies_.end() ? step.body : found->second;
  }

  [[nodiscard]] Result<void> finish(const ApplyStep& step, const Value& response,
                                    const ApplyConnection& connection, ApplyPlan& outcome) override {
    const std::string service = string_or_empty(response["service"]);
    const bool is_removal = step.phase == ApplyPhase::remove_deployments;
    const Result<Value> page = is_removal ? await_service_removal(service, connection)
                                          : await_rollout(connection.cli, connection.session, service,
                                                          string_or_empty(response["at"]));
    if (!page) return fail(page.error());
    const std::size_t known = outcome.remainders.size();
    add_lagging_copies(*page, outcome);
    if (outcome.remainders.size() == known && (is_removal || (*page)["rollout"]["status"] == Value("done")))
      for (const std::string& unmet : listed_names((*page)["unmet"]))
        outcome.remainders.push_back({Remainder::Kind::differs, "deployment " + service, unmet});
    for (const std::string& harm : listed_names((*page)["harm"]))
      outcome.remainders.push_back({Remainder::Kind::differs, "deployment " + service, harm});
    const Value& rollout = (*page)["rollout"];
    if (is_removal) return {};
    if (rollout["status"] == Value("done")) {
      const Result<Value> cleared = await_service_removal(service, connection);
      return cleared ? Result<void>() : fail(cleared.error());
    }
    return fail(Errc::method_failed,
                fmt::format("the rollout {}: {}",
                            rollout["status"] == Value("rolled_back") ? "was rolled back" : "has stopped",
                            string_or_empty(rollout["error"])),
                Value{{"hint", "p2p_admin deploy ls shows each machine's error"}});
  }

  [[nodiscard]] std::string exported(const ClusterModel& now, ApplyPlan& gaps) const override {
    return deployments_toml(known_, now, gaps);
  }

 private:
  [[nodiscard]] const DeploymentEntry* find_entry(const std::string& service) const {
    const auto found = std::ranges::find_if(
        entries_, [&](const DeploymentEntry& entry) { return entry.request.service == service; });
    return found == entries_.end() ? nullptr : &*found;
  }

  /// Copies follow labels a moment later, so a comparison right after a change would see those that are about to stop.
  ///
  ///  1. A step takes the label from web-1. Its copy still runs, so the deployment looks complete.
  ///  2. The writer notices, and places a copy on web-2. This waits for `time_to_place`.
  ///  3. That copy starts, and web-1 loses its own. After a step of this run, this also waits for the start.
  ///  4. The plan reports whatever has not happened by then.
  Result<void> fetch_after_placement(const ApplyConnection& connection, const ClusterModel& now) {
    constexpr std::chrono::milliseconds pause{250};
    constexpr std::chrono::seconds time_to_place{15}, time_to_start{120};
    const Instant began = connection.cli.clock.now();
    Instant limit = began + time_to_place;
    for (bool has_noted = false;; has_noted = true) {
      if (auto settled = fetch_after_rollouts(connection); !settled) return settled;
      bool is_starting = false, is_placing = false;
      for (const DeploymentEntry& entry : entries_) {
        const Value& page = known_.page(entry.request.service);
        is_starting = is_starting || (connection.has_changed_labels && has_starting_copy(page));
        is_placing = is_placing || awaits_placement(page, now);
      }
      const Instant time = connection.cli.clock.now();
      if (is_starting) limit = std::min<Instant>(time + time_to_place, began + time_to_start);
      if ((!is_starting && !is_placing) || time >= limit) return {};
      if (!has_noted) connection.cli.terminal.note("waiting for the cluster to place and start copies\n");
      if (!connection.session.client().wait(pause)) return fail(interrupted_error());
    }
  }

  /// A running rollout may still be rolled back. Those of services that the file leaves alone do not matter.
  Result<void> fetch_after_rollouts(const ApplyConnection& connection) {
    const bool needs_all = connection.is_export || (is_in_file_ && connection.args.has("prune"));
    for (std::set<std::string> awaited;;) {
      Result<KnownDeployments> known = fetch_known_deployments(connection.session.client());
      if (!known) return fail(known.error());
      known_ = *std::move(known);
      const auto rolling = std::ranges::find_if(known_.order, [&](const std::string& service) {
        return is_rolling(known_.page(service)) && (needs_all || find_entry(service) != nullptr);
      });
      if (rolling == known_.order.end()) {
        const auto leaving = std::ranges::find_if(known_.order, [&](const std::string& service) {
          return is_being_removed(known_.page(service)) && (needs_all || find_entry(service) != nullptr);
        });
        if (connection.is_export || leaving == known_.order.end() || !awaited.insert(*leaving).second)
          return {};
        connection.cli.terminal.note(
            fmt::format("waiting for the removal of {}\n", cell_text(Value(*leaving))));
        if (auto ended = await_service_removal(*leaving, connection); !ended) return fail(ended.error());
        continue;
      }
      connection.cli.terminal.note(
          fmt::format("waiting for the rollout of {}\n", cell_text(Value(*rolling))));
      if (auto ended = await_rollout(connection.cli, connection.session, *rolling); !ended)
        return fail(ended.error());
    }
  }

  Result<void> fetch_facts(const DeploymentEntry& entry, P2PClient& client) {
    const std::vector<std::string>& where = entry.request.where;
    if (where.empty() || known_.facts.contains(where)) return {};
    QueryBuilder query("/cluster/nodes");
    for (const std::string& condition : where) query.add("where", condition);
    const Result<Value> matching = fetch_list(client, query, node_list);
    if (!matching &&
        (matching.error().code() == Errc::invalid_params || matching.error().code() == Errc::invalid_request))
      return invalid_at(*entry.node->find("select"), entry.object(), matching.error());
    if (!matching) return fail(matching.error());
    KnownDeployments::Ids& ids = known_.facts[where];
    for (const Value& row : (*matching)["nodes"].as_array()) ids.insert(string_or_empty(row["node_id"]));
    return {};
  }

  /// A coordinator that lacks a package of the table fetches it from the others.
  Result<void> check_pinned_package(const DeploymentEntry& entry, P2PClient& client) const {
    if (!entry.folder.empty()) return {};
    const Value hash(entry.request.package);
    const Value& page = known_.page(entry.request.service);
    if (page["package"] == hash ||
        (page["versions"].is_array() && std::ranges::count(page["versions"].as_array(), hash) > 0))
      return {};
    const Result<Value> stored = client.get("/packages/" + entry.request.package);
    if (!stored && stored.error().code() != Errc::not_found) return fail(stored.error());
    if (stored && (*stored)["complete"] == Value(true)) return {};
    return invalid_at(*entry.node->find("package"), entry.object(),
                      Error(Errc::not_found, "package: the cluster does not have it")
                          .with("hint", R"(name the service's files instead: folder = "PATH")"));
  }

  std::vector<DeploymentEntry> entries_;
  bool is_in_file_ = false;
  KnownDeployments known_;
  std::map<std::string, Value> bodies_;  // by service: those of prepared steps, with their commits
};

}  // namespace

std::unique_ptr<FileSection> make_deployments_section() { return std::make_unique<DeploymentsSection>(); }

}  // namespace p2p
