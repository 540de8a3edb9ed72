#include "tests/simulation/services/variable_setter.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace p2p::sim {
namespace {

constexpr const char *reading_service = "shop", *plain_name = "GREETING", *secret_name = "TOKEN";
constexpr std::string_view good_value = "good", secret_mark = "-confidential-";

}  // namespace

std::string VariableSetter::name_to_set() const {
  for (const char* name : {plain_name, secret_name}) {
    const auto stored = stored_.find(name);
    if (stored == stored_.end() || stored->second.began <= world_.restored_at ||
        (is_winding_down_ && !stored->second.value.starts_with(good_value)))
      return name;
  }
  return {};
}

void VariableSetter::change_something() {
  Dice& dice = world_.cluster.dice;
  const std::string name = dice.one_in(2) ? plain_name : secret_name;
  if (!change_)
    set(name, dice.pick<std::string_view>({good_value, good_value, invalid_value, harmful_value}));
}

void VariableSetter::set(const std::string& name, std::string_view prefix) {
  const Host* const writer = world_.writer();
  if (writer == nullptr) return;
  const bool is_secret = name == secret_name;
  const std::string value = fmt::format("{}{}{}", prefix, is_secret ? secret_mark : "-", ++values_);
  // A reload would stop copies, which the rule about restores could not tell from the effect of the restore.
  const bool reloads = world_.cluster.dice.one_in(3) && !world_.is_restore_the_only_event;
  VarRequest request{.set = {{name, value, is_secret}},
                     .services = std::vector<std::string>{reading_service},
                     .healthy_for = 2s,
                     .reloads = reloads};
  request.selection.nodes = {"*"};
  request.validate().value();
  world_.history.note(
      fmt::format("> set {} to {} {}{}", name, prefix, values_, request.reloads ? " --reload" : ""));
  change_ = Change{name, value, world_.now()};
  writer->vars().change(request, std::make_shared<const Caller>(administrator()),
                        std::make_shared<Differences>(), page_.from(writer->node.machine));
}

void VariableSetter::tick() {
  const auto is_bad = [](const auto& each) { return !each.second.value.starts_with(good_value); };
  if (stored_.size() < 2 || std::ranges::any_of(stored_, is_bad)) world_.bad_value_at = world_.now();
  if (!change_) {
    if (const std::string name = name_to_set(); !name.empty() && world_.now() >= next_try_)
      set(name, good_value);
    return;
  }
  world_.changed_at[reading_service] = world_.now();
  if (!change_->value.starts_with(good_value)) world_.bad_value_at = world_.now();
  if (const auto page = page_.take()) return take(*change_, *page);
  const Host* const writer = world_.writer();
  if (writer == nullptr || page_.is_awaited() || world_.now() < change_->next_look) return;
  change_->next_look = world_.now() + 2s;
  writer->vars().show(change_->id, std::make_shared<const Caller>(administrator()),
                      page_.from(writer->node.machine));
}

void VariableSetter::take(Change& change, const Result<VarChangePage>& page) {
  const bool may_be_lost = change.id.empty() || world_.restored_at >= change.began;
  if (!page && may_be_lost) {
    world_.history.note(fmt::format("> {}: {}", change.name, page.error().message()));
    stored_.erase(change.name);
    next_try_ = world_.now() + 10s;
    return change_.reset();
  }
  if (!page && page.error().code() == Errc::not_found)
    return world_.history.fail("a confirmed change of " + change.name + " is lost");
  if (!page) return;
  change.id = std::to_string(page->change.id);
  if (page->change.phase != VarChange::Phase::ended) return;
  conclude(change, page->change);
  change_.reset();
}

void VariableSetter::conclude(const Change& change, const VarChange& ended) {
  world_.history.note(fmt::format("> {}: {} {}", change.name, ended.status(), ended.error));
  if (ended.status() == "undone") {
    next_try_ = world_.now() + 10s;
    return world_.history.count("a change of a variable was undone");
  }
  stored_.insert_or_assign(change.name, change);
  if (ended.status() != "done" || world_.restored_at >= change.began) return;
  for (const Process* process : world_.serving(reading_service)) {
    if (world_.site(*process->launch.machine).troubled_at >= change.began) continue;
    world_.history.count("a copy got a new value");
    if (process->config()[change.name] != Value(change.value))
      world_.history.fail(fmt::format("{} was set, but {} has another value", change.name, process->title()));
  }
}

std::string VariableSetter::difference() const {
  for (const Process* process : world_.serving(reading_service))
    for (const auto& [name, change] : stored_)
      if (process->config()[name] != Value(change.value))
        return fmt::format("{} does not have the stored value of {}", process->title(), name);
  return {};
}

void VariableSetter::check_logs() const {
  for (const std::string& line : world_.history.lines())
    if (line.contains(secret_mark)) return world_.history.fail("a secret was logged: " + line);
}

}  // namespace p2p::sim
