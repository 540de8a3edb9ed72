// [receivers]: who is notified. A webhook's URL is only named, so such a receiver is never created, replaced or removed here.
#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "cli/commands/apply/file_section.hpp"
#include "cli/commands/apply/named_entries.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/toml_files.hpp"
#include "model/definition_digest.hpp"
#include "notify/notify_table.hpp"

namespace p2p {
namespace {

bool is_webhook_receiver(const NotifyReceiver& to) { return to.runbook.empty(); }
bool is_heartbeat_receiver(const NotifyReceiver& to) { return to.heartbeat.count() > 0; }

/// As the file has them: without the name and without defaults.
Value receiver_members(const NotifyReceiver& to) {
  using enum NotifyReceiver::Event;
  const Value defaults = to_response(NotifyReceiver());
  Value members = to_response(to);
  std::erase_if(members.make_object(), [&](const Member& each) {
    return each.first == "name" || each.second == defaults[each.first];
  });
  if (to.wants(failed) == to.wants(problem)) erase_members(members, {"on"});
  return members;
}

/// For the plan, which shows the old and new values also where one is a default.
Value shown_receiver(const NotifyReceiver& to) {
  Value members = to_response(to);
  std::erase_if(members.make_object(), [](const Member& each) {
    return each.first == "name" || each.second == Value("") || each.second == Value(0);
  });
  return members;
}

std::string notify_set_command(const NotifyReceiver& to) {
  const Value members = receiver_members(to);
  std::string text = "p2p_admin notify set " + to.name;
  if (members["on"].size() > 0) text += " --on " + cell_text(members["on"][0]);
  for (const auto& [option, member] : {std::pair{"after", "after_ms"}, {"heartbeat", "heartbeat_ms"}}) {
    if (members[member].is_null()) continue;
    const std::int64_t ms = members[member].as_int();
    text +=
        ms % 1000 == 0 ? fmt::format(" --{} {}s", option, ms / 1000) : fmt::format(" --{} {}ms", option, ms);
  }
  if (to.has_format()) text += " --format " + cell_text(members["format"]);
  return to.skips_watched ? text + " --skip-watched" : text;
}

Result<NotifyReceiver> read_listed_receiver(const TomlNode& table) {
  const std::string object = "receiver " + table.key.substr(0, 64);
  if (!table.is_table)
    return invalid_at(table, "receivers: expected tables with headings such as [receivers.ops]");
  if (const TomlNode* const url = table.find("url"))
    return invalid_at(*url, object +
                                ": a URL is a secret, and must not be in the file; remove it, and give it to "
                                "`p2p_admin notify set`");
  for (const char* member : {"name", "keep_url"})
    if (const TomlNode* const given = table.find(member))
      return invalid_at(*given, object + ": unknown member " + member);
  Value body = table.to_value();
  body.set("name", table.key)
      .set("keep_url", table.find("runbook") == nullptr || table.find("runbook")->value == Value(""));
  Result<NotifyReceiver> to = from_request<NotifyReceiver>(body);
  if (!to) return invalid_at(table, object, to.error());
  return to;
}

class ReceiversSection final : public FileSection {
 public:
  [[nodiscard]] std::string_view name() const override { return "receivers"; }

  [[nodiscard]] Value schema(Value& named) const override {
    return {
        {"type", "object"},
        {"description",
         "Receivers of notifications by their name. Without `runbook`, the URL comes from `notify set`"},
        {"additionalProperties", entry_schema(NotifyReceiver::document, {"name", "url", "keep_url"}, named)}};
  }

  [[nodiscard]] Result<void> read(const TomlNode& node, const std::filesystem::path&, CliContext&) override {
    if (!node.is_table)
      return invalid_at(node, "receivers: expected tables with headings such as [receivers.ops]");
    for (const TomlNode& table : node.members) {
      Result<NotifyReceiver> to = read_listed_receiver(table);
      if (!to) return fail(to.error());
      listed_[table.key] = *std::move(to);
    }
    node_ = &node;
    return {};
  }

  [[nodiscard]] Result<void> fetch(const ApplyConnection& connection, const NodeRows&) override {
    const Result<Value> listing = connection.session.client().get("/notify");
    if (!listing) return fail(listing.error());
    known_.clear();
    skipped_.clear();
    for (std::size_t i = 0; i < (*listing)["receivers"].size(); ++i) {
      const Value& row = (*listing)["receivers"][i];
      known_[string_or_empty(row["name"])] = {readable_part<NotifyReceiver>(row),
                                              string_or_empty(row["digest"])};
    }
    for (std::size_t i = 0; i < (*listing)["skipped"].size(); ++i)
      skipped_.insert(string_or_empty((*listing)["skipped"][i]));
    return {};
  }

  void describe(PlanInput& input) const override {
    for (const auto& [name, to] : listed_)
      if (lacks_url(to))
        input.secret_commands.push_back((changes_kind(to) ? "p2p_admin notify rm " + name + " && " : "") +
                                        notify_set_command(to));
  }

  [[nodiscard]] Result<void> plan(const PlanInput& input, ApplyPlan& plan) const override {
    const auto added =
        std::ranges::count_if(listed_, [this](const auto& each) { return !known_.contains(each.first); });
    const std::size_t peak = known_.size() + static_cast<std::size_t>(added);
    // In a full table, the old ones have to make room first.
    const std::size_t removed =
        input.prunes
            ? prune(peak > NotifyTable::max_receivers ? ApplyPhase::receivers : ApplyPhase::remove_receivers,
                    plan)
            : 0;
    if (added > 0 && peak - removed > NotifyTable::max_receivers)
      return invalid_at(*node_, fmt::format("receivers: there would be {}, and the limit is {}; remove some",
                                            peak - removed, NotifyTable::max_receivers));
    for (const auto& [name, to] : listed_)
      if (auto planned = plan_receiver(to, input, plan); !planned) return planned;
    return {};
  }

  [[nodiscard]] Result<void> finish(const ApplyStep& step, const Value& response, const ApplyConnection&,
                                    ApplyPlan& outcome) override {
    if (const Value& count = response["discarded"]; !count.is_null() && count != Value(0))
      outcome.warnings.push_back(step.title +
                                 ": undelivered events that were discarded: " + cell_text(count));
    return {};
  }

  [[nodiscard]] std::string exported(const ClusterModel&, ApplyPlan& gaps) const override {
    std::string text;
    for (const auto& [name, known] : known_) {
      const std::string path = "receivers." + toml_key(name);
      text += "\n[" + path + "]\n" + toml_members(path, receiver_members(known.to).as_object());
    }
    for (const std::string& name : skipped_)
      gaps.remainders.push_back(unreadable_remainder("receiver " + name));
    return text.empty() ? "\n[receivers]\n" : text;
  }

 private:
  struct Known {
    NotifyReceiver to{};
    std::string digest{};
  };

  [[nodiscard]] const Known* find_known(const std::string& name) const {
    const auto found = known_.find(name);
    return found == known_.end() ? nullptr : &found->second;
  }

  /// The node turns a receiver of events into one of heartbeats, or back, only by a removal.
  [[nodiscard]] bool changes_kind(const NotifyReceiver& to) const {
    const Known* const old = find_known(to.name);
    return old != nullptr && is_heartbeat_receiver(old->to) != is_heartbeat_receiver(to);
  }

  [[nodiscard]] bool lacks_url(const NotifyReceiver& to) const {
    const Known* const old = find_known(to.name);
    return is_webhook_receiver(to) && !skipped_.contains(to.name) &&
           (old == nullptr || !is_webhook_receiver(old->to) || changes_kind(to));
  }

  static ApplyStep removal(const Known& old, ApplyPhase phase) {
    ApplyStep step{.phase = phase,
                   .title = "remove receiver " + old.to.name,
                   .path = "/notify/receivers/" + percent_encoded(old.to.name),
                   .object = "receiver " + old.to.name,
                   .digest = old.digest};
    step.differences.compare(step.object, shown_receiver(old.to), Value());
    return step;
  }

  static Remainder kept_webhook(const std::string& name, const std::string& why) {
    return {Remainder::Kind::differs, "receiver " + name, why + ", but apply never removes a webhook's URL",
            "p2p_admin notify rm " + name};
  }

  /// Returns how many it removes.
  std::size_t prune(ApplyPhase phase, ApplyPlan& plan) const {
    const std::size_t before = plan.steps.size();
    for (const auto& [name, old] : known_) {
      if (listed_.contains(name)) continue;
      if (is_webhook_receiver(old.to))
        plan.remainders.push_back(kept_webhook(name, "the file does not list it"));
      else
        plan.steps.push_back(removal(old, phase));
    }
    for (const std::string& name : skipped_)
      plan.remainders.push_back(unreadable_remainder("receiver " + name));
    return plan.steps.size() - before;
  }

  /// One that is broken already stops nothing, so that an export can always be applied.
  [[nodiscard]] Result<void> check_runbook_of(const NotifyReceiver& to, bool is_unchanged,
                                              const PlanInput& input, ApplyPlan& plan) const {
    if (is_webhook_receiver(to) || input.future.event_runbooks.contains(to.runbook)) return {};
    const std::string text =
        fmt::format("receiver {}: the runbook {:.64} {}", to.name, to.runbook,
                    input.future.runbooks.contains(to.runbook)
                        ? "cannot receive events; it must be a command or a script that does not wait for "
                          "machines that are off, with defaults for all parameters"
                        : "would not exist; add it to [runbooks]");
    if (!is_unchanged || input.now.event_runbooks.contains(to.runbook))
      return invalid_at(*node_->find(to.name)->find("runbook"), text);
    plan.warnings.push_back(text);
    return {};
  }

  [[nodiscard]] Result<void> plan_receiver(const NotifyReceiver& to, const PlanInput& input,
                                           ApplyPlan& plan) const {
    const std::string object = "receiver " + to.name;
    if (skipped_.contains(to.name)) {
      plan.remainders.push_back(unreadable_remainder(object));
      return {};
    }
    if (lacks_url(to)) {
      add_missing_secret(*node_->find(to.name), object,
                         changes_kind(to) ? "a change between events and a heartbeat needs a new URL"
                                          : "the cluster lacks its URL",
                         input, plan);
      return {};
    }
    const Known* const old = find_known(to.name);
    const bool is_unchanged = old != nullptr && receiver_members(old->to) == receiver_members(to);
    if (auto usable = check_runbook_of(to, is_unchanged, input, plan); !usable || is_unchanged) return usable;
    if (old != nullptr && is_webhook_receiver(old->to) && !is_webhook_receiver(to)) {
      plan.remainders.push_back(kept_webhook(to.name, "the file gives it a runbook"));
      return {};
    }
    const StepDependencies dependencies{.needs = {"runbook " + to.runbook}};
    if (changes_kind(to))
      plan.steps.emplace_back(removal(*old, ApplyPhase::receivers)).dependencies = dependencies;
    const bool is_new = old == nullptr || changes_kind(to);
    ApplyStep step{.phase = ApplyPhase::receivers,
                   .title = "set " + object,
                   .path = "/notify/receivers",
                   .body = to_request(to),
                   .object = object,
                   .digest = is_new ? std::string(absent_digest) : old->digest,
                   .dependencies = dependencies};
    step.differences.compare(object, is_new ? Value() : shown_receiver(old->to), shown_receiver(to));
    plan.steps.push_back(std::move(step));
    return {};
  }

  std::map<std::string, NotifyReceiver> listed_;
  std::map<std::string, Known> known_;
  std::set<std::string> skipped_;
  const TomlNode* node_ = nullptr;
};

}  // namespace

std::unique_ptr<FileSection> make_receivers_section() { return std::make_unique<ReceiversSection>(); }

}  // namespace p2p
