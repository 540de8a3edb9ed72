// [users]: users and groups, with their roles and the rules that do not expire.
#include <algorithm>

#include <fmt/format.h>

#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/apply/file_section.hpp"
#include "cli/commands/apply/user_entries.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/toml_files.hpp"

namespace p2p {
namespace {

std::string exported_user(const std::string& name, UserEntry entry) {
  std::vector<std::string> rules;
  for (auto&& [rule] : std::exchange(entry.rules, {})) {
    std::ranges::sort(rule.nodes);
    std::ranges::sort(rule.labels);
    std::ranges::sort(rule.ports);
    rules.push_back("  " + toml_line(rule_entry_value(rule)) + ",\n");
  }
  std::ranges::sort(rules);
  const Value members = to_request(entry);
  if (rules.empty()) return toml_key(name) + " = " + toml_line(members) + '\n';
  std::string text = fmt::format("\n[users.{}]\n", toml_key(name));
  for (const auto& [key, value] : members.as_object()) text += key + " = " + toml_line(value) + '\n';
  text += "rules = [\n";
  for (const std::string& rule : rules) text += rule;
  return text + "]\n";
}

class UsersSection final : public FileSection {
 public:
  [[nodiscard]] std::string_view name() const override { return "users"; }

  [[nodiscard]] Value schema(Value& named) const override {
    return {{"type", "object"},
            {"description", "Users by their name, and groups as \"group:NAME\""},
            {"additionalProperties", document_schema(UserEntry::document, DocumentForm::request, named)}};
  }

  [[nodiscard]] Result<void> read(const TomlNode& node, const std::filesystem::path&, CliContext&) override {
    Result<UserEntries> entries = read_user_entries(node);
    if (!entries) return fail(entries.error());
    wanted_ = *std::move(entries);
    node_ = &node;
    return {};
  }

  [[nodiscard]] bool informs_others() const override { return true; }

  [[nodiscard]] Result<void> fetch(const ApplyConnection& connection, const NodeRows&) override {
    is_networked_ = connection.is_networked;
    if (!is_networked_ && wanted_.empty()) return {};
    if (!is_networked_)
      return invalid_at(*node_, "users: they need network mode, and this cluster listens only on loopback");
    // The digests are read first, so that they are never newer than the rules.
    const Result<Value> users = connection.session.client().get("/admin/users");
    const Result<Value> rules = users ? connection.session.client().get("/admin/rules?counts=1") : users;
    const Result<UserList> user_rows = rules ? from_response<UserList>(*users) : fail(rules.error());
    const Result<RuleList> rule_rows = user_rows ? from_response<RuleList>(*rules) : fail(user_rows.error());
    if (!rule_rows) return fail(rule_rows.error());
    known_ = KnownUsers::of(*user_rows, *rule_rows);
    return {};
  }

  void describe(PlanInput& input) const override {
    for (const auto& [name, user] : known_.users)
      for (const auto& [rule] : user.entry.rules) {
        input.now.rules.push_back({name, rule});
        if (!input.prunes && !wanted_.contains(name)) input.future.rules.push_back({name, rule});
      }
    for (const auto& [name, entry] : wanted_)
      if (known_.users.contains(name) || !known_.removed.contains(name))
        for (const auto& [rule] : entry.rules) input.future.rules.push_back({name, rule});
  }

  [[nodiscard]] Result<void> plan(const PlanInput& input, ApplyPlan& plan) const override {
    return plan_users(wanted_, known_, *node_, input, plan);
  }

  /// What `allow` says about a new rule, such as that it amounts to root.
  void add_warnings(const ApplyStep& step, const ApplyConnection&,
                    std::vector<std::string>& warnings) const override {
    if (step.path != "/admin/rules") return;
    for (const std::string& warning : readable_part<RuleEntry>(step.body).rule.warnings())
      warnings.push_back(step.title + ": " + warning);
  }

  [[nodiscard]] Result<void> finish(const ApplyStep& step, const Value& response, const ApplyConnection&,
                                    ApplyPlan& outcome) override {
    for (const LeftBehind& left : readable_part<AccessChange>(response).left_behind)
      outcome.warnings.push_back(fmt::format("{} leaves the {} {}; to remove it: {}", step.title, left.kind,
                                             left.name, left.removal));
    return {};
  }

  [[nodiscard]] std::string exported(const ClusterModel&, ApplyPlan&) const override {
    if (!is_networked_) return {};
    std::string lines = "\n[users]\n", tables;
    for (const auto& [name, user] : known_.users)
      if (user.is_declared()) (user.entry.rules.empty() ? lines : tables) += exported_user(name, user.entry);
    return lines + tables;
  }

 private:
  UserEntries wanted_;
  KnownUsers known_;
  const TomlNode* node_ = nullptr;
  bool is_networked_ = true;
};

}  // namespace

std::unique_ptr<FileSection> make_users_section() { return std::make_unique<UsersSection>(); }

}  // namespace p2p
